// The columns of a night's table: first facts of the exposure, then all metrics.

import { clock, DASH, excludedWords, localClock, number, seq, stateWord, taiMs } from "./format.js";
import { isPercent, shownNumber, shownUnit } from "./percent.js";

const plain = (key, title, { unit = "", decimals = null, value = (row) => row[key], text = null, found = null, rank = null, description = "" } = {}) => ({
  found, rank, key, title, description, unit, isNumber: decimals !== null, isMetric: false, value, text: text ?? ((found) => (decimals === null ? (found ?? DASH) : number(found, decimals))),
});

const utcOf = ({ begin }) => (begin ? new Date(taiMs(begin)).toISOString() : null);

const GRADE_ORDER = ["good", "usable", "bad"];
const wordOf = ({ grade, qualifier }) => (qualifier ? `${grade} (${qualifier})` : grade);

const FACTS = [
  plain("seq_num", "Seq", { description: "Sequence number of the exposure within the night.", decimals: 0, text: (value) => seq(value) }),
  plain("name", "Exposure", { description: "The name of the exposure: its sequence number, or its file." }),
  plain("begin", "UTC", { description: "Start of the exposure.", found: utcOf, text: (value, row) => (row.is_undated ? "no start time" : clock(taiMs(value))) }),
  plain("local_time", "Local time", { description: "Start of the exposure, in this computer's time zone.", value: utcOf, found: (row) => localClock(taiMs(row.begin)), text: (value) => localClock(Date.parse(value)) }),
  plain("image_type", "Type"),
];

const OUTCOMES = [
  plain("verdict", "Verdict", { rank: (row) => GRADE_ORDER.indexOf(row.headline.mark), value: (row) => wordOf(row.headline).toLowerCase(), text: (value, row) => wordOf(row.headline) }),
  plain("reason", "Reason", { value: (row) => row.headline.reason || null }),
  plain("state", "Processing", { found: (row) => `${row.state} ${stateWord(row)}`, text: (value, row) => [row.state === "complete" ? stateWord(row) : `${stateWord(row)} ${row.n_finished}/${row.n_expected}`, excludedWords(row)].filter(Boolean).join(", ") }),
  plain("flag", "Observer flag", { description: "Set in the night log: questionable or junk." }),
  plain("observed", "Observer override", { description: "A grade that an observer has set in place of the computed one." }),
  plain("n_finished", "CCDs processed", { decimals: 0 }),
  plain("n_failed", "CCDs failed", { decimals: 0 }),
  plain("n_excluded", "CCDs excluded", { decimals: 0 }),
  plain("n_later", "CCDs in backlog", { decimals: 0 }),
  plain("n_excluded_amps", "Excluded amplifiers", { decimals: 0 }),
  plain("pipeline", "Pipeline"),
  plain("version", "Summary version", { decimals: 0, text: (value) => (value ? String(value) : DASH) }),
  plain("took_s", "Processing time", { description: "Time from the arrival of the first raw to the verdict.", unit: "s", decimals: 1 }),
];

/** The columns of a file for one of the table: `begin` is TAI there, as everywhere in the data, so what the page shows stands beside it. */
export function inFile(column) {
  // As in the API's file, `verdict` is the computed grade, and `grade` is the one that counts.
  if (column.key === "verdict") return [{ key: "verdict", value: (row) => (row.computed ?? row.headline).mark }, { key: "grade", value: (row) => row.headline.mark }];
  return column.key === "begin" ? [column, { key: "begin_utc", value: utcOf }] : [column];
}

/** Columns that a file has even if the table does not show them, at its end: scripts read them by name. */
export const ALSO_IN_FILE = ["seq_num", "begin", "image_type", "physical_filter", "object_name", "reason", "state", "flag", "observed", "exposure_time_s", "airmass", "took_s", "file_name", "psf_fwhm_arcsec_median", "psf_e_median", "n_stars_median", "sky_level_e_median", "mean_e_median", "read_noise_median_electron_median"];

export function columnsOf(rows, quantity, camera = {}) {
  const keys = new Set();
  for (const row of rows) for (const key of Object.keys(row.metrics)) keys.add(key);
  const metrics = [...keys].sort().map((key) => {
    const known = quantity(key);
    return {
      key, title: known.title, description: known.description, unit: shownUnit(known), isNumber: true, isMetric: true,
      value: (row) => row.metrics[key] ?? null, text: (value) => shownNumber(value, known),
      found: isPercent(known) ? (row) => (typeof row.metrics[key] === "number" ? 100 * row.metrics[key] : null) : null,
    };
  });
  const viewer = camera.image_viewer ? [plain("viewer", "Viewer", { value: () => null })] : [];
  const declared = Object.entries(camera.exposure_columns ?? {}).map(([key, column]) => plain(key, column.title, column));
  return [FACTS[0], ...viewer, ...FACTS.slice(1), ...declared, ...OUTCOMES, ...metrics];
}
