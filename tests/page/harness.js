// Starts zonewise and Chromium.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import chrome from "selenium-webdriver/chrome.js";

export const ROOT = path.resolve(import.meta.dirname, "../..");
const BINARY = process.env.ZONEWISE_TEST_BINARY || path.join(ROOT, "target/debug/zonewise");
const MAX_WAIT_MS = 60_000;
const FLAGS = [
  "--headless", "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
  "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage", "--hide-scrollbars", "--disable-lcd-text",
];

/** Repeats `probe` until it does not throw. */
export async function eventually(probe) {
  for (const deadline = Date.now() + MAX_WAIT_MS; ; await sleep(100)) {
    try {
      return await probe();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}

function installed(...names) {
  const paths = names.flatMap((name) => process.env.PATH.split(path.delimiter).map((folder) => path.resolve(folder, name)));
  const found = paths.find(fs.existsSync);
  if (!found) throw new Error(`${names[0]} is not on the PATH; install it (on Debian: apt-get install chromium chromium-driver)`);
  return found;
}

/** With both paths given, Selenium downloads nothing. */
export function startBrowser() {
  const binary = installed(process.env.CHROME_BIN || "chromium", "chromium-browser", "google-chrome");
  const options = new chrome.Options().setChromeBinaryPath(binary).addArguments(FLAGS);
  options.set("goog:loggingPrefs", { browser: "ALL" }).set("timeouts", { script: MAX_WAIT_MS });
  return chrome.Driver.createSession(options, new chrome.ServiceBuilder(installed("chromedriver")).build());
}

export async function emulate(browser, { width = 1280, height = 800, scheme = "light" } = {}) {
  await browser.sendDevToolsCommand("Emulation.setDeviceMetricsOverride", { width, height, deviceScaleFactor: 1, mobile: false });
  await browser.sendDevToolsCommand("Emulation.setEmulatedMedia", { features: [{ name: "prefers-color-scheme", value: scheme }] });
}

/** Runs zonewise to its end, without the caller's environment. */
export const run = (args, input) => execFileSync(BINARY, args, { cwd: ROOT, env: {}, input, encoding: "utf8" });

/** Starts zonewise, and waits until it prints the address that `pattern` captures. */
async function start(args, pattern) {
  const child = spawn(BINARY, args, { cwd: ROOT, env: {} });
  const exited = once(child, "exit");
  const timeout = setTimeout(() => child.kill(), MAX_WAIT_MS);
  let output = "";
  const address = await new Promise((resolve, reject) => {
    exited.then(() => reject(new Error(`zonewise ${args[0]} printed no address: ${output}`)), reject);
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (text) => pattern.test((output += text)) && resolve(output.match(pattern)[1]));
    }
  }).finally(() => clearTimeout(timeout));
  const stop = () => {
    child.kill();
    // A test may have suspended the process.
    child.kill("SIGCONT");
    return exited;
  };
  return { address, url: `http://${address}/`, output, stop, signal: (name) => child.kill(name) };
}

export const demo = (...args) => start(["demo", ...args], /Status page: http:\/\/(\S+)\//);

/**
 * Runs `zonewise serve` until the test ends.
 * @param {import("node:test").TestContext} test
 * @param {(folder: string) => string[]} source prepares the input in the replica's folder, and returns its flags
 * @param {{address?: string, mode?: string, flags?: string[]}} [options]
 */
async function startReplica(test, source, { address = "127.0.0.1:0", mode = "Active", flags = [] } = {}) {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "zonewise-page-"));
  run(["certs", "generate", "--dir", folder, "--dns", "localhost"]);
  const replica = await start([
    "serve", ...source(folder), `--tls-cert-file=${folder}/tls.crt`, `--tls-private-key-file=${folder}/tls.key`,
    "--webhook-bind-address=127.0.0.1:0", "--metrics-bind-address=127.0.0.1:0", `--status-bind-address=${address}`,
    "--shutdown-delay-duration=0s", `--mode=${mode}`, ...flags,
  ], / status=(\S+) /);
  test.after(() => replica.stop().then(() => fs.rmSync(folder, { recursive: true })));
  return replica;
}

/** Runs a replica on `objects`. `write` replaces them in its `file`. */
export async function serve(test, objects, options) {
  let file;
  const write = (items) => {
    fs.writeFileSync(`${file}.next`, JSON.stringify({ apiVersion: "v1", kind: "List", items }));
    fs.renameSync(`${file}.next`, file);
  };
  const source = (folder) => {
    file = `${folder}/cluster.json`;
    write(objects);
    return [`--from-files=${file}`];
  };
  return { ...(await startReplica(test, source, options)), write, file };
}

/**
 * Runs a replica that watches the API server at this URL, and writes nothing to it.
 * @param {import("node:test").TestContext} test
 * @param {string} server
 */
export function watch(test, server) {
  const kubeconfig = {
    "current-context": "test",
    contexts: [{ name: "test", context: { cluster: "test" } }],
    clusters: [{ name: "test", cluster: { server } }],
  };
  return startReplica(test, (folder) => {
    fs.writeFileSync(`${folder}/kubeconfig`, JSON.stringify(kubeconfig));
    return [`--kubeconfig=${folder}/kubeconfig`, "--controller=false"];
  });
}
