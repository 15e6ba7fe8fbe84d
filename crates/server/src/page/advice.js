// The remedies of a Service, and the result at each threshold.

import { h } from "./dom.js";
import { busiest, card, command, count, effect, portList, setting, share } from "./parts.js";

/** A chart with more points than this labels only the selected one. */
const FEW_POINTS = 7;

/** A replica sees no routes, sidecars or accelerators, so only the command can tell what would gain. */
export const askRecommend = () =>
  card("Keep more in zone", null,
    h("p.recommend", "To see which changes are safe, and what they save, run ", h("code", "zonewise recommend"), "."));

export function remedies(service, app) {
  // Such a Service has neither hints nor a mode, and only the command chooses one.
  if (service.category === "NotOptedIn") return service.remedies.length > 0 && askRecommend();
  /** @param {{command?: string}} remedy */
  const step = (remedy) => (remedy.command ? command(remedy.command, app) : h("p.muted", addedPods(remedy)));
  const item = (remedy) =>
    h("li", { key: remedy.kind },
      h("div.between", h("h3", title(remedy, service)), remedy.inZoneShare != null && effect(service.now, remedy)),
      price(service.now, remedy),
      step(remedy));
  const advised = service.remedies.filter((remedy) => !service.omitsThreshold || remedy.kind !== "Threshold");
  const subtitle = `${advised.length > 1 ? "Choose one. " : ""}The results are planned.`;
  return advised.length > 0 && card("What to do", subtitle, h("ul.items.remedies", advised.map(item)));
}

/**
 * What a step costs if it keeps less traffic in zone than today.
 * @param {{inZoneShare: number | null}} now
 * @param {{inZoneShare: number | null}} result
 */
function price(now, result) {
  // The difference is that of the printed shares.
  const points = parseInt(share(now.inZoneShare)) - parseInt(share(result.inZoneShare));
  return points > 0 && h("p.hint", `This costs ${count(points, "point")} of traffic in zone.`);
}

function title(remedy, service) {
  if (remedy.kind === "Endpoints") return `Add ${count(remedy.endpoints, "ready endpoint")}`;
  if (remedy.kind === "Threshold") return `Raise the threshold to ${setting(remedy.threshold)}`;
  return service.heuristic ? "Switch to Overlap" : "Opt in to Overlap";
}

function addedPods(remedy) {
  const describe = ({ zones, ports }) =>
    Object.entries(zones).map(([zone, more]) => `${more} in ${zone}${ports ? ` behind port ${portList(ports)}` : ""}`);
  return (remedy.behind ?? [remedy]).flatMap(describe).join(", ");
}

export function tradeOff(service, app) {
  if (!service.tradeOffs) return null;
  // Always plot the current decision, even if it sets no hints.
  const decided = { ...service.after, threshold: service.threshold };
  const points = [decided, ...service.tradeOffs.filter((point) => !point.current)];
  points.sort((a, b) => a.threshold - b.threshold);
  const selected = points.find((point) => point.command && String(point.threshold) === app.params.threshold) ?? decided;
  const select = (point) => app.replace({ threshold: point.command && String(point.threshold) });
  if (points.length === 1) return null;
  return card("Try another threshold", "The planned in-zone share at each threshold. The slider does not change the cluster.",
    h("div.pair",
      slider(points, selected, select),
      h("div.stack.outcome",
        h("div.between.result", h("h3", `Threshold ${setting(selected.threshold)}`), effect(service.now, selected)),
        selected.command ? command(selected.command, app) : h("p.muted", "This is the current threshold. Move the slider to compare."))));
}

function slider(points, selected, select) {
  const column = (point) =>
    h("div", { "data-selected": point === selected, onclick: () => select(point) },
      !point.command && h("small", "current"),
      h("b", share(point.inZoneShare)),
      h("i", { style: `--value: ${point.inZoneShare}` }),
      h("span", setting(point.threshold)));
  const { threshold, inZoneShare, worstOverload } = selected;
  return h("div.slider", { style: `--points: ${points.length}`, "data-dense": points.length > FEW_POINTS },
    h("div.columns", { "aria-hidden": true }, points.map(column)),
    h("input", {
      type: "range",
      max: points.length - 1,
      value: points.indexOf(selected),
      "aria-label": "Threshold",
      "aria-valuetext": `${setting(threshold)}: in zone ${share(inZoneShare)}, busiest ${busiest(worstOverload)}`,
      oninput: ({ target }) => select(points[target.value]),
    }));
}
