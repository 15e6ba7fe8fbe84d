// Reads the URL, polls the status API and draws a view. The API sorts, filters and decides; the page only formats.

import { alerts, header } from "./cluster.js";
import { h, render } from "./dom.js";
import { overview } from "./overview.js";
import { empty, withLocalTimes } from "./parts.js";
import { serviceView } from "./service.js";

const POLL_MS = 2000;
/** After so long without an answer, the page no longer says "Live". It keeps waiting. */
const LATE_MS = 3 * POLL_MS;
const TYPING_MS = 150;
const TIMEOUT_MS = 45_000;
const TOAST_MS = 3000;

/**
 * @typedef {object} App The state that views read.
 * @property {string} path of the address `#/PATH?PARAMS`; empty for the overview
 * @property {Record<string, string>} params
 * @property {any} summary
 * @property {Record<string, { url: string, version: string, body: any } | undefined>} answers the
 *   last response for each of the views' requests
 * @property {string | null} error why the last poll failed
 * @property {boolean} isLate
 * @property {Date | null} updated
 * @property {string | null} toast
 * @property {{ hash: string, scroll: number }} back where the user left the overview
 * @property {(changed?: object) => string} href
 * @property {(changed: object) => void} replace
 * @property {(text: string | null) => void} announce
 */

/** @type {App} */
const app = {
  path: "",
  params: {},
  summary: null,
  answers: {},
  error: null,
  isLate: false,
  updated: null,
  toast: null,
  back: { hash: "#/", scroll: 0 },

  href(changed) {
    const query = String(new URLSearchParams(Object.entries({ ...app.params, ...changed }).filter(([, value]) => value)));
    return `#/${app.path}${query && "?"}${query}`;
  },
  /** Changes parameters without a new history entry. */
  replace(changed) {
    history.replaceState(null, "", app.href(changed));
    navigate(TYPING_MS);
  },
  announce(text) {
    app.toast = text;
    draw();
    if (text) schedule("toast", TOAST_MS, () => app.announce(null));
  },
};

const view = () => (app.path ? serviceView : overview);
const timers = {};
let polling = new AbortController();

function schedule(name, delay, action) {
  clearTimeout(timers[name]);
  timers[name] = setTimeout(action, delay);
}

/**
 * Sentences are in `why`, in `message`, and in lists such as `notes`. Other text can quote a user's
 * value, which must stay as it is.
 * @param {string} key
 * @param {unknown} value
 */
const localized = (key, value) => (typeof value === "string" && /^(why|message|\d+)$/.test(key) ? withLocalTimes(value) : value);

/** On status 400, 404 or 500, the view shows the API's error. Any other failure means the replica is unavailable. */
async function get(url, signal) {
  const options = { signal: AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]) };
  const response = await fetch(`api/v1/${url}`, options).catch(() => {
    throw new Error("zonewise does not answer; check that it still runs");
  });
  const body = await response.text().then((text) => JSON.parse(text, localized)).catch(() => null);
  if (!body || (!response.ok && typeof body.error !== "string")) {
    throw new Error(response.ok ? "the answer is incomplete, or not from zonewise" : `a proxy answers with status ${response.status} in place of zonewise`);
  }
  if (response.ok || (url !== "summary" && [400, 404, 500].includes(response.status))) return { ...body, status: response.status };
  throw new Error(body.error);
}

function expectAnswer() {
  app.isLate = false;
  schedule("late", LATE_MS, () => {
    app.isLate = true;
    draw();
  });
}

/**
 * The API can give an answer that is older than the summary. It has its own version, so that the
 * next poll asks again.
 * @param {string} url
 * @param {{replica: {name: string}, generation: number}} summary
 * @param {AbortSignal} signal
 */
async function getAnswer(url, { replica, generation }, signal) {
  const body = await get(url, signal);
  return { url, version: `${replica.name} ${body.generation ?? generation}`, body };
}

let isLoadingSavings = false;

/**
 * The savings plan every Service, which takes seconds in a large cluster. So the poll does not wait for them.
 * @param {Parameters<typeof getAnswer>[1]} summary
 */
async function loadSavings(summary) {
  if (isLoadingSavings) return;
  isLoadingSavings = true;
  // After a failure, the card disappears until a later poll succeeds.
  app.answers.savings = await getAnswer("savings", summary, AbortSignal.timeout(TIMEOUT_MS)).catch(() => undefined);
  isLoadingSavings = false;
  draw();
}

async function poll(signal) {
  try {
    const summary = await get("summary", signal);
    const version = `${summary.replica.name} ${summary.generation}`;
    const isStale = ([name, url]) => app.error || app.answers[name]?.url !== url || app.answers[name].version !== version;
    const stale = Object.entries(summary.synced ? view().requests(app) : {}).filter(isStale);
    const answers = await Promise.all(stale.map(async ([name, url]) => [name, await getAnswer(url, summary, signal)]));
    if (summary.synced && view() === overview && isStale(["savings", "savings"])) loadSavings(summary);
    Object.assign(app.answers, Object.fromEntries(answers));
    Object.assign(app, { summary, error: null, updated: new Date() });
    expectAnswer();
  } catch (error) {
    if (signal.aborted) return;
    app.error = error.message;
  }
  if (!document.hidden) pollIn(POLL_MS);
  draw();
}

function pollIn(delay) {
  polling.abort();
  polling = new AbortController();
  schedule("poll", delay, () => poll(polling.signal));
}

function content() {
  if (app.summary?.synced) return view().draw(app);
  const waiting = empty("The replica has not synced yet", "It is reading the cluster. This page updates when it is done.");
  return [h("h1", { tabindex: -1 }, "Status"), app.summary ? waiting : empty("Loading…")];
}

function draw() {
  render(document.body, [
    header(app),
    h("div.alerts", { role: "alert" }, alerts(app)),
    h("main", { key: `/${app.path}` }, content()),
    h("div.toast", { role: "status" }, app.toast && h("p", app.toast)),
  ]);
  document.title = `${document.querySelector("h1").textContent} · zonewise`;
}

function navigate(delay) {
  const previous = app.path;
  if (!previous) app.back = { hash: app.href(), scroll: scrollY };
  // The namespace `..` would lead to another path of the API.
  const [, path = "", query] = location.hash.match(/^#\/(services\/(?!\.|%2[eE])[^/?]+\/[^/?]+)?(?:\?(.*))?$/) ?? [];
  Object.assign(app, { path, params: Object.fromEntries(new URLSearchParams(query)) });
  draw();
  pollIn(delay);
  if (path === previous) return;
  const origin = !path && [...document.links].find((link) => link.hash.split("?")[0] === `#/${previous}`);
  (origin || document.querySelector("h1")).focus({ preventScroll: true });
  scrollTo(0, path ? 0 : app.back.scroll);
}

history.scrollRestoration = "manual";
addEventListener("hashchange", () => navigate(0));
document.addEventListener("visibilitychange", () => pollIn(0));
expectAnswer();
navigate(0);
