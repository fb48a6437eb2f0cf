// The surface of best focus of a sweep: its tilt and curvature, and a map of the CCDs or of nine regions.

import { rgb } from "../shared/colours.js";
import { el } from "../shared/dom.js";
import { find } from "../shared/find.js";
import { enclose } from "../shared/focal_plane_frame.js";
import { number } from "../shared/format.js";

/**
 * @typedef {object} Part
 * @property {string} name
 * @property {number} x_mm
 * @property {number} y_mm
 * @property {number} width_mm
 * @property {number} height_mm
 * @property {number} offset
 * @property {number} error
 * @typedef {object} Surface
 * @property {string} unit
 * @property {number} tilt_x
 * @property {number} tilt_x_error
 * @property {number} tilt_y
 * @property {number} tilt_y_error
 * @property {number} tilt_span
 * @property {number} tilt_span_error
 * @property {number} depth
 * @property {string} tilt_effect
 * @property {Part[]} parts
 * @property {string} note
 */

const MAX_LABELLED_PARTS = 25;

/** @param {number} error */
const countDecimals = (error) => (error > 0 ? Math.max(1 - Math.floor(Math.log10(error)), 0) : 2);

/**
 * @param {number} value
 * @param {number} error
 */
function formatWithError(value, error, plus = "+") {
  const decimals = countDecimals(error);
  return `${value > 0 ? plus : ""}${number(value, decimals)} ± ${number(error, decimals)}`;
}

/**
 * @param {string} title
 * @param {string} value
 * @param {string} note
 * @param {?string} state
 */
const makeFact = (title, value, note, state = null) =>
  el("div", { "data-state": state }, el("h2", {}, title), el("b", {}, value), el("span", { class: "dim" }, note));

/** @param {Part} part */
const outline = ({ x_mm: x, y_mm: y, width_mm: width, height_mm: height }) => ({
  x0_mm: x - width / 2,
  x1_mm: x + width / 2,
  y0_mm: y - height / 2,
  y1_mm: y + height / 2,
});

/**
 * Return the map. Its colours span at least half the depth of focus, so that a level plane looks even.
 * @param {Surface} surface
 */
function makeMap({ parts, depth, unit }) {
  const field = enclose(parts.map(outline));
  const [width, height] = [field.x1_mm - field.x0_mm, field.y1_mm - field.y0_mm];
  const reach = Math.max(depth / 2, ...parts.map((part) => Math.abs(part.offset)));

  const cells = parts.map((part) => {
    const box = outline(part);
    const value = formatWithError(part.offset, part.error);
    const style = [
      `left: ${(100 * (box.x0_mm - field.x0_mm)) / width}%`,
      `bottom: ${(100 * (box.y0_mm - field.y0_mm)) / height}%`,
      `width: ${(100 * part.width_mm) / width}%`,
      `height: ${(100 * part.height_mm) / height}%`,
      `background: rgb(${rgb("level", 0.5 + part.offset / (2 * reach)).join(" ")})`,
    ].join("; ");
    const label = el(
      "span",
      { class: parts.length > MAX_LABELLED_PARTS ? "unseen" : null },
      el("small", {}, part.name),
      ` ${value}`,
    );
    return el("li", { style, title: `${part.name}: ${value} ${unit}` }, label);
  });
  const size = `aspect-ratio: ${width} / ${height}; max-width: ${(22 * width) / height}rem`;
  return el("ul", { class: "focus-map", style: size, "aria-label": `Best focus over the field [${unit}]` }, cells);
}

/** @param {?Surface} surface Null hides the panel. */
export function showSurface(surface) {
  find("#surface-panel").hidden = !surface;
  if (!surface) return;

  const { unit } = surface;
  find("#surface-note").textContent = surface.note;
  find("#surface-facts").replaceChildren(
    makeFact("Tilt along x", formatWithError(surface.tilt_x, surface.tilt_x_error), `${unit} per mm to the right`),
    makeFact("Tilt along y", formatWithError(surface.tilt_y, surface.tilt_y_error), `${unit} per mm upwards`),
    makeFact(
      "Edge to edge",
      formatWithError(surface.tilt_span, surface.tilt_span_error, ""),
      `${unit}; the depth of focus is ±${Number(surface.depth.toPrecision(2))}`,
      surface.tilt_effect === "matters" ? "warn" : null,
    ),
  );
  find("#surface-map").replaceChildren(makeMap(surface));
  find("#surface-legend").textContent =
    `Best position of the focus in ${unit}, relative to the middle of the field: lower in blue, higher in purple.`;
}
