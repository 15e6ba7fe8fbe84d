// The pods that a Service lacks, and the way to the advice on its settings.

import { h } from "./dom.js";
import { card, command, count, effect, portList } from "./parts.js";

/**
 * Only `recommend` proposes settings, so the page gives its command.
 * @param {string} recommend the command
 * @param {import("./main.js").App} app
 */
export const askRecommend = (recommend, app) =>
  card("Keep more in zone", "This command shows which changes are safe, and what they save.", h("div.recommend", command(recommend, app)));

/**
 * @param {any} service a full record
 * @param {string} recommend the command for this Service
 * @param {import("./main.js").App} app
 */
export function remedies(service, recommend, app) {
  const item = (remedy) =>
    h("li", { key: remedy.kind },
      h("div.between", h("h3", `Add ${count(remedy.endpoints, "ready pod")}`), remedy.inZoneShare != null && effect(service.now, remedy)),
      h("p.muted", addedPods(remedy)));
  const mayOptIn = ["NotOptedIn", "Skipped", "Stripped", "LeftToKubernetes"].includes(service.category) && !service.safetyNet;
  return [
    service.remedies.length > 0 && card("What to do", "The results are planned.", h("ul.items.remedies", service.remedies.map(item))),
    (service.remedies.length > 0 || (mayOptIn && service.readyEndpoints > 1)) && askRecommend(recommend, app),
  ];
}

function addedPods(remedy) {
  const describe = ({ zones, ports }) =>
    Object.entries(zones).map(([zone, more]) => `${more} in ${zone}${ports ? ` behind port ${portList(ports)}` : ""}`);
  return (remedy.behind ?? [remedy]).flatMap(describe).join(", ");
}
