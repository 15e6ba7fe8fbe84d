// The totals, and the list of Services.

import { askRecommend } from "./advice.js";
import { clusterNotices, zones } from "./cluster.js";
import { h } from "./dom.js";
import { holdNotices, measuredCell, measuredTotal, neededHelpTotal, sourceNotice } from "./measured.js";
import { totalCosts, trafficNotice } from "./money.js";
import { hasFullest, netTotal, stateBadge } from "./net.js";
import {
  badge, bar, count, decidedChanges, empty, figure, heuristic, number, otherStages, serviceName, servicePath, share,
} from "./parts.js";

const PAGE_SIZE = 50;

/** The API's sort orders: the label, and whether the first row has the highest value. */
const SORTS = {
  problems: ["Problems first"],
  name: ["By name"],
  "in-zone": ["By in-zone share"],
  busiest: ["By busiest endpoint", true],
  overload: ["By measured load", true],
  endpoints: ["By ready endpoints", true],
};

const COLUMNS = [
  ["Service", "name"], ["Decision", "problems"], ["Ready", "endpoints"], ["In zone", "in-zone"], ["Measured", "overload"],
  ["Busiest", "busiest"], ["Why"],
];

/**
 * Explains only the terms that these rows show.
 * @param {{category: string, changes: boolean, now: object, after: object, safetyNet?: {fullest: number | null}}[]} rows
 * @param {boolean} isMeasured
 */
function legend(rows, isMeasured) {
  const stripped = rows.filter((it) => it.category === "Stripped");
  const hasArrow = rows.some((it) => decidedChanges(it).some(Array.isArray));
  const loads = isMeasured ? "Measured, Busiest: the busiest pod's measured and planned" : "Busiest: the busiest pod's planned";
  const sentences = [
    stripped.some((it) => !it.changes) && "No hints: opted in, but gets none.",
    stripped.some((it) => it.changes) && "Stripped: opted in, but loses its hints.",
    rows.some((it) => it.category === "Kept") && "Kept: no decision is possible, so the stored hints stay.",
    `${loads} load above the average.`,
    rows.some(hasFullest) && "CPU: the fullest pod's share of its CPU capacity.",
    hasArrow && "An arrow means: with the stored hints → as zonewise decides.",
  ];
  return h("p.hint.legend", sentences.filter(Boolean).join(" "));
}

export const overview = {
  // Pass the page's URL parameters on to the API.
  requests: ({ params }) => ({ list: `services?${new URLSearchParams({ ...params, limit: PAGE_SIZE })}` }),
  draw: (app) => [
    h("h1", { tabindex: -1 }, "Traffic that stays in its zone"),
    clusterNotices(app.summary),
    sourceNotice(app.summary, app.summary.load?.problem),
    holdNotices(app.summary),
    trafficNotice(app.summary),
    netTotal(app.summary),
    totals(app.summary),
    h("div.overview", list(app), h("div.pair", askRecommend(), zones(app.summary.capacity))),
  ],
};

function totals(summary) {
  const costs = totalCosts(summary);
  const figures = [inZoneTotal(summary), measuredTotal(summary.totals.measured, summary.unevenServices), neededHelpTotal(summary), costs.figure];
  return [h("dl.figures.totals", figures), costs.basis];
}

function inZoneTotal({ totals: { traffic, ...planned } }) {
  const hasBytes = traffic?.inZoneShare.now != null;
  const byEndpoints = ["withoutHints", "now", "after"].map((stage) => [stage, planned[stage]?.inZoneShare]);
  const shares = hasBytes ? traffic.inZoneShare : Object.fromEntries(byEndpoints);
  return figure(["Traffic in zone", h("span.muted", ` planned, by ${hasBytes ? "bytes" : "endpoints"}`)], share(shares.now), bar(shares.now),
    h("p", shares.now == null ? "No traffic to plan" : otherStages(shares, share)));
}

function list(app) {
  const { services, categories, previews = {} } = app.summary.totals;
  const counts = ([category, total]) =>
    [[total - (previews[category] ?? 0), false], [previews[category], true]]
      .map(([part, isPreview]) => part > 0 && h("li", badge(category, isPreview, `${number(part)} `)));
  return h("section.card", { id: "list" },
    h("div.between",
      h("h2", count(services, "Service")),
      h("ul.inline", Object.entries(categories).map(counts))),
    controls(app),
    results(app, app.answers.list?.body));
}

