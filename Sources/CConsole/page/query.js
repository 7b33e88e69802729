// Statements, their results, and what was asked before. What was asked stays in this tab: it may hold secrets.

import { draw, make, number, put, rowCount, seconds, short, table } from "./page.js";
import { line } from "./charts.js";
import { planTree } from "./plan.js";
import { run, store } from "./server.js";

const numeric = new Set([20, 21, 23, 26, 700, 701, 1700]);
let text = "SELECT now(), version();";
let mayWrite = false;
let running = null;
let parts = null;

export const query = {
  title: "Query",
  every: 5000,

  open(main) {
    const editor = make("textarea", {
      id: "statements", spellcheck: "false", autocapitalize: "none", "aria-describedby": "how",
      oninput: () => (text = editor.value),
      onkeydown: (event) => {
        if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
        event.preventDefault();
        start();
      },
    });
    editor.value = text;
    const write = make("input", { type: "checkbox", onchange: () => (mayWrite = write.checked) });
    write.checked = mayWrite;
    parts = {
      editor,
      run: make("button", { class: "main", onclick: () => start() }, "Run"),
      plan: make("button", { onclick: () => start("EXPLAIN (FORMAT JSON) ") }, "Plan"),
      measure: make("button", { onclick: () => start("EXPLAIN (ANALYZE, FORMAT JSON) ") }, "Run and measure"),
      stop: make("button", { disabled: true, onclick: () => running?.abort() }, "Stop"),
      told: make("p", { role: "status", class: "soft" }),
      results: make("div", { class: "results" }),
      past: make("ul", { class: "past" }),
    };
    main.append(
      make("h1", {}, "Query"),
      make("div", { class: "editor" },
        make("label", { for: "statements", class: "unseen" }, "SQL statements"), editor,
        make("div", { class: "top" },
          make("p", { class: "soft", id: "how" }, "Ctrl+Enter runs. Each run is a session of its own."),
          make("label", { class: "check" }, write, "may write"), parts.plan, parts.measure, parts.stop, parts.run)),
      parts.told, parts.results,
      make("section", {}, make("h2", {}, "Asked before, in this tab"), parts.past));
    showPast();
  },

  close: () => running?.abort(),
};

/** Shows the view with a text to go on with. */
export function edit(statement) {
  text = statement;
  location.hash = "#query";
}

const leftOpen = "The transaction that was left open is rolled back: COMMIT belongs into the same run.";

async function start(prefix = "") {
  if (running || !text.trim()) return;
  running = new AbortController();
  const begin = performance.now();
  setRunning(true);
  parts.told.textContent = "Running…";
  try {
    const statements = prefix ? prefix + text.trim().replace(/;\s*$/, "") : text;
    remember(text);
    const told = await run(statements, { write: mayWrite, signal: running.signal });
    const time = seconds((performance.now() - begin) / 1000);
    parts.told.textContent = told.error ? "It failed." : `${told.results.at(-1)?.tag ?? "Done"} in ${time}`;
    put(parts.results, told.results.map((result) => show(result, prefix)),
      told.error ? failure(told.error, told.failed ?? "") : null,
      told.wasOpen ? make("p", { class: "note" }, leftOpen) : null);
  } catch (error) {
    const isStopped = error.name === "AbortError";
    parts.told.textContent = isStopped ? "Stopped: the server ends the statement, and undoes what it did." : "";
    put(parts.results, isStopped ? null : failure(error, ""));
  }
  running = null;
  setRunning(false);
}

function setRunning(isRunning) {
  for (const name of ["run", "plan", "measure"]) parts[name].disabled = isRunning;
  parts.stop.disabled = !isRunning;
}

/** An error, with the place in its statement. */
function failure(error, statement) {
  const place = error.position && error.position <= statement.length ? error.position - 1 : null;
  const report = [error.detail, error.hint && `Hint: ${error.hint}`, error.context].filter(Boolean).join("\n");
  const isRefusedWrite = error.code === "25006" && !mayWrite;
  return make("div", { class: "failure" },
    make("strong", {}, `${error.code ?? "Error"}: ${error.message}`),
    place === null ? null : make("pre", {}, statement.slice(Math.max(0, place - 40), place),
      make("mark", {}, statement.slice(place).match(/^(\w+|.)/s)[0]),
      statement.slice(place).replace(/^(\w+|.)/s, "").slice(0, 60)),
    report ? make("pre", {}, report) : null,
    isRefusedWrite ? make("p", {}, "Tick “may write” to let statements change data.") : null);
}

