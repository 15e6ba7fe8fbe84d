// Tests the status page of the real binary in Chromium.

import assert from "node:assert/strict";
import fs from "node:fs";
import { after, afterEach, test } from "node:test";
import axe from "axe-core";
import { Key } from "selenium-webdriver";
import { apiServer } from "./api-server.js";
import { ROOT, demo, emulate, eventually, run, serve, startBrowser, watch } from "./harness.js";
import { OVERLAP, annotate, hinted, node, nodes, service, slice, underNet } from "./objects.js";
import { threeZones } from "./three-zones.js";

const browser = startBrowser();
const SAMPLE_FILES = "examples/cluster.yaml,examples/measured-load.yaml";
// The examples have the odd cases, and only the demo's own cluster has bytes.
const sample = await demo("-f", SAMPLE_FILES);
const priced = await demo();
after(() => Promise.all([browser.quit(), sample.stop(), priced.stop()]));

const NAMES = ".services tbody th";
const MISCOLOURED = "tr[data-problem]:is(:has(.good, .warn), :not(:has(.bad))), .services tr:not([data-problem]):has(.bad)";
const inPage = (script, ...args) => browser.executeScript(script, ...args);
const texts = (css) => inPage((css) => [...document.querySelectorAll(css)].map((it) => it.innerText.replace(/\s+/g, " ").trim()), css);
const press = (...keys) => browser.actions().sendKeys(...keys).perform();
const click = (text) => eventually(() => browser.findElement({ xpath: `(//a|//button|//summary)[.="${text}"]` }).click());
const focused = () => inPage(() => document.activeElement.ariaLabel ?? document.activeElement.textContent);
const logs = async () => (await browser.manage().logs().get("browser")).map((entry) => entry.message);

/** Waits until the elements have exactly these texts, or until their joined text matches a pattern. */
function shows(css, expected) {
  const check = (actual) => (Array.isArray(expected) ? assert.deepEqual(actual, expected) : assert.match(actual.join("\n"), expected));
  return eventually(async () => check(await texts(css)));
}

async function open(server, address = "") {
  await browser.get("about:blank");
  await emulate(browser);
  await browser.get(`${server.url}#/${address}`);
}

/** Adds `changed` to the API's later answers, for states that need a cluster. The first view keeps the real ones. */
async function answerWith(changed) {
  await shows("main", /^(?!.*Loading…)./);
  await inPage((changed) => {
    window.realFetch ??= fetch;
    window.fetch = async (url) => Response.json({ ...(await (await window.realFetch(url)).json()), ...changed });
    document.dispatchEvent(new Event("visibilitychange"));
  }, changed);
}

async function tabTo(label) {
  for (let presses = 0; !(await focused()).startsWith(label); presses++) {
    assert.ok(presses < 30, `Tab does not reach ${label}`);
    await press(Key.TAB);
  }
}

async function fits(width, scheme) {
  await emulate(browser, { width, scheme });
  const overflowing = await inPage(() =>
    [...document.querySelectorAll("html, .card")].filter((it) => it.scrollWidth > it.clientWidth).map((it) => it.innerText.slice(0, 40)));
  assert.deepEqual(overflowing, [], `at ${width} px`);
}

/** Accepts no finding of any impact. */
async function audit() {
  await inPage(axe.source);
  for (const [width, scheme] of [[360, "dark"], [1280, "light"]]) {
    await fits(width, scheme);
    const found = await inPage(async () => (await window.axe.run({ preload: false, resultTypes: ["violations"] })).violations);
    assert.deepEqual(found.map(({ id, nodes: [first] }) => `${id}: ${first.html} ${first.failureSummary}`), [], scheme);
  }
}

// The log has every exception, policy violation and failed request. Some tests make API requests fail.
afterEach(async () => {
  assert.deepEqual((await logs()).filter((line) => !/^http:\/\/127\.0\.0\.1:\d+\/api\/v1\/\S+ - Failed to load/.test(line)), []);
});

test("the demo's page has the figures of its sample", async () => {
  await open(priced);
  await shows(".totals .value", ["44%", "1", "3 Services", "$1,572"]);
  await shows(".totals > :not(:has(a)) p", ["33% without hints", "of 4 measured Services, in one sample", "The busiest pod is 102% above average.",
    "$1,857 without hints, so they save $286.", "Protecting pods costs $35."]);
  await shows(".recommend code", ["zonewise recommend"]);
  assert.doesNotMatch((await texts("main"))[0], /[Pp]ossible|all advice|Saves|[Ww]ould gain|By gain/);
  await shows(".notice b", ["The sample, after the rescue."]);
  await shows(".legend", ["Measured, Planned: the busiest pod's load above the average. CPU: the busiest pod's share of its CPU capacity."]);
  await shows("td.why", /^weights learned from load$/m);
  await audit();
  await click("shop/payments");
  await shows(".card h2", ["Pods", "Timeline", "Where the pods run", "Planned traffic now", "Notes"]);
  await shows(".over", []);
  await audit();
});

test("the list shows problems first, and the zones", async () => {
  await open(sample);
  await shows(".services tbody tr:is(:nth-child(2), :nth-child(3)) .decision", ["Would be stripped zonewise's Auto", "No hints zonewise's Auto"]);
  await shows(".services tbody tr:nth-child(3)", /^shop\/checkout .* 5 35% – even Problem needs 2 more pods$/);
  await shows(".legend", /^No hints: .* Stripped: .* An arrow means/);
  await shows(".zones li:first-child", ["zone-a 16 CPU · 2 nodes 50%"]);
  await click("5 nodes left out");
  await shows("details li", /^Not ready: worker-c3$/m);
  await audit();
});

