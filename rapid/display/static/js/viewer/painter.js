// Choose the tiles for the visible CCDs, and draw them.

import { isProcessed } from "./exposuredata.js";
import { clamp } from "./geometry.js";
import { copyPlane, MAX_SCALE, STORED_SCALE, TILE_PX } from "./layer.js";
import { reusedFloats, smooth, smoothingMargin } from "./smoothing.js";
import { statisticsOf } from "./statistics.js";
import { colourise } from "./stretch.js";

const N_SAMPLE = 30_000;
const MAX_UNPROCESSED = 9; // each needs its full image, and CCDs are left out when time is short
const SMALLEST_BIN_PX = 0.85;
const OVERLAP_PX = 0.7; // on the screen, against hairlines between tiles
const AHEAD_BINS = 96; // beyond the view are smoothed once it moves, so that not every frame needs more
const patchOf = reusedFloats();

/** The finest binning whose bins are not much smaller than the screen's pixels: more of them cost time, and cannot be seen. */
export const scaleFor = (zoom) => clamp(2 ** Math.ceil(Math.log2(SMALLEST_BIN_PX / (zoom * Math.min(devicePixelRatio, 1.5)))), 1, MAX_SCALE);

const tilesOf = (shown, scale, area = shown.area) => shown.layer.requests(shown.ccd, scale, area).map((request) => ({ ...request, shown, tile: shown.layer.cache.peek(request.address) }));

/** Whether an unprocessed CCD is loaded unasked: if few are in view. Workers are about to do one that is queued. */
function isWorthLoading({ state }, visible) {
  const isComing = state === "queued" || state === "running";
  return visible.filter(({ ccd }) => isComing || !isProcessed(ccd)).length <= MAX_UNPROCESSED;
}

/**
 * The loaded tiles of a scale (`parts`), tiles of other scales that stand in for the rest, the `missing` ones in the order
 * of loading, and the CCDs that are `skipped` unless `hasAll`.
 */
export function chooseTiles(visible, scale, hasAll) {
  const [parts, standIns, first, missing, last, skipped] = [[], [], [], [], [], []];
  const hasPixels = ({ tile }) => tile?.values.length;
  for (const shown of visible) {
    const own = tilesOf(shown, scale);
    parts.push(...own.filter(hasPixels));
    if (own.every(({ tile }) => tile)) continue;
    if (isProcessed(shown.ccd)) missing.push(...own.filter(({ tile }) => !tile));
    else if (hasAll || isWorthLoading(shown.ccd, visible)) last.push(...own.filter(({ tile }) => !tile));
    else skipped.push(shown.ccd);
    for (let other = MAX_SCALE; other >= Math.max(scale / 4, 1); other /= 2) {
      const found = other === scale ? [] : tilesOf(shown, other);
      standIns.push(...found.filter(hasPixels));
      // Stored bins arrive at once, while the full image is being made.
      if (other === STORED_SCALE && scale < other && shown.layer.hasStoredBins(shown.ccd)) first.push(...found.filter(({ tile }) => !tile));
    }
  }
  // One tile goes ahead of the stored bins, so that the display starts on the full image at once.
  return { parts, standIns, missing: [...missing.slice(0, 1), ...first, ...missing.slice(1), ...last], skipped };
}

/** The bins of a tile that are visible, or that near to it: [x0, y0, x1, y1], counted in the whole CCD. */
function binsInView({ tile, shown, scale, column, row }, near = 0) {
  return shown.area.map((edge, n) => {
    const [start, size] = n % 2 ? [row * TILE_PX, tile.height] : [column * TILE_PX, tile.width];
    return clamp(Math.floor(edge / scale) + (n < 2 ? -near : near), start, start + size - 1);
  });
}

const holds = (outer, inner) => outer.every((edge, n) => (n < 2 ? edge <= inner[n] : edge >= inner[n]));

/**
 * What is shown of a tile, {x0, y0, width, height, values, mask}: all, or its smoothed visible part. Smoothing reaches into
 * the neighbours, so it is repeated when one of them arrives.
 */
