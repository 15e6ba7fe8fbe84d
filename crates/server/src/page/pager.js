// @ts-check
// Turns the pages of a long list.

import { h } from "./dom.js";
import { number } from "./parts.js";

export const PAGE_SIZE = 50;

/** @param {number} total at least 1 */
export const lastOffset = (total) => Math.floor((total - 1) / PAGE_SIZE) * PAGE_SIZE;

/**
 * @param {string} label what the list has, such as `Rows`
 * @param {number} offset that of the first item shown
 * @param {number} total
 * @param {(offset: number) => void} turn
 */
export function pager(label, offset, total, turn) {
  const end = Math.min(offset + PAGE_SIZE, total);
  /** @type {(text: string, target: number, isPossible: boolean) => unknown} */
  const step = (text, target, isPossible) =>
    h("button", { onclick: isPossible ? () => turn(target) : null, "aria-disabled": !isPossible }, text);
  return h("div.between.pager",
    h("p.hint", { role: "status" }, `${label} ${number(offset + 1)}–${number(end)} of ${number(total)}`),
    (offset > 0 || end < total) && h("div.inline.controls",
      step("Previous", Math.max(offset - PAGE_SIZE, 0), offset > 0),
      step("Next", end, end < total)));
}
