// Nine stars across the field, each at its position in a 3 x 3 grid.

import { el, getJSON } from "../shared/dom.js";
import { number } from "../shared/format.js";
import { formatSize } from "../shared/sizes.js";

/**
 * @typedef {object} Stamp
 * @property {number} row
 * @property {number} column
 * @property {number} detector
 * @property {string} detector_name
 * @property {number} x
 * @property {number} y
 * @property {?number} fwhm_arcsec
 * @property {number[][]} pixels
 */

/** @param {number[][]} pixels Grey levels, the top row first. */
export function drawStamp(pixels) {
  const canvas = el("canvas", { width: pixels[0].length, height: pixels.length, "aria-hidden": "true" });
  const bytes = Uint8ClampedArray.from(pixels.flat().flatMap((level) => [level, level, level, 255]));
  canvas.getContext("2d").putImageData(new ImageData(bytes, pixels[0].length), 0, 0);
  return canvas;
}

/**
 * Return the elements of the grid and its caption. Each stamp is a link to its star in the viewer.
 * @param {number} exposureId
 * @returns {Promise<HTMLElement[]>}
 */
export async function makeStarStamps(exposureId) {
  /** @type {{stamps: Stamp[], side_arcsec: number, problems: string[]}} */
  const grid = await getJSON(`/api/exposures/${exposureId}/evidence/stamps`, { timeoutMs: 120_000 });
  if (!grid.stamps.length) return [el("p", { class: "placeholder" }, grid.problems[0] ?? "No star was measured.")];
  const links = grid.stamps.map(({ row, column, detector, detector_name: name, x, y, fwhm_arcsec: fwhm, pixels }) =>
    el(
      "a",
      {
        href: `/exposure/${exposureId}#star=${detector},${x.toFixed(1)},${y.toFixed(1)}`,
        style: `grid-area: ${row + 1} / ${column + 1}`,
        title: `${name}, x ${number(x, 0)}, y ${number(y, 0)}. Open this star in the viewer.`,
      },
      drawStamp(pixels),
      el("span", {}, formatSize(fwhm)),
    ),
  );
  // The grid puts these into the cells that no star has taken.
  const gaps = Array.from({ length: 9 - links.length }, () => el("p", {}, "no star"));
  const caption = [`Stars and their FWHM, in ${formatSize(grid.side_arcsec, 0)} cutouts`, ...grid.problems].join(". ");
  return [
    el("div", { class: "fill stamp-area" }, el("div", { class: "stamps" }, links, gaps)),
    el("p", { class: "caption", title: caption }, caption),
  ];
}
