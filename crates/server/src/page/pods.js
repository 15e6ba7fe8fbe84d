// @ts-check
// The pods of a Service: where they run, which zones they serve, and how full they are.

import { h } from "./dom.js";
import { PAGE_SIZE, lastOffset, pager } from "./pager.js";
import { bar, card, count, number, share } from "./parts.js";

/**
 * @typedef {import("./main.js").App} App
 * @typedef {{ name: string | null, address: string, node: string | null, cores: number | null, cpu: number | null }} Pod
 * @typedef {object} Group
 * @property {string} addressType
 * @property {string | null} zone
 * @property {boolean} ready
 * @property {boolean} dead
 * @property {string[]} serves
 * @property {string[]} lentTo
 * @property {Pod[]} pods the fullest first
 */

/** A group shows so many pods until the user opens it. */
const FEW_PODS = 5;

/** A pod is nearly full at this share of its capacity, as for the load loop. */
const BUSY = 0.9;

/**
 * @param {string} addressType
 * @param {{ podGroups: Group[], capacityAssumed: boolean }} answer
 * @param {App} app
 */
export function podsCard(addressType, { podGroups, capacityAssumed }, app) {
  const groups = podGroups.filter((group) => group.addressType === addressType);
  const pods = groups.flatMap((group) => group.pods);
  if (pods.length === 0) return null;
  const sentences = [
    "By the zones that they serve with the stored hints.",
    pods.some((pod) => pod.cpu != null) && "A bar is a pod's share of its CPU capacity.",
    capacityAssumed && "That capacity is a guess.",
    pods.some((pod) => pod.cores != null && pod.cpu == null) && "A pod of unknown capacity shows only the CPU that it uses.",
  ];
  return card("Pods", sentences.filter(Boolean).join(" "), h("div.groups", groups.map((it) => group(it, app))));
}

/**
 * The parameter `pods` of the address names the open group, and `offset` its page.
 * @param {Group} group
 * @param {App} app
 */
function group({ zone, ready, dead, serves, lentTo, pods }, app) {
  const key = [zone, ready, dead, serves, lentTo].join("/");
  const isLarge = pods.length > FEW_PODS;
  const isOpen = isLarge && app.params.pods === key;
  const asked = Math.max(parseInt(app.params.offset) || 0, 0);
  const offset = isOpen ? Math.min(asked, lastOffset(pods.length)) : 0;
  const shown = pods.slice(offset, offset + (isOpen ? PAGE_SIZE : FEW_PODS));
  const toggle = () => app.replace({ pods: !isOpen && key, offset: null });
  return h("div.group", { key, "data-lent": lentTo.length > 0, "data-open": isOpen },
    h("div.between",
      h("h3", `${count(pods.length, "pod")} in ${zone ?? "another or no zone"}`),
      !ready && h("span.badge.quiet", "Not ready"),
      dead && h("span.badge.bad", "Dead"),
      lentTo.length > 0 && h("span.badge.warn", `Lent to ${lentTo.join(", ")}`)),
    h("p.hint", `Serving ${serves.join(", ") || "no zone"}`),
    h("ul", shown.map((it) => pod(it, dead || !ready))),
    isOpen && pager("Pods", offset, pods.length, (target) => app.replace({ offset: target })),
    isLarge && h("button", { onclick: toggle }, isOpen ? "Show fewer" : `Show all ${number(pods.length)}`));
}

/**
 * @param {Pod} pod
 * @param {boolean} isDown whether it is dead or not ready, so that the user needs to find it
 */
function pod({ name, address, node, cores, cpu }, isDown) {
  const place = [name && address, node && `on ${node}`].filter(Boolean).join(" ");
  return h("li", { key: address, "data-busy": cpu != null && cpu >= BUSY },
    h("div.between",
      h("bdi", { title: place || null }, name ?? address),
      h("span", cores != null && h("span.hint", `${Math.round(cores * 1000)}m `), cpu != null && h("b", share(cpu)))),
    isDown && place && h("p.hint", place),
    cpu != null && bar(Math.min(cpu, 1)));
}
