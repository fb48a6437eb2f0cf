// IRAF's zscale: display limits from a line fitted to the sorted pixel values, with the defaults of astropy and DS9.

const N_SAMPLES = 1000;
const CONTRAST = 0.25;
const REJECTION_SIGMA = 2.5;
const MAX_ITERATIONS = 5;
const MIN_PIXELS = 5;

/** @param {number[]} values */
const mean = (values) => values.reduce((sum, value) => sum + value, 0) / values.length;

/**
 * Fit a line to some of the samples against their index.
 * @param {number[]} samples
 * @param {number[]} indices
 */
function fitLine(samples, indices) {
  const [x, y] = [mean(indices), mean(indices.map((index) => samples[index]))];
  const slope =
    mean(indices.map((index) => (index - x) * (samples[index] - y))) / mean(indices.map((index) => (index - x) ** 2));
  return { slope, residuals: samples.map((value, index) => value - y - slope * (index - x)) };
}

/**
 * Return the lower and upper limit.
 * @param {ArrayLike<number>} sorted Finite values in ascending order; at least one.
 * @returns {[number, number]}
 */
export function zscale(sorted) {
  const n = Math.min(sorted.length, N_SAMPLES);
  const samples = Array.from({ length: n }, (_, index) => sorted[Math.floor(((index + 0.5) * sorted.length) / n)]);
  const minPixels = Math.max(MIN_PIXELS, n >> 1);
  const grow = Math.max(1, Math.floor(0.01 * n));
  let good = [...samples.keys()];
  let slope = 0;
  for (let iteration = 0, nBefore = n + 1; iteration < MAX_ITERATIONS; iteration += 1) {
    if (good.length >= nBefore || good.length < minPixels) break;
    const line = fitLine(samples, good);
    const limit = REJECTION_SIGMA * Math.sqrt(mean(good.map((index) => line.residuals[index] ** 2)));
    const kept = new Set(good.filter((index) => Math.abs(line.residuals[index]) <= limit));
    const neighbours = Array.from({ length: grow }, (_, offset) => offset - (grow >> 1));
    nBefore = good.length;
    good = good.filter((index) => neighbours.every((offset) => kept.has(Math.min(Math.max(index + offset, 0), n - 1))));
    slope = line.slope / CONTRAST;
  }
  const [min, max] = [samples[0], samples[n - 1]];
  if (good.length < minPixels) return [min, max];
  const centre = (n - 1) >> 1;
  const median = (samples[centre] + samples[n >> 1]) / 2;
  return [Math.max(min, median - (centre - 1) * slope), Math.min(max, median + (n - centre) * slope)];
}
