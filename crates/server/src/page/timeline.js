// @ts-check
// The past of a Service: its present state in one sentence, a chart of the leader's timeline, and the changes.

import { h } from "./dom.js";
import { card, count, effect, heuristic, share, shortTime, time } from "./parts.js";
import { decisionInWords, reasonInWords } from "./reasons.js";

/**
 * @typedef {{ time: string, inZoneShare: number | null, meanCpu: number | null, peakCpu: number | null }} Point
 * @typedef {{ time: string, cause?: string, help: boolean, message: string }} Change
 * @typedef {object} Timeline
 * @property {string} since
 * @property {number} stepSeconds
 * @property {Point[]} points
 * @property {string | null} [neededHelp]
 * @property {Change[]} changes
 * @property {number | null} cpu
 * @property {{ share: number, since: string, why: string | null, starting: boolean } | null} spread
 * @typedef {object} Decision
 * @property {string} time
 * @property {string} addressType
 * @property {string} decision
 * @property {string | null} reason
 * @property {string | null} heuristic
 * @property {boolean} [safetyNet]
 * @property {number} readyEndpoints
 * @property {{ inZoneShare: number | null }} after
 * @typedef {{ history: Decision[], timeline?: Timeline | null, withoutHintsSince: string | null }} Answer
 * @typedef {{ start: number, end: number, value: number }} Level a horizontal part of a line
 * @typedef {{ from: number, to: number, step: number }} Span the times of the chart, in milliseconds
 */

/** The height of a plot in its own units. Its width is 100. */
const HEIGHT = 100;

/** A young timeline is drawn over at least so many steps. */
const MIN_STEPS = 10;

/**
 * One sentence on where the traffic goes now, and why.
 * @param {{ now: { inZoneShare: number | null } }} service
 * @param {Timeline} timeline
 */
export function presentState({ now }, { spread, cpu }) {
  const inZone = `${share(now.inZoneShare)} of the traffic stays in its zone`;
  if (!spread) return `${inZone}${cpu == null ? "" : `, and the busiest pod uses ${share(cpu)} of its CPU capacity`}.`;
  const pods = spread.share < 1 ? `at least ${share(spread.share)} of the pods` : "all pods";
  return [spread.starting ? "Starting since " : "Spread since ", shortTime(spread.since), `: each zone uses ${pods}, so ${inZone}`, spread.why && `; ${spread.why}`, "."];
}

/**
 * The timeline and the decisions of one address type. Without a timeline, only the decisions, if they have changed.
 * @param {string} addressType
 * @param {Answer} answer
 * @param {boolean} isRelative whether to show loads against the average
 */
export function past(addressType, { history, timeline, withoutHintsSince }, isRelative) {
  const decisions = history.filter((entry) => entry.addressType === addressType);
  const entries = [
    ...(timeline?.changes ?? []).map((change) => ({ when: change.time, item: changeItem(change) })),
    ...decisions.map((decision) => ({ when: decision.time, item: decisionItem(decision, isRelative) })),
  ];
  entries.sort((one, other) => Date.parse(other.when) - Date.parse(one.when));
  const list = h("ol.items.history", entries.map((entry) => entry.item));
  const unhinted = withoutHintsSince && [" Without hints since ", time(withoutHintsSince), "."];
  if (!timeline) {
    if (decisions.length < 2 && !unhinted) return null;
    return card("Last decisions", ["Changes since this replica started.", unhinted], list);
  }
  const need = timeline.neededHelp && [" The Service last had busy pods or a rescue on ", time(timeline.neededHelp), "."];
  const since = ["This leader has measured since ", time(timeline.since), ", and keeps a day.", need, unhinted];
  return card("Timeline", since, h("div.timeline", timeline.points.length > 0 && chart(timeline), list));
}

/** @param {Change} change */
function changeItem(change) {
  return h("li", { key: `change ${change.time} ${change.message}` },
    h("p.hint", change.help && [h("span.badge.bad", change.cause === "BorrowingStarted" ? "Borrowing" : "Spread for busy pods"), " · "], time(change.time)),
    h("p", change.message));
}

/**
 * @param {Decision} entry
 * @param {boolean} isRelative
 */
function decisionItem(entry, isRelative) {
  const result = isRelative ? effect(entry.after) : h("p.effect", h("span", "In zone ", h("b", share(entry.after.inZoneShare))));
  return h("li", { key: entry.time },
    h("div.between", h("span", h("b", decisionInWords(entry.decision)), entry.reason && `: ${reasonInWords(entry.reason)}`), result),
    h("p.hint", time(entry.time), entry.heuristic && ` · ${entry.safetyNet ? "Safety net" : heuristic(entry.heuristic)}`,
      ` · ${count(entry.readyEndpoints, "ready endpoint")}`));
}

