// Writes the pictures of the README. `make screenshot` runs it.

import assert from "node:assert/strict";
import fs from "node:fs";
import { ROOT, demo, emulate, eventually, startBrowser } from "./harness.js";
import { threeZones } from "./three-zones.js";

fs.writeFileSync(`${ROOT}/docs/three-zones.svg`, threeZones());

const browser = startBrowser();
const server = await demo();
try {
  await emulate(browser, { height: 945 });
  await browser.get(server.url);
  await eventually(async () => {
    const text = await browser.executeScript(() => document.body.innerText);
    assert.ok(text.includes("Keep more in zone") && !text.includes("…"), text);
  });
  const picture = Buffer.from(await browser.takeScreenshot(), "base64");
  assert.ok(picture.length < 200_000, `the screenshot has ${picture.length} bytes`);
  fs.writeFileSync(`${ROOT}/docs/dashboard.png`, picture);
} finally {
  await Promise.all([browser.quit(), server.stop()]);
}
