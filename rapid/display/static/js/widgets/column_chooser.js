// The panel that chooses the columns of the night's table. Its hundreds of entries are grouped and can be searched.

import { el } from "../shared/dom.js";
import { find } from "../shared/find.js";
import { partsOf } from "../shared/quantities.js";
import { redraw } from "../shared/redraw.js";
import { describeMetric } from "../shared/titles.js";

/** @typedef {{key: string, title: string, unit: string, description: string, isMetric: boolean}} Column */

const GROUPS = ["The exposure", "Measurements", "Further statistics over the CCDs, and errors"];

/** @param {Column} column */
function findGroup({ key, isMetric }) {
  if (!isMetric) return 0;
  return ["", "median"].includes(partsOf(key)[1]) ? 1 : 2;
}

export class ColumnChooser {
  /** @type {Column[]} */ columns = [];

  /** @param {{isChosen: (key: string) => boolean, onToggle: (key: string, isChosen: boolean) => void}} table */
  constructor(table) {
    this.table = table;
    this.button = find("#columns");
    this.panel = find("#chooser");
    this.search = el("input", { type: "search", placeholder: "search", "aria-label": "Search the columns" });
    this.list = el("div", { class: "scroll" });
    const close = el("button", { type: "button", onclick: () => this.close() }, "Close");
    this.panel.replaceChildren(el("div", { class: "buttons" }, this.search, close), this.list);

    this.search.addEventListener("input", () => this.draw());
    this.button.addEventListener("click", () => this.setOpen(Boolean(this.panel.hidden)));
    addEventListener("keydown", (event) => event.key === "Escape" && !this.panel.hidden && this.close());
    addEventListener("pointerdown", ({ target }) => {
      if (target instanceof Node && target !== this.button && !this.panel.contains(target)) this.setOpen(false);
    });
  }

  /** @param {boolean} isOpen */
  setOpen(isOpen) {
    this.panel.hidden = !isOpen;
    this.button.setAttribute("aria-expanded", String(isOpen));
    if (!isOpen) return;
    this.panel.style.top = `${this.button.getBoundingClientRect().bottom + scrollY}px`;
    this.draw();
    this.search.focus({ preventScroll: true });
  }

  close() {
    this.setOpen(false);
    this.button.focus();
  }

  /** @param {Column[]} columns */
  offer(columns) {
    this.columns = columns;
    this.draw();
  }

  draw() {
    const words = this.search.value.toLowerCase().split(/\s+/);
    const found = this.columns.filter(({ key, title }) =>
      words.every((/** @type {string} */ word) => `${title} ${key}`.toLowerCase().includes(word)),
    );
    found.sort((a, b) => findGroup(a) - findGroup(b));
    const groups = [...Map.groupBy(found, findGroup)].map(([group, columns]) =>
      el(
        "fieldset",
        {},
        el("legend", {}, GROUPS[group]),
        columns.map((column) => this.makeEntry(column)),
      ),
    );
    redraw(this.list, ...(groups.length ? groups : [el("p", { class: "dim" }, "No column has this name.")]));
  }

  /** @param {Column} column */
  makeEntry(column) {
    const { key, title, unit } = column;
    const input = el("input", { type: "checkbox", "data-key": key, checked: this.table.isChosen(key) });
    input.addEventListener("change", () => this.table.onToggle(key, input.checked));
    return el("label", { title: describeMetric(column) }, input, ` ${title}${unit ? ` [${unit}]` : ""}`);
  }
}
