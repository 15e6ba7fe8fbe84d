// @ts-check
// Tests the savings on the overview, with the real binary and a real Prometheus.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import axe from "axe-core";
import { ROOT, emulate, eventually, serve, startBrowser } from "./harness.js";
import { OVERLAP, nodes, service } from "./objects.js";

const DAY = 86_400;
const ROWS = "table.savings tr";
const browser = startBrowser();
after(() => browser.quit());

/**
 * Runs Prometheus until the test ends, and returns its flag.
 * @param {import("node:test").TestContext} t
 * @param {Record<string, (second: number) => number>} series each one's value in the last four days
 */
async function prometheus(t, series) {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "zonewise-prometheus-"));
  const options = { cwd: folder, env: { PATH: [path.join(ROOT, ".cache/prometheus"), process.env.PATH].join(path.delimiter) } };
  const start = Math.floor(Date.now() / 1000) - 4 * DAY;
  const seconds = Array.from({ length: (4 * DAY) / 120 + 1 }, (_, index) => 120 * index);
  const lines = Object.entries(series).flatMap(([name, value]) => seconds.map((it) => `${name} ${value(it)} ${start + it}\n`));
  fs.writeFileSync(`${folder}/series`, `${lines.join("")}# EOF\n`);
  fs.writeFileSync(`${folder}/prometheus.yml`, "");
  if (lines.length > 0) execFileSync("promtool", "tsdb create-blocks-from --max-block-duration=200h openmetrics series data".split(" "), options);

  const child = spawn("prometheus", ["--config.file=prometheus.yml", "--web.listen-address=127.0.0.1:0", "--storage.tsdb.path=data"], options);
  const exited = once(child, "exit");
  t.after(async () => {
    child.kill();
    await exited;
    fs.rmSync(folder, { recursive: true });
  });
  let log = "";
  child.stderr.on("data", (text) => (log += text));
  await eventually(() => [/Server is ready/, /Listening on/].forEach((it) => assert.match(log, it)));
  return `--prometheus-url=http://${log.match(/Listening on.* address=(\S+)/)?.[1]}`;
}

/**
 * @param {string} namespace
 * @param {any[]} objects
 */
const inNamespace = (namespace, objects) => objects.map((it) => ({ ...it, metadata: { ...it.metadata, namespace } }));

/** Overlap keeps all of `shop/web` in zone. The Namespace `calls` has Overlap too, but skips its gRPC Service. */
function cluster() {
  const web = service("web", [2, 2, 2], { mode: OVERLAP, sameZone: true });
  delete web[0].spec.trafficDistribution;
  const orders = service("orders", [2, 2, 2]);
  orders[0].spec.ports = [{ name: "grpc", port: 80 }];
  orders[1].metadata.labels["endpointslice.kubernetes.io/managed-by"] = "endpointslice-controller.k8s.io";
  const calls = { apiVersion: "v1", kind: "Namespace", metadata: { name: "calls", annotations: { "zonewise.dev/heuristic": "Overlap" } } };
  return [...nodes(), ...web, calls, ...inNamespace("calls", orders)];
}

/** @param {{url: string}} replica */
async function open(replica) {
  await browser.get("about:blank");
  await emulate(browser);
  await browser.get(replica.url);
}

/**
 * @param {string} css
 * @returns {Promise<string[]>}
 */
const texts = (css) => browser.executeScript((css) => [...document.querySelectorAll(css)].map((it) => it.innerText.replace(/\s+/g, " ").trim()), css);

/** @param {string[]} rows */
const showsRows = (rows) => eventually(async () => assert.deepEqual((await texts(ROWS)).slice(1), rows));

/** @param {RegExp} pattern */
const saysOfPast = (pattern) => eventually(async () => assert.match((await texts(".past")).join(), pattern));

test("without Prometheus, the overview has shares, and says how to get the past", async (t) => {
  await open(await serve(t, cluster()));
  await showsRows(["calls 0% +67%", "shop 67% 0%", "All 33% +33%"]);
  assert.match((await texts(ROWS))[0], /^Namespace Saving now in zone With a connection age limit more in zone$/i);
  await saysOfPast(/prometheus\.url/);
});

test("a gain that does not count yet is a second figure", async (t) => {
  const objects = cluster().filter((it) => it.metadata.namespace !== "calls");
  const time = "2026-01-01T00:00:00Z";
  const annotate = (kind, annotations) => Object.assign((objects.find((it) => it.kind === kind).metadata.annotations ??= {}), annotations);
  annotate("Service", { "zonewise.dev/weights-from": "load" });
  annotate("EndpointSlice", {
    "zonewise.dev/weights": `${time} zone-a=33.33,zone-b=33.33,zone-c=33.33`,
    "zonewise.dev/tuning": `${time} spread=0,unanswered=40`,
  });
  const replica = await serve(t, objects);
  await open(replica);
  await showsRows(["shop 27% +40%"]);
  assert.match((await texts(ROWS))[0], /^Namespace Saving now in zone Planned, not yet counted more in zone$/i);

  await browser.get(`${replica.url}#/services/shop/web`);
  await eventually(async () => assert.deepEqual((await texts("main")).join().match(/\S+ planned, not yet counted/g), ["40% planned, not yet counted"]));
});

