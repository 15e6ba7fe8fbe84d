// @ts-check
// The list of Services: its counts, its controls and its rows.

import { h } from "./dom.js";
import { measuredCell } from "./measured.js";
import { hasFullest, stateBadge, stateLabel } from "./net.js";
import { PAGE_SIZE, lastOffset, pager } from "./pager.js";
import { bar, count, decided, decidedChanges, empty, heuristic, number, serviceName, servicePath } from "./parts.js";
import { reasonInWords } from "./reasons.js";
import { savingFilter } from "./savings.js";

/**
 * @typedef {import("./main.js").App} App
 * @typedef {import("./net.js").State} State
 * @typedef {object} Figures
 * @property {string} namespace
 * @property {string} name
 * @property {string} addressType
 * @property {string | null} requested
 * @property {number} readyEndpoints
 * @property {{ inZoneShare: number | null }} now
 * @property {{ inZoneShare: number | null }} after
 * @property {string} why
 * @typedef {Figures & Parameters<typeof stateBadge>[0]} Row
 * @typedef {object} Page
 * @property {number} status
 * @property {string} [error]
 * @property {number} total
 * @property {{ services: number, problems: number }} totals
 * @property {(State & { rows: number })[]} states
 * @property {Row[]} services
 */

/**
 * The API's sort orders: the label, and whether the first row has the highest value.
 * @type {Record<string, [string, boolean?]>}
 */
const SORTS = {
  problems: ["Problems first"],
  name: ["By name"],
  "in-zone": ["By in-zone share"],
  busiest: ["By planned load", true],
  overload: ["By measured load", true],
  endpoints: ["By ready endpoints", true],
};

const COLUMNS = [
  ["Service", "name"], ["Decision", "problems"], ["Ready", "endpoints"], ["In zone", "in-zone"],
  ["Measured", "overload"], ["Planned", "busiest"], ["Why"],
];

/** The parameters that the tabs set. */
const TABS = ["problems", "borrowing", "unprotected", "neededHelp", "lentPods", "category", "saving"];

/** The API gets these parameters of the address. Others could change the form of its answer. */
const PARAMETERS = [...TABS, "search", "namespace", "names", "labelSelector", "sort", "reverse", "offset"];

/** @param {App} app */
export function listRequest({ params }) {
  const known = Object.entries(params).filter(([name, value]) => PARAMETERS.includes(name) && value);
  return `services?${new URLSearchParams([...known, ["limit", String(PAGE_SIZE)]])}`;
}

/** @param {App} app */
export function list(app) {
  const answer = app.answers.list;
  const isCurrent = answer?.url === listRequest(app);
  // The rows of the last query stay, dimmed, for the moment that an answer takes. So the focus
  // survives, and typing does not flicker.
  /** @type {Page | undefined} */
  const page = isCurrent || !(app.error || app.isLate) ? answer?.body : undefined;
  const offset = Number(new URLSearchParams(answer?.url.split("?")[1]).get("offset"));
  return h("section.card", { id: "list" },
    counts(app.summary.totals.services, page),
    controls(app),
    h("div.results", { "aria-busy": Boolean(page) && !isCurrent }, results(app, page, offset)));
}

/**
 * Counts the badges of the selected rows, on all pages.
 * @param {number} all the Services of the cluster
 * @param {Page} [page]
 */
function counts(all, page) {
  if (!page || page.error) return h("div.between", h("h2", "Services"));
  const { states, total, totals: { services, problems } } = page;
  // Rows with one label can differ in their problem, so these counts have no colour.
  const badges = [...Map.groupBy(states, stateLabel)].map(([label, group]) =>
    h("li", h("span.badge.quiet", `${number(group.reduce((sum, state) => sum + state.rows, 0))} ${label}`)));
  return h("div.between",
    h("h2", services < all && `${number(services)} of `, count(Math.max(services, all), "Service"),
      total > services && h("span.hint", ` in ${count(total, "row")}`)),
    h("ul.inline.counts", badges, problems > 0 && h("li", h("span.badge.bad", count(problems, "Problem")))));
}

/** @param {App} app */
function controls(app) {
  const { params, summary } = app;
  const { search = "", sort = "problems" } = params;
  // A link of the savings also selects its Namespace.
  const saving = savingFilter(params);
  const reset = Object.fromEntries([...TABS, "offset", ...(saving ? ["namespace"] : [])].map((name) => [name, null]));
  /** @type {(label: string, name: string, value: string, total?: number, isOffered?: unknown) => unknown} */
  const tab = (label, name, value, total, isOffered = total) => Boolean(isOffered || params[name] === value) &&
    h("a", { href: app.href({ ...reset, [name]: value }), "aria-current": params[name] === value },
      total ? `${label} (${number(total)})` : label);
  const { safetyNet: net, totals: { problems, categories } } = summary;
  const helped = summary.load?.neededHelp;
  /** @param {{ target: HTMLSelectElement }} event */
  const onchange = ({ target }) => app.replace({ sort: target.value, reverse: null, offset: null });
  /** @param {{ target: HTMLInputElement }} event */
  const oninput = ({ target }) => app.replace({ search: target.value, offset: null });
  return h("div.inline.controls",
    h("nav.tabs", { "aria-label": "Filters" },
      h("a", { href: app.href(reset), "aria-current": TABS.every((name) => !params[name] || params[name] === "false") }, "All"),
      tab("Problems", "problems", "true", problems, true),
      tab("Borrowing", "borrowing", "true", net && net.borrowing + net.unprotectedBorrowing),
      tab("Unprotected", "unprotected", "true", net?.unprotected),
      tab("Had busy pods", "neededHelp", "true", helped?.services, Boolean(helped)),
      tab("Lent pods", "lentPods", "true", summary.servicesWithLentPods),
      tab("Skipped", "category", "Skipped", categories.Skipped),
      tab("Switched off", "category", "SwitchedOff", categories.SwitchedOff),
      saving && h("a", { href: app.href({ offset: null }), "aria-current": true }, saving)),
    h("div.inline.controls.query",
      h("input", { type: "search", value: search, oninput, placeholder: "Service, pod or address", "aria-label": "Search by Service, pod or address" }),
      h("select", { value: sort, onchange, "aria-label": "Order" },
        Object.entries(SORTS).map(([value, [label]]) => h("option", { value }, label)))));
}

