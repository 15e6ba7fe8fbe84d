// @ts-check
// The measured load: why there is none, planned beside measured figures, and the steps that follow.

import { h } from "./dom.js";
import { hasFullest } from "./net.js";
import { busiest, card, count, effect, figure, notice, number, setting, share, shortTime, unmeasured } from "./parts.js";

/**
 * @typedef {{ name: string, plannedShare: number, share: number, plannedOverload: number | null, overload: number }} Zone
 * @typedef {object} Measured
 * @property {boolean} oneSample
 * @property {boolean} overloaded
 * @property {string} message
 * @property {number} [worstOverload]
 * @property {string} [why]
 * @property {{ message: string }} [hold]
 * @property {Zone[]} [zones]
 * @typedef {{ kind: string, message: string, conditional: boolean, inZoneShare?: number }} Remedy
 * @typedef {{ message: string, remedy: string }} Problem
 * @typedef {{ service: string, reason: string, message: string, until?: string }} Hold
 * @typedef {import("./net.js").Net} Net
 */

const MAX_HOLDS = 3;

/**
 * @param {{ oneSample: boolean }} measured
 * @returns {string} where the figures come from
 */
const source = ({ oneSample }) => (oneSample ? "one sample" : "the last window");

/**
 * Says why the replica measures nothing, or too little.
 * @param {{ load?: { state: string }, leader?: string }} summary
 * @param {Problem | null} [problem] that of the source, if it affects what the view shows
 */
export function sourceNotice({ load, leader }, problem) {
  if (problem) return notice("Measuring fails.", `Nothing is learned where samples are missing: ${problem.message}; ${problem.remedy}.`);
  const follower = `Only the leader${leader ? ` (${leader})` : ""} measures, and knows the savings. zonewise dashboard shows its page.`;
  return {
    Follower: notice("This replica measures no load.", follower, "info"),
    Pending: notice("No load is measured yet.", "The first window is running.", "info"),
  }[load?.state ?? ""];
}

/**
 * The state of the loop in the whole cluster. A failing zone explains the holds, and a pause shows in its Service's view.
 * @param {{ load?: { holds: Hold[], failingZones?: { zone: string, message: string }[], unavailable?: Problem } }} summary
 */
export function holdNotices({ load }) {
  if (load?.unavailable) {
    return notice("The ceiling is only planned.", `No load is measured: ${load.unavailable.message}; ${load.unavailable.remedy}.`, "info");
  }
  if (load?.failingZones?.length) {
    return load.failingZones.map(({ zone, message }) =>
      notice(`No new weights send more traffic to ${zone}:`, `${message}. If its pods fail, run zonewise isolate ${zone} --for 1h.`));
  }
  const holds = (load?.holds ?? []).filter(({ until, reason }) => !until && reason !== "ZoneIsolated");
  return [
    holds.slice(0, MAX_HOLDS).map(({ service, message }) => notice(`The weights of ${service} stay:`, `${message}.`)),
    holds.length > MAX_HOLDS && notice("More weights stay.", "The view of each Service says why."),
  ];
}

/**
 * @param {{ services: number, overloaded: number, worstOverload: number, oneSample: boolean }} [measured] the totals
 * @param {number} [uneven] those of the overloaded Services whose pods have headroom
 */
export function measuredTotal(measured, uneven = 0) {
  const label = "Measured overloads";
  if (!measured) return unmeasured(label, "All loads on this page are planned.");
  const { services, worstOverload } = measured;
  const overloaded = measured.overloaded - uneven;
  return figure(label, overloaded > 0 ? h("span.overloaded", number(overloaded)) : "None",
    h("p", `of ${count(services, "measured Service")}, in ${source(measured)}`),
    uneven > 0 && h("p", `${number(uneven)} uneven, with headroom in every pod.`),
    overloaded > 0 && uneven === 0 && h("p", `The busiest pod is ${share(worstOverload)} above average.`));
}

/**
 * Left out if nothing measures load over time.
 * @param {{ controller: boolean, load?: { state: string, neededHelp?: { services: number, since: string, wholeDay: boolean } } }} summary
 */
