// A map of the FWHM or the transparency across the field.

import { ColourScale } from "../shared/colours.js";
import { el, fit, getJSON, paintable, theme } from "../shared/dom.js";
import { makeExposureName } from "../shared/exposure_names.js";
import { describeFaults, outlineFault } from "../shared/fault_marks.js";
import { enclose, fitFrame } from "../shared/focal_plane_frame.js";
import { findLimit } from "../shared/limit_scale.js";
import { shownNumber } from "../shared/percent.js";
import { formatSizeLimit, hasPixelScale } from "../shared/sizes.js";

/** @import { ExposureRow, Rectangle } from "../shared/types.js" */
/** @typedef {Rectangle & {detector_name: string, value: ?number}} Cell */

const MIN_PATTERN = 0.15; // the range of the values, as a fraction of their median, below which a map shows only noise
const N_STOPS = 10;
const MIN_LABELLED_CELL_EM = 3;
const EXPIRED = "The values within the CCDs of this exposure have expired.";

/**
 * @param {Cell[]} cells
 * @param {ColourScale} scale
 * @param {HTMLCanvasElement} canvas
 * @param {(value: number) => string} format
 * @param {ExposureRow["faults"]} faults
 */
function draw(cells, scale, canvas, format, faults) {
  const { context, width, height } = fit(canvas);
  const colours = theme();
  const em = Number.parseFloat(getComputedStyle(canvas).fontSize);
  const toCanvas = fitFrame(enclose(cells), width, height);
  Object.assign(context, { font: `${em}px ${colours.family}`, textAlign: "center", textBaseline: "middle" });
  for (const cell of cells) {
    const [x, y, w, h] = toCanvas(cell);
    context.fillStyle = cell.value === null ? colours.raised : scale.colour(cell.value);
    context.fillRect(x, y, w + 0.5, h + 0.5);
  }
  // Label every cell if there is room, and otherwise every CCD with its median.
  const isRoomy = toCanvas(cells[0])[2] >= MIN_LABELLED_CELL_EM * em;
  const names = [...new Set(cells.map((cell) => cell.detector_name))];
  const groups = isRoomy
    ? cells.map((cell) => [cell])
    : names.map((name) => cells.filter((cell) => cell.detector_name === name));
  for (const group of groups) {
    const [x, y, w, h] = toCanvas(enclose(group));
    const values = sortedValues(group);
    if (w < MIN_LABELLED_CELL_EM * em || !values.length) continue;
    context.fillStyle = scale.ink(values[values.length >> 1]);
    context.fillText(format(values[values.length >> 1]), x + w / 2, y + h / 2);
  }
  for (const name of names.filter((name) => faults[name])) {
    outlineFault(context, toCanvas(enclose(cells.filter((cell) => cell.detector_name === name))));
  }
}

/** @param {Cell[]} cells */
const sortedValues = (cells) => cells.flatMap(({ value }) => (value === null ? [] : [value])).sort((a, b) => a - b);

/**
 * Return whether a map of some values would show more than noise.
 * @param {number[]} values
 */
export function hasPattern(values) {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[sorted.length - 1] - sorted[0] > MIN_PATTERN * Math.abs(sorted[sorted.length >> 1]);
}

/**
 * Return the elements of a map with its colour bar and caption.
 * @param {ExposureRow} row
 * @param {"fwhm" | "transparency"} quantity
 * @param {{needsPattern?: boolean}} [options] With `needsPattern`, a uniform or empty map gives no elements.
 * @returns {Promise<HTMLElement[]>}
 */
export async function makeFieldMap(row, quantity, { needsPattern = false } = {}) {
  const { exposure_id: exposureId, faults } = row;
  /** @type {{cells: Cell[], reference_id: ?number, has_expired_details: boolean}} */
  const map = await getJSON(`/api/exposures/${exposureId}/evidence/maps/${quantity}`);
  const { cells, reference_id: referenceId } = map;
  const values = sortedValues(cells);
  const isFwhm = quantity === "fwhm";
  const [min, max] = [values[0], values[values.length - 1]];
  if (needsPattern && !hasPattern(values)) return [];
  if (!values.length) {
    const reason = isFwhm
      ? "There are too few stars for a map of the FWHM."
      : "A transparency map needs a reference catalogue, or stars in common with an earlier good exposure of this field.";
    return [el("p", { class: "placeholder" }, map.has_expired_details ? EXPIRED : reason)];
  }
  const limit = findLimit(row, isFwhm ? "psf_fwhm_arcsec" : quantity);
  const scale = new ColourScale(values, { better: isFwhm ? "smaller" : "larger", limit });
  const { low, high } = scale;
  /** @param {number} value */
  const format = (value) => shownNumber(value, { key: quantity, decimals: 2 });
  const [title, unit] = isFwhm ? ["FWHM", hasPixelScale() ? "″" : " px"] : ["Transparency", " %"];
  const spread = `${title} ${[...new Set([format(min), format(max)])].join(" to ")}${unit}`;
  const canvas = el("canvas", { role: "img", "aria-label": `Map of the field: ${spread}${describeFaults(faults)}` });
  paintable(canvas, () => draw(cells, scale, canvas, format, faults));
  const gradient = Array.from({ length: N_STOPS }, (_, at) => `rgb(${scale.at(at / (N_STOPS - 1)).join(" ")})`);
  const caption = [
    spread,
    ...(referenceId ? [", relative to ", makeExposureName(referenceId, row.day_obs)] : []),
    limit && `, limit ${isFwhm ? formatSizeLimit(limit) : format(limit) + unit}`,
  ];
  const bar = el("i", { style: `background: linear-gradient(90deg, ${gradient})` });
  return [
    el("div", { class: "fill" }, canvas),
    el(
      "div",
      { class: "colour-bar" },
      `${isFwhm ? "" : "worse "}${format(Math.max(low, 0))}`,
      bar,
      `${format(high)}${unit}${isFwhm ? " worse" : ""}`,
    ),
    el("p", { class: "caption" }, caption.filter(Boolean)),
    ...(map.has_expired_details ? [el("p", { class: "caption" }, EXPIRED)] : []),
  ];
}
