// A site's requirement can limit any metric. It names a metric of the CCDs with or without its median.

/**
 * Return the entry for the first of some metrics that has a limit.
 * @template T
 * @param {Record<string, T>} checks By the name of their requirement.
 * @param {string[]} keys The names of the metrics in a summary.
 * @returns {T | undefined}
 */
export const findMetricCheck = (checks, keys) =>
  keys.map((key) => checks[key] ?? checks[key.replace(/_median$/, "")]).find(Boolean);
