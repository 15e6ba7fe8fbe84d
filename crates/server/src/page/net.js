// @ts-check
// The safety net: how many Services it protects, and what it does for one.

import { h } from "./dom.js";
import { count, figure, notice, number, rowBadge, share, shortTime } from "./parts.js";

/**
 * @typedef {object} Net
 * @property {string} state
 * @property {string} message
 * @property {string | null} remedy
 * @property {number | null} fullest
 * @property {string} [sidecar]
 * @property {{ since: string | null } | null} borrowing
 * @typedef {Record<"watching" | "borrowing" | "unprotected" | "unknown" | "unprotectedBorrowing", number>} Counts
 */

/** @type {Record<string, string>} */
const TONES = { Watching: "good", Borrowing: "warn", Unprotected: "bad" };

/**
 * The state of a Service that the net covers, and the category of any other.
 * @param {Parameters<typeof rowBadge>[0] & { safetyNet?: Net }} row
 */
export function stateBadge(row) {
  if (!row.safetyNet) return rowBadge(row);
  const { state } = row.safetyNet;
  return h(`span.badge.${TONES[state] ?? "quiet"}`, state);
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
 * The first lines of a Service's view.
 * @param {Net} net
 */
export function netLead({ state, message, remedy, borrowing }) {
  const since = state === "Borrowing" && borrowing?.since;
  return [
    h("p.lead", since && ["Since ", shortTime(since), ": "], message),
    remedy && notice("Fix:", `${remedy}.`),
  ];
}

/**
 * Takes the place of the load above the average. Left out if the pods' capacity is unknown.
 * @param {Net} [net]
 */
export function fullestPod(net) {
  if (net?.fullest == null) return null;
  return figure("Fullest pod", share(net.fullest), h("p", "of its CPU capacity, as measured"),
    net.sidecar && h("p", `In the container ${net.sidecar}`));
}
