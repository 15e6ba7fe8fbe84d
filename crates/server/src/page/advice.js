// The pods that a Service lacks, and the way to the advice on its settings.

import { h } from "./dom.js";
import { card, count, effect, portList } from "./parts.js";

/** A replica sees no routes, sidecars or accelerators, so only the command can tell what would gain. */
export const askRecommend = () =>
  card("Keep more in zone", null,
    h("p.recommend", "To see which changes are safe, and what they save, run ", h("code", "zonewise recommend"), "."));

export function remedies(service) {
  const item = (remedy) =>
    h("li", { key: remedy.kind },
      h("div.between", h("h3", `Add ${count(remedy.endpoints, "ready endpoint")}`), remedy.inZoneShare != null && effect(service.now, remedy)),
      h("p.muted", addedPods(remedy)));
  const mayOptIn = ["NotOptedIn", "Stripped", "LeftToKubernetes"].includes(service.category) && !service.safetyNet;
  return [
    service.remedies.length > 0 && card("What to do", "The results are planned.", h("ul.items.remedies", service.remedies.map(item))),
    mayOptIn && service.readyEndpoints > 1 && askRecommend(),
  ];
}

function addedPods(remedy) {
  const describe = ({ zones, ports }) =>
    Object.entries(zones).map(([zone, more]) => `${more} in ${zone}${ports ? ` behind port ${portList(ports)}` : ""}`);
  return (remedy.behind ?? [remedy]).flatMap(describe).join(", ");
}
