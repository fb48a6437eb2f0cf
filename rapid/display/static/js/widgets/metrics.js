// The menu of metrics for a focal plane, and the legend of its states.

import { el } from "../shared/dom.js";
import { partsOf, quantityOf } from "../shared/quantities.js";
import { describeMetric, detectorStateTitle } from "../shared/titles.js";

const MORE = "…";

/** At first it lists only the metrics that have a tile or a column. Its last entry adds all others. */
export class MetricMenu {
  constructor(select, camera, onChange) {
    Object.assign(this, { select, camera, onChange, key: null, chosen: null, keys: [], cells: [], isComplete: false });
    this.main = new Set([...camera.columns, ...Object.values(camera.tiles).flat().flatMap((tile) => tile.keys)].map((key) => partsOf(key)[0]));
    select.addEventListener("change", () => {
      if (select.value !== MORE) return this.choose(select.value);
      this.isComplete = true;
      return this.offer(this.cells);
    });
  }

  /** Offer the metrics of these cells, and keep the choice if possible. */
  offer(cells) {
    const found = new Set();
    for (const cell of cells) for (const [key, value] of Object.entries(cell.metrics)) if (typeof value === "number") found.add(key);
    const listed = this.camera.quantities.map((quantity) => quantity.key).filter((key) => found.has(key));
    const others = [...found].filter((key) => !listed.includes(key)).sort();
    const all = [...listed, ...others];
    const main = all.filter((key) => this.main.has(key));
    const keys = this.isComplete || !main.length ? all : main;
    Object.assign(this, { cells, all });
    if (keys.join() !== this.keys.join()) {
      this.keys = keys;
      const labels = keys.map((key) => quantityOf(key, this.camera)).map(({ title, unit }) => (unit ? `${title} [${unit}]` : title));
      this.select.replaceChildren(...keys.map((key, at) => {
        const isAmbiguous = labels.indexOf(labels[at]) !== labels.lastIndexOf(labels[at]);
        return el("option", { value: key, title: describeMetric(quantityOf(key, this.camera)) }, isAmbiguous ? `${labels[at]} (${key})` : labels[at]);
      }), ...(this.isComplete || !main.length ? [] : [el("option", { value: MORE }, "More metrics…")]));
    }
    this.select.disabled = !keys.length;
    if (!keys.length) this.select.replaceChildren(el("option", {}, "no metrics"));
    this.key = keys.includes(this.chosen) ? this.chosen : (keys[0] ?? null);
    if (this.key) this.select.value = this.key;
  }

  choose(key) {
    this.chosen = key;
    this.key = key;
    this.select.value = key;
    this.onChange(key);
  }

  next(by) {
    if (!this.keys.length) return;
    const at = this.keys.indexOf(this.key);
    this.choose(this.keys[(at + by + this.keys.length) % this.keys.length]);
  }
}

const STATES = ["finished", "running", "queued", "waiting", "failed", "quarantined", "superseded", "excluded"];

/** @param key the number that colours the cells; finished detectors without it are shown separately. */
export function drawLegend(box, cells, key = null, faults = {}) {
  const nFaulty = Object.keys(faults).length;
  const counts = new Map();
  // Wavefront sensors and guiders have other pipelines, and other numbers.
  const pipeline = cells.find((cell) => typeof cell.metrics[key] === "number")?.pipeline;
  const without = key ? cells.filter((cell) => cell.state === "finished" && (!pipeline || cell.pipeline === pipeline) && typeof cell.metrics[key] !== "number").length : 0;
  for (const cell of cells) counts.set(cell.state, (counts.get(cell.state) ?? 0) + 1);
  const shown = STATES.filter((state) => counts.has(state));
  const text = [...shown.map((state) => `${state} ${counts.get(state)}`), without, nFaulty].join();
  if (box.dataset.text === text) return;
  box.dataset.text = text;
  const plain = without ? [el("span", {}, el("i", { "data-state": "queued" }), `${without} of them not measured`)] : [];
  if (nFaulty) plain.push(el("span", {}, el("i", { "data-state": "faulty" }), `${nFaulty} of them faulty`));
  box.replaceChildren(...shown.flatMap((state) => [el("span", {}, el("i", { "data-state": state }), `${counts.get(state)} ${detectorStateTitle(state)}`), ...(state === "finished" ? plain : [])]));
}
