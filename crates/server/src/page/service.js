// The view of one Service.

import { remedies } from "./advice.js";
import { h } from "./dom.js";
import { measuredLoad, sourceNotice } from "./measured.js";
import { demandCard, serviceCosts, trafficNotice } from "./money.js";
import { fullestPod, hasFullest, netLead, stateBadge } from "./net.js";
import {
  busiest, card, command, count, decidedChanges, empty, figure, heuristic, notice, serviceName, setting, share,
} from "./parts.js";
import { placementCard } from "./placement.js";
import { podsCard } from "./pods.js";
import { past, presentState } from "./timeline.js";
import { traffic } from "./traffic.js";

const WEIGHTS = {
  Capacity: "their capacity",
  ZoneWeights: "zonewise.dev/zone-weights",
  Callers: "the callers' endpoints",
  Stored: "the callers' stored weights",
};

const CALLER_PROBLEMS = {
  OtherNamespace: "Needs callersAcrossNamespaces=true",
  NotFound: "This Service does not exist",
  NoReadyEndpoints: "No ready endpoints",
};

export const serviceView = {
  requests: ({ path }) => ({ service: path }),
  draw(app) {
    const answer = app.answers.service?.url === app.path ? app.answers.service.body : {};
    const records = answer.services ?? [];
    const service = records.find((record) => record.addressType === app.params.type) ??
      records.find((record) => record.problem) ?? records[0];
    const tab = (record) =>
      h("a", { href: app.href({ type: record.addressType, pods: null, offset: null }), "aria-current": record === service }, record.addressType);
    return [
      h("p", h("a", { href: app.back.hash }, "← Services")),
      h("div.inline",
        h("h1", { tabindex: -1 }, service ? serviceName(service) : app.path.replace("services/", "")),
        service && stateBadge(service),
        records.length > 1 && h("nav.tabs", { "aria-label": "Address types" }, records.map(tab))),
      h("div.opening", { role: "status" }, service ? [verdict(service, app), lead(service, answer, app)] : absent(answer)),
      service && details(service, answer, app),
    ];
  },
};

function absent({ status, error }) {
  if (!status) return empty("Loading…");
  if (status === 404) return empty("This Service does not exist", "It may have been deleted. It appears here if it is created again.");
  return empty(error);
}

/**
 * The first line of `zonewise explain`, and the command that ends an overload.
 * @param {{ verdict?: { state: string, message: string, command: string | null } | null }} service
 * @param {import("./main.js").App} app
 */
function verdict({ verdict }, app) {
  if (!verdict) return null;
  const tone = { Healthy: "good", NotMeasured: "quiet" }[verdict.state] ?? "bad";
  return h("div.verdict", { "data-tone": tone }, h("p", verdict.message), verdict.command && command(verdict.command, app));
}

/** The leader knows the present state of a Service that it measures. For any other, the cause of the decision leads. */
function lead(service, { timeline }, app) {
  // Without a pod, the net has nothing to watch, and the verdict says all.
  if (service.safetyNet?.state === "Watching" && service.readyEndpoints === 0) return null;
  if (service.safetyNet) return [netLead(service.safetyNet, app), timeline?.spread && h("p.hint", presentState(service, timeline))];
  if (!timeline || !service.measured || service.now.inZoneShare == null) return h("p.lead", service.cause);
  return [h("p.lead", presentState(service, timeline)), h("p.hint", service.cause)];
}

/** @param {{learns?: boolean, source: string}} weights */
const hasLearned = ({ learns, source }) => Boolean(learns) && source === "Stored";

