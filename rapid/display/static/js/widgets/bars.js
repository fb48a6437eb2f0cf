// A small bar chart of one quantity.

import { el } from "../shared/dom.js";
import { number } from "../shared/format.js";

/**
 * Return the chart with its caption, or null if there are fewer than two numbers to compare.
 * @param {(string | HTMLElement)[]} names
 * @param {unknown[]} entries One for each name. Only numbers get a bar.
 * @param {{title: string, unit: string, decimals: number}} quantity
 * @param {string} subject What a bar stands for, such as "amplifier".
 */
export function makeBars(names, entries, { title, unit, decimals }, subject) {
  const values = entries.map((value) => (typeof value === "number" ? value : null));
  const measured = values.filter((value) => value !== null);
  if (measured.length < 2) return null;
  const [min, max] = [Math.min(...measured), Math.max(...measured)];
  const caption = `${title} by ${subject}: ${number(min, decimals)} to ${number(max, decimals)} ${unit}`;
  const bars = names.map((name, index) => {
    const bar = el("i", { style: `height: ${(100 * Math.max(values[index] ?? 0, 0)) / (max || 1)}%` });
    return el("div", { title: `${number(values[index], decimals)} ${unit}` }, el("b", {}, bar), name);
  });
  const chart = el("div", { class: "bars", "aria-hidden": "true" }, bars);
  return el("figure", {}, el("figcaption", {}, caption), chart);
}
