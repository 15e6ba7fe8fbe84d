// Formatters and small components that the views share.

import { h } from "./dom.js";

// Rounds as `zonewise explain` does.
const PERCENT = new Intl.NumberFormat("en", { style: "percent", roundingMode: "halfEven" });

export const share = (fraction) => (fraction == null ? "–" : PERCENT.format(Math.abs(fraction).toFixed(9)));
export const number = (value) => value.toLocaleString("en");
export const count = (value, noun) => `${number(value)} ${noun}${value === 1 ? "" : "s"}`;
export const portList = (ports) => ports.map((port) => port || "(unnamed)").join(", ");

/**
 * What a total weighs the Services by.
 * @type {Record<string, string>}
 */
export const WEIGHINGS = { Bytes: "bytes", Cpu: "CPU", Pods: "pods" };

/** A threshold is a setting, so it keeps its decimals. */
export const setting = (threshold) => `${number(threshold * 100)}%`;

export function busiest(overload) {
  if (overload == null) return "–";
  return share(overload) === "0%" ? "even" : `+${share(overload)}`;
}

/**
 * Kubernetes has a heuristic named Auto too. Any other name stays as it is.
 * @param {string | null} name
 */
export const heuristic = (name) => (name === "Auto" ? "zonewise's Auto" : name);

/**
 * What goes beside the present figure, as in `71% with pending hints; 35% without hints`. Like `zonewise explain`, it
 * leaves out a stage that reads like an earlier one.
 * @param {{withoutHints?: number | null, now?: number | null, after?: number | null}} figures
 * @param {(figure: number) => string} format
 */
export function otherStages({ withoutHints, now, after }, format) {
  const [without, present, decided] = [withoutHints, now, after].map((it) => (it == null ? null : format(it)));
  const shown = [present];
  const parts = [];
  for (const [figure, when] of [[decided, "with pending hints"], [without, "without hints"]]) {
    if (figure && !shown.includes(figure)) {
      parts.push(`${figure} ${when}`);
      shown.push(figure);
    }
  }
  return parts.join("; ");
}

/** The in-zone share and the busiest endpoint, each with an arrow if it changes. */
export function changes(from, to) {
  const change = (old, next) =>
    old === next ? old : [h("span.muted", old, h("span", { role: "img", "aria-label": "to" }, " → ")), next];
  return [
    change(share(from.inZoneShare), share(to.inZoneShare)),
    change(busiest(from.worstOverload), busiest(to.worstOverload)),
  ];
}

/**
 * The figures that a row emphasizes, and by which the API sorts.
 * @template Figures
 * @param {{ changes: boolean, now: Figures, after: Figures }} row
 */
export const decided = (row) => (row.changes ? row.after : row.now);
export const decidedChanges = (row) => changes(row.now, decided(row));

export function effect(from, to = from) {
  const [inZone, load] = changes(from, to);
  return h("p.effect", h("span", "In zone ", h("b", inZone)), " ", h("span", "Busiest ", h("b", load)));
}

/** @param {string} text */
export const sentence = (text) => `${text[0].toUpperCase()}${text.slice(1)}.`;

/** @type {Intl.DateTimeFormatOptions} */
const FULL_TIME = { dateStyle: "medium", timeStyle: "medium" };

/** @param {string | number} when */
export const localTime = (when) => new Date(when).toLocaleString([], FULL_TIME);

/**
 * The API's sentences have their times in UTC. A time without one of these words before it is
 * part of an annotation, and stays.
 * @param {string} text
 */
export const withLocalTimes = (text) =>
  text.replace(/(?<=\b(?:at|since|until) )\d{4}-\d\d-\d\dT[\d:.]+Z/g, (when) => (Date.parse(when) ? localTime(when) : when));

/**
 * @param {string | number} when
 * @param {Intl.DateTimeFormatOptions} format
 */
export function time(when, format = FULL_TIME) {
  const date = new Date(when);
  return h("time", { datetime: date.toISOString() }, date.toLocaleString([], format));
}

/** @param {string | number} when */
export const shortTime = (when) => time(when, { weekday: "short", hour: "numeric", minute: "2-digit" });

/** A decorative bar. Always show its value as text too. */
export const bar = (fraction) => h("span.bar", { style: `--value: ${fraction ?? 0}` });

export const figure = (label, value, ...details) => h("div", h("dt", label), h("dd.value", value), h("dd", details));
/** A figure that nothing measures. */
export const unmeasured = (label, why) => figure(label, h("span.muted", "Not measured"), why);
export const notice = (title, text, tone = "warning") => h(`p.notice.${tone}`, h("b", title), " ", text);
export const empty = (title, text) => h("div.empty", h("p", h("b", title)), text && h("p.muted", text));

export function card(title, subtitle, ...body) {
  return h("section.card", h("div", h("h2", title), subtitle && h("p.hint", subtitle)), body);
}

export const serviceName = (row) => [h("bdi.namespace", row.namespace, "/"), h("wbr"), h("bdi", row.name)];
export const servicePath = (row) => `services/${encodeURIComponent(row.namespace)}/${encodeURIComponent(row.name)}`;

/**
 * @param {string} text a shell command, or several lines of YAML
 * @param {{announce: (text: string) => void}} app
 */
export function command(text, app) {
  const what = text.includes("\n") ? "snippet" : "command";
  const copy = async ({ currentTarget }) => {
    try {
      await navigator.clipboard.writeText(text);
      app.announce(`Copied the ${what}.`);
    } catch {
      getSelection().selectAllChildren(currentTarget.previousSibling);
      app.announce(`The browser refused to copy. The ${what} is selected instead.`);
    }
  };
  const words = text.split(" ").map((word, index) => [index > 0 && " ", h("span", word)]);
  return h("div.command", what === "snippet" ? h("code.snippet", text) : h("code", words), h("button", { onclick: copy, "aria-label": `Copy ${text}` }, "Copy"));
}