function controls(app) {
  const { problems, neededHelp, borrowing, unprotected, search = "", sort = "problems" } = app.params;
  const reset = { problems: null, neededHelp: null, borrowing: null, unprotected: null, sort: null, reverse: null, offset: null };
  const tab = (label, isCurrent, changed) => h("a", { href: app.href({ ...reset, ...changed }), "aria-current": Boolean(isCurrent) }, label);
  const counted = (label, total) => (total > 0 ? `${label} (${number(total)})` : label);
  const helpCount = app.summary.load?.neededHelp;
  const net = app.summary.safetyNet;
  const gaps = net?.unprotected;
  const onchange = ({ target }) => app.replace({ sort: target.value, reverse: null, offset: null });
  const oninput = ({ target }) => app.replace({ search: target.value, offset: null });
  return h("div.inline.controls",
    h("nav.tabs", { "aria-label": "Filters" },
      tab("All", !problems && !neededHelp && !borrowing && !unprotected),
      tab(counted("Problems", app.summary.totals.problems), problems, { problems: true }),
      (net || borrowing) && tab(counted("Borrowing", net && net.borrowing + net.unprotectedBorrowing), borrowing, { borrowing: true }),
      (gaps > 0 || unprotected) && tab(counted("Unprotected", gaps), unprotected, { unprotected: true }),
      (helpCount || neededHelp) && tab(counted("Had busy pods", helpCount?.services), neededHelp, { neededHelp: true })),
    h("input", { type: "search", value: search, oninput, placeholder: "Search", "aria-label": "Search by namespace or name" }),
    h("select", { value: sort, onchange, "aria-label": "Order" },
      Object.entries(SORTS).map(([value, [label]]) => h("option", { value }, label))));
}

function results(app, page) {
  const showAll = h("a", { href: "#/" }, "Show all Services");
  if (!page) return empty("Loading…");
  if (page.error) return empty(page.error, showAll);
  if (app.summary.totals.services === 0) return empty("No Services yet", "New Services appear here.");
  const isMeasured = Boolean(app.summary.totals.measured) || page.services.some(hasFullest);
  const columns = COLUMNS.filter(([, sort]) => isMeasured || sort !== "overload");
  const table = h("table.rows.services", { "aria-label": "Services" },
    h("thead", h("tr", columns.map((column) => heading(app, column)))),
    h("tbody", page.services.map((service) => row(service, isMeasured))));
  const hasRows = page.services.length > 0;
  return [hasRows ? table : empty("No Service matches", showAll), pager(app, page), hasRows && legend(page.services, isMeasured)];
}

function heading(app, [label, sort]) {
  const isCurrent = sort === (app.params.sort ?? "problems");
  const direction = isCurrent && (!SORTS[sort][1] === !app.params.reverse ? "ascending" : "descending");
  const href = app.href({ sort, reverse: isCurrent && !app.params.reverse, offset: null });
  return h("th", { scope: "col", "aria-sort": direction }, sort ? h("a", { href }, label) : label);
}

const rowHref = (service) => `#/${servicePath(service)}${service.addressType === "IPv4" ? "" : `?type=${service.addressType}`}`;

function link(service) {
  const type = service.addressType !== "IPv4" && h("small", ` ${service.addressType}`);
  return h("a.name", { href: rowHref(service) }, serviceName(service), type);
}

function row(service, isMeasured) {
  const [inZone, load] = decidedChanges(service);
  return h("tr", { key: rowHref(service), "data-category": service.category, "data-problem": service.problem },
    h("th", { scope: "row" }, link(service)),
    h("td.decision", stateBadge(service), h("small", service.safetyNet ? "safety net" : heuristic(service.requested))),
    h("td", { "data-label": "Ready" }, number(service.readyEndpoints)),
    h("td", { "data-label": "In zone" }, bar(service.now.inZoneShare), inZone),
    isMeasured && measuredCell(service),
    h("td", { "data-label": "Busiest" }, hasFullest(service) ? "–" : load),
    h("td.why", service.why));
}

function pager(app, { total, services }) {
  const offset = Number(new URLSearchParams(app.answers.list.url.split("?")[1]).get("offset"));
  const step = (label, target, isPossible) => {
    const onclick = () => {
      location.hash = app.href({ offset: target });
      document.getElementById("list").scrollIntoView();
    };
    return h("button", { onclick: isPossible ? onclick : null, "aria-disabled": !isPossible }, label);
  };
  const range = services.length > 0 ? `Rows ${number(offset + 1)}–${number(offset + services.length)} of ${number(total)}` : "No rows";
  return h("div.between.pager",
    h("p.hint", { role: "status" }, range),
    total > PAGE_SIZE && h("div.inline.controls",
      step("Previous", Math.max(offset - PAGE_SIZE, 0), offset > 0),
      step("Next", offset + PAGE_SIZE, offset + PAGE_SIZE < total)));
}
