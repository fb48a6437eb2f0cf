// The panels of the Focus page for a telescope with a focuser: the advice, what is learned, and the night's exposures.

import { $, el, go, setText } from "../shared/dom.js";
import { number } from "../shared/format.js";
import { sizeUnit } from "../shared/sizes.js";
import { offerAcknowledgement } from "./acknowledge.js";
import { colours, Plot } from "./plot.js";

/**
 * @typedef {{value: number, error: number, n_positions: number, source: string}} Term
 * @typedef {object} Advice
 * @property {"stay" | "move" | "sweep"} action
 * @property {?number} position
 * @property {?number} error
 * @property {?number} current_position
 * @property {string} message
 * @property {string} headline
 * @property {string} basis
 * @property {boolean} is_acknowledged
 * @property {?number} exposure_id
 * @property {?string} physical_filter
 * @property {?number} temperature_c
 * @property {?Term} temperature_slope
 * @property {?string} reference_filter
 * @property {Record<string, Term>} filter_offsets
 * @typedef {{exposure_id: number, position: number, temperature_c: ?number, physical_filter: string}} Position
 * @typedef {Position & {short_name: string, fwhm_arcsec: number, is_in_sweep: boolean}} Exposure
 * @typedef {{advice: Advice, exposures: Exposure[], in_focus: (Position & {error: ?number})[]}} Focuser
 * @typedef {{name: string, shape: string, colour: string}} Style
 */

const SHAPES = ["dot", "square", "diamond"];

/** @param {string} name */
const nameFilter = (name) => name || "no filter";

/** @param {(?number)[]} values */
const varies = (values) => new Set(values.filter((value) => value !== null)).size > 1;

/**
 * @param {string} title
 * @param {string} value
 * @param {string} note
 */
const makeFact = (title, value, note) =>
  el("div", {}, el("h2", {}, title), el("b", {}, value), el("span", { class: "dim" }, note));

/** @param {Exposure[]} exposures */
function chooseStyles(exposures) {
  const hues = Object.values(colours());
  const names = [...new Set(exposures.map((one) => one.physical_filter))];
  return names.map((name, at) => ({ name, shape: SHAPES[at % SHAPES.length], colour: hues[at % hues.length] }));
}

export class FocuserPanels {
  /** @param {{title: string, unit: string, decimals: number}} axis The axis of the focuser's position. */
  constructor(axis) {
    this.axis = axis;
    const fwhm = { title: "FWHM", unit: sizeUnit(), decimals: 2 };
    const temperature = { title: "Temperature", unit: "°C", decimals: 1 };
    /** @type {(id: string, name: string, x: object, y: object) => Plot} */
    const makePlot = (id, name, x, y) =>
      new Plot($(`#${id}`), /** @type {object} */ ({ name, x, y, onPick: FocuserPanels.open }));
    this.plots = {
      "by-position": makePlot("by-position", "FWHM by position", axis, fwhm),
      "by-temperature": makePlot("by-temperature", "FWHM by temperature", temperature, fwhm),
      "in-focus": makePlot("in-focus", "Best focus by temperature", temperature, axis),
    };
  }

  /** @param {number} exposureId */
  static open(exposureId) {
    go(`/exposure/${exposureId}`);
  }

  /** @param {?Focuser} focuser */
  show(focuser, isPast = false) {
    $("#advice-panel").hidden = !focuser;
    if (focuser) this.showAdvice(focuser.advice, isPast);
    const exposures = focuser?.exposures ?? [];
    const ordinary = exposures.filter((one) => !one.is_in_sweep);
    const inFocus = focuser?.in_focus ?? [];
    const styles = chooseStyles(exposures);
    /** @type {(one: Exposure) => object} */
    const asPoint = (one) => ({ y: one.fwhm_arcsec, title: one.short_name });
    const best = { x: focuser?.advice.position, label: "best", colour: colours().grey, dashed: true, inside: true };
    this.draw("by-position", varies(ordinary.map((one) => one.position)) ? ordinary : [], styles, {
      place: (one) => ({ ...asPoint(one), x: one.position }),
      marks: [best],
    });
    this.draw("by-temperature", varies(ordinary.map((one) => one.temperature_c)) ? ordinary : [], styles, {
      place: (one) => ({ ...asPoint(one), x: one.temperature_c, tip: [`at ${this.format(one.position)}`] }),
    });
    const hasTrend = varies(inFocus.map((one) => one.temperature_c)) && varies(inFocus.map((one) => one.position));
    this.draw("in-focus", hasTrend ? inFocus : [], styles, {
      place: (one) => ({ x: one.temperature_c, y: one.position, e: one.error, hollow: one.error === null }),
      lines: focuser ? makeSlopeLine(focuser) : [],
      note: inFocus.some((one) => one.error === null) ? "open: a sharp exposure, not a sweep" : "",
    });
  }