test("the overview says so if Prometheus does not scrape zonewise", async (t) => {
  await open(await serve(t, cluster(), { flags: [await prometheus(t, {})] }));
  await saysOfPast(/does not scrape zonewise.*serviceMonitor/);
  await showsRows(["calls 0% +67%", "shop 67% 0%", "All 33% +33%"]);
});

test("the overview adds up the dollars of the days that Prometheus has", async (t) => {
  const url = await prometheus(t, {
    zonewise_services_with_saving: () => 1,
    'zonewise_service_saved_ratio{service_namespace="shop",service_name="web"}': () => 0.5,
    // A deleted Service has saved $5 a day. Its label stays text.
    'zonewise_service_monthly_saved_dollars{service_namespace="<i>old",service_name="web"}': () => (5 * 730) / 24,
    'bytes{namespace="shop",service="web"}': () => 1e7,
    'bytes{namespace="calls",service="orders"}': () => 1e6,
  });
  await open(await serve(t, cluster(), { flags: [url, "--traffic-query=bytes"] }));
  // 10 MB/s cost $17.28 a day and $525.60 a month. Two thirds of them cross zones without hints.
  await showsRows(["shop $35 $350 $0", "calls $0 $0 +$35", "<i>old $20 $0 $0", "All $55 $350 +$35"]);
  assert.equal((await texts(ROWS))[0], "Namespace Saved in 4 days in total Saving now a month With a connection age limit more a month");
  await saysOfPast(/4 days of the last 30/);

  await emulate(browser, { width: 360 });
  assert.ok(await browser.executeScript(() => document.documentElement.scrollWidth <= innerWidth));
  const lines = await browser.executeScript(() => [...document.querySelectorAll(".savings td a")].map((it) => it.getClientRects().length));
  assert.deepEqual([...new Set(lines)], [1]);
  await browser.executeScript(axe.source);
  assert.deepEqual(await browser.executeScript("return axe.run().then((it) => it.violations.map(({ id }) => id))"), []);
});

test("a link shows the Namespaces beyond the largest ten", async (t) => {
  const web = cluster().filter((it) => it.metadata.namespace === "shop");
  const teams = Array.from({ length: 12 }, (_, index) => inNamespace(`team-${index}`, web));
  await open(await serve(t, [...nodes(), ...teams.flat()]));
  await eventually(() => browser.findElement({ linkText: "Show 2 more Namespaces" }).click());
  await eventually(async () => assert.equal((await texts(ROWS)).length, 14));
});

test("Services that have not opted in have a column, and each figure links to its Services", async (t) => {
  const plain = service("plain", [2, 2, 2]);
  plain[1].ports[0].name = "http";
  plain[1].metadata.labels["endpointslice.kubernetes.io/managed-by"] = "endpointslice-controller.k8s.io";
  await open(await serve(t, [...cluster(), ...plain, ...inNamespace("blog", plain)]));
  await showsRows(["shop 33% +33% 0%", "blog 0% +67% 0%", "calls 0% 0% +67%", "All 17% +33% +17%"]);

  /** @type {(query: string, names: string[]) => Promise<void>} */
  const leadsTo = async (query, names) => {
    await browser.findElement({ css: `.savings a[href="#/?${query}"]` }).click();
    await eventually(async () => assert.deepEqual(await texts(".results:not([aria-busy]) tbody th"), names));
  };
  await leadsTo("saving=optIn", ["blog/plain", "shop/plain"]);
  await leadsTo("saving=connectionAge", ["calls/orders"]);
  await leadsTo("saving=now&namespace=shop", ["shop/web"]);
  assert.deepEqual(await texts(".tabs [aria-current]"), ["Saving now in shop"]);
  await browser.findElement({ linkText: "All" }).click();
  await eventually(async () => assert.equal((await texts(".services tbody th")).length, 4));
});

test("the page asks again for savings that are older than the summary", async (t) => {
  const replica = await serve(t, cluster());
  await open(replica);
  await showsRows(["calls 0% +67%", "shop 67% 0%", "All 33% +33%"]);
  // In a large cluster, the replica repeats its last answer for a while.
  await browser.executeScript(async () => {
    const realFetch = fetch;
    const old = await (await fetch("api/v1/savings")).text();
    let repeats = 2;
    window.fetch = async (url, options) => (String(url).endsWith("/savings") && repeats-- > 0 ? new Response(old) : realFetch(url, options));
  });
  replica.write(cluster().filter((it) => it.metadata.namespace !== "calls"));
  await showsRows(["shop 67%"]);
});