/** @param {Timeline} timeline */
function chart({ points, changes, stepSeconds }) {
  const step = stepSeconds * 1000;
  const from = Date.parse(points[0].time);
  const ends = [Date.parse(points[points.length - 1].time) + step, from + MIN_STEPS * step, ...changes.map((it) => Date.parse(it.time))];
  const span = { from, to: Math.max(...ends), step };
  const marks = changes.filter((change) => Date.parse(change.time) >= from).map((change) => mark(change, span));

  const peaks = points.flatMap((point) => point.peakCpu ?? []);
  const shares = points.flatMap((point) => point.inZoneShare ?? []);
  const peak = Math.max(...peaks);
  // Pods can exceed a request.
  const top = Math.max(1, Math.ceil(peak * 2) / 2);
  // The thinner line of the average comes last, so that both show where they are equal.
  const cpu = [line("peakCpu", levels(points, "peakCpu", step), span, top), line("meanCpu", levels(points, "meanCpu", step), span, top)];
  const inZone = inZoneDots(levels(points, "inZoneShare", step), span);
  const length = stepSeconds < 60 ? count(stepSeconds, "second") : count(stepSeconds / 60, "minute");
  const lowest = `Planned, at least ${share(Math.min(...shares))}; a dot is the lowest reading in the ${length} before it`;
  const atPeak = points.filter((point) => point.peakCpu === peak);
  const isEven = peaks.length > 0 && atPeak.every((point) => point.meanCpu === peak);
  return h("div.chart",
    peaks.length > 0
      ? plot([h("b", "CPU"), key("peakCpu", `Busiest pod, at most ${share(peak)}`), key("meanCpu", "Average pod, in the same sample")], top, cpu, marks)
      : h("p.hint", "The pods' CPU capacity is unknown, or they have no samples."),
    isEven && h("p.hint", "At the peak, the average pod was as full as the busiest."),
    shares.length > 0 && plot([h("b", "Traffic in zone"), key("inZoneShare", lowest)], 1, inZone, marks),
    h("p.between.hint.axis", shortTime(span.from), shortTime(span.to)),
    marks.length > 0 && h("p.inline.hint", key("help", "Borrowing, or a spread for busy pods"), key("change", "Other change")));
}

/**
 * @param {string} kind
 * @param {string} label
 */
const key = (kind, label) => h(`span.key.${kind}`, label);

/**
 * The caption and the list of changes say what matters in a plot, so screen readers skip its drawing.
 * @param {unknown} caption
 * @param {number} top the figure at the upper edge
 * @param {unknown} lines
 * @param {unknown} marks
 */
function plot(caption, top, lines, marks) {
  return h("figure",
    h("figcaption.inline.hint", caption),
    h("div.plot", { "aria-hidden": "true" },
      h("div.scale", [top, top / 2, 0].map((figure) => h("span", share(figure)))),
      h("svg", { viewBox: `0 0 100 ${HEIGHT}`, preserveAspectRatio: "none" },
        h("path.grid", { d: `M0 0H100M0 ${HEIGHT / 2}H100M0 ${HEIGHT}H100` }), marks, lines)));
}

/**
 * @param {number} when
 * @param {Span} span
 */
const x = (when, { from, to }) => ((100 * (when - from)) / (to - from)).toFixed(2);

/**
 * @param {Change} change
 * @param {Span} span
 */
const mark = (change, span) => h(change.help ? "path.help" : "path.change", { d: `M${x(Date.parse(change.time), span)} 0V${HEIGHT}` });

/**
 * One level for each point that has the figure.
 * @param {Point[]} points
 * @param {"peakCpu" | "meanCpu" | "inZoneShare"} figure
 * @param {number} step
 * @returns {Level[]}
 */
function levels(points, figure, step) {
  return points.flatMap((point) => {
    const value = point[figure];
    const start = Date.parse(point.time);
    return value == null ? [] : [{ start, end: start + step, value }];
  });
}

/**
 * A dot at the end of each step. A point has only the lowest share of its step, so a line would claim times that nobody
 * knows, and would fall before the help that caused it.
 * @param {Level[]} all
 * @param {Span} span
 */
function inZoneDots(all, span) {
  const dots = all.map(({ end, value }) => `M${x(end, span)} ${(HEIGHT * (1 - value)).toFixed(1)}h0`);
  return h("path.inZoneShare", { d: dots.join("") });
}

/**
 * Windows are a little longer than their setting, so a single step without a reading is no gap.
 * @param {number} end that of the level before
 * @param {Level} level
 * @param {number} step
 */
const isAdjacent = (end, level, step) => level.start - end <= step;

/**
 * A line that breaks where the figure is unknown.
 * @param {string} figure
 * @param {Level[]} all
 * @param {Span} span
 * @param {number} top
 */
function line(figure, all, span, top) {
  let path = "";
  let end = -Infinity;
  for (const level of all) {
    const y = (HEIGHT * (1 - level.value / top)).toFixed(1);
    path += isAdjacent(end, level, span.step) ? `H${x(level.start, span)}V${y}` : `M${x(level.start, span)} ${y}`;
    end = level.end;
    path += `H${x(end, span)}`;
  }
  return h(`path.${figure}`, { d: path });
}