function details(service, answer, app) {
  const failing = ({ name, tries, parked }) =>
    notice("Rewriting fails.", `${name} still drifts after ${count(tries, "write")}${parked ? "; retries are paused" : ""}. This command looks for the cause:`);
  const { explain, recommend } = answer.commands;
  const costs = serviceCosts(service, app.summary);
  const lacksCeiling = service.labels?.lacksCeiling;
  // The safety net has no starting weights.
  const usesWeights = !service.safetyNet || hasLearned(service.weights);
  const changes = past(service.addressType, answer, !hasFullest(service));
  return [
    answer.inputWarnings.map((warning) => notice("The files have a problem.", warning)),
    lacksCeiling && !service.measured?.overloaded && notice("Planned overload.", "The hints of Kubernetes have no ceiling."),
    service.drifted && notice("Drifted.", "The stored slices differ from this decision."),
    service.mode === "Observe" && service.changes && notice("Mode Observe.", "zonewise does not apply this decision.", "info"),
    answer.failingSlices.map(failing),
    answer.failingSlices.length > 0 && command("zonewise check", app),
    sourceNotice(app.summary, answer.loadProblem),
    trafficNotice(app.summary),
    figures(service, costs.figure),
    costs.basis,
    podsCard(service.addressType, answer, app),
    answer.timeline ? changes : service.notes.map((note) => notice("Note:", note, "info")),
    service.ifDown && h("p.hint.outage", service.ifDown.message),
    measuredLoad(service, command(explain, app)),
    demandCard(service),
    // Against an overload, moving pods keeps both locality and the ceiling, so it comes first.
    lacksCeiling && placementCard(service, app),
    h("div.pair", remedies(service, recommend, app)),
    !lacksCeiling && placementCard(service, app),
    traffic(service),
    h("div.pair", usesWeights && callers(service), answer.timeline ? notes(service.notes) : changes),
  ];
}

function figures(service, cost) {
  const [inZone, load] = decidedChanges(service);
  const [without, ...planned] = [service.withoutHints, service.now, service.after].map((it) => share(it?.inZoneShare));
  const when = service.changes ? "now → with pending hints" : "now";
  const measured = service.measured?.worstOverload;
  const limit = !service.safetyNet && h("p", `The threshold is ${setting(service.threshold)}.`);
  const aboveAverage = measured == null
    ? figure("Busiest pod", load, h("p", "Planned load above the average"), limit)
    : figure("Busiest pod", busiest(measured), h("p", "Measured load above the average; planned: ", load), limit);
  return h("dl.figures",
    figure("Traffic in zone", inZone,
      h("p", `Planned, ${when}${service.portsDiffer ? ", on the worst port" : ""}`),
      service.uncountedInZone && h("p", `Another ${share(service.uncountedInZone)} planned, not yet counted`),
      !planned.includes(without) && h("p", `${without} without hints`)),
    fullestPod(service.safetyNet) ?? aboveAverage,
    cost,
    figure("Opt-in", service.safetyNet ? "Safety net" : heuristic(service.requested) ?? "None",
      service.optIn && h("p", `By ${service.optIn}`),
      hasLearned(service.weights) && !service.spread?.starting && h("p", "Weights learned from load"),
      h("p", `${count(service.readyEndpoints, "ready endpoint")}, ${service.addressType}, in ${count(service.slices.length, "slice")}`)));
}

/** @param {string[]} all */
const notes = (all) => all.length > 0 && card("Notes", null, h("ul.items.notes", all.map((note) => h("li", note))));

/** @param {string} stored a value of `zonewise.dev/weights`, such as `2026-01-05T11:40:00Z zone-a=64.2,zone-b=35.8` */
function storedShares(stored) {
  const zones = stored.slice(stored.indexOf(" ") + 1).split(",").map((item) => item.split("="));
  const total = zones.reduce((sum, [, weight]) => sum + Number(weight), 0);
  return zones.map(([zone, weight]) => `${share(weight / total)} from ${zone}`).join(", ");
}

/** @param {{ weights: any, spread?: { starting?: boolean } | null }} service a full record */
function callers({ weights, spread }) {
  if (spread?.starting) return card("Source of traffic", null, h("p.muted", "The zones' shares are provisional until the start has ended."));
  const item = ({ name, factor, problem, zones, onWindows }) =>
    h("li",
      h("div.between", h("b", name), h("span.hint", `factor ${factor}`)),
      h("p.muted", CALLER_PROBLEMS[problem] ?? Object.entries(zones).map(([zone, ready]) => `${ready} in ${zone}`).join(", ")),
      onWindows > 0 && h("p.hint", `Left out: ${count(onWindows, "endpoint")} on Windows nodes`));
  const list = weights.callers.length > 0 && h("ul.items", weights.callers.map(item));
  const source = hasLearned(weights) ? `the measured load, as learned: ${storedShares(weights.stored)}` : WEIGHTS[weights.source];
  const until = weights.learns && weights.source !== "Stored" ? ": these starting weights apply until the measured load shows a lasting overload" : "";
  return (list || weights.learns || weights.source !== "Capacity") && card("Source of traffic", null, h("p.muted", `The zones' shares follow ${source}${until}.`), list);
}