test("every Service of the examples has a complete view", async () => {
  await open(sample);
  await shows(NAMES, /checkout/);
  for (const link of await inPage((css) => [...document.querySelectorAll(css)].map((it) => it.href), `${NAMES} a`)) {
    await browser.get(link);
    await shows("main:has(.figures) h1", [link.match(/shop\/\w+/)[0]]);
    assert.doesNotMatch((await texts("main"))[0], /undefined|null|NaN|\[object/);
    assert.deepEqual(await texts(".card:not(:has(> :nth-child(2)))"), [], "a card has only its heading");
    await fits(360);
  }
});

test("the keyboard reaches a Service and goes back", async () => {
  await open(sample);
  await shows(NAMES, /checkout/);
  await tabTo("Search");
  await press("check");
  await shows(NAMES, ["shop/checkout"]);
  await tabTo("shop/checkout");
  await press(Key.ENTER);
  await shows(".lead", /the zones need at least 7/);
  await shows("h1:focus", ["shop/checkout"]);
  await shows(".remedies h3", ["Add 2 ready pods"]);
  await shows(".remedies .effect", ["In zone 35% → 100% Busiest even → +17%"]);
  await shows(".recommend code", ["zonewise recommend shop/checkout"]);
  await audit();
  await browser.navigate().back();
  await shows(NAMES, ["shop/checkout"]);
  await shows("a:focus", ["shop/checkout"]);
});

test("a link selects an address type, and a wrong link says what is wrong", async () => {
  await open(sample, "services/shop/web?type=IPv6");
  await shows("[aria-current]", ["IPv6"]);
  await shows(".matrix tbody tr:first-child", ["zone-a sends 50% 33% 33% 33%", "zone-a sends 50% 67% 17% 17%"]);
  await click("IPv4");
  await shows(".figures", /IPv4/);
  await open(sample, "services/../services");
  await shows(NAMES, /checkout/);
  await open(sample, "?sort=size");
  await shows(".results", ["The address has an invalid filter or order Show all Services Details"]);
  await click("Details");
  await shows(".results details", /size/);
  await click("Show all Services");
  await shows(NAMES, /checkout/);
});

test("the page loads only its own files, and the policy blocks markup and other hosts", async () => {
  await open(sample);
  await shows(NAMES, /checkout/);
  const origins = await inPage(() => performance.getEntriesByType("resource").map((entry) => new URL(entry.name).host));
  assert.deepEqual([...new Set(origins)], [sample.address]);
  assert.deepEqual(await logs(), []);
  await assert.rejects(inPage(() => (document.body.innerHTML = "<b>")), /TrustedHTML/);
  await assert.rejects(inPage((url) => fetch(url, { mode: "no-cors" }), sample.url.replace("127.0.0.1", "localhost")));
  assert.match((await logs()).join(), /connect-src/);
});

test("2,000 Services are paged, sorted and filtered, and going back restores the position", async (t) => {
  const many = Array.from({ length: 1999 }, (_, index) => service(`s${1000 + index}`, [1, 1, index === 700 ? 9 : 1]));
  await open(await serve(t, [...nodes(), ...many.flat(), ...service("tiny", [1, 1, 0], { mode: "Auto" })]));
  await shows(".pager", /^Rows 1–50 of 2,000/);
  await shows(NAMES, /^shop\/tiny\nshop\/s1000\n/);
  await click("Next");
  await shows(NAMES, /^shop\/s1049(\n.*){49}$/);
  const position = await inPage(() => {
    scrollTo(0, 1500);
    document.querySelector("a[href$=s1085]").click();
    return scrollY;
  });
  await shows(".lead", ["Not opted in."]);
  await click("← Services");
  await shows("a:focus", ["shop/s1085"]);
  assert.deepEqual([position, await inPage(() => scrollY)], [1500, 1500]);
  await click("Ready");
  await shows(NAMES, /^shop\/s1700\n/);
  await click("Ready");
  await shows(NAMES, /^shop\/tiny\n/);
  await shows("[aria-sort=ascending]", ["Ready"]);
  await click("Problems (1)");
  await shows(NAMES, ["shop/tiny"]);
  await shows("[aria-sort=ascending]", ["Ready"]);
});

test("a Service changes while it is shown, and keeps focus, scroll and selection", async (t) => {
  const cluster = (mode) => [...nodes(), ...service("web", [2, 2, 1], { mode })];
  const replica = await serve(t, cluster("Auto"));
  await open(replica, "services/shop/web");
  await shows("h1 + .badge", ["No hints"]);
  await inPage(() => {
    [...document.querySelectorAll("a")].find((it) => it.textContent === "← Services").focus();
    getSelection().selectAllChildren(document.querySelector("h1"));
    scrollTo(0, 50);
  });
  replica.write(cluster(OVERLAP));
  await shows(".figures .value", ["33% → 73%", "even → +17%", "Overlap"]);
  await shows(".history li", /^Hints .*\nNo hints: too few endpoints /);
  assert.deepEqual([await focused(), ...(await inPage(() => [scrollY, String(getSelection())]))], ["← Services", 50, "shop/web"]);
  replica.write(nodes());
  await shows(".empty", /This Service does not exist/);
  await click("← Services");
  await shows(".empty", /No Services yet/);
});

test("the list survives a restart, and a row that moves keeps the focus", async (t) => {
  const cluster = (mode) => [...nodes(), ...service("a", [1, 1, 1]), ...service("b", [1, 1, 0], { mode })];
  const replica = await serve(t, cluster());
  await open(replica);
  await shows(NAMES, ["shop/a", "shop/b"]);
  await inPage(() => document.querySelector(".services a[href$='/b']").focus());
  await replica.stop();
  await shows("[role=alert]", /^Connection lost.*The figures are from/);
  await serve(t, cluster("Auto"), { address: replica.address, mode: "Observe" });
  await shows(NAMES, ["shop/b", "shop/a"]);
  await shows(".notice b", ["Mode Observe."]);
  assert.equal(await focused(), "shop/b");
});

test("hostile names are text, and the longest names fit", async (t) => {
  const [markup, name] = ["<img src=x onerror=alert(1)>", "w".repeat(63)];
  const zones = [markup, "__proto__", name];
  const cluster = [...nodes(zones), node(name, name.repeat(4), "False"), ...service(name, [2, 2, 1], { zones, mode: "Auto" })];
  const replica = await serve(t, [...cluster, ...service("constructor", [1], { zones, mode: markup })]);
  await open(replica);
  await shows(".zones span > b", zones);
  await click("1 node left out");
  await fits(1280);
  await fits(360);
  await click(`shop/${name}`);
  await shows(".matrix thead th + th", zones);
  await fits(360);
  await open(replica, "services/shop/constructor");
  await shows(".lead", /<img src=x onerror=alert\(1\)>/);
  await open(replica, `?sort=${markup}`);
  await click("Details");
  await shows(".results details", /<img src=x onerror=alert\(1\)>/);
  await open(replica, `services/shop/${markup}%`);
  await shows(".empty", /does not exist/);
});

test("twelve zones, differing ports and an overloaded endpoint", async (t) => {
  const options = { zones: [..."abcdefghijkl"].map((letter) => `eu-central-1${letter}`), sameZone: true, mode: OVERLAP };
  const web = [...service("web", [1, ...Array(11).fill(2)], options), slice("web", Array(12).fill(1), { ...options, port: 90 })];
  await open(await serve(t, [...nodes(options.zones), ...web]), "services/shop/web");
  const titles = ["now, port p80", "with pending hints, port p80", "now, port p90", "with pending hints, port p90"];
  await shows(".card:has(.matrix) h2", titles.map((title) => `Planned traffic ${title}`));
  await shows(".over", ["192%, over the ceiling: 1 pod in eu-central-1a hinted for eu-central-1a"]);
  await fits(1280);
  await fits(360);
});

test("uneven pods get steps to move them, and the keyboard copies the snippet", async (t) => {
  await open(await serve(t, [...nodes(), ...service("web", [4, 1, 1], { mode: OVERLAP })]));
  await shows(".totals .value", ["0 of 1", "Not measured", "Not measured"]);
  await shows(".totals p", ["In zone, weighed by pods: 33% (67% with pending hints)"]);
  await click("shop/web");
  await shows(".placement tbody tr", ["zone-a 4 2", "zone-b 1 2", "zone-c 1 2"]);
  await shows(".snippet", /matchLabelKeys/);
  await tabTo("Copy");
  await press(Key.ENTER);
  await shows(".toast", ["Copied the snippet."]);
  await browser.setPermission("clipboard-read", "granted");
  const snippet = await inPage(() => document.querySelector(".snippet").textContent);
  assert.equal(await inPage(() => navigator.clipboard.readText()), snippet);
  await audit();
});

test("a dual-stack Service opens on the address type that has a problem", async (t) => {
  const [web, hinted] = service("web", [1, 1, 1], { mode: OVERLAP });
  const endpoints = hinted.endpoints.map(({ zone }, index) => ({ addresses: [`fd00::${index + 1}`], zone }));
  const drifted = { ...hinted, metadata: { ...hinted.metadata, name: "web-v6" }, addressType: "IPv6", endpoints };
  for (const endpoint of hinted.endpoints) endpoint.hints = { forZones: [{ name: endpoint.zone }] };
  await open(await serve(t, [...nodes(), web, hinted, drifted]), "services/shop/web");
  await shows("[aria-current]", ["IPv6"]);
});

test("equal figures and zeros are left out", async (t) => {
  await open(await serve(t, [...nodes(), ...service("web", [1, 0, 0])]));
  await shows(".totals > :first-child dd", ["0 of 1", "In zone, weighed by pods: 33%"]);
  await shows(".tabs a", ["All", "Problems"]);
  await audit();
  await open(priced);
  const { totals } = await (await fetch(`${priced.url}api/v1/summary`)).json();
  const stages = (figure) => ({ withoutHints: figure, now: figure, after: figure, possible: figure });
  const traffic = { ...totals.traffic, monthlyCost: stages(0), monthlySavingFromNow: 0, placementSaving: 0 };
  const measured = { ...totals.measured, overloaded: 0 };
  await answerWith({ totals: { ...totals, ...stages({ inZoneShare: 1 }), traffic, measured }, traffic: { state: "Ok" } });
  await shows(".totals .value", ["100%", "None", "3 Services", "$0"]);
  assert.doesNotMatch((await texts(".totals, .basis")).join(), /\$0\.00|with pending hints|[Pp]ossible|without hints/);
});

test("a cordoned zone and a NotReady zone stay in the list", async (t) => {
  const cordoned = { ...node("zone-d", "d"), spec: { unschedulable: true } };
  await open(await serve(t, [...nodes(), cordoned, node("zone-e", "e", "False"), ...service("web", [1, 1, 1])]));
  await shows(".zones li:has(.badge)", ["zone-d 8 CPU · 1 node Cordoned 25%", "zone-e 0 CPU · 0 nodes NotReady 0%"]);
  await shows(".notice", /zone-e.*\n.*zone-d/);
});

test("regions and callers", async (t) => {
  const server = await demo("-f", "examples/callers-and-regions.yaml");
  t.after(server.stop);
  await open(server, "services/shop/api");
  await shows(".card:not(:has(.placement)) .rows tbody th", ["eu-1", "on-prem"]);
  await shows(".items li", /^shop\/frontend factor 1 1 in dc-1, 3 in eu-1a, 1 in eu-1b$/m);
  await audit();
});

test("a Service names its caveat, and says what happens if zonewise is down", async (t) => {
  const server = await demo("-f", "crates/core/tests/cases/tainted-pool.yaml");
  t.after(server.stop);
  await open(server);
  await shows("td.why", /--capacity-node-selector/);
  await click("shop/web");
  await shows(".notice", /84%/);
  await shows(".remedies", []);
  await shows(".outage", /zonewise is down/);
});

test("the examples have a Service whose plan is even and whose measured load is not", async () => {
  await open(sample);
  await click("Measured");
  await shows(".services tbody tr:first-child", ["shop/payments Would be hinted Overlap 8 100% +84% even Problem overloaded"]);
  await click("shop/payments");
  await shows(".demand tbody tr", ["zone-a 50% 30% 100% 62%", "zone-b 25% 45% 100% 184%", "zone-c 25% 25% 100% 102%"]);
  await shows(".verdict", /^Hints overload a pod/);
  await shows(".pods", /payments-6d9f7c5b8-j4bw8/);
  await audit();
  await open(sample, "services/shop/blog");
  await shows(".unmeasured", /without hints/);
});

test("the page says why nothing is measured, and why weights stay", async () => {
  const hold = { service: "shop/payments", reason: "ZoneCollapsed", message: "the load in <b>zone-a</b> fell" };
  await open(sample);
  await answerWith({ load: { state: "Follower", holds: [] }, leader: "zonewise-1" });
  await shows(".notice", /leader \(zonewise-1\)/);
  await answerWith({ load: { state: "Failing", problem: { cause: "Forbidden", message: "forbidden", remedy: "grant list" }, holds: [hold] } });
  await shows(".notice.warning", /grant list.*\n.*shop\/payments.*<b>zone-a<\/b>/);
  const { services: [record] } = await (await fetch(`${sample.url}api/v1/services/shop/payments`)).json();
  await answerWith({ services: [{ ...record, measured: { ...record.measured, hold } }] });
  await click("shop/payments");
  await shows(".notice.warning", /<b>zone-a<\/b>/);
});

test("a problem of the source shows only on the page of a Service that it affects", async () => {
  const problem = { cause: "Partial", message: "the metrics of shop/blog are missing", remedy: "wait" };
  const load = { state: "Failing", problem, holds: [] };
  await open(priced, "services/shop/cart");
  await answerWith({ load, controller: true, leader: "other" });
  await shows("header", /Leader other/);
  await shows(".notice", []);
  await answerWith({ load, loadProblem: problem, generation: 1 });
  await shows(".notice", /^Measuring fails\..*shop\/blog/);
});

test("the demo's page has the three states of the safety net, and the rescue", async () => {
  await open(priced);
  await shows(".net", /3 Services: 1 watching, 1 borrowing, 1 unprotected/);
  await click("shop/checkout");
  await shows(".figures", /Busiest pod 84%/);
  await shows(".lead", /would have needed about 120%/);
  assert.doesNotMatch((await texts("main"))[0], /117%|\+17%|ceiling|threshold|zonewise.dev\/spread/);
  await shows(".history li", /^Hints In zone 73%.*\nBorrowing .*zone-c has 1 of 5 pods, and borrows 4[^\n]*$/);
  await audit();
});

test("the demo's timeline shows a burst and the return", async () => {
  const { timeline, services: [record] } = await (await fetch(`${priced.url}api/v1/services/shop/cart`)).json();
  await open(priced, "services/shop/cart");
  await shows(".lead", /^57% of the traffic stays in its zone, and the busiest pod uses \d+% of its CPU capacity\.$/);
  await shows("figcaption", /^CPU Busiest pod, at most 100% Average pod, in the same sample\nTraffic in zone Planned, at least 33%; a dot /);
  assert.doesNotMatch((await texts(".chart"))[0], /as full as/);
  await shows(".history li", /^Hints .*\n(.*\n)*.*each zone prefers its own pods.*\n(.*\n)*Spread for busy pods .*all pods\. Pod cart-\S+ used 100% of its CPU limit\.$/m);
  assert.ok(Math.abs(timeline.points.at(-1).inZoneShare - record.now.inZoneShare) < 0.02, "the timeline ends in the present state");

  // The help is marked where the line of the busiest pod first reaches the top.
  const [mark, line] = await inPage(() => [".help", ".peakCpu"].map((css) => document.querySelector(`.plot ${css}`).getAttribute("d")));
  assert.ok(Math.abs(mark.match(/^M(\S+)/)[1] - line.match(/H([\d.]+)V0\.0/)[1]) < 2, `${mark} ${line}`);
  assert.equal((await browser.findElements({ css: "figure:first-child :is(.help, .change)" })).length, timeline.changes.length);
  await shows("main", /64% from zone-a, 18% from zone-b, 18% from zone-c/);
  assert.doesNotMatch((await texts("main"))[0], /zone-a=|Note:|undefined|null|NaN|\[object/);
  await audit();
});

test("a timeline says why a spread stays, has no dot in a gap, and does without the pods' capacity", async () => {
  const at = (minute) => new Date(Date.UTC(2026, 0, 5, 12, minute)).toISOString();
  const points = [0, 1, 3, 9].map((minute) => ({ time: at(minute), inZoneShare: 0.5, meanCpu: null, peakCpu: null }));
  const changes = [{ time: at(1), help: true, message: `<b>${"w".repeat(253)}` }];
  const spread = { share: 0.65, since: at(1), why: "the next step would fill pods" };
  await open(priced, "services/shop/cart");
  await answerWith({ generation: 1, timeline: { since: at(0), stepSeconds: 60, points, changes, cpu: null, spread } });
  await shows(".lead", /^Spread since .*: each zone uses at least 65% of the pods, so 57% .*; the next step would fill pods\.$/);
  await shows(".chart", /capacity is unknown/);
  await shows(".history li:last-child", /<b>www/);
  const line = await inPage(() => document.querySelector("path.inZoneShare").getAttribute("d"));
  assert.deepEqual(line.match(/M[\d.]+/g), ["M10.00", "M20.00", "M40.00", "M100.00"]);
  await audit();

  const start = { share: 1, since: at(1), why: "the pods are idle", starting: true };
  await answerWith({ generation: 2, timeline: { since: at(0), stepSeconds: 60, points, changes, cpu: null, spread: start } });
  await shows(".lead", /^Starting since .*: each zone uses all pods, .*; the pods are idle\.$/);
});

test("a timeline draws no share before it is known, breaks its lines at a gap, and says when all pods were full", async () => {
  const at = (minute) => new Date(Date.UTC(2026, 0, 5, 12, minute)).toISOString();
  // Ten steps of ten minutes, so that a minute is a unit of the plot.
  const points = [[0, 1, 0.5], [10, 0.5, 1], [90, 0.8, 0.5]]
    .map(([minute, inZoneShare, cpu]) => ({ time: at(minute), inZoneShare, peakCpu: cpu, meanCpu: cpu }));
  const changes = [{ time: at(17), help: true, message: "A change." }];
  await open(priced, "services/shop/cart");
  await answerWith({ generation: 1, timeline: { since: at(0), stepSeconds: 600, sameSample: true, points, changes } });
  await shows(".chart", /average pod was as full as the busiest.*at least 50%; a dot is the lowest reading in the 10 minutes before it/);
  const [dots, mean] = await inPage(() => [".inZoneShare", ".peakCpu + .meanCpu"].map((css) => document.querySelector(`.plot ${css}`).getAttribute("d")));
  assert.equal(dots, "M10.00 0.0h0M20.00 50.0h0M100.00 20.0h0");
  assert.deepEqual(mean.match(/M[\d.]+/g), ["M0.00", "M90.00"]);
});

test("the overview counts and lists the Services that needed help, and never gives an unknown count as none", async () => {
  const figure = ".totals > :nth-child(3)";
  await open(priced);
  await shows(figure, /^Had busy pods 3 Services since .*, when this leader began to measure$/);
  await click("3 Services");
  await shows(NAMES, ["shop/payments", "shop/cart", "shop/checkout"]);
  await shows(".tabs [aria-current]", ["Had busy pods (3)"]);
  await click("All");
  await shows(NAMES, /search/);

  const { load } = await (await fetch(`${priced.url}api/v1/summary`)).json();
  await answerWith({ load: { ...load, neededHelp: { ...load.neededHelp, services: 0, wholeDay: true } } });
  await shows(figure, ["Had busy pods None in the last day"]);
  for (const [state, why] of [["Follower", /Unknown Only the leader/], ["Ok", /Unknown The first window is running/]]) {
    await answerWith({ controller: true, load: { ...load, state, neededHelp: null } });
    await shows(figure, why);
  }
  await open(sample, "?neededHelp=true");
  await shows(".empty", /Only a leader that measures load knows/);
});

test("the demo labels its costs as sample data, and a Service without hints leads to recommend", async () => {
  await open(priced);
  await shows(".totals .badge", /Sample data/);
  await click("shop/search");
  await shows(".recommend code", ["zonewise recommend shop/search"]);
  assert.doesNotMatch((await texts("main"))[0], /[Pp]ossible|all advice|→ 7\d%/);
});

test("half a dollar is rounded as in the terminal", async () => {
  const { totals } = await (await fetch(`${priced.url}api/v1/summary`)).json();
  await open(priced);
  const monthlyCost = { ...totals.traffic.monthlyCost, now: 12.5 };
  await answerWith({ totals: { ...totals, traffic: { ...totals.traffic, monthlyCost } } });
  await shows(".totals > :last-child .value", ["$12"]);
});

test("a Service shows its bytes, what limits them, and the demand of each zone", async () => {
  const { services: [record] } = await (await fetch(`${sample.url}api/v1/services/shop/payments`)).json();
  const traffic = {
    bytesPerSecond: 12_340_000, upperBound: true, pricePerGb: 0.02, monthlySavingFromNow: 1234.4, placementSaving: 0.424,
    monthlyCost: { withoutHints: 2000, now: 1500, after: 1500, possible: 265.6 }, pods: { ready: 8, measured: 6 }, sharedWith: ["<i>"],
  };
  const demand = { zones: [{ name: "zone-a", share: 0.7, plannedShare: 0.5 }], message: "The demand differs." };
  await open(sample);
  await answerWith({ services: [{ ...record, traffic, demand }] });
  await click("shop/payments");
  await shows(".figures > :nth-child(3)", /Estimate \$1,500 \$2,000 without hints, so they save \$500\.$/);
  await shows(".basis", /^Only 6 of 8.*<i>.*12\.3 MB\/s/);
  await shows(".clients tbody tr", ["zone-a 50% 70%"]);
  await shows(".clients p", /The demand differs/);
  await audit();
});

test("the page says how to get bytes, and why there are none or old ones", async (t) => {
  const cluster = [...nodes(), ...service("web", [1, 1, 1])];
  await open(await serve(t, cluster));
  await shows(".totals", /prometheus\.url/);
  // The status server of the demo is no Prometheus.
  await open(await serve(t, cluster, { flags: [`--prometheus-url=${sample.url}`] }));
  await shows(".notice.warning", /404.*no costs/);
  await shows(".totals > :last-child .value, .basis", ["Not measured"]);
  await open(sample);
  await answerWith({ traffic: { state: "Failing", problem: { message: "<b>", remedy: "wait" }, ageSeconds: 600, maxAgeSeconds: 3600 } });
  await shows(".notice.warning", /<b>; wait.*10 minutes old.*60 minutes/);
});

test("the safety net shows each Service's state, its fullest pod, and the remedy", async (t) => {
  const cluster = [
    ...nodes(),
    ...underNet("calm", [2, 2, 2], [100, 20, 20]),
    ...underNet("rescued", [2, 2, 1], [950, 600, 600], { lends: true }),
    ...underNet("blind", [2, 2, 2], null),
  ];
  const replica = await serve(t, cluster, { flags: ["--safety-net"] });
  await open(replica, "?sort=name");
  await shows(".net", /3 Services: 1 watching, 1 borrowing, 1 unprotected/);
  await shows("td.decision .badge", ["Unprotected", "Watching", "Borrowing"]);
  await shows("td.measured", ["–", "10% CPU", "95% CPU"]);
  await shows("td.measured .bad", ["95% CPU"]);
  await audit();
  await click("1 borrowing");
  await shows(NAMES, ["shop/rescued"]);
  await shows(".tabs [aria-current]", ["Borrowing (1)"]);
  await click("Unprotected (1)");
  await shows(NAMES, ["shop/blind"]);
  await click("Borrowing (1)");
  await shows(NAMES, ["shop/rescued"]);
  await click("1 unprotected");
  await shows(NAMES, ["shop/blind"]);
  await click("shop/blind");
  await shows(".notice", /Fix: run metrics-server/);
  await shows(".opening code", ["zonewise check"]);
  await shows(".group:first-child li", ["blind-0", "blind-1"]);

  await open(replica, "services/shop/rescued");
  await shows(".lead", /zone-c has 1 of 5 pods, and borrows 2 from zone-a/);
  await shows(".notice", /Overloaded.*95% of its CPU capacity/);
  await audit();
  await open(replica, "services/shop/calm");
  await shows(".figures", /Busiest pod 10%/);
  assert.doesNotMatch((await texts("main"))[0], /threshold|Overloaded/);
});

test("the header says that a replica's controller is off, but not the demo's", async (t) => {
  await open(await serve(t, nodes()));
  await shows("header", /Controller off/);
  for (const server of [priced, sample]) {
    await open(server);
    await shows("header li", /^Mode \w+\nThreshold 20%$/);
  }
});

test("the header shows a CPU target only if the installation has one", async () => {
  await open(sample);
  await shows("header", /Threshold 20% Live/);
  await answerWith({ settings: { overloadThreshold: 0.2, targetCpuUtilization: 0.8 } });
  await shows("header", /Threshold 20% CPU target 80%/);
});

test("brief states: not synced, frozen, and a replica that does not lead", async () => {
  const { capacity } = await (await fetch(`${sample.url}api/v1/summary`)).json();
  await open(sample);
  await answerWith({ synced: false, controller: true, leader: "other" });
  await shows(".empty", /has not synced yet/);
  await shows("header", /Leader other Read from \S/);
  await answerWith({ capacity: { ...capacity, frozen: true } });
  await shows(".notice b", ["Mode Observe.", "Capacity is frozen."]);
  await answerWith({ capacity: { ...capacity, isolatedZones: [{ name: "zone-c", until: "2999-06-01T00:00:00Z" }] } });
  await shows(".notice", /zone-c is isolated.*2999.*zonewise isolate zone-c --end/);
  await answerWith({
    capacity: { ...capacity, isolatedZones: [{ name: "zone-c", until: "2999-06-01T00:00:00Z" }], cordonedZones: ["zone-c"] },
    unprotected: { total: 2, services: ["shop/db", "shop/blog"] },
  });
  await shows(".notice", /can't help 2 Services: shop\/db, shop\/blog\. Every node in zone-c is cordoned/);
  await shows(".notice b", ["Mode Observe.", "zone-c is isolated"]);
});

test("a Service's view begins with the verdict of explain, and shows which pods a zone borrows", async (t) => {
  const replica = await serve(t, [...nodes(), ...underNet("web", [2, 2, 1], [950, 600, 400], { lends: true })], { flags: ["--safety-net"] });
  // The replica prints its address before it has read the file.
  const verdict = await eventually(async () => (await (await fetch(`${replica.url}api/v1/services/shop/web`)).json()).services[0].verdict);
  await open(replica, "services/shop/web");
  await shows(".opening > :first-child > p", [verdict.message]);
  await shows(".verdict code", ["kubectl annotate --overwrite --field-manager=zonewise -n shop svc/web zonewise.dev/spread=100%"]);
  await shows(".group", [
    "2 pods in zone-a Lent to zone-c Serving zone-a, zone-c web-0 950m 95% web-1 950m 95%",
    "2 pods in zone-b Serving zone-b web-2 600m 60% web-3 600m 60%",
    "1 pod in zone-c Serving zone-c web-4 400m 40%",
  ]);
  assert.deepEqual(await texts(".group [data-busy] bdi"), ["web-0", "web-1"]);
  await audit();

  const explained = JSON.parse(run(["explain", "-f", SAMPLE_FILES, "shop/checkout", "-o", "json"]));
  await open(sample, "services/shop/checkout");
  await shows(".verdict > p", [explained.services[0].verdict.message]);
});

test("pods that are not ready serve no zone, and those without hints serve all", async (t) => {
  const [web, stored] = service("web", [2, 1, 0]);
  stored.endpoints[0].conditions = { ready: false };
  await open(await serve(t, [...nodes(), web, stored]), "services/shop/web");
  await shows(".group", [
    "1 pod in zone-a Serving zone-a, zone-b, zone-c 10.80.0.2",
    "1 pod in zone-b Serving zone-a, zone-b, zone-c 10.80.0.3",
    "1 pod in zone-a Not ready Serving no zone 10.80.0.1",
  ]);
});

test("5,000 pods are grouped and paged, the fullest first", async (t) => {
  const [web, stored, ...metrics] = underNet("web", [2000, 2000, 1000], [100, 100, 200]);
  metrics[1234].containers[0].usage.cpu = "300m";
  metrics[1234].metadata.name = stored.endpoints[1234].targetRef.name = "w".repeat(253);
  const slices = Array.from({ length: 50 }, (_, index) =>
    ({ ...stored, metadata: { ...stored.metadata, name: `web-${index}` }, endpoints: stored.endpoints.slice(index * 100, index * 100 + 100) }));
  await open(await serve(t, [...nodes(), web, ...slices, ...metrics], { flags: ["--safety-net"] }), "services/shop/web");
  await shows(".group h3", ["2,000 pods in zone-a", "2,000 pods in zone-b", "1,000 pods in zone-c"]);
  await shows(".group li", /^w{253} 300m 30%(\n.*){14}$/);
  await click("Show all 1,000");
  await shows("[data-open] li", /^web-4000 200m 20%(\n.*){49}$/);
  await click("Next");
  await shows("[data-open] li", /^web-4050 /);
  await shows(".pager p", ["Pods 51–100 of 1,000"]);
  await audit();
  await click("Show fewer");
  await shows(".group:last-child li", /^web-4000 .*(\n.*){4}$/);
});

test("a remedy of the safety net has a command to copy", async (t) => {
  const [web, ...others] = underNet("web", [2, 2, 2], [100, 100, 100]);
  web.metadata.annotations["zonewise.dev/weights-from"] = "capacity";
  await open(await serve(t, [...nodes(), web, ...others], { flags: ["--safety-net"] }), "services/shop/web");
  await click("Copy");
  await shows(".toast", ["Copied the command."]);
  await browser.setPermission("clipboard-read", "granted");
  assert.equal(await inPage(() => navigator.clipboard.readText()),
    "kubectl annotate --overwrite --field-manager=zonewise -n shop svc/web zonewise.dev/weights-from=load");
});

test("the demo's terminal and its page each say which moment and which weights they show", async () => {
  const printed = priced.output.replace(/\s+/g, " ");
  assert.match(printed, /before the installation.*IN ZONE BY CPU .* The page shows the sample later.*made-up bytes/);
  await open(priced);
  await shows(".notice", /^The sample, after the rescue\..*made-up bytes.*terminal is from before the installation/);
  await open(sample);
  await shows(".notice b", ["Mode Observe."]);
});

test("an open list and an open view follow the pods' CPU", async (t) => {
  // Only the CPU changes. A new time of the samples would update the row by itself.
  const objects = [...nodes(), ...underNet("web", [2, 2, 2], [0, 0, 0])];
  const cluster = (cpu) => objects.map((it) => (it.containers ? { ...it, containers: [{ name: "app", usage: { cpu: `${cpu}m` } }] } : it));
  const replica = await serve(t, cluster(240), { flags: ["--safety-net"] });
  await open(replica);
  await shows("td.measured", ["24% CPU"]);
  replica.write(cluster(300));
  await shows("td.measured", ["30% CPU"]);
  replica.write(cluster(990));
  await shows("td.measured", ["99% CPU"]);
  await shows("td.why .bad", ["Problem"]);
  await click("shop/web");
  await shows(".verdict", /^All pods are short of CPU/);
  for (const cpu of [240, 250]) {
    replica.write(cluster(cpu));
    await shows(".group:first-child li:first-child", [`web-0 ${cpu}m ${cpu / 10}%`]);
    await shows(".verdict", ["All is well."]);
  }
});

test("the page doubts a replica that hangs, and shows no old rows as a new result", async (t) => {
  const replica = await serve(t, [...nodes(), ...service("a", [1, 1, 1]), ...service("b", [1, 1, 1])]);
  await open(replica);
  await shows(NAMES, ["shop/a", "shop/b"]);
  replica.signal("SIGSTOP");
  const stopped = Date.now();
  await shows("header .badge", ["Waiting"]);
  assert.ok(Date.now() - stopped < 20_000, "it waits for no timeout");
  await shows("[role=alert]", /^No answer yet.*The figures are from/);
  await shows(NAMES, ["shop/a", "shop/b"]);
  await browser.findElement({ css: "input" }).sendKeys("/b");
  await shows(".results", /^No result yet/);
  replica.signal("SIGCONT");
  await shows(NAMES, ["shop/b"]);
  await shows("header .badge, [role=alert] p", ["Live"]);

  await replica.stop();
  await shows("header .badge", ["Offline"]);
  await click("Problems");
  await shows(".results", /^No result yet/);
  await shows("#list h2, .counts", ["Services"]);
});

test("the page says that the files are invalid, until they are valid again", async (t) => {
  const cluster = [...nodes(), ...service("web", [1, 1, 1])];
  const replica = await serve(t, cluster);
  await open(replica);
  await shows("header .badge", ["Live"]);
  fs.writeFileSync(replica.file, "{ [");
  await shows("[role=alert]", /^The files can't be read\..*cluster\.json/);
  await shows("header .badge", ["Stale"]);
  await shows(NAMES, ["shop/web"]);
  await audit();
  replica.write(cluster);
  await shows("header .badge, [role=alert] p", ["Live"]);
});

test("the page says since when its figures are old while the API server is away, and catches up", async (t) => {
  const remaining = [...nodes(), ...service("web", [1, 1, 1])];
  const api = await apiServer(t, [...remaining, ...service("deleted", [1, 1, 1])]);
  const replica = await watch(t, api.url);
  await open(replica, "?sort=name");
  await shows(`header .badge, ${NAMES}`, ["Live", "shop/deleted", "shop/web"]);

  const stopped = Date.now();
  api.stop();
  await shows("header .badge", ["Stale"]);
  const { staleSince } = await (await fetch(`${replica.url}api/v1/summary`)).json();
  assert.ok(Math.abs(Date.parse(staleSince) - stopped) < 4000, staleSince);
  const clock = await inPage((since) => new Date(since).toLocaleTimeString().split(/\s/)[0], staleSince);
  await shows("[role=alert]", new RegExp(`^The figures are old\\..*${clock}.*API server`));
  await shows(NAMES, ["shop/deleted", "shop/web"]);

  await api.start(remaining);
  await shows(`header .badge, [role=alert] p, ${NAMES}`, ["Live", "shop/web"]);
});

test("the error of a proxy shows its status, and no error of the parser", async () => {
  await open(sample);
  await shows(NAMES, /checkout/);
  for (const [body, status] of [["<html>Bad Gateway</html>", 502], ['{"message": "no upstream"}', 503], ["", 504]]) {
    await inPage((body, status) => {
      window.fetch = async () => new Response(body, { status });
      document.dispatchEvent(new Event("visibilitychange"));
    }, body, status);
    await shows("[role=alert]", new RegExp(`^Connection lost: a proxy answers with status ${status} in place of zonewise\\.`));
  }
});

test("the decisions of a Service are in words", async (t) => {
  const cluster = (options) => [...nodes(), ...service("web", [2, 2, 2], options)];
  const replica = await serve(t, cluster({ sameZone: true }));
  await open(replica, "services/shop/web");
  await shows("h1 + .badge", ["Left to Kubernetes"]);
  replica.write(cluster());
  await shows(".history .between > span", ["Left alone: not opted in", "Left alone: Kubernetes writes the hints"]);
});

test("without bytes, the totals lead with the local Services, and call no share traffic", async (t) => {
  await open(await serve(t, [...nodes(), ...service("local", [2, 2, 2], { sameZone: true }), ...service("plain", [2, 2, 2])]));
  await shows(".totals > :first-child", /^Local Services planned, at least 95% in zone 1 of 2 In zone, weighed by pods: 67% \(33% without hints\)$/);
});

test("a Service without a ready pod is a problem unless it is scaled to zero, and is never watched in green", async (t) => {
  const [down, unready] = underNet("web", [1, 1, 1], null);
  for (const endpoint of unready.endpoints) endpoint.conditions = { ready: false };
  const replica = await serve(t, [...nodes(), down, unready], { flags: ["--safety-net"] });
  await agrees(replica, true, /ready/);
  await open(replica, "services/shop/web");
  await shows(".group:first-child li", ["web-0 10.80.0.1"]);

  replica.write([...nodes(), ...underNet("web", [0, 0, 0], null)]);
  await open(replica);
  await shows(".decision .quiet, .counts li", ["1 Without ready endpoints", "Without ready endpoints"]);
});

test("a verdict that could not judge the load is neither green nor a problem", async (t) => {
  await open(await serve(t, [...nodes(), ...hinted("web", [2, 2, 2], null)]), "services/shop/web");
  await shows(".verdict[data-tone=quiet]", /^(?!All is well)./);
  await shows("h1 + .bad", []);
});

test("the search finds a pod that is not ready by its address and by a part of its name", async (t) => {
  const [web, stored] = service("web", [1, 1, 1]);
  Object.assign(stored.endpoints[0], { conditions: { ready: false }, targetRef: { kind: "Pod", name: "front-7db49-x2k9p" } });
  const replica = await serve(t, [...nodes(), web, stored, ...service("other", [1, 1, 1], { port: 90 })]);
  for (const text of ["10.80.0.1", "10.80.0.1:8080", "x2k9p", "pod/front-7db"]) {
    await open(replica, `?search=${text}`);
    await shows(NAMES, ["shop/web"]);
  }
  for (const text of ["10.80.0.11", "db"]) {
    await open(replica, `?search=${text}`);
    await shows(".empty b", ["No Service matches"]);
  }
});

test("the orders by load follow the figures of their columns", async (t) => {
  // Against the average, the order is the reverse: quiet, warm, busy.
  const cluster = [
    ...nodes(),
    ...underNet("busy", [2, 2, 2], [600, 600, 600]),
    ...underNet("quiet", [4, 4, 1], [10, 10, 100]),
    ...underNet("warm", [3, 3, 2], [200, 200, 300]),
    ...service("plain", [1, 1, 1]),
  ];
  await open(await serve(t, cluster, { flags: ["--safety-net"] }));
  await click("Measured");
  await shows("td.measured", ["60% CPU", "30% CPU", "10% CPU", "–"]);
  await click("Planned");
  await shows("td[data-label=Planned]", ["even", "–", "–", "–"]);
});

test("Borrowing has one count, and Lent pods lists the Services that lend under any heuristic", async () => {
  await open(priced, "?sort=name");
  await shows(".net a, .tabs a, .counts li", /^1 borrowing$.*^1 Borrowing$.*^Borrowing \(1\)$/ms);
  await click("Borrowing (1)");
  await shows(NAMES, ["shop/checkout"]);
  await click("Lent pods (2)");
  await shows(NAMES, ["shop/cart", "shop/checkout"]);
  await click("shop/cart");
  await shows(".group .badge", /^Lent to zone-a/);
});

test("the counts are those of the rows' badges, and each problem is marked", async () => {
  for (const [server, address] of [[priced, ""], [sample, ""], [sample, "?problems=true"], [priced, "?search=c"]]) {
    await open(server, address);
    await shows(NAMES, /shop/);
    const badges = await texts(".services .decision .badge");
    const counted = [...new Set(badges)].map((label) => `${badges.filter((it) => it === label).length} ${label}`);
    assert.deepEqual((await texts(".counts .quiet")).sort(), counted.sort());
    const problems = new Set((await texts("tr[data-problem] th")).map((name) => name.split(" ")[0]));
    await shows(".counts .bad", problems.size > 0 ? new RegExp(`^${problems.size} Problems?$`) : []);
    assert.deepEqual(await texts(MISCOLOURED), []);
  }
  await shows("#list h2", ["4 of 6 Services"]);
});

test("the search ignores outer spaces and has room, and the address may have unknown parameters", async () => {
  await open(priced, "?detail=fallbacks&from=mail");
  await shows(NAMES, /search/);
  const input = browser.findElement({ css: "input" });
  assert.ok((await input.getRect()).width >= 200);
  await input.sendKeys(" cart ");
  await shows(NAMES, ["shop/cart"]);
});

test("a list that shrinks under the open page leads to its last page", async (t) => {
  const cluster = (length) => [...nodes(), ...Array.from({ length }, (_, index) => service(`s${100 + index}`, [1, 1, 1])).flat()];
  const replica = await serve(t, cluster(120));
  await open(replica, "?offset=100");
  await shows(".pager p", ["Rows 101–120 of 120"]);
  replica.write(cluster(60));
  await click("Go to the last page");
  await shows(".pager p", ["Rows 51–60 of 60"]);
  replica.write(cluster(10));
  await click("Go to the last page");
  await shows(".pager", ["Rows 1–10 of 10"]);
});

/**
 * Asserts that the row, the tab, the count and the view of the only Service agree.
 * @param {{ url: string }} replica
 * @param {boolean} isProblem
 * @param {RegExp} verdict
 */
async function agrees(replica, isProblem, verdict) {
  await open(replica, "services/shop/web");
  await shows(`.verdict[data-tone=${isProblem ? "bad" : "good"}]`, verdict);
  assert.equal((await texts("h1 + .bad")).length, Number(isProblem));
  await click("← Services");
  await shows(`.services tbody tr${isProblem ? "[data-problem]" : ":not([data-problem])"} th`, ["shop/web"]);
  assert.deepEqual(await texts(MISCOLOURED), []);
  await shows(".counts .bad", isProblem ? ["1 Problem"] : []);
  await click(isProblem ? "Problems (1)" : "Problems");
  await shows(".results:not([aria-busy]) :is(tbody th, .empty b)", [isProblem ? "shop/web" : "No Service matches"]);
}

test("a pod at 99% of its limit is a problem everywhere", async (t) => {
  // Its zone has headroom on average, and the pod is within the ceiling.
  const objects = hinted("web", [4, 4, 4], [790, 820, 820]);
  objects[2].containers[0].usage.cpu = "990m";
  await agrees(await serve(t, [...nodes(), ...objects]), true, /overload.*99%/);
});

test("an uneven load with headroom is a problem nowhere", async (t) => {
  await agrees(await serve(t, [...nodes(), ...hinted("web", [2, 2, 2], [400, 100, 100])]), false, /^All is well.*uneven/);
});

test("dead pods are a problem everywhere, and show their zone but no CPU", async (t) => {
  const [web, stored, ...metrics] = hinted("web", [2, 2, 2], [300, 300, 300]);
  stored.endpoints.forEach((endpoint, index) => (endpoint.nodeName = `node-${Math.floor(index / 2)}`));
  const cluster = [...nodes().slice(0, 2), node("zone-c", "node-2", "Unknown"), web, stored, ...metrics];
  const replica = await serve(t, cluster);
  await open(replica, "services/shop/web");
  await shows(".group:last-child", ["2 pods in zone-c Dead Serving no zone web-4 10.80.0.5 on node-2 web-5 10.80.0.6 on node-2"]);
  await shows(".group:has(.bar) h3", ["2 pods in zone-a", "2 pods in zone-b"]);
  await audit();
  await agrees(replica, true, /dead|NotReady/i);

  for (const endpoint of stored.endpoints.slice(4)) endpoint.conditions = { ready: false };
  replica.write(cluster);
  await open(replica, "services/shop/web");
  await shows(".group:last-child", ["2 pods in zone-c Not ready Serving no zone web-4 10.80.0.5 on node-2 web-5 10.80.0.6 on node-2"]);
});

test("pods are marked as dead even if the Service has no others", async (t) => {
  const [web, stored] = hinted("web", [0, 0, 2], null);
  for (const endpoint of stored.endpoints) endpoint.nodeName = "node-2";
  await open(await serve(t, [...nodes().slice(0, 2), node("zone-c", "node-2", "Unknown"), web, stored]), "services/shop/web");
  await shows(".group", /2 pods in zone-c Dead/);
});

test("tabs list the Services that are skipped, and those that are switched off", async (t) => {
  const namespace = { apiVersion: "v1", kind: "Namespace", metadata: { name: "shop", annotations: { "zonewise.dev/heuristic": "Overlap" } } };
  const off = annotate(service("off", [2, 2, 2]), "mode", "Off");
  await open(await serve(t, [...nodes(), namespace, ...service("small", [1, 0, 0]), ...off, ...hinted("web", [2, 2, 2], null)]));
  await click("Skipped (1)");
  await shows(NAMES, ["shop/small"]);
  await click("Switched off (1)");
  await shows(NAMES, ["shop/off"]);
  await shows(".tabs [aria-current]", ["Switched off (1)"]);
  await audit();
  await click("All");
  await shows(NAMES, ["shop/web", "shop/small", "shop/off"]);
});

test("the search finds words, a DNS name and the name of a pod", async () => {
  const pod = "checkout-79c6d5f4b8-4hq8z";
  for (const text of ["shop checkout", "svc/checkout", "checkout.shop", "checkout.shop.svc.cluster.local", pod, `pod/${pod}`, `shop/${pod}`]) {
    await open(priced);
    await shows(NAMES, /search/);
    await browser.findElement({ css: "input" }).sendKeys(text);
    await shows(".results:not([aria-busy]) tbody th", ["shop/checkout"]);
  }
  await open(priced, `?search=other/${pod}`);
  await shows(".empty b", ["No Service matches"]);
});

test("an unquoted Off gets the hint of explain, until it has quotes", async (t) => {
  const cluster = (mode) => [...nodes(), ...annotate(service("web", [2, 2, 2], { mode: "Auto" }), "mode", mode), ...service("other", [1])];
  const hint = "Put the value in quotes: annotation zonewise.dev/mode of Service shop/web.";
  const replica = await serve(t, cluster(false));
  const files = await demo("-f", replica.file);
  t.after(files.stop);
  const explained = JSON.parse(run(["explain", "-f", replica.file, "shop/web", "-o", "json"]));
  const note = explained.services[0].notes.find((it) => it.endsWith(hint));
  await open(replica, "services/shop/other");
  await shows("main:has(.figures)", /^(?!.*quotes)/);
  for (const server of [files, replica]) {
    await open(server, "services/shop/web");
    await shows(".notice.warning", [`The files have a problem. ${note}`]);
  }
  replica.write(cluster("Off"));
  await shows("h1 + .badge, .notice.warning", ["Switched off"]);
  replica.write(cluster(false));
  await shows(".notice.warning", /in quotes/);
});

test("a column with arrows is sorted by the figures after them", async (t) => {
  // Before the arrows, both columns have the order of the names.
  const cluster = [...nodes(), ...service("a", [2, 2, 2], { mode: OVERLAP }), ...service("b", [2, 2, 1], { mode: OVERLAP }), ...service("c", [2, 2, 2])];
  await open(await serve(t, cluster));
  await click("In zone");
  await shows("td[data-label='In zone']", ["33%", "33% → 73%", "33% → 100%"]);
  await click("Planned");
  await shows("td[data-label=Planned]", ["even → +17%", "even", "even"]);
});

test("times in sentences are local", async (t) => {
  const setZone = (timezoneId) => browser.sendDevToolsCommand("Emulation.setTimezoneOverride", { timezoneId });
  t.after(() => setZone(""));
  await setZone("Asia/Kolkata");
  const { services: [{ why }] } = await (await fetch(`${priced.url}api/v1/services?neededHelp=true&names=cart`)).json();
  const clock = new Date(why.match(/ at (\S+Z)/)[1]).toLocaleTimeString("en", { timeZone: "Asia/Kolkata", hour12: true }).split(/\s/)[0];
  await open(priced, "?neededHelp=true&names=cart");
  await shows("td.why", new RegExp(`^last had busy pods or a rescue at \\w+ \\d+, \\d{4}, ${clock} [AP]M;`));
  await click("shop/cart");
  await shows("main:has(.history)", /^(?!.*\dT\d\d:)./);
});

test("the page has the manual's words", async () => {
  for (const name of ["checkout", "cart", "payments", "search"]) {
    await open(priced, `services/shop/${name}`);
    await shows(".figures dt", /^Traffic in zone\nBusiest pod\n.*\nOpt-in$/);
  }
});

test("the picture of three zones has the figures of explain", () => {
  assert.equal(fs.readFileSync(`${ROOT}/docs/three-zones.svg`, "utf8"), threeZones(), "run `make screenshot`");
});
