// Draws docs/three-zones.svg from the figures of `zonewise explain`.

import { run } from "./harness.js";
import { OVERLAP, nodes, service } from "./objects.js";

const PODS = [4, 4, 2];
const PANELS = [["No hints", {}], ["PreferSameZone", { sameZone: true }], ["zonewise Overlap", { mode: OVERLAP }]];
const BASELINE = 270;
const AVERAGE_HEIGHT = 90;
const POD_STEP = 22;

const share = (fraction) => `${Math.round(fraction * 100)}%`;
const text = (x, y, kind, content) => `<text x="${x}" y="${y.toFixed(1)}" class="${kind}">${content}</text>`;
const level = (load) => BASELINE - load * AVERAGE_HEIGHT;
const bar = (x, load, kind) =>
  `<rect x="${x}" y="${level(load).toFixed(1)}" width="18" height="${(load * AVERAGE_HEIGHT).toFixed(1)}" class="${kind}"/>`;

function explain(options) {
  const list = { apiVersion: "v1", kind: "List", items: [...nodes(), ...service("web", PODS, options)] };
  return JSON.parse(run(["explain", "-f", "-", "-o", "json", "shop/web"], JSON.stringify(list))).services[0];
}

function zone(record, index) {
  const { matrix, loads } = record.portGroups[0].after;
  const flow = matrix[index];
  const pods = loads.filter((group) => group.zone === flow.from).flatMap((group) => Array(group.count).fill(group));
  const servesOwnZone = (pod) => pod.hints.length === 0 || pod.hints.includes(flow.from);
  const local = (flow.share * flow.to[index] * record.readyEndpoints) / pods.filter(servesOwnZone).length;
  const left = 6 + PODS.slice(0, index).reduce((sum, count) => sum + count * POD_STEP + 18, 0);
  const bars = (pod, x) => bar(x, pod.load, "remote") + (servesOwnZone(pod) ? bar(x, local, "local") : "");
  const middle = left + (pods.length * POD_STEP) / 2 - 2;
  const range = new Set(pods.map((pod) => pod.load).sort().map(share));
  return [
    ...pods.map((pod, position) => bars(pod, left + position * POD_STEP)),
    text(middle, BASELINE + 19, "middle", [...range].join(", ")),
    text(middle, BASELINE + 36, "middle muted", flow.from),
  ];
}

function panel([title, options], index) {
  const record = explain(options);
  const { inZoneShare, worstOverload, threshold } = record;
  const load = worstOverload < 0.005 ? "Load is even" : `Busiest pod +${share(worstOverload)}`;
  return [
    `<g transform="translate(${28 + index * 306})">`,
    text(0, 42, "title", title),
    text(0, 70, inZoneShare < 0.5 ? "result bad" : "result", `${share(inZoneShare)} of traffic stays in its zone`),
    text(0, 92, worstOverload > threshold ? "result bad" : "result", load),
    ...PODS.flatMap((_, position) => zone(record, position)),
    `<path d="M0 ${level(1 + threshold)}h264" class="ceiling"/>`,
    text(0, level(1 + threshold) - 7, "muted", `ceiling ${share(1 + threshold)}`),
    "</g>",
  ];
}

export const threeZones = () => `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 932 370" width="932" height="370" role="img">
<title>The planned load of each pod in three zones: without hints, with PreferSameZone, and with Overlap</title>
<style>
text { font: 13px Inter, system-ui, sans-serif; fill: #15222e }
.title { font-size: 19px; font-weight: 600 }
.result { font-size: 15px }
.bad { fill: #b3321f; font-weight: 600 }
.middle { text-anchor: middle }
.muted { fill: #566472 }
.local { fill: #0d8271 }
.remote { fill: #f2b84b }
.ceiling { stroke: #15222e; stroke-dasharray: 5 4 }
</style>
<rect x="0.5" y="0.5" width="931" height="369" rx="10" fill="#fff" stroke="#e0e4e9"/>
<path d="M313 0v324M619 0v324M0 324h932" stroke="#e0e4e9"/>
${PANELS.flatMap(panel).join("\n")}
${text(28, 352, "muted", "Each bar is a pod's planned load; 100% is the average. All zones send equal traffic.")}
<rect x="620" y="341" width="12" height="12" class="local"/>${text(638, 352, "muted", "from its zone")}
<rect x="750" y="341" width="12" height="12" class="remote"/>${text(768, 352, "muted", "from other zones")}
</svg>
`;
