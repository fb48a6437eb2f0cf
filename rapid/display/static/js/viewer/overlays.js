// All that is drawn over the pixels: names, rings around stars, marks, the measured area, grid and compass.

import { isProcessed } from "./exposuredata.js";
import { apply, boundsOf, cornersOf, outlineOf } from "./geometry.js";
import { inPlane, shownPixel } from "./overscans.js";
import { drawCross, drawLabel, drawLines, drawOutline, drawRing, INK, trace } from "./pen.js";
import { drawCompass, drawGrid, drawScaleBar } from "./skygrid.js";
import { MASK_COLOURS } from "./stretch.js";
import { screenOf } from "./viewport.js";
import { formatSize } from "../shared/sizes.js";

const DETAILS_FROM_PX = 150; // side of a CCD on the screen
const MAX_LABELLED_STARS = 30;
const STATE_WORDS = { finished: "", superseded: "not processed", failed: "✕ failed" };

function drawStars(context, { ccd, layer, toScreen, area: [x0, y0, x1, y1] }, zoom) {
  layer.exposure.loadFacts(ccd);
  const stars = layer.exposure.facts(ccd)?.stars;
  const places = stars?.x?.map((x, n) => shownPixel(ccd, x, stars.y[n])) ?? [];
  const seen = [...places.keys()].filter((n) => places[n][0] >= x0 && places[n][0] <= x1 && places[n][1] >= y0 && places[n][1] <= y1);
  const radius = Math.max(4, 9 * zoom);
  for (const n of seen) {
    const [x, y] = apply(toScreen, ...places[n]);
    const colour = stars.is_psf_star?.[n] ? INK.accent : INK.warn;
    context.setLineDash(stars.is_psf_star?.[n] ? [] : [3, 3]);
    drawRing(context, [x, y], radius, colour);
    context.setLineDash([]);
    if (seen.length <= MAX_LABELLED_STARS && zoom * ccd.width > 500) drawLabel(context, formatSize(stars.fwhm_arcsec?.[n]), [x + radius + 4, y], { colour, align: "left", size: 12 });
  }
}

function drawUnprocessed(context, { ccd, toScreen }) {
  context.setLineDash([4, 4]);
  trace(context, [[...outlineOf(toScreen, ccd), apply(toScreen, -0.5, -0.5)]]);
  Object.assign(context, { strokeStyle: ccd.state === "failed" ? INK.warn : INK.dim, lineWidth: 1 });
  context.stroke();
  context.setLineDash([]);
}

function drawOnCcd(context, shown, { state, viewport, outlined, opened, placed }) {
  const { ccd, toScreen } = shown;
  if (!isProcessed(ccd)) drawUnprocessed(context, shown);
  if (ccd.id === outlined && placed.length > 1) drawOutline(context, outlineOf(toScreen, ccd), INK.accent);
  if (Math.max(ccd.width, ccd.height) * viewport.zoom < DETAILS_FROM_PX) return;
  const [left, top] = boundsOf(outlineOf(toScreen, ccd));
  const words = [placed.length > 1 && ccd.name, STATE_WORDS[ccd.state] ?? ccd.state].filter(Boolean).join(" ");
  if (Math.abs(toScreen.a * toScreen.b) < 1e-3 * viewport.zoom ** 2) drawLabel(context, words, [left + 5, top + 11], { align: "left", size: 12 });
  if (state.stars || ccd.id === opened) drawStars(context, shown, viewport.zoom);
}

function drawMarks(context, { state, exposure, placed, viewport }) {
  const { aim } = exposure.picture;
  const marks = (state.marks ?? []).map((mark, n) => [...mark, String(n + 1), INK.mark]);
  for (const [detector, x, y, name, colour] of aim ? [[aim.detector, aim.x, aim.y, aim.name, INK.warn], ...marks] : marks) {
    const found = placed.find(({ ccd }) => ccd.id === detector);
    if (!found) continue;
    const [u, v] = apply(viewport.matrix, ...inPlane(found, x, y));
    drawCross(context, [u, v], colour, 7);
    drawLabel(context, name, [u + 9, v - 13], { colour, align: "left" });
  }
}

/** @param shape a spot with a `radius`, an `area` of pixels, or the `end` of a line */
function drawShape(context, shape, viewport) {
  const start = screenOf(viewport, shape);
  if (shape.radius) drawRing(context, start, Math.max(shape.radius * viewport.zoom, 7), INK.plain);
  if (shape.area) drawOutline(context, cornersOf(viewport.matrix.multiply(shape.matrix), ...shape.area.map((edge, n) => edge + (n < 2 ? -0.5 : 0.5))), INK.warn);
  if (!shape.end) return;
  drawLines(context, [[start, screenOf(viewport, shape.end)]], INK.warn);
  drawRing(context, start, 3, INK.warn);
}

export function drawOverlays(context, viewer) {
  const { state, viewport, visible, exposure, card, cursor, blink } = viewer;
  for (const shown of visible) drawOnCcd(context, shown, viewer);
  if (visible.length) {
    const [middle] = visible;
    const arcsecPerPx = (middle.ccd.sky ? Math.hypot(middle.ccd.sky.east[0], middle.ccd.sky.north[0]) : exposure.pixelArcsec(middle.ccd)) / viewport.zoom;
    const screen = [0, 0, viewport.width, viewport.height];
    const partOf = ({ ccd, toScreen }) => boundsOf(outlineOf(toScreen, ccd)).map((edge, n) => (n < 2 ? Math.max : Math.min)(edge, screen[n]));
    if (middle.ccd.sky && state.grid) for (const shown of viewer.isPacked ? visible : [middle]) drawGrid(context, shown, arcsecPerPx, viewer.isPacked ? partOf(shown) : screen);
    if (middle.ccd.sky) drawCompass(context, middle, viewport);
    drawScaleBar(context, arcsecPerPx, viewport);
  }
  drawMarks(context, viewer);
  if (card.shape) drawShape(context, card.shape, viewport);
  if (cursor.isPinned && cursor.spot) drawCross(context, screenOf(viewport, cursor.spot), INK.accent, Math.max(viewport.zoom / 2, 3));
  if (state.mask) exposure.picture.mask_planes.forEach((name, bit) => state.hide?.includes(name) || drawLabel(context, `■ ${name}`, [8, viewport.height - 124 + 16 * bit], { colour: `rgb(${MASK_COLOURS[bit]})`, align: "left", size: 12, hasPlate: true }));
  if (blink.isOn) drawLabel(context, blink.title, [viewport.width / 2, 20], { colour: INK.warn, size: viewport.width > 600 ? 17 : 12 });
}