  /**
   * Draw some items with one series for each filter, or hide the panel if there are none.
   * @template {Position} Item
   * @param {keyof FocuserPanels["plots"]} id
   * @param {Item[]} items
   * @param {Style[]} styles
   * @param {{place: (item: Item) => object, marks?: object[], lines?: object[], note?: string}} options
   */
  draw(id, items, styles, { place, marks = [], lines = [], note = "" }) {
    $(`#${id}-panel`).hidden = !items.length;
    const used = styles.filter((style) => items.some((one) => one.physical_filter === style.name));
    const series = used.map((style) => ({
      ...style,
      name: nameFilter(style.name),
      points: items
        .filter((one) => one.physical_filter === style.name)
        .map((one) => ({ ...place(one), pick: one.exposure_id })),
    }));
    this.plots[id].show({ series: [...lines, ...series], marks: /** @type {never[]} */ (marks) });
    const keys = series.map(({ name, shape, colour }) =>
      el("span", {}, el("i", { class: shape, style: `--hue: ${colour}` }), name),
    );
    $(`#${id}-legend`).replaceChildren(...keys, el("span", {}, note));
  }

  /**
   * @param {number} position
   * @param {?number} error
   */
  format(position, error = null, decimals = this.axis.decimals) {
    return `${number(position, decimals)}${error === null ? "" : ` ± ${number(error, decimals)}`} ${this.axis.unit}`;
  }

  /**
   * @param {string} title
   * @param {Term} term
   */
  makeTermFact(title, term, suffix = "") {
    const decimals = this.axis.decimals + Number(term.error < 10 ** (1 - this.axis.decimals));
    const value = `${term.value > 0 ? "+" : ""}${this.format(term.value, term.error, decimals)}`;
    const basis = term.source === "sweeps" ? "sweeps" : "positions with sharp exposures";
    return makeFact(title, value + suffix, `from ${term.n_positions} ${basis}`);
  }

  /** @param {Advice} advice */
  showAdvice(advice, isPast = false) {
    setText($("#advice"), isPast ? "The focus at the end of this night" : advice.headline);
    setText($("#advice-basis"), isPast ? `The advice at the time was “${advice.message}”` : advice.basis);
    offerAcknowledgement(advice.action === "move" && !advice.is_acknowledged && !isPast ? advice.exposure_id : null);
    const { position, current_position: current, temperature_c: temperature, temperature_slope: slope } = advice;
    const conditions = [
      advice.physical_filter && `in ${advice.physical_filter}`,
      temperature !== null && `at ${number(temperature, 1)} °C`,
    ];
    const facts = [
      position !== null &&
        makeFact(
          advice.error === null ? "Last position in focus" : "Best position",
          this.format(position, advice.error),
          conditions.filter(Boolean).join(" "),
        ),
      current !== null && makeFact("Focuser", this.format(current), "during the newest exposure"),
      slope && this.makeTermFact("Temperature slope", slope, "/°C"),
      ...Object.entries(advice.filter_offsets).map(([name, term]) =>
        this.makeTermFact(`Offset of ${nameFilter(name)} from ${nameFilter(advice.reference_filter ?? "")}`, term),
      ),
    ];
    $("#advice-facts").replaceChildren(...facts.filter(Boolean));
  }
}

/**
 * Return the line of the temperature slope through the advised position, if a slope is learned.
 * @param {Focuser} focuser
 */
function makeSlopeLine({ advice, in_focus: inFocus }) {
  const { position, temperature_c: now, temperature_slope: slope } = advice;
  if (!slope || position === null || now === null) return [];
  const temperatures = [now, ...inFocus.map((one) => one.temperature_c ?? now)];
  const ends = [Math.min(...temperatures), Math.max(...temperatures)];
  const points = ends.map((x) => ({ x, y: position + slope.value * (x - now) }));
  return [{ name: "slope", shape: "line", colour: colours().grey, points }];
}
