// @ts-check
// What zonewise has saved in each Namespace, and what more work would save.

import { h } from "./dom.js";
import { cost } from "./money.js";
import { card, count, share } from "./parts.js";

/**
 * @typedef {{inZone: number, dollars: number | null}} Gain
 * @typedef {{past: Gain | null, now: Gain, uncounted: Gain, connectionAge: Gain, dataPlane: Gain, morePods: Gain}} Gains
 * @typedef {object} Savings the answer of `/api/v1/savings`
 * @property {Gains} total
 * @property {(Gains & {namespace: string})[]} [namespaces] absent in an error
 * @property {number | null} pastSeconds
 * @property {boolean} pastByPresentBytes
 * @property {{message: string, remedy: string} | null} pastProblem
 * @typedef {[keyof Gains, string]} Column
 */

const MAX_NAMESPACES = 10;

/** @type {Column[]} */
const REMEDIES = [["connectionAge", "With a connection age limit"], ["dataPlane", "With a data plane setting"], ["morePods", "With more pods"]];

/** @type {Column} */
const UNCOUNTED = ["uncounted", "Planned, not yet counted"];

/** @param {Gain | null} gain */
const isAny = (gain) => Math.max(Math.abs(gain?.inZone ?? 0), Math.abs(gain?.dollars ?? 0)) > 1e-9;

/**
 * In dollars if the total of the column has them, and else as a share.
 * @param {Gain | null} gain
 * @param {Gain | null} total
 */
function amount(gain, total) {
  if (total?.dollars != null) return cost(gain?.dollars);
  const inZone = gain?.inZone ?? 0;
  return `${inZone < -0.005 ? "-" : ""}${share(inZone)}`;
}

/**
 * Rounds as `zonewise recommend` does.
 * @param {number} seconds
 */
function period(seconds) {
  if (seconds >= 2 * 86400) return count(Math.round(seconds / 86400), "day");
  return seconds >= 7200 ? count(Math.round(seconds / 3600), "hour") : count(Math.round(seconds / 60), "minute");
}

/**
 * What the sum of the past rests on, or why there is none.
 * @param {Savings} savings
 * @param {{state: string} | null | undefined} source
 */
function aboutPast({ pastSeconds, pastProblem, pastByPresentBytes }, source) {
  if (pastProblem) return `The past saving is unknown: ${pastProblem.message}; ${pastProblem.remedy}.`;
  if (pastSeconds != null) {
    const prices = pastByPresentBytes ? " The present bytes price the times without prometheus.url." : "";
    return `Prometheus has data for ${period(pastSeconds)} of the last 30 days.${prices}`;
  }
  if (source && source.state !== "Sample") return "The query for the last 30 days is running.";
  return "For the last 30 days, set the chart value prometheus.url, or run zonewise recommend with --prometheus-url.";
}

/**
 * @param {Savings | undefined} savings
 * @param {{summary: {traffic?: {state: string} | null}, params: Record<string, string>, href: (changed: object) => string}} app
 */
export function savingsCard(savings, app) {
  if (!savings?.namespaces) return null;
  const { total, namespaces, pastSeconds } = savings;
  if (namespaces.length === 0 && pastSeconds == null && !savings.pastProblem) return null;

  /** @param {Column} column */
  const isUsed = ([key]) => namespaces.some((it) => isAny(it[key]));
  /** @type {Column[]} */
  const columns = [["now", "Saving now"], ...[UNCOUNTED, ...REMEDIES].filter(isUsed)];
  if (pastSeconds != null) columns.unshift(["past", `Saved in ${period(pastSeconds)}`]);
  /** @type {(name: unknown, gains: Gains) => unknown} */
  const row = (name, gains) => h("tr", h("th", { scope: "row" }, name), columns.map(([key]) => h("td", amount(gains[key], total[key]))));

  const shown = app.params.namespaces === "all" ? namespaces : namespaces.slice(0, MAX_NAMESPACES);
  const hidden = namespaces.length - shown.length;
  const unit = total.now.dollars == null ? "as shares of the traffic" : "in dollars a month";
  const counting = isUsed(UNCOUNTED) ? " A gain counts once half of a Service's pods have been replaced." : "";
  const forecast = REMEDIES.some(isUsed) ? " Each remedy has the most that it would add." : "";
  return card("Savings", `Against Kubernetes' own routing, ${unit}.${counting}${forecast}`,
    h("div.scroll", { tabindex: 0, role: "region", "aria-label": "Savings by Namespace" },
      h("table.rows.savings",
        h("thead", h("tr", ["Namespace", ...columns.map(([, name]) => name)].map((name) => h("th", { scope: "col" }, name)))),
        h("tbody", shown.map((it) => row(h("bdi", it.namespace), it)), namespaces.length !== 1 && row(h("b", "All"), total)))),
    hidden > 0 && h("p", h("a", { href: app.href({ namespaces: "all" }) }, `Show ${count(hidden, "more Namespace")}`)),
    h("p.hint.past", aboutPast(savings, app.summary.traffic)));
}
