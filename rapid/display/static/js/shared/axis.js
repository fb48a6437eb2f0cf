// Axes with round ticks.

const MINUTE_MS = 60_000;
const TIME_STEPS_MS = [0.25, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720].map((minutes) => minutes * MINUTE_MS);

/**
 * Return the multiples of a step within a range.
 * @param {number} low
 * @param {number} high
 * @param {number} step
 */
function multiples(low, high, step) {
  const first = Math.ceil(low / step - 1e-9);
  return Array.from({ length: Math.max(Math.floor(high / step + 1e-9) - first + 1, 0) }, (_, n) => (first + n) * step);
}

/**
 * Return ticks at 1, 2 or 5 times a power of ten, and the decimals that they need. There are at least two.
 * @param {number} low
 * @param {number} high
 * @param {number} maxTicks
 */
export function valueTicks(low, high, maxTicks) {
  const power = 10 ** Math.floor(Math.log10(high - low));
  const steps = [0.1, 0.2, 0.5, 1, 2, 5].map((factor) => factor * power);
  const usable = steps.filter((step) => multiples(low, high, step).length >= 2);
  const step = usable.find((candidate) => multiples(low, high, candidate).length <= maxTicks) ?? usable.at(-1) ?? power;
  return { ticks: multiples(low, high, step), decimals: Math.max(0, -Math.floor(Math.log10(step) + 1e-9)) };
}

/**
 * Return ticks at round times [ms], and whether their labels need seconds.
 * @param {number} begin
 * @param {number} end
 * @param {number} maxTicks
 */
export function timeTicks(begin, end, maxTicks) {
  const step = TIME_STEPS_MS.find((candidate) => (end - begin) / candidate <= maxTicks) ?? (end - begin) / maxTicks;
  return { ticks: multiples(begin, end, step), needsSeconds: step < MINUTE_MS };
}
