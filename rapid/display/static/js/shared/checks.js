// A site's requirement can limit any metric. It names a metric of the CCDs with or without its median.

const STATISTICS = ["max", "min", "total", "mean", "p90", "p10", "scatter"];

/**
 * Return the entry for the first of some metrics that has a limit.
 * @template T
 * @param {Record<string, T>} checks By the name of their requirement.
 * @param {string[]} keys The names of the metrics in a summary.
 * @returns {T | undefined}
 */
export const findMetricCheck = (checks, keys) =>
  keys.map((key) => checks[key] ?? checks[key.replace(/_median$/, "")]).find(Boolean);

/**
 * Return the name of another statistic than the median that a limit grades, such as the maximum over the CCDs.
 * @param {{checks: Record<string, unknown>}[]} rows
 * @param {string[]} keys The names of a metric in a summary.
 */
export function findGradedStatistic(rows, keys) {
  const names = keys.flatMap((key) => STATISTICS.map((word) => `${key.replace(/_median$/, "")}_${word}`));
  if (rows.some((row) => findMetricCheck(row.checks, keys))) return undefined;
  return names.find((name) => rows.some((row) => name in row.checks));
}
