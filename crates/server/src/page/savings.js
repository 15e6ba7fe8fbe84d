// @ts-check
// What zonewise has saved in each Namespace, and what more work would save.

import { h } from "./dom.js";
import { cost } from "./money.js";
import { WEIGHINGS, card, count, share } from "./parts.js";

/**
 * @typedef {{inZone: number, dollars: number | null}} Gain
 * @typedef {"past" | "now" | "uncounted" | "optIn" | "connectionAge" | "dataPlane" | "morePods"} Kind
 * @typedef {Partial<Record<Kind, Gain | null>>} Gains
 * @typedef {object} Savings the answer of `/api/v1/savings`
 * @property {string} weighedBy
 * @property {Gains} total
 * @property {(Gains & {namespace: string})[]} [namespaces] absent in an error
 * @property {number | null} pastSeconds
 * @property {boolean} pastByPresentBytes
 * @property {{message: string, remedy: string} | null} pastProblem
 */

const MAX_NAMESPACES = 10;

/**
 * The names of the columns, and of the list's filter `saving`.
 * @type {Record<Kind, string>}
 */
const KINDS = {
  past: "Saved so far",
  now: "Saving now",
  uncounted: "Planned, not yet counted",
  optIn: "With an opt-in",
  connectionAge: "With a connection age limit",
  dataPlane: "With a data plane setting",
  morePods: "With more pods",
};

/** @type {Kind[]} */
const REMEDIES = ["optIn", "connectionAge", "dataPlane", "morePods"];

/**
 * These come on top of the present saving.
 * @type {Kind[]}
 */
const ADDITIONS = ["uncounted", ...REMEDIES];

/**
 * Names the Services behind a figure.
 * @param {Record<string, string>} params
 */
export const savingFilter = ({ saving, namespace }) =>
  Object.hasOwn(KINDS, saving) && `${KINDS[/** @type {Kind} */ (saving)]}${namespace ? ` in ${namespace}` : ""}`;

/** @param {Gain | null} [gain] */
const isAny = (gain) => Math.max(Math.abs(gain?.inZone ?? 0), Math.abs(gain?.dollars ?? 0)) > 1e-9;

/**
 * In dollars if the total of the column has them, and else as a share.
 * @param {Gain | null} [gain]
 * @param {Gain | null} [total]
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
 * The name of a column, above its unit.
 * @param {Kind} kind
 * @param {Savings} savings
 */
function heading(kind, { total, pastSeconds }) {
  const hasDollars = total[kind]?.dollars != null;
  if (kind === "past") return [`Saved in ${period(pastSeconds ?? 0)}`, h("small", hasDollars ? "in total" : "in zone, on average")];
  return [KINDS[kind], h("small", ADDITIONS.includes(kind) && "more ", hasDollars ? "a month" : "in zone")];
}

/**
 * A figure links to its Services in the list.
 * @param {Kind} kind
 * @param {Gains & {namespace?: string}} gains
 * @param {Gains} total
 */
function cell(kind, gains, total) {
  const text = amount(gains[kind], total[kind]);
  if (!isAny(gains[kind])) return h("td", text);
  const query = new URLSearchParams({ saving: kind, ...(gains.namespace && { namespace: gains.namespace }) });
  const onclick = () => document.getElementById("list")?.scrollIntoView();
  return h("td", h("a", { href: `#/?${query}`, onclick }, ADDITIONS.includes(kind) && !text.startsWith("-") ? `+${text}` : text));
}

/**
 * @param {Kind[]} columns
 * @param {Savings} savings
 */
function subtitle(columns, { total, weighedBy }) {
  const hasShares = columns.some((kind) => total[kind]?.dollars == null);
  const sentences = [
    "zonewise's own part of the saving. A negative figure is the cost of protection.",
    hasShares && `Shares are weighed by ${WEIGHINGS[weighedBy]}.`,
    columns.includes("uncounted") && "A gain counts once half of a Service's pods have been replaced.",
    REMEDIES.some((kind) => columns.includes(kind)) && "Each remedy has the most that it would add.",
    columns.includes("optIn") && "Run zonewise recommend before an opt-in, because it also checks the routes, the pods and their load.",
  ];
  return sentences.filter(Boolean).join(" ");
}

/**
 * @param {Savings | undefined} savings
 * @param {{summary: {traffic?: {state: string} | null}, params: Record<string, string>, href: (changed: object) => string}} app
 */
export function savingsCard(savings, app) {
  if (!savings?.namespaces) return null;
  const { total, namespaces, pastSeconds } = savings;
  if (namespaces.length === 0 && pastSeconds == null && !savings.pastProblem) return null;

  /** @type {Kind[]} */
  const columns = ["now", ...ADDITIONS.filter((kind) => namespaces.some((it) => isAny(it[kind])))];
  if (pastSeconds != null) columns.unshift("past");
  /** @type {(name: unknown, gains: Gains) => unknown} */
  const row = (name, gains) => h("tr", h("th", { scope: "row" }, name), columns.map((kind) => cell(kind, gains, total)));

  const shown = app.params.namespaces === "all" ? namespaces : namespaces.slice(0, MAX_NAMESPACES);
  const hidden = namespaces.length - shown.length;
  const headings = ["Namespace", ...columns.map((kind) => heading(kind, savings))];
  return card("Savings", subtitle(columns, savings),
    h("div.scroll", { tabindex: 0, role: "region", "aria-label": "Savings by Namespace" },
      h("table.rows.savings",
        h("thead", h("tr", headings.map((it) => h("th", { scope: "col" }, it)))),
        h("tbody", shown.map((it) => row(h("bdi", it.namespace), it)), namespaces.length !== 1 && row(h("b", "All"), total)))),
    hidden > 0 && h("p", h("a", { href: app.href({ namespaces: "all" }) }, `Show ${count(hidden, "more Namespace")}`)),
    h("p.hint.past", aboutPast(savings, app.summary.traffic)));
}
