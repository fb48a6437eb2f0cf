// What the stars say about the focus: its present state first, and then the night's periods of defocus.

import { el } from "../shared/dom.js";
import { number } from "../shared/format.js";

/** @import { ExposureRow } from "../shared/types.js" */

/** @param {ExposureRow} row */
const link = (row) => el("a", { href: `/exposure/${row.exposure_id}` }, row.short_name);

/**
 * @param {ExposureRow} row The newest exposure with a verdict.
 * @param {boolean} isAffected Whether it belongs to a period of defocus.
 */
function describeState(row, isAffected) {
  const { reason, advice, also } = row.current.headline;
  const isPast = row.current.is_outdated || row.current.currency !== "current";
  if (isAffected) {
    const title = isPast ? "The last exposure was not sharp" : "Not sharp";
    return [el("b", {}, title), " (", link(row), "). ", [reason, advice, ...also].join(" ")];
  }
  const width = row.checks.image_quality;
  if (width?.judgement !== "good") return ["The focus cannot be told from ", link(row), "."];
  if (width.is_wide) return ["The stars of ", link(row), " are wider than usual, although within your limit."];
  return [el("b", {}, isPast ? "In focus at the last exposure" : "In focus"), " (", link(row), ")."];
}

/** @param {ExposureRow} row */
function describeOffset(row) {
  const { star_focus_offset_um: offset, star_focus_offset_error_um: error } = row.metrics;
  if (typeof offset !== "number") return [];
  const size = number(offset, 0) + (typeof error === "number" ? ` ± ${number(error, 0)}` : "");
  return ["In ", link(row), `, the focus was ${size} µm from the best one.`];
}

/**
 * @param {string} title
 * @param {ExposureRow[]} rows Newest first.
 */
function describePeriod(title, rows) {
  const first = rows.length > 1 ? [link(rows[rows.length - 1]), " to "] : [];
  return [`${title} affected `, ...first, link(rows[0]), ". ", ...describeOffset(rows[0])];
}

/**
 * Return the items of the list.
 * @param {ExposureRow[]} rows The exposures of the sky, newest first.
 * @param {{cause: string, text: string, exposures: number[]}[]} chapters
 */
export function listFocusState(rows, chapters) {
  const newest = rows.find((row) => row.version);
  if (!newest) return [];

  const periods = chapters
    .filter(({ cause }) => cause.includes("focus"))
    .map(({ text, exposures }) => ({ text, affected: rows.filter((row) => exposures.includes(row.exposure_id)) }))
    .filter(({ affected }) => affected.length)
    .reverse();
  const lastRows = periods.map(({ affected }) => affected[0]);
  const measured = rows.find((row) => typeof row.metrics.star_focus_offset_um === "number");

  const lines = [describeState(newest, lastRows.includes(newest))];
  if (measured && !lastRows.includes(measured)) lines.push(describeOffset(measured));
  lines.push(...periods.map(({ text, affected }) => describePeriod(text, affected)));
  return lines.map((line) => el("li", {}, line));
}