function show(result, prefix) {
  const notices = result.notices.map((notice) => make("p", { class: "note" }, `${notice.severity}: ${notice.message}`));
  const time = seconds(result.milliseconds / 1000);
  if (prefix && result.rows.length) {
    return [planTree(JSON.parse(result.rows.map((row) => row[0]).join("\n"))), notices];
  }
  if (!result.columns.length) return [notices, result.tag ? make("p", {}, `${result.tag}, ${time}`) : null];
  const columns = result.columns.map((column, place) => ({
    name: column.name,
    kind: numeric.has(column.type) ? "number" : null,
    of: (row) => (row[place] === null ? make("span", { class: "soft" }, "null") : short(row[place], 2000)),
  }));
  const caption = `${rowCount(result.rows.length)}${result.more ? ", and more that are not shown" : ""}, ${time}`;
  return [
    notices, plot(result),
    make("div", { class: "sheet scroll", tabindex: 0, role: "region", "aria-label": "Result" },
      table(columns, result.rows, { caption, cards: false, empty: "No rows." })),
    make("div", {}, make("button", { class: "small", onclick: () => save(result) }, "Save as CSV")),
  ];
}

/** Up to three columns of numbers over the rows' order. */
function plot(result) {
  const places = [...result.columns.keys()].filter((place) => numeric.has(result.columns[place].type)).slice(0, 3);
  if (!places.length || result.rows.length < 3) return null;
  const series = places.map((place) => result.rows.map((row) => (row[place] === null ? NaN : Number(row[place]))));
  const known = series.flat().filter(Number.isFinite);
  const least = Math.min(0, ...known);
  const span = Math.max(...known) - least || 1;
  const names = places.map((place, at) => [make("i", { class: `key k${at}` }), ` ${result.columns[place].name} `]);
  return make("details", {}, make("summary", {}, "Plot"),
    make("figure", { class: "chart" }, make("figcaption", {}, make("span", {}, names)),
      make("div", { class: "plane" }, make("span", { class: "top-value" }, number(span + least)),
        draw("svg", { viewBox: "0 0 300 100", preserveAspectRatio: "none", "aria-hidden": "true" },
          draw("path", { class: "base", d: "M0 100H300" }),
          series.map((values, at) =>
            draw("path", { class: `s${at}`, d: line(values.map((value) => value - least), span) }))))));
}

function save(result) {
  const quoted = (value) => `"${value.replaceAll('"', '""')}"`;
  // An empty text is not null.
  const cell = (value) => (value === null ? "" : value === "" || /[",\r\n]/.test(value) ? quoted(value) : value);
  const lines = [result.columns.map((column) => column.name), ...result.rows].map((row) => row.map(cell).join(","));
  const href = URL.createObjectURL(new Blob([lines.join("\r\n") + "\r\n"], { type: "text/csv" }));
  make("a", { download: "result.csv", href }).click();
  URL.revokeObjectURL(href);
}

// ---- what was asked before ----

const past = () => JSON.parse(sessionStorage.getItem(store.past) ?? "[]");

function remember(statement) {
  const kept = [statement, ...past().filter((other) => other !== statement)].slice(0, 50);
  try {
    sessionStorage.setItem(store.past, JSON.stringify(kept));
  } catch {
    // The tab's store is full: the oldest are no loss.
    sessionStorage.setItem(store.past, JSON.stringify(kept.slice(0, 1).filter((one) => one.length < 10000)));
  }
  showPast();
}

function showPast() {
  const kept = past();
  put(parts.past, kept.length ? kept.map((statement) => make("li", {}, make("button", {
    onclick: () => {
      parts.editor.value = text = statement;
      parts.editor.focus();
    },
  }, statement.replace(/\s+/g, " ")))) : make("li", { class: "soft" }, "Nothing yet."));
}
