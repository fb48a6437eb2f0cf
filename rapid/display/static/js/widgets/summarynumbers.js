// The numbers of a summary: a line for each quantity, and a column for each statistic over the detectors.

import { el } from "../shared/dom.js";
import { number } from "../shared/format.js";
import { partsOf, quantityOf } from "../shared/quantities.js";
import { describeMetric } from "../shared/titles.js";

const KINDS = [["median", "Median of CCDs"], ["mean", "Mean of CCDs"], ["scatter", "Scatter of CCDs"], ["total", "Sum of CCDs"], ["", "Whole exposure"], ["error", "± error"], ["detectors", "CCDs used"]];

/** A table of them; null if there are none. */
export function summaryNumbers(metrics, camera) {
  const lines = new Map();
  for (const [key, value] of Object.entries(metrics)) {
    const [of, word] = partsOf(key);
    const [base, kind] = KINDS.some(([known]) => known === word) ? [of, word] : [key, ""];
    lines.set(base, { ...lines.get(base), [kind]: value });
  }
  if (!lines.size) return null;
  const place = (base) => {
    const at = camera.quantities.findIndex((quantity) => quantity.key === base);
    return at < 0 ? camera.quantities.length : at;
  };
  const shown = [...lines].map(([base, values]) => ({ base, values, quantity: quantityOf(base, camera) }))
    .sort((a, b) => place(a.base) - place(b.base) || a.base.localeCompare(b.base));
  const kinds = KINDS.filter(([kind]) => shown.some(({ values }) => kind in values));
  const twice = (title) => shown.filter(({ quantity }) => quantity.title === title).length > 1;
  const word = ({ base, quantity }) => {
    const title = quantity.unit ? `${quantity.title} [${quantity.unit}]` : quantity.title;
    return twice(quantity.title) ? [title, el("span", { class: "dim" }, ` ${base}`)] : [title];
  };
  const decimals = (kind, quantity) => (kind === "detectors" ? 0 : quantity.decimals + (kind === "scatter" || kind === "error" ? 1 : 0));
  return el("div", { class: "span" }, el("h2", {}, "All metrics"), el("table", { class: "grid numbers" },
    el("thead", {}, el("tr", {}, el("th", {}, "Quantity"), kinds.map(([, title]) => el("th", { class: "num" }, title)))),
    el("tbody", {}, shown.map((line) => el("tr", {}, el("td", { title: describeMetric(line.quantity) }, ...word(line)), kinds.map(([kind]) => el("td", { class: "num" }, kind in line.values ? number(line.values[kind], decimals(kind, line.quantity)) : "")))))));
}
