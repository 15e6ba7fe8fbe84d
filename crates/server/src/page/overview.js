// The totals of the cluster, above the list of Services.

import { askRecommend } from "./advice.js";
import { clusterNotices, sampleNotice, zones } from "./cluster.js";
import { h } from "./dom.js";
import { list, listRequest } from "./list.js";
import { holdNotices, measuredTotal, neededHelpTotal, sourceNotice } from "./measured.js";
import { totalCosts, trafficNotice } from "./money.js";
import { netTotal } from "./net.js";
import { bar, count, figure, otherStages, share } from "./parts.js";
import { savingsCard } from "./savings.js";

export const overview = {
  requests: (app) => ({ list: listRequest(app), savings: "savings" }),
  draw: (app) => [
    h("h1", { tabindex: -1 }, "Traffic that stays in its zone"),
    sampleNotice(app.summary),
    clusterNotices(app.summary),
    sourceNotice(app.summary, app.summary.load?.problem),
    holdNotices(app.summary),
    trafficNotice(app.summary),
    netTotal(app.summary),
    totals(app.summary),
    h("div.overview", list(app), h("div.pair", askRecommend("zonewise recommend", app), zones(app.summary.capacity))),
    savingsCard(app.answers.savings?.body, app),
  ],
};

function totals(summary) {
  const costs = totalCosts(summary);
  const figures = [inZoneTotal(summary), measuredTotal(summary.totals.measured, summary.unevenServices), neededHelpTotal(summary), costs.figure];
  return [h("dl.figures.totals", figures), costs.basis];
}

/** @type {Record<string, string>} */
const WEIGHINGS = { Bytes: "bytes", Cpu: "CPU", Pods: "pods" };

function inZoneTotal({ totals: { weighedBy, unweighed, ...planned } }) {
  const shares = Object.fromEntries(["withoutHints", "now", "after"].map((stage) => [stage, planned[stage]?.inZoneShare]));
  const basis = WEIGHINGS[weighedBy];
  return figure(["Traffic in zone", h("span.muted", ` planned, by ${basis}`)], share(shares.now), bar(shares.now),
    h("p", shares.now == null ? "No traffic to plan" : otherStages(shares, share)),
    unweighed > 0 && h("p", `Leaves out ${count(unweighed, "Service")} without ${basis}.`));
}