function pieceOf(part, sigma) {
  const { tile, shown, scale, column, row } = part;
  if (!sigma) return (tile.plain ??= { x0: column * TILE_PX, y0: row * TILE_PX, width: tile.width, height: tile.height, values: tile.values, mask: tile.mask });
  const [margin, before] = [smoothingMargin(sigma), tile.smoothed];
  const widened = (area) => area.map((edge, n) => edge + (n < 2 ? -margin : margin));
  const tilesFor = (area) => tilesOf(shown, scale, widened(area).map((edge) => edge * scale)).filter((one) => one.tile);
  const isSame = before?.sigma === sigma;
  if (isSame && holds(before.area, binsInView(part, 1)) && tilesFor(before.area).length <= before.nTiles) return before;
  const area = binsInView(part, isSame ? AHEAD_BINS : 1);
  const [around, [x0, y0, x1, y1]] = [tilesFor(area), widened(area)];
  const [width, height] = [x1 - x0 + 1, y1 - y0 + 1];
  const values = copyPlane(around, [x0, y0, x1, y1], "values", patchOf(width * height).subarray(0, width * height).fill(NaN));
  return (tile.smoothed = { ...smooth({ width, height, values }, sigma, before), x0: area[0], y0: area[1], area, sigma, nTiles: around.length });
}

/** @param look {levels, curve, colours, maskBits, sigma} */
export function drawTiles(context, parts, look, zoom) {
  const key = JSON.stringify(look);
  const { a: ratio } = context.getTransform();
  context.save();
  for (const part of parts) {
    const { tile, shown: { ccd, toScreen }, scale } = part;
    const piece = pieceOf(part, look.sigma);
    if (tile.painted?.key !== key || tile.painted.piece !== piece) {
      if (look.maskBits) piece.mask ??= copyPlane([part], piece.area, "mask", new Uint8Array(piece.values.length));
      tile.painted = { key, piece, canvas: colourise(piece, look, tile.painted?.canvas) };
    }
    const [x, y] = [piece.x0 * scale, piece.y0 * scale];
    const [width, height] = [Math.min(piece.width * scale, ccd.width - x), Math.min(piece.height * scale, ccd.height - y)];
    const { a, b, c, d, e, f } = toScreen;
    context.setTransform(a * ratio, b * ratio, c * ratio, d * ratio, e * ratio, f * ratio);
    context.imageSmoothingEnabled = zoom * scale < 1.9 && zoom * scale !== 1;
    context.drawImage(tile.painted.canvas, 0, 0, width / scale, height / scale, x - 0.5, y - 0.5, width + OVERLAP_PX / zoom, height + OVERLAP_PX / zoom);
  }
  context.restore();
}

/** Widen `extremes`, [min, max], to the finite ones of some values. */
function widen(extremes, values, from, to) {
  let min = extremes[0], max = extremes[1];
  for (let at = from | 0, end = to | 0; at < end; at++) {
    if (values[at] < min && values[at] > -Infinity) min = values[at];
    if (values[at] > max && values[at] < Infinity) max = values[at];
  }
  extremes[0] = min;
  extremes[1] = max;
}

/** Statistics of a sample of the visible values, with the extremes of all of them. */
export function visibleStatistics(parts, sigma) {
  const areas = parts.map((part) => binsInView(part));
  const nVisible = areas.reduce((sum, [u0, v0, u1, v1]) => sum + (u1 - u0 + 1) * (v1 - v0 + 1), 0);
  const step = Math.floor(nVisible / N_SAMPLE) | 1; // odd, so that it meets all columns
  const [sample, extremes] = [new Float32Array(Math.ceil(nVisible / step)), Float64Array.of(Infinity, -Infinity)];
  let [nTaken, skip] = [0, 0];
  for (const [n, [u0, v0, u1, v1]] of areas.entries()) {
    const { x0, y0, width, values } = pieceOf(parts[n], sigma);
    for (let v = v0 - y0; v <= v1 - y0; v++) {
      const end = v * width + u1 - x0 + 1;
      let at = v * width + u0 - x0;
      widen(extremes, values, at, end);
      for (at += skip; at < end; at += step) sample[nTaken++] = values[at];
      skip = at - end;
    }
  }
  return { ...statisticsOf(sample), min: extremes[0], max: extremes[1] };
}
