// Who is connected, what they do, and who waits for whom. The server chooses and counts: 10,000 sessions are as good as
// ten.

import { make, number, put, seconds, short, table } from "./page.js";
import { rows } from "./server.js";

const greatestCount = 200;
/** Not what this page asks all the time. */
const others = "application_name <> 'synod console page'";
let filter = "";
let parts = null;

const listed = (pattern) => `
  SELECT pid, usename, application_name AS program, client_addr AS client, state, wait_event_type AS waits,
    extract(epoch FROM now() - coalesce(CASE WHEN state <> 'idle' THEN xact_start END, state_change)) AS age,
    left(query, 2000) AS query, count(*) OVER () AS total
  FROM pg_stat_activity
  WHERE ${others} AND ${pattern}
  ORDER BY coalesce(wait_event_type, '') = 'Lock' DESC, state = 'idle', age DESC, pid
  LIMIT ${greatestCount}`;

const counted = `
  SELECT coalesce(state, 'of other roles') AS state, count(*) AS count FROM pg_stat_activity WHERE ${others}
  GROUP BY 1 ORDER BY 2 DESC`;

// Who waits for a lock, on what, and who holds it.
const waiting = `
  SELECT w.session, w.relation, w.key, w.strength, pg_blocking_pids(w.session::int) AS holders
  FROM synod_locks w WHERE NOT w.granted LIMIT ${greatestCount}`;

/** A text as SQL has it. */
const quoted = (text) => `'${text.replaceAll("'", "''")}'`;

export const sessions = {
  title: "Sessions",
  every: 2000,

  open(main) {
    parts = {
      counts: make("dl", { class: "facts" }), told: make("p", { role: "status" }),
      waits: make("div", { class: "sheet" }), list: make("div", { class: "sheet scroll" }),
    };
    const search = make("input", {
      type: "search", value: filter, placeholder: "role, program, address or statement", "aria-label": "Show only",
      oninput: () => {
        filter = search.value;
        clearTimeout(parts.soon);
        parts.soon = setTimeout(() => sessions.look().catch(() => {}), 250);
      },
    });
    main.append(
      make("div", { class: "top" }, make("h1", {}, "Sessions"), search), parts.counts, parts.told,
      make("section", {}, make("h2", {}, "Who waits for whom"), parts.waits),
      make("section", {}, make("h2", {}, "All sessions"), parts.list));
  },

  async look() {
    const text = quoted(`%${filter.toLowerCase()}%`);
    const pattern = filter
      ? `lower(concat_ws(' ', pid, usename, application_name, client_addr, state, query)) LIKE ${text}` : "true";
    const [counts, list, waits] = await Promise.all([rows(counted), rows(listed(pattern)), rows(waiting)]);
    put(parts.counts, counts.map((row) =>
      make("div", {}, make("dt", {}, row.state), make("dd", {}, number(Number(row.count))))));
    keepFocus(parts.list, () => put(parts.list, sheet(list)));
    keepFocus(parts.waits, () => put(parts.waits, tree(waits, list)));
  },
};

/** What is shown anew takes the focus along. */
function keepFocus(place, body) {
  const name = place.contains(document.activeElement) ? document.activeElement.dataset.key : null;
  const { scrollTop, scrollLeft } = place;
  body();
  Object.assign(place, { scrollTop, scrollLeft });
  if (name) place.querySelector(`[data-key="${CSS.escape(name)}"]`)?.focus({ preventScroll: true });
}

function sheet(list) {
  const total = Number(list[0]?.total ?? 0);
  const state = (row) => row.waits === "Lock" ? make("span", { class: "tag waits" }, "waits for a lock")
    : make("span", { class: row.state === "active" ? "tag busy" : "tag" }, row.state);
  return table([
    { name: "pid", kind: "number", of: (row) => row.pid },
    { name: "role", of: (row) => row.usename },
    { name: "program", of: (row) => row.program },
    { name: "client", of: (row) => row.client },
    { name: "state", of: state },
    { name: "for", kind: "number", of: (row) => (row.age === null ? null : seconds(Math.max(0, Number(row.age)))) },
    { name: "statement", kind: "statement", of: (row) => short(row.query) },
    { name: "", kind: "actions", of: (row) => [
      row.state === "active" ? [action("Cancel", row.pid, "pg_cancel_backend"), " "] : null,
      action("End", row.pid, "pg_terminate_backend"),
    ] },
  ], list, {
    caption: total > list.length
      ? `${number(total)} sessions; the ${list.length} that wait or work longest are shown` : null,
    empty: filter ? "No session matches." : "Nobody else is connected.",
  });
}

function action(name, pid, call) {
  const isEnd = name === "End";
  return make("button", {
    class: "small", "data-key": `${name} ${pid}`,
    "aria-label": isEnd ? `End session ${pid}` : `Cancel what session ${pid} runs`,
    onclick: async () => {
      if (isEnd && !confirm(`End session ${pid}? Its open transaction is rolled back.`)) return;
      const said = isEnd ? `Session ${pid} was ended.` : `The statement of session ${pid} was cancelled.`;
      parts.told.textContent = await rows(`SELECT ${call}(${Number(pid)}) AS done`)
        .then(([row]) => (row.done === "t" ? said : `Session ${pid} was gone already.`), (error) => error.message);
      sessions.look().catch(() => {});
    },
  }, name);
}

/** Holders above those who wait for them. */
function tree(waits, list) {
  if (!waits.length) return make("p", { class: "empty" }, "Nobody waits for a lock.");
  const waiters = new Map();
  for (const wait of waits) {
    for (const holder of wait.holders.replace(/[{}]/g, "").split(",").filter(Boolean)) {
      if (!waiters.has(holder)) waiters.set(holder, []);
      waiters.get(holder).push(wait);
    }
  }
  const waiting = new Set(waits.map((wait) => wait.session));
  const first = [...waiters.keys()].filter((holder) => !waiting.has(holder));
  const statement = (pid) => short(list.find((row) => row.pid === pid)?.query, 120);
  const what = (wait) => `waits for ${wait.relation ?? "a lock"} ${short(wait.key ?? "", 80)} ${wait.strength}`;
  // In a circle nobody is first; the server ends it with a deadlock in a moment.
  const roots = first.length ? first : [...waiting].slice(0, 1);
  // Each session stands once, as near to a holder as it can: in a queue everybody waits for all before it.
  const below = new Map(roots.map((pid) => [pid, []]));
  for (const [pid, own] of below) {
    for (const wait of waiters.get(pid) ?? []) {
      if (below.has(wait.session)) continue;
      below.set(wait.session, []);
      own.push(wait);
    }
  }
  const branch = (pid, wait) => make("li", {},
    make("div", { class: "step" },
      make("strong", {}, `session ${pid} `), wait ? what(wait) : "holds what others wait for",
      make("div", { class: "soft mono" }, statement(pid))),
    below.get(pid).length ? make("ul", {}, below.get(pid).map((next) => branch(next.session, next))) : null);
  return make("ul", { class: "plan" }, roots.map((pid) => branch(pid, null)));
}
