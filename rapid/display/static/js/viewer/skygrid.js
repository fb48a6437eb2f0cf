// Compass, scale bar, and lines of equal right ascension and declination.

import { apply, boundsOf } from "./geometry.js";
import { drawLabel, drawLines, INK } from "./pen.js";
import { decText, pixelOf, raText, skyDirections, skyOf } from "./skyplane.js";
import { hasPixelScale } from "../shared/sizes.js";

const STEPS = [0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1200, 1800, 3600, 7200, 18_000, 36_000]; // seconds of arc, or of time
const GRID_PX = 130; // least distance of two lines on the screen
const N_POINTS = 33;

const stepFrom = (least) => STEPS.find((step) => step >= least) ?? STEPS.at(-1);
const between = (from, to, n) => Array.from({ length: n }, (_, at) => from + ((to - from) * at) / (n - 1));
const multiples = (step, from, to) => Array.from({ length: Math.floor(to / step) - Math.ceil(from / step) + 1 }, (_, n) => (Math.ceil(from / step) + n) * step);

export function drawCompass(context, { ccd, layer, toScreen, toPixel }, { width, middle }) {
  const { north, east } = skyDirections(layer.exposure.plane(ccd), toScreen, ...apply(toPixel, ...middle));
  for (const [name, [dx, dy]] of [["N", north], ["E", east]]) {
    const along = (length) => [width - 50 + (dx * length) / Math.hypot(dx, dy), 50 + (dy * length) / Math.hypot(dx, dy)];
    drawLines(context, [[along(0), along(26)]], INK.plain);
    drawLabel(context, ccd.is_angle_known ? name : `${name}?`, along(37));
  }
}

export function drawScaleBar(context, arcsecPerPx, { width, height }) {
  const step = stepFrom(50 * arcsecPerPx);
  const [left, right, y] = [width - 16 - step / arcsecPerPx, width - 16, height - 14];
  drawLines(context, [[[left, y - 5], [left, y], [right, y], [right, y - 5]]], INK.plain);
  drawLabel(context, !hasPixelScale() ? `${step} px` : step < 60 ? `${step}″` : step < 3600 ? `${step / 60}′` : `${step / 3600}°`, [(left + right) / 2, y - 11]);
}

/** Draw the grid inside a rectangle of the screen. One CCD's plane serves for all: where others are visible, its error is below a screen pixel. */
export function drawGrid(context, { ccd, layer, toScreen, toPixel }, arcsecPerPx, [left, top, right, bottom]) {
  const plane = layer.exposure.plane(ccd);
  const onScreen = (ra, dec) => apply(toScreen, ...pixelOf(plane, [ra, dec]));
  const isWithin = ([x, y], dx = 0, dy = 0) => x >= left + dx && x <= right - dx && y >= top + dy && y <= bottom - dy;
  const seen = between(left, right, 9).flatMap((x) => between(top, bottom, 9).map((y) => skyOf(plane, ...apply(toPixel, x, y))));
  const [raMiddle, decMiddle] = seen[seen.length >> 1];
  let [ra0, dec0, ra1, dec1] = boundsOf(seen.map(([ra, dec]) => [raMiddle + ((ra - raMiddle + 540) % 360) - 180, dec]));
  const pole = decMiddle < 0 ? -90 : 90;
  if (isWithin(onScreen(0, pole))) [ra0, dec0, ra1, dec1] = [0, Math.min(dec0, pole), 360, Math.max(dec1, pole)];
  const decStep = stepFrom(GRID_PX * arcsecPerPx);
  const raStep = Math.min(stepFrom((GRID_PX * arcsecPerPx) / 15 / Math.cos((decMiddle * Math.PI) / 180)), 7200);
  const lines = [
    ...multiples(raStep / 240, ra0, ra1).map((ra) => [raText(ra, raStep < 1 ? 1 : 0), between(dec0, dec1, N_POINTS).map((dec) => onScreen(ra, dec))]),
    ...multiples(decStep / 3600, dec0, dec1).map((dec) => [decText(dec, decStep < 1 ? 1 : 0), between(ra1, ra0, N_POINTS).map((ra) => onScreen(ra, dec))]),
  ];
  context.save();
  context.beginPath();
  context.rect(left, top, right - left, bottom - top);
  context.clip();
  drawLines(context, lines.map(([, points]) => points), `${INK.accent}b0`, 0.75);
  for (const [text, points] of lines) {
    const point = points.find((one) => isWithin(one, 36, 30) && !(one[0] < 140 && one[1] > bottom - 145)); // the mask's legend is there
    if (point) drawLabel(context, text, point, { colour: INK.accent, size: 12, hasPlate: true });
  }
  context.restore();
}
