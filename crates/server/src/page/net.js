// @ts-check
// The safety net: how many Services it protects, and what it does for one.

import { h } from "./dom.js";
import { command, count, figure, notice, number, share, shortTime } from "./parts.js";

/**
 * @typedef {object} Net
 * @property {string} state
 * @property {string} message
 * @property {string | null} remedy
 * @property {string} [command]
 * @property {number | null} fullest
 * @property {string} [sidecar]
 * @property {{ since: string | null } | null} borrowing
 * @typedef {Record<"watching" | "borrowing" | "unprotected" | "unknown" | "unprotectedBorrowing", number>} Counts
 */

/**
 * @typedef {object} State the facts behind a badge
 * @property {string | null} [net] the state of the safety net, if it covers the Service
 * @property {string} category
 * @property {boolean} preview whether the mode keeps zonewise from writing
 * @property {boolean} changes
 * @property {boolean} hasReadyPod
 */

/**
 * The tones of the labels of Services without a problem.
 * @type {Record<string, string>}
 */
const TONES = { Hinted: "good", Watching: "good", Borrowing: "warn" };

/** @type {Record<string, string>} */
const CATEGORIES = {
  Excluded: "Excluded by selectors",
  LeftToKubernetes: "Left to Kubernetes",
  NotOptedIn: "Not opted in",
  SwitchedOff: "Switched off",
  Idle: "Without ready endpoints",
  Ineligible: "Not eligible",
};

/**
 * The state of a Service that the net covers, and the category of any other.
 * @param {State} state
 */
export function stateLabel({ net, category, preview, changes, hasReadyPod }) {
  if (net === "Watching" && !hasReadyPod) return CATEGORIES.Idle;
  if (net) return net;
  if (category === "Stripped" && !changes) return "No hints";
  const label = CATEGORIES[category] ?? category;
  return preview ? `Would be ${label.toLowerCase()}` : label;
}

/** @param {Omit<State, "net" | "preview" | "hasReadyPod"> & { problem: boolean, readyEndpoints: number, safetyNet?: Net, labels?: { preview?: boolean } }} row */
export function stateBadge(row) {
  const label = stateLabel({ ...row, net: row.safetyNet?.state, preview: Boolean(row.labels?.preview), hasReadyPod: row.readyEndpoints > 0 });
  return h(`span.badge.${row.problem ? "bad" : TONES[label] ?? "quiet"}`, label);
}

/**
 * Whether the load is a share of the pods' CPU capacity. Figures against the average are then left
 * out, because 117% of it would read as a full pod.
 * @param {{ safetyNet?: Pick<Net, "fullest"> }} row
 */
export const hasFullest = ({ safetyNet }) => safetyNet?.fullest != null;

/** @param {{ safetyNet?: Counts }} summary */
export function netTotal({ safetyNet }) {
  if (!safetyNet) return null;
  const { watching, borrowing, unprotected, unknown, unprotectedBorrowing } = safetyNet;
  const covered = watching + borrowing + unprotected + unknown;
  if (covered === 0) return h("p.net", h("b", "The safety net is on,"), " but covers no Service. It is for those with PreferSameZone.");
  /** @type {(total: number, filter: string) => unknown} */
  const linked = (total, filter) => {
    const text = `${number(total)} ${filter}`;
    return total > 0 ? h("a", { href: `#/?${filter}=true` }, text) : text;
  };
  return h("p.net", h("b", `The safety net covers ${count(covered, "Service")}:`),
    ` ${number(watching)} watching, `, linked(borrowing, "borrowing"), ", ", linked(unprotected, "unprotected"),
    unprotectedBorrowing > 0 && ` (${number(unprotectedBorrowing)} of them borrowing)`,
    unknown > 0 && `, ${number(unknown)} unknown`, ".");
}

/**
 * The lines below the verdict.
 * @param {Net} net
 * @param {import("./main.js").App} app
 */
export function netLead({ state, message, remedy, command: fix, borrowing }, app) {
  const since = state === "Borrowing" && borrowing?.since;
  return [
    h("p.lead", since && ["Since ", shortTime(since), ": "], message),
    remedy && notice("Fix:", `${remedy}.${fix ? "" : " Then check the result:"}`),
    remedy && command(fix ?? "zonewise check", app),
  ];
}

/**
 * Takes the place of the load above the average. Left out if the pods' capacity is unknown.
 * @param {Net} [net]
 */
export function fullestPod(net) {
  if (net?.fullest == null) return null;
  return figure("Busiest pod", share(net.fullest), h("p", "of its CPU capacity, as measured"),
    net.sidecar && h("p", `In the container ${net.sidecar}`));
}
