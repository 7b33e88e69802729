// What the page asks of the server, as the role that logged in.
//
// The token lives in this tab alone (sessionStorage) and goes with it. Other sites' pages find no cookie to use.

export const store = { token: "synod token", user: "synod user", past: "synod past" };
let loggingIn = null;

/** An error that the server told: {code, message, detail, hint, position}. */
export class Refusal extends Error {
  constructor(report) {
    super(report.message);
    Object.assign(this, report);
  }
}

/**
 * Asks for a path below api/; gives the answer's JSON. A first login, or one that has run out, is seen to on the way.
 * Without a signal that says otherwise the answer is waited for 10 s. What `isOpen` may need no login.
 */
export async function ask(path, { method = "GET", body, isOpen = false, signal = AbortSignal.timeout(10_000) } = {}) {
  for (let attempt = 0; ; attempt += 1) {
    if (!sessionStorage.getItem(store.token) && !(isOpen && attempt === 0)) await login();
    const answer = await fetch(`api/${path}`, {
      method, body, signal, cache: "no-store",
      headers: { "X-Synod-Console": sessionStorage.getItem(store.token) ?? "none" },
    });
    if (answer.status === 401 && attempt < 2) {
      sessionStorage.removeItem(store.token);
      continue;
    }
    const told = await answer.json();
    if (!answer.ok) throw new Refusal(told.error);
    return told;
  }
}

/** Runs statements: {results: [{columns, rows, tag, more, notices, milliseconds}], error, wasOpen}. */
export function run(text, { rows = 500, write = false, here = false, system = false, timeout, signal } = {}) {
  const query = new URLSearchParams({ rows });
  if (write) query.set("write", "1");
  if (here) query.set("here", "1");
  if (system) query.set("system", "1");
  if (timeout) query.set("timeout", timeout);
  return ask(`query?${query}`, { method: "POST", body: text, signal });
}

let hasLeader = true;
/** Tells whether this node knows a leader, or needs none. */
export const noteLeader = (isThere) => (hasLeader = isThere);

/**
 * The rows of one query as objects, for what the page itself wants to know: of the leader, where clients' sessions run. Without
 * one this node tells what it has itself.
 */
export async function rows(text, options = {}) {
  const told = await run(text, { timeout: 5000, here: !hasLeader, system: true, ...options });
  if (told.error) throw new Refusal(told.error);
  const { columns, rows } = told.results[0];
  return rows.map((row) => Object.fromEntries(columns.map((column, place) => [column.name, row[place]])));
}

export const user = () => sessionStorage.getItem(store.user) ?? "synod";

export async function logout() {
  await ask("logout", { method: "POST" }).catch(() => {});
  sessionStorage.removeItem(store.token);
  sessionStorage.removeItem(store.past);
  location.reload();
}

// Several questions may find out at once that nobody is logged in; one login is enough for all.
function login() {
  loggingIn ??= enter().finally(() => (loggingIn = null));
  return loggingIn;
}

async function enter() {
  // On loopback nobody is asked for a password.
  let refusal = await tryLogin(user(), "");
  while (refusal) {
    const { name, password } = await form(refusal);
    refusal = await tryLogin(name, password);
  }
}

async function tryLogin(name, password) {
  const answer = await fetch(`api/login?${new URLSearchParams({ user: name })}`, {
    method: "POST", body: password, cache: "no-store", headers: { "X-Synod-Console": "login" },
  });
  const told = await answer.json();
  if (answer.ok) {
    if (told.user !== user()) sessionStorage.removeItem(store.past);
    sessionStorage.setItem(store.token, told.token);
    sessionStorage.setItem(store.user, told.user);
    return null;
  }
  // Only a wrong name or password is for the form to mend.
  if (answer.status !== 401) throw new Refusal(told.error);
  return password ? told.error.message : "This server asks for the role's password.";
}

function form(reason) {
  const dialog = document.getElementById("login");
  const name = document.getElementById("login-user");
  const password = document.getElementById("login-password");
  document.getElementById("login-reason").textContent = reason;
  name.value ||= user();
  password.value = "";
  dialog.showModal();
  password.focus();
  return new Promise((done) => {
    dialog.querySelector("form").onsubmit = () => {
      done({ name: name.value, password: password.value });
      password.value = "";
    };
    dialog.oncancel = (event) => event.preventDefault();
  });
}
