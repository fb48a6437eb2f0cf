// The report of an analysis: its text, numbers, plots and data, and buttons to run it again.

import { makeChangeButton } from "../shared/controls.js";
import { change } from "../shared/access.js";
import { el, go } from "../shared/dom.js";
import { DASH } from "../shared/format.js";
import { productUrl } from "./picture.js";

export const valueText = (value) => (typeof value === "number" && !Number.isInteger(value) ? String(Number(value.toPrecision(4))) : String(value ?? DASH));

export function analysisTitle({ analysis, select }) {
  const [from, to] = select.time.map((iso) => iso.slice(0, 19).replace("T", " "));
  return `${analysis.replaceAll("_", " ")}, ${from} to ${to.replace(from.slice(0, 11), "")} UTC`;
}

export function analysisReport({ spec, state, answer, error }) {
  const again = (title, time) => makeChangeButton(title, async () => {
    const { request } = await change("POST", "/api/requests", { ...spec, select: { time }, client_key: null });
    go(`/requests?id=${request.request_id}`);
  });
  const { text = error?.message ?? `${state}…`, numbers = {}, plots = {}, tables = {} } = answer?.analysis ?? {};
  const [from, to] = spec.select.time.map(Date.parse);
  return el("div", { class: "analysis" },
    el("h2", {}, analysisTitle(spec)),
    el("p", { class: error ? "error" : null }, text),
    el("div", {},
      Object.entries(plots).map(([name, key]) => el("a", { href: productUrl(key) }, el("img", { src: productUrl(key), alt: name }))),
      el("table", { class: "facts" }, Object.entries(numbers).map(([name, value]) => el("tr", {}, el("td", {}, name.replaceAll("_", " ")), el("td", {}, valueText(value)))))),
    el("div", {},
      again("Run again", spec.select.time),
      again("Run again up to now", [`${(to - from) / 60_000}m`, "now"]),
      Object.entries(tables).map(([name, key]) => el("a", { href: productUrl(key) }, `${name} (CSV)`))));
}
