// @ts-check
// Bytes and money: the monthly costs, the traffic of a Service, and the state of Prometheus.

import { h } from "./dom.js";
import { card, count, figure, notice, otherStages, share, unmeasured } from "./parts.js";

/**
 * @typedef {{withoutHints: number | null, now: number | null, after: number | null}} Stages
 * @typedef {object} Traffic the figures that a Service and the totals have in common
 * @property {number} bytesPerSecond
 * @property {boolean} upperBound
 * @property {number} pricePerGb
 * @property {Stages} monthlyCost
 * @typedef {Traffic & {services: number, withoutBytes: number, partial: number, inZoneShare: Stages}} TrafficTotals
 * @typedef {Traffic & {pods: {ready: number, measured: number} | null, sharedWith: string[]}} ServiceTraffic
 * @typedef {object} Source the key `traffic` of the summary
 * @property {string} state
 * @property {{message: string, remedy: string} | null} problem
 * @property {number | null} ageSeconds
 * @property {number | null} maxAgeSeconds
 * @property {string | null} [priceSource]
 * @property {number | null} [monthlyProtectionCost]
 * @typedef {object} Demand
 * @property {{name: string, share: number | null, plannedShare: number}[]} zones
 * @property {string} message
 */

const UNITS = ["B/s", "kB/s", "MB/s", "GB/s", "TB/s", "PB/s"];

/**
 * Rounds as `zonewise explain` does.
 * @param {number | null | undefined} amount
 */
function dollars(amount) {
  if (amount == null) return "–";
  const digits = Math.abs(amount) < 9.995 ? 2 : 0;
  return amount.toLocaleString("en", { style: "currency", currency: "USD", signDisplay: "negative", ...rounding(digits) });
}

/**
 * Rust rounds a half to the even digit.
 * @param {number} digits
 * @returns {Intl.NumberFormatOptions}
 */
const rounding = (digits) => ({ minimumFractionDigits: digits, maximumFractionDigits: digits, roundingMode: "halfEven" });

/** @param {number} bytesPerSecond */
function byteRate(bytesPerSecond) {
  const power = UNITS.findLastIndex((_, index) => index === 0 || bytesPerSecond >= 0.9995 * 1000 ** index);
  const value = bytesPerSecond / 1000 ** power;
  return `${value.toLocaleString("en", rounding(power > 0 && value < 99.95 ? 1 : 0))} ${UNITS[power]}`;
}

/** @param {number} seconds */
const duration = (seconds) => {
  if (seconds < 120) return count(Math.round(seconds), "second");
  return seconds < 7200 ? count(Math.round(seconds / 60), "minute") : count(Math.round(seconds / 3600), "hour");
};

/**
 * Says why there are no bytes, or why they are old.
 * @param {{traffic?: Source | null}} summary
 */
export function trafficNotice({ traffic }) {
  if (traffic?.state === "Pending") return notice("No bytes yet.", "The first query to Prometheus is running.", "info");
  if (!traffic?.problem) return null;
  const { state, problem, ageSeconds, maxAgeSeconds } = traffic;
  if (state === "Partial") return notice("The bytes may be wrong:", `${problem.message}; ${problem.remedy}.`);
  const age = ageSeconds == null || maxAgeSeconds == null
    ? "There are no costs until it works."
    : `The bytes shown are ${duration(ageSeconds)} old, and are dropped after ${duration(maxAgeSeconds)}.`;
  return notice("Reading bytes fails:", `${problem.message}; ${problem.remedy}. ${age} Hints are not affected.`);
}

/** @param {number | null | undefined} amount */
const isSomething = (amount) => Math.abs(amount ?? 0) >= 0.005;

const COST = "Cost a month";

/** @param {number | null | undefined} amount */
export const cost = (amount) => (isSomething(amount) ? dollars(amount) : "$0");

/**
 * What traffic between zones costs, and what hints save.
 * @param {Traffic} traffic
 * @param {Source | null | undefined} source
 * @param {number | null} [protection] what zonewise's hints cost on top, where they protect pods
 */
