// Where kube-proxy sends the traffic of a Service, and the load of its endpoints.

import { h } from "./dom.js";
import { hasFullest } from "./net.js";
import { bar, card, count, effect, portList, share } from "./parts.js";

/** With more zones, a matrix needs the full width. */
const FEW_ZONES = 5;

/** Shows each port group's current traffic, and its decided traffic if that differs. */
export function traffic(service) {
  return service.portGroups.map(({ ports, now, after }, index) => {
    const states = service.changes ? [["now", now], ["with pending hints", after]] : [["now", now]];
    const suffix = service.portsDiffer ? `, port ${portList(ports)}` : "";
    // The first step is uneven on purpose, and only its spread bounds the load.
    const limit = Math.max(1 + service.threshold, service.spread?.firstStep ? 100 / service.spread.percent : 0);
    // The samples are those of whole pods, so they belong to no single group of ports.
    const measured = service.portsDiffer ? [] : (service.measured?.zones ?? []);
    const plannedLoads = [...now.loads, ...after.loads].map((group) => group.load);
    const scale = 1.08 * Math.max(limit, ...plannedLoads, ...measured.map((zone) => 1 + zone.overload));
    const layout = after.matrix.length > FEW_ZONES ? "div.stack" : "div.pair";
    const state = ([name, routing]) => {
      const title = `Planned traffic ${name}${suffix}`;
      if (hasFullest(service)) return routing.matrix.length > 0 && card(title, null, matrix(routing.matrix, title));
      const isMeasured = routing === now && measured.length > 0;
      const bars = isMeasured ? measuredLoads(measured, service.measured.overloaded && !service.uneven, limit, scale) : loads(routing.loads, limit, scale);
      const charts = h(layout, matrix(routing.matrix, title), bars);
      return routing.matrix.length > 0 && h("section.card", h("div.between", h("h2", title), effect(routing)), charts);
    };
    return [h(layout, states.map(state)), !hasFullest(service) && regions(service.ports[index] ?? service, suffix)];
  });
}

function matrix(flows, title) {
  const hasElsewhere = flows.some((flow) => flow.elsewhere > 0);
  const targets = [...flows.map((flow) => flow.from), ...(hasElsewhere ? ["other or no zone"] : [])];
  const cell = (fraction, isLocal) =>
    h(isLocal ? "td.local" : "td", { style: `--value: ${fraction}`, "data-unused": fraction === 0 }, share(fraction));
  const row = (flow, from) =>
    h("tr",
      h("th", { scope: "row" }, flow.from, h("small", `sends ${share(flow.share)}`)),
      targets.map((_, to) => cell(flow.to[to] ?? flow.elsewhere, from === to)));
  return h("div",
    h("h3", "From zone to zone"),
    h("p.hint", "How kube-proxy spreads each zone's traffic. Outlined cells stay in zone."),
    h("div.scroll", { tabindex: 0, role: "group", "aria-label": title },
      h("table.matrix",
        h("thead", h("tr", ["from ↓ to →", ...targets].map((name) => h("th", { scope: "col" }, name)))),
        h("tbody", flows.map(row)))));
}

function loads(groups, limit, scale) {
  const item = ({ zone, hints, load, count: endpoints }) => {
    const isOver = load - limit > 1e-9;
    return h(isOver ? "li.over" : "li",
      h("b", share(load), isOver && ", over the ceiling:"),
      ` ${count(endpoints, "pod")} in ${zone ?? "another or no zone"} `,
      h("span.hint", hints.length > 0 ? `hinted for ${hints.join(", ")}` : "without hints"),
      bar(load / scale));
  };
  return loadChart("Planned load of each pod", groups.map(item), limit, scale);
}

/**
 * @param {{name: string, overload: number}[]} zones
 * @param {boolean} isOverloaded false if the load is above the ceiling by no more than noise
 * @param {number} limit the ceiling, where 1 is the average
 * @param {number} scale the load of a full bar
 */
function measuredLoads(zones, isOverloaded, limit, scale) {
  const item = ({ name, overload }) => {
    const load = 1 + overload;
    const isOver = isOverloaded && load > limit;
    return h(isOver ? "li.over" : "li",
      h("b", share(load), isOver && ", over the ceiling:"),
      ` the busiest pod that serves ${name}`,
      bar(load / scale));
  };
  return loadChart("Measured load", zones.map(item), limit, scale);
}

/**
 * @param {string} title
 * @param {unknown[]} bars
 * @param {number} limit the ceiling, where 1 is the average
 * @param {number} scale the load of a full bar
 */
function loadChart(title, bars, limit, scale) {
  return h("div",
    h("h3", title),
    h("p.hint", `The average is 100%. The line marks the ceiling of ${share(limit)}.`),
    h("ul.loads", { style: `--ceiling: ${limit / scale}` }, bars));
}

function regions({ regions: all, inRegionShare }, suffix) {
  if (!all) return null;
  const row = (region) =>
    h("tr",
      h("th", { scope: "row" }, region.name),
      [share(region.share), region.endpoints, share(region.averageLoad)].map((text) => h("td", text)));
  const subtitle = `With any pending hints, ${share(inRegionShare)} of the planned traffic stays in its region.`;
  return card(`Regions${suffix}`, `${subtitle} With hints, the ceiling applies to each region's own average.`,
    h("table.rows",
      h("thead", h("tr", ["Region", "Sends", "Ready", "Load with hints"].map((name) => h("th", { scope: "col" }, name)))),
      h("tbody", all.map(row))));
}
