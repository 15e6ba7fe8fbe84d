// The totals of the cluster, above the list of Services.

import { askRecommend } from "./advice.js";
import { clusterNotices, sampleNotice, zones } from "./cluster.js";
import { h } from "./dom.js";
import { list, listRequest } from "./list.js";
import { holdNotices, measuredTotal, neededHelpTotal, sourceNotice } from "./measured.js";
import { totalCosts, trafficNotice } from "./money.js";
import { netTotal } from "./net.js";
import { WEIGHINGS, bar, count, figure, number, otherStages, share } from "./parts.js";
import { savingsCard } from "./savings.js";

export const overview = {
  requests: (app) => ({ list: listRequest(app) }),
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

/** CPU and pods can be far from the bytes, so a share by them is not called traffic, and a count leads. */
function inZoneTotal({ totals: { weighedBy, unweighed, localServices, services, ...planned } }) {
  const shares = Object.fromEntries(["withoutHints", "now", "after"].map((stage) => [stage, planned[stage]?.inZoneShare]));
  const basis = WEIGHINGS[weighedBy];
  const others = otherStages(shares, share);
  const leftOut = unweighed > 0 && h("p", `Leaves out ${count(unweighed, "Service")} without ${basis}.`);
  if (weighedBy === "Bytes") {
    return figure(["Traffic in zone", h("span.muted", " planned, by bytes")], share(shares.now), bar(shares.now),
      h("p", shares.now == null ? "No traffic to plan" : others), leftOut);
  }
  return figure(["Local Services", h("span.muted", " planned, at least 95% in zone")], `${number(localServices)} of ${number(services)}`,
    shares.now != null && h("p", `In zone, weighed by ${basis}: ${share(shares.now)}${others && ` (${others})`}`), leftOut);
}