function costFigure({ upperBound, pricePerGb, monthlyCost: { withoutHints, ...stages } }, source, protection) {
  if (pricePerGb === 0) return figure(COST, "$0", "Traffic between zones is free.");
  const saved = (withoutHints ?? 0) - (stages.now ?? 0);
  const pending = otherStages(stages, cost);
  const label = h("span.labelled",
    h("span", COST), " ",
    h("span.badges",
      source?.state === "Sample" && h("span.badge.warn", "Sample data"), " ",
      upperBound && h("span.badge.quiet", "Estimate")));
  return figure(label, cost(stages.now),
    pending !== "" && h("p", pending),
    isSomething(saved) && h("p", `${cost(withoutHints)} without hints, so they ${saved < 0 ? "add" : "save"} ${dollars(Math.abs(saved))}.`),
    isSomething(protection) && h("p", `Protecting pods costs ${cost(protection)}.`));
}

/**
 * What the costs rest on.
 * @param {Traffic} traffic
 * @param {Source | null | undefined} source
 * @param {string[]} remarks
 */
function basis(traffic, source, remarks) {
  const { bytesPerSecond, upperBound, pricePerGb } = traffic;
  const priceSource = source?.priceSource ? ` (${source.priceSource})` : "";
  // The bytes of pods have each call at both ends, so the costs are not those of all these bytes.
  const measured = `${upperBound ? "The pods move" : "Traffic:"} ${byteRate(bytesPerSecond)}.`;
  const method = upperBound
    ? `Estimated from pod counters at $${pricePerGb} a GB${priceSource}. One Service can be far off; prometheus.trafficQuery gives exact bytes.`
    : `Measured bytes × the planned share that leaves its zone × $${pricePerGb} a GB${priceSource}.`;
  const sentences = [...remarks, measured, pricePerGb === 0 ? `Between zones it is free${priceSource}.` : method];
  return h("p.hint.basis", sentences.filter(Boolean).join(" "));
}

/**
 * The figure of the totals, and the paragraph below them.
 * @param {{traffic?: Source | null, totals: {traffic?: TrafficTotals | null}}} summary
 */
export function totalCosts({ traffic: source, totals: { traffic } }) {
  if (!source) return { figure: unmeasured(COST, "Set the chart value prometheus.url, or pass --prometheus-url to zonewise serve.") };
  if (!traffic) return { figure: unmeasured(COST, "Prometheus has given no bytes for these Services.") };
  const { withoutBytes, partial } = traffic;
  return {
    figure: costFigure(traffic, source, source.monthlyProtectionCost),
    basis: basis(traffic, source, [
      withoutBytes > 0 ? `Bytes are missing for ${count(withoutBytes, "Service")}.` : "",
      partial > 0 ? `Some pods of ${count(partial, "Service")} have no bytes.` : "",
    ]),
  };
}

/**
 * Like `totalCosts`. A Service without a cost has no figure.
 * @param {{traffic?: ServiceTraffic | null}} service
 * @param {{traffic?: Source | null}} summary
 */
export function serviceCosts({ traffic }, { traffic: source }) {
  if (!traffic) return { basis: source?.ageSeconds != null && h("p.hint.basis", "Prometheus has no bytes for this Service.") };
  const { pods, sharedWith } = traffic;
  if (!traffic.monthlyCost.withoutHints) {
    return { basis: h("p.hint.basis", `${source?.state === "Sample" ? "Sample" : "Measured"} traffic: ${byteRate(traffic.bytesPerSecond)}.`) };
  }
  return {
    figure: costFigure(traffic, source),
    basis: basis(traffic, source, [
      pods && pods.measured < pods.ready ? `Only ${pods.measured} of ${count(pods.ready, "ready pod")} have bytes.` : "",
      sharedWith.length > 0 ? `The pods also serve ${sharedWith.join(", ")}; the Services share their cost.` : "",
    ]),
  };
}

/**
 * The measured share of each client zone, beside the weights.
 * @param {{demand?: Demand}} service a full record
 */
export function demandCard({ demand }) {
  if (!demand) return null;
  const { zones, message } = demand;
  const rows = zones.map((zone) => h("tr", h("th", { scope: "row" }, zone.name), h("td", share(zone.plannedShare)), h("td", share(zone.share))));
  return card("Demand by zone", "The share of the bytes that each zone's clients cause.",
    h("div.pair.clients",
      h("div",
        h("table.rows",
          h("thead", h("tr", ["Zone", "Planned", "Measured"].map((name) => h("th", { scope: "col" }, name)))),
          h("tbody", rows))),
      h("p", message)));
}
