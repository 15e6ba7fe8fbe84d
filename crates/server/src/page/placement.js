// @ts-check
// Where the pods of a Service should run, and the steps that move them.

import { h } from "./dom.js";
import { card, command, effect, sentence } from "./parts.js";

/**
 * @typedef {{inZoneShare: number | null, worstOverload: number | null}} Quality
 * @typedef {Quality & {summary: string, zones: {name: string, pods: number, target: number}[]}} Placement
 * @typedef {Quality & {kind: string, message: string, snippet: string | null}} Step
 */

/** @type {Record<string, string>} */
const TITLES = { Move: "Move pods", Spread: "Spread pods evenly" };

/**
 * @param {{now: Quality, placement?: Placement, placementSteps?: Step[]}} service
 * @param {{announce: (text: string) => void}} app
 */
export function placementCard({ now, placement, placementSteps = [] }, app) {
  /** @param {Placement["zones"][number]} zone */
  const zone = ({ name, pods, target }) => h("tr", h("th", { scope: "row" }, name), h("td", pods), h("td", target));
  /** @param {Step} step */
  const step = (step) =>
    h("li", { key: step.kind },
      h("div.between", h("h3", TITLES[step.kind] ?? step.kind), effect(now, step)),
      h("p.muted", step.message),
      step.snippet && command(step.snippet, app));
  // Steps that cost availability, or only end an overload, come without a placement.
  if (!placement) return placementSteps.length > 0 && card("Where the pods run", null, h("ul.items", placementSteps.map(step)));
  return card("Where the pods run", sentence(placement.summary),
    h("div.pair.placement",
      h("div",
        h("table.rows",
          h("thead", h("tr", ["Zone", "Ready pods", "By the weights"].map((name) => h("th", { scope: "col" }, name)))),
          h("tbody", placement.zones.map(zone)))),
      h("ul.items", placementSteps.map(step))));
}
