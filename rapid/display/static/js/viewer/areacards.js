// The contents of the cards for boxes, contours, cuts and lines.

import { number } from "../shared/format.js";
import { chart, stamp } from "./cardplots.js";
import { apply, boundsOf, nearestPixel, planeMatrix } from "./geometry.js";
import { trimmedSpot } from "./overscans.js";
import { amount, offsetRow } from "./readout.js";
import { offsetOf } from "./skyplane.js";
import { fitGaussian } from "./starfit.js";
import { contour, histogram, quantile, statisticsOf } from "./statistics.js";
import { plainSpot, screenOf, spotAt } from "./viewport.js";
import { formatSizeAndPixels } from "../shared/sizes.js";

const BOX_HALF_PX = 10;
const CONTOUR_HALF_PX = 16;
const CONTOUR_PARTS = [0.03, 0.1, 0.25, 0.5, 0.75];
const FIT_HALF_PX = 30;
const MAX_BOX_PX = 4200 ** 2; // a whole CCD of LSSTCam
const MAX_LINE_POINTS = 8000;
const N_BINS = 48;

/** The shape of a line or box between two spots. A box stays within the first one's CCD. */
export function shapeBetween(kind, start, end) {
  if (kind === "line") return { ...plainSpot(start), end };
  const corner = apply(start.matrix.inverse(), ...apply(end.matrix, end.x, end.y));
  const area = boundsOf([[start.x, start.y], corner].map((point) => nearestPixel(start.ccd, ...point).map(Math.round)));
  return { ...plainSpot(start), x: (area[0] + area[2]) / 2, y: (area[1] + area[3]) / 2, area };
}

const areaAround = ({ ccd, x, y }, half) => [-half, half].flatMap((by) => nearestPixel(ccd, x + by, y + by).map(Math.round));

function histogramChart({ sorted, n, median, scatter, min, max }, unit) {
  const low = Math.max(Math.min(quantile(sorted, 0.02), median - 5 * scatter), min);
  const high = Math.min(Math.max(quantile(sorted, 0.98), median + 5 * scatter), max);
  const wanted = (high - low) / Math.min(N_BINS, Math.sqrt(n)) || 1;
  const width = Array.from({ length: N_BINS }, (_, at) => sorted[Math.floor((at * n) / N_BINS)]).every(Number.isInteger) ? Math.ceil(wanted) : wanted; // counts in bins of a broken width make a comb
  const counts = histogram(sorted, Math.floor((high - low) / width) + 3, (value) => (value - low) / width + 1);
  return chart(counts.map((count, bin) => [low + (bin - 0.5) * width, count]), { label: "Histogram", axis: unit, mark: median });
}

/** The box is the spot's `area`, or a small one around it. */
export async function boxCard(spot) {
  const { ccd, layer, area = areaAround(spot, BOX_HALF_PX) } = spot;
  const [x0, y0, x1, y1] = area;
  if ((x1 - x0) * (y1 - y0) > MAX_BOX_PX) throw new Error(`a box may have at most ${amount(MAX_BOX_PX)} pixels; draw a smaller one`);
  const patch = await layer.patch(ccd, area);
  const [found, unit] = [statisticsOf(patch.values), layer.unit(ccd)];
  if (!found.n) throw new Error("these pixels have no values");
  let nMasked = 0;
  for (let at = 0; at < patch.mask.length; at++) if (patch.mask[at]) nMasked += 1;
  return {
    title: `Box of ${patch.width} × ${patch.height}`,
    shape: { ...spot, area },
    figures: [histogramChart(found, unit)],
    rows: [
      ["median", `${amount(found.median, 6)} ${unit}, scatter ${amount(found.scatter)}`],
      ["mean", `${amount(found.mean, 6)} ${unit}, std. dev. ${amount(found.deviation)}`],
      ["range", `${amount(found.min)} to ${amount(found.max)} ${unit}`],
      ["pixels", `x ${x0}–${x1}, y ${y0}–${y1}${ccd.segments ? ", including overscans" : ""}${nMasked ? `, ${nMasked} masked` : ""}`],
    ],
  };
}

export async function contourCard(spot, { viewport }) {
  const patch = await spot.layer.around(spot, CONTOUR_HALF_PX);
  const { median, scatter, max } = statisticsOf(patch.values);
  const parts = CONTOUR_PARTS.filter((part) => part >= 0.5 || part * (max - median) > 3 * scatter);
  const lines = parts.flatMap((part) => contour(patch, median + part * (max - median)));
  return {
    title: "Contours",
    shape: { ...spot, area: areaAround(spot, CONTOUR_HALF_PX) },
    figures: [stamp(patch, { label: "Contours", levels: [median - 2 * scatter, max], matrix: viewport.matrix.multiply(spot.matrix), lines })],
    rows: [["levels", `${parts.map((part) => 100 * part).join(", ")} % of ${amount(max - median)} ${spot.layer.unit(spot.ccd)}`]],
  };
}

