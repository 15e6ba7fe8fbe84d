// Shows a page in Chromium for a test in another language. Each line of the input is a URL to
// open, or a CSS selector. The answer is one line, with the text of the selected elements.

import readline from "node:readline";
import { emulate, startBrowser } from "./harness.js";

/** @param {string} css */
const textOf = (css) => [...document.querySelectorAll(css)].map((it) => it.innerText).join(" ").replace(/\s+/g, " ");

const browser = startBrowser();
try {
  await emulate(browser);
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const isUrl = line.startsWith("http://");
    if (isUrl) await browser.get(line);
    console.log(isUrl ? "" : await browser.executeScript(textOf, line));
  }
} finally {
  await browser.quit();
}
