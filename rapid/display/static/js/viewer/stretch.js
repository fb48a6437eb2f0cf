// From values to colours: levels, curve, colour map, and tints for mask planes.

import { rgb } from "../shared/colours.js";
import { clamp } from "./geometry.js";
import { quantile, statisticsOf } from "./statistics.js";
import { zscale } from "./zscale.js";

const N_STEPS = 8192;
const CURVES = {
  linear: (part) => part,
  zscale: (part) => part,
  sqrt: Math.sqrt,
  asinh: (part) => Math.asinh(30 * part) / Math.asinh(30),
  log: (part) => Math.log1p(1000 * part) / Math.log1p(1000),
};
export const MASK_COLOURS = [[255, 60, 60], [40, 220, 90], [0, 200, 220], [255, 70, 255], [120, 120, 255], [255, 220, 0], [255, 150, 40], [170, 110, 255]]; // by bit

const packed = ([r, g, b]) => (255 << 24) | (b << 16) | (g << 8) | r;
const TINTS = Int32Array.from({ length: 256 }, (_, bits) => (bits ? packed(MASK_COLOURS[Math.log2(bits & -bits)]) : 0)); // the lowest bit counts
const tables = new Map();
let bytes = new Uint8ClampedArray(0); // of the picture being painted

function tableOf(curve, colours) {
  const key = `${curve} ${colours}`;
  const colour = (part) => (colours === "grey" || colours === "inverted" ? Array(3).fill(Math.round(255 * (colours === "grey" ? part : 1 - part))) : rgb(colours, part));
  if (!tables.has(key)) tables.set(key, Int32Array.from({ length: N_STEPS }, (_, n) => packed(colour(CURVES[curve](n / (N_STEPS - 1))))));
  return tables.get(key);
}

/** Dead amplifiers are darker than the sky by far more than its noise. If they are a quarter or more, the other pixels set the levels. */
function withoutDeadPixels(all) {
  const [dark, high, bright] = [0.25, 0.9, 0.95].map((part) => quantile(all.sorted, part));
  if (bright === dark) return all;
  if (bright - dark <= 10 * (bright - high) && bright - all.median <= 300 * all.scatter) return all;
  const live = statisticsOf(all.sorted.filter((value) => value > (dark + bright) / 2));
  const dead = statisticsOf(all.sorted.filter((value) => value <= (dark + bright) / 2));
  return live.scatter > dead.scatter && live.median - dead.median > 20 * live.scatter ? live : all;
}

/** Levels for the statistics of some pixels. On the sky, the background is dark, but its noise shows; otherwise the pattern fills the range. */
export function automaticLevels(statistics, curve) {
  const { sorted, median, scatter, max } = curve === "asinh" || curve === "sqrt" || curve === "log" ? withoutDeadPixels(statistics) : statistics;
  if (curve === "zscale") {
    const [z1, z2] = zscale(sorted);
    return z2 > z1 ? [z1, z2] : [z1 - 1, z1 + 1];
  }
  const isLinear = curve === "linear";
  const low = isLinear ? quantile(sorted, 0.005) : clamp(quantile(sorted, 0.005), median - 8 * scatter, median - 2 * scatter);
  const high = isLinear ? quantile(sorted, 0.995) : clamp(quantile(sorted, 0.998), clamp(max, median + 15 * scatter, median + 60 * scatter), scatter ? median + 300 * scatter : Infinity);
  return high > low ? [low, high] : [low - 1, low + 1];
}

function lookUp(values, low, perValue, table, pixels) {
  for (let at = 0; at < pixels.length; at++) {
    const step = (values[at] - low) * perValue;
    if (step > 0) pixels[at] = table[step < N_STEPS ? step | 0 : N_STEPS - 1];
    else pixels[at] = step <= 0 ? table[0] : 0;
  }
}

/** Paint values into a canvas, row 0 at the top; NaN is transparent. */
export function colourise({ width, height, values, mask }, { levels: [low, high], curve, colours, maskBits }, canvas = document.createElement("canvas")) {
  if (bytes.length < 4 * width * height) bytes = new Uint8ClampedArray(4 * width * height);
  const image = new ImageData(bytes.subarray(0, 4 * width * height), width, height);
  const pixels = new Int32Array(bytes.buffer, 0, width * height);
  lookUp(values, low, (N_STEPS - 1) / (high - low), tableOf(curve, colours), pixels);
  for (let at = 0; maskBits && at < pixels.length; at++) {
    const bits = mask[at] & maskBits;
    if (bits) pixels[at] = (255 << 24) | (((pixels[at] >> 2) & 0x3f3f3f) + 3 * ((TINTS[bits] >> 2) & 0x3f3f3f));
  }
  if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height });
  canvas.getContext("2d").putImageData(image, 0, 0);
  return canvas;
}