/** A cut along the visible part of a row (axis 0) or column (1); with a fit, only around the spot. */
export async function cutCard(spot, { viewport }, { axis, hasFit }) {
  const { ccd, layer } = spot;
  const place = [spot.x, spot.y].map(Math.round);
  const extent = (!hasFit && viewport.visible([spot])[0]?.area) || areaAround(spot, Math.max(FIT_HALF_PX, (5 * layer.exposure.facts(ccd).metrics.psf_fwhm_arcsec) / layer.exposure.pixelArcsec(ccd) || 0));
  const area = extent.map((edge, n) => (n % 2 === axis ? edge : place[n % 2]));
  const { values } = await layer.patch(ccd, area);
  const points = Array.from(values, (value, n) => [area[axis] + n, value]).filter(([, value]) => Number.isFinite(value));
  const fit = hasFit ? fitGaussian(points, place[axis]) : null;
  const [{ median, scatter }, unit] = [statisticsOf(values), layer.unit(ccd)];
  return {
    title: `Cut along ${["row", "column"][axis]} ${place[1 - axis]}`,
    warning: hasFit && !fit ? "There is no peak to fit." : "",
    shape: { ...spot, area },
    figures: [chart(points, { label: "Cut", axis: "xy"[axis], mark: place[axis], model: fit && ((at) => fit.level + fit.height * Math.exp(-0.5 * ((at - fit.centre) / fit.sigma) ** 2)) })],
    rows: fit
      ? [["FWHM", `${formatSizeAndPixels(fit.fwhm * layer.exposure.pixelArcsec(ccd), fit.fwhm)} (Gaussian fit)`], ["centre", number(fit.centre)], ["height", `${amount(fit.height)} above ${amount(fit.level)} ${unit}`]]
      : [["median", `${amount(median, 5)} ${unit}, scatter ${amount(scatter)}`]],
  };
}

/** Distance, angle and cut from a spot to its `end`. Across CCDs, the cut has the values that are on the screen. */
export async function lineCard(spot, { viewport, visible }) {
  const { ccd, layer, end } = spot;
  const [first, last] = trimmedSpot(spot) && trimmedSpot(end) ? [spot, end].map(trimmedSpot) : [spot, end]; // overscans between them are no distance
  const [dx, dy] = apply(planeMatrix(first.ccd).inverse().multiply(planeMatrix(last.ccd, ccd.pixel_mm)), last.x, last.y).map((value, n) => value - [first.x, first.y][n]);
  const shownLength = Math.hypot(...apply(spot.matrix.inverse().multiply(end.matrix), end.x, end.y).map((value, n) => value - [spot.x, spot.y][n]));
  const length = Math.hypot(dx, dy);
  const [from, to] = [screenOf(viewport, spot), screenOf(viewport, end)];
  const n = Math.min(Math.ceil(ccd.segments ? shownLength : length) || 1, MAX_LINE_POINTS);
  const spots = Array.from({ length: n + 1 }, (_, at) => spotAt(visible, from.map((start, axis) => start + ((to[axis] - start) * at) / n)));
  if (end.ccd.id === ccd.id) await Promise.all(spots.filter((one, at) => one && at % 32 === 0).map((one) => layer.around(one, 40)));
  const values = spots.map((one) => one && layer.valueAt(one));
  const scale = Math.max(...values.map((one) => one?.scale ?? 1));
  await layer.exposure.loadFacts(end.ccd);
  const offset = ccd.is_angle_known && first.ccd.sky && offsetOf(layer.exposure.skyAt(first), layer.exposure.skyAt(last));
  const degrees = (y, x) => `${number(((Math.atan2(y, x) * 180) / Math.PI + 360) % 360, 1)}°`;
  const arcsec = offset ? 206_264.8 * Math.atan(Math.hypot(...offset) / 206_264.8) : length * layer.exposure.pixelArcsec(ccd);
  return {
    title: "Line",
    shape: spot,
    figures: [chart(values.map((one, at) => [((ccd.segments ? shownLength : length) * at) / n, one?.value]), { label: "Cut", axis: scale > 1 ? `px, in bins of ${scale} × ${scale}` : "px" })],
    rows: [
      ["distance", formatSizeAndPixels(arcsec, length, 1)],
      ["angle", `${offset ? `${degrees(...offset)} east of north, ` : ""}${degrees(dy, dx)} from x`],
      ...(offset ? [offsetRow("start to end", offset)] : []),
    ],
  };
}
