// The state of the installation and of the nodes.

import { h } from "./dom.js";
import { bar, card, count, localTime, notice, number, setting, share } from "./parts.js";

const MAX_NAMES = 20;

const MODES = {
  Observe: "zonewise writes no hints. The page shows what it would do in mode Active.",
  Off: "zonewise leaves EndpointSlices unchanged.",
};

const EXCLUSIONS = {
  ControlPlane: "In the control plane",
  NotSelected: "Not selected by --capacity-node-selector",
  NotReady: "Not ready",
  Settling: "New, still without zone or CPU",
  Windows: "Windows, whose kube-proxy ignores hints",
};

function shortList(names, total = names.length) {
  const more = total - MAX_NAMES;
  return names.slice(0, MAX_NAMES).join(", ") + (more > 0 ? `, +${number(more)} more` : "");
}

/** `zonewise demo` gives its replica this name. It has no cluster to control, so a missing controller is no news. */
const isDemo = ({ replica }) => replica.name === "demo";

/**
 * Says "Live" only while answers arrive and the replica can read its input.
 * @param {import("./main.js").App} app
 */
function liveBadge({ summary, error, isLate }) {
  if (error) return h("p.badge.bad", "Offline");
  if (isLate) return h("p.badge.warn", "Waiting");
  if (summary?.inputProblem) return h("p.badge.warn", "Stale");
  return summary && h("p.badge.good", "Live");
}

export function header(app) {
  const { summary } = app;
  const fact = (label, value) => h("li", `${label} `, h("b", value));
  return h("header.between",
    h("a.brand", { href: "#/" },
      h("img", { src: "icon.svg", alt: "", width: 28, height: 28 }), "zonewise ", h("small", summary?.replica.version)),
    summary && h("ul.inline.hint", { "aria-label": "Installation" },
      fact("Mode", summary.mode),
      fact("Threshold", setting(summary.settings.overloadThreshold)),
      summary.settings.targetCpuUtilization && fact("CPU target", setting(summary.settings.targetCpuUtilization)),
      summary.controller ? fact("Leader", summary.leader ?? "none") : !isDemo(summary) && fact("Controller", "off"),
      summary.controller && !summary.replica.leader && fact("Read from", summary.replica.name),
      summary.capacity.frozen && fact("Capacity", "frozen")),
    liveBadge(app));
}

export function alerts({ summary, error, isLate, updated }) {
  const age = updated ? ` The figures are from ${updated.toLocaleTimeString()}.` : "";
  if (error) return notice("Connection lost:", `${error}. The page keeps trying.${age}`);
  if (isLate) return notice("No answer yet.", `The page is waiting for zonewise.${age}`);
  const problem = summary?.inputProblem;
  if (summary?.staleSince) {
    return notice(summary.synced ? `The figures are old. They are from ${localTime(summary.staleSince)}.` : "There are no figures yet.", problem);
  }
  return problem && notice("The files can't be read.", `The figures are those of the last valid files. ${problem}`);
}

/**
 * The demo's terminal advises on an earlier moment of the same sample, and has no bytes.
 * @param {{ traffic?: { state: string } | null }} summary
 */
export function sampleNotice({ traffic }) {
  const text = "The totals count made-up bytes. The advice in the terminal is from before the installation, and counts CPU use.";
  return traffic?.state === "Sample" && notice("The sample, after the rescue.", text, "info");
}

/** One notice for all isolated zones. It also says if their nodes are NotReady or cordoned. */
function isolationNotice({ isolatedZones = [], notReadyZones = [], cordonedZones = [] }, unprotected) {
  const names = isolatedZones.map(({ name }) => name);
  const [only] = names.length === 1 ? names : [];
  const ends = isolatedZones.map(({ name, until }) => `${localTime(until)}${only ? "" : ` (${name})`}`);
  const state = (zones, word) => names.filter((name) => zones.includes(name)).map((name) => `Every node in ${name} is ${word}.`);
  const sentences = [
    `until ${ends.join(" and ")}. Other zones avoid ${only ? "its" : "their"} pods, and learned weights stay.`,
    unprotected?.total > 0 &&
      `This can't help ${count(unprotected.total, "Service")}: ${shortList(unprotected.services, unprotected.total)}.`,
    ...state(notReadyZones, "NotReady"),
    ...state(cordonedZones, "cordoned"),
    `To end the isolation, run zonewise isolate ${only ? `${only} ` : ""}--end.`,
  ];
  return names.length > 0 && notice(`${names.join(" and ")} ${only ? "is" : "are"} isolated`, sentences.filter(Boolean).join(" "));
}

export function clusterNotices({ mode, capacity, failingServices, unprotected }) {
  const notIsolated = (zones = []) => zones.filter((zone) => !capacity.isolatedZones?.some(({ name }) => name === zone));
  const [notReady, cordoned] = [notIsolated(capacity.notReadyZones), notIsolated(capacity.cordonedZones)];
  return [
    MODES[mode] && notice(`Mode ${mode}.`, MODES[mode], "info"),
    isolationNotice(capacity, unprotected),
    capacity.invalidIsolation && notice("The isolation is ignored.", `${capacity.invalidIsolation}.`),
    capacity.frozen && notice("Capacity is frozen.", "Many nodes are NotReady, so zonewise keeps the earlier capacity."),
    notReady.length > 0 && notice("A zone is NotReady.", `Every node in ${shortList(notReady)} is NotReady.`),
    cordoned.length > 0 &&
      notice("A zone is cordoned.", `Every node in ${shortList(cordoned)} is cordoned. “Zones” has the next step.`),
    !capacity.usable && notice("The nodes stop some or all hints.", capacity.message),
    failingServices.length > 0 && notice("Rewriting fails.", `${shortList(failingServices)}. Run zonewise check.`),
  ];
}

export function zones(capacity) {
  const { cordonedZones = [], notReadyZones = [] } = capacity;
  const lost = notReadyZones.filter((name) => !capacity.zones.some((zone) => zone.name === name));
  const all = [...capacity.zones, ...lost.map((name) => ({ name, milliCPU: 0, nodes: 0, share: 0 }))];
  const item = (zone) =>
    h("li", { key: zone.name },
      h("div.between",
        h("span", h("b", zone.name), " ",
          h("span.hint", zone.region && `${zone.region} · `, `${number(zone.milliCPU / 1000)} CPU · ${count(zone.nodes, "node")}`),
          cordonedZones.includes(zone.name) && [" ", h("span.badge.warn", "Cordoned")],
          notReadyZones.includes(zone.name) && [" ", h("span.badge.bad", "NotReady")]),
        h("b", share(zone.share))),
      bar(zone.share));
  return card("Zones", `By default, each zone is assumed to send traffic by its share of ${capacity.measure === "Cpu" ? "CPU" : "nodes"}.`,
    all.length > 0 ? h("ul.zones", all.map(item)) : h("p", "No zone has capacity."),
    leftOut([...capacity.insufficientNodes, ...capacity.ignoredNodes]),
    capacity.notes.map((note) => h("p.hint", note)));
}

function leftOut(nodes) {
  const why = (node) => (node.missing ? `Without ${node.missing.join(" and ")}` : (EXCLUSIONS[node.because] ?? node.because));
  const item = ([reason, group]) => h("li", h("b", `${reason}: `), shortList(group.map((node) => node.name)));
  return nodes.length > 0 &&
    h("details", h("summary", `${count(nodes.length, "node")} left out`), h("ul.hint", [...Map.groupBy(nodes, why)].map(item)));
}