export function neededHelpTotal({ controller, load }) {
  const label = "Had busy pods";
  if (!load?.neededHelp) {
    if (!controller || !load || load.state === "Off") return null;
    const why = load.state === "Follower" ? "Only the leader knows." : "The first window is running.";
    return figure(label, h("span.muted", "Unknown"), h("p", why));
  }
  const { services, since, wholeDay } = load.neededHelp;
  const period = wholeDay ? "in the last day" : ["since ", shortTime(since), ", when this leader began to measure"];
  return figure(label, services > 0 ? h("a", { href: "#/?neededHelp=true" }, count(services, "Service")) : "None",
    h("p", period));
}

/** @param {{ measured?: Measured, safetyNet?: Net, uneven?: boolean, problem: boolean }} row */
export function measuredCell({ measured, safetyNet, uneven, problem }) {
  const load = safetyNet?.fullest == null ? busiest(measured?.worstOverload) : `${share(safetyNet.fullest)} CPU`;
  return h("td.measured", { "data-label": "Measured", title: measured?.why },
    h(problem && measured?.overloaded && !uneven ? "span.badge.bad" : "span", load));
}

/** @param {{ measured?: Measured, safetyNet?: Net, threshold: number }} service */
function overloadText({ measured, safetyNet, threshold }) {
  if (safetyNet?.fullest != null) return `The busiest pod uses ${share(safetyNet.fullest)} of its CPU capacity.`;
  const limit = safetyNet ? "its CPU capacity is unknown" : `the threshold is ${setting(threshold)}`;
  return `The busiest pod is ${share(measured?.worstOverload)} above average, and ${limit}.`;
}

/**
 * @param {{ measured?: Measured, loadRemedies?: Remedy[], safetyNet?: Net, threshold: number, uneven?: boolean }} service a full record
 * @param {unknown} explain the command that shows whether an overload lasts
 */
export function measuredLoad(service, explain) {
  const { measured, loadRemedies } = service;
  const [title, tone] = service.uneven ? ["Uneven, with headroom.", "info"] : ["Overloaded.", "warning"];
  const subject = measured?.zones ? "demand" : "load";
  return [
    measured?.overloaded && notice(title, overloadText(service), tone),
    measured?.hold && notice("The weights stay:", `${measured.hold.message}.`),
    measured?.why && h("p.hint.unmeasured", `The ${subject} is not measured: ${measured.why}.`),
    measured?.zones && hasFullest(service) && h("p.hint.pods", measured.message),
    h("div.pair", measured?.zones && !hasFullest(service) && zones(measured), loadRemedies && loadRemedies.length > 0 && steps(loadRemedies, explain)),
  ];
}

/** @param {Measured} measured */
function zones(measured) {
  /** @param {number | null} overload */
  const load = (overload) => share(overload == null ? null : 1 + overload);
  /** @param {Zone} zone */
  const row = (zone) =>
    h("tr",
      h("th", { scope: "row" }, zone.name),
      [share(zone.plannedShare), share(zone.share), load(zone.plannedOverload), load(zone.overload)].map((text) => h("td", text)));
  const headings = ["Zone", "Planned share", "Demand", "Planned load", "Measured load"];
  const scale = "Each load is that of the busiest pod that the zone uses. The average pod has 100%.";
  return card("Measured load", `From ${source(measured)} of the pods' load, with the stored hints. ${scale}`,
    h("div.scroll", { tabindex: 0, role: "group", "aria-label": "Measured load by zone" },
      h("table.rows.demand",
        h("thead", h("tr", headings.map((name) => h("th", { scope: "col" }, name)))),
        h("tbody", measured.zones?.map(row)))),
    h("p.hint.pods", measured.message));
}

/**
 * @param {Remedy[]} loadRemedies
 * @param {unknown} explain
 */
function steps(loadRemedies, explain) {
  /** @param {Remedy} remedy */
  const item = (remedy) =>
    h("li", { key: remedy.kind },
      h("p", remedy.message),
      // The loop's result rests on a demand that may be wrong.
      remedy.inZoneShare != null && !remedy.conditional && effect(remedy));
  const subtitle = loadRemedies.length > 1 && "Choose one.";
  return card("What to do about the load", subtitle, h("ul.items.steps", loadRemedies.map(item)),
    h("p.hint", "To follow the result in a terminal:"), explain);
}