/**
 * @param {App} app
 * @param {Page | undefined} page
 * @param {number} offset that of the page's first row
 */
function results(app, page, offset) {
  const showAll = h("a", { href: "#/" }, "Show all Services");
  if (!page && (app.error || app.isLate)) return empty("No result yet", "The list appears when zonewise answers.");
  if (!page) return empty("Loading…");
  if (page.status === 400 && app.params.neededHelp && !app.summary.load?.neededHelp) {
    return empty("Only a leader that measures load knows which Services had busy pods", showAll);
  }
  if (page.status === 400) {
    return [
      empty("The address has an invalid filter or order", showAll),
      h("details", h("summary", "Details"), h("p.hint", page.error)),
    ];
  }
  if (page.error) return empty(page.error, showAll);
  if (app.summary.totals.services === 0) return empty("No Services yet", "New Services appear here.");
  if (page.total === 0) return empty("No Service matches", showAll);
  if (page.services.length === 0) {
    const last = h("a", { href: app.href({ offset: lastOffset(page.total) }) }, "Go to the last page");
    return empty(`The list has only ${count(page.total, "row")} now`, last);
  }

  const isMeasured = Boolean(app.summary.totals.measured) || page.services.some(hasFullest) || app.params.sort === "overload";
  const columns = COLUMNS.filter(([, sort]) => isMeasured || sort !== "overload");
  /** @param {number} target */
  const turn = (target) => {
    location.hash = app.href({ offset: target });
    document.getElementById("list")?.scrollIntoView();
  };
  return [
    h("table.rows.services", { "aria-label": "Services" },
      h("thead", h("tr", columns.map((column) => heading(app, column)))),
      h("tbody", page.services.map((service) => row(service, isMeasured)))),
    pager("Rows", offset, page.total, turn),
    legend(page.services, isMeasured, app.params),
  ];
}

/**
 * @param {App} app
 * @param {string[]} column
 */
function heading(app, [label, sort]) {
  const isCurrent = sort === (app.params.sort ?? "problems");
  const isReversed = app.params.reverse === "true";
  const direction = isCurrent && (Boolean(SORTS[sort][1]) === isReversed ? "ascending" : "descending");
  const href = app.href({ sort, reverse: isCurrent && !isReversed, offset: null });
  return h("th", { scope: "col", "aria-sort": direction }, sort ? h("a", { href }, label) : label);
}

/**
 * @param {Row} service
 * @param {boolean} isMeasured
 */
function row(service, isMeasured) {
  const [inZone, load] = decidedChanges(service);
  const type = service.addressType === "IPv4" ? "" : service.addressType;
  const href = `#/${servicePath(service)}${type && `?type=${type}`}`;
  return h("tr", { key: href, "data-problem": service.problem },
    h("th", { scope: "row" }, h("a.name", { href }, serviceName(service), type && h("small", ` ${type}`))),
    h("td.decision", stateBadge(service), h("small", service.safetyNet ? "safety net" : heuristic(service.requested))),
    h("td", { "data-label": "Ready" }, number(service.readyEndpoints)),
    h("td", { "data-label": "In zone" }, bar(decided(service).inZoneShare), inZone),
    isMeasured && measuredCell(service),
    h("td", { "data-label": "Planned" }, hasFullest(service) ? "–" : load),
    h("td.why", service.problem && h("p.badge.bad", "Problem"), reasonInWords(service.why)));
}

/**
 * Explains only the terms that these rows show.
 * @param {Row[]} rows
 * @param {boolean} isMeasured
 * @param {App["params"]} params
 */
function legend(rows, isMeasured, { sort, lentPods }) {
  const stripped = rows.filter((it) => it.category === "Stripped");
  const hasArrow = rows.some((it) => decidedChanges(it).some(Array.isArray));
  const hasCpu = rows.some(hasFullest);
  const sentences = [
    lentPods && "In each of these Services, a zone lends pods to another, under the safety net or a heuristic.",
    stripped.some((it) => !it.changes) && "No hints: opted in, but gets none.",
    stripped.some((it) => it.changes) && "Stripped: opted in, but loses its hints.",
    rows.some((it) => it.category === "Kept") && "Kept: no decision is possible, so the stored hints stay.",
    `${isMeasured ? "Measured, " : ""}Planned: the busiest pod's load above the average.`,
    hasCpu && "CPU: the busiest pod's share of its CPU capacity.",
    hasCpu && sort === "overload" && "The order is: overloads, then CPU, then the load above the average.",
    hasArrow && "An arrow means: with the stored hints → with the pending hints.",
  ];
  return h("p.hint.legend", sentences.filter(Boolean).join(" "));
}
