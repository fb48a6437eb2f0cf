// The columns of a night's table: first facts of the exposure, then all metrics.

import { clock, DASH, excludedWords, number, seq, stateWord, taiMs } from "./format.js";

const plain = (key, title, { unit = "", decimals = null, value = (row) => row[key], text = null, found = null, description = "" } = {}) => ({
  found, key, title, description, unit, isNumber: decimals !== null, isMetric: false, value, text: text ?? ((found) => (decimals === null ? (found ?? DASH) : number(found, decimals))),
});

const utcOf = ({ begin }) => (begin ? new Date(taiMs(begin)).toISOString() : null);

const wordOf = ({ grade, qualifier }) => (qualifier ? `${grade} (${qualifier})` : grade);

const FACTS = [
  plain("seq_num", "Seq", { description: "Sequence number of the exposure within the night.", decimals: 0, text: (value) => seq(value) }),
  plain("begin", "UTC", { description: "Start of the exposure.", found: utcOf, text: (value, row) => (row.is_undated ? "no start time" : clock(taiMs(value))) }),
  plain("image_type", "Type"),
  plain("physical_filter", "Filter"),
  plain("object_name", "Object"),
  plain("program", "Program"),
  plain("file_name", "File"),
  plain("exposure_time_s", "Exposure", { unit: "s", decimals: 1 }),
  plain("airmass", "Airmass", { decimals: 2 }),
  plain("azimuth_deg", "Azimuth", { unit: "°", decimals: 1 }),
  plain("elevation_deg", "Elevation", { unit: "°", decimals: 1 }),
  plain("verdict", "Verdict", { value: (row) => wordOf(row.headline).toLowerCase(), text: (value, row) => wordOf(row.headline) }),
  plain("reason", "Reason", { value: (row) => row.headline.reason || null }),
  plain("state", "Processing", { found: (row) => `${row.state} ${stateWord(row)}`, text: (value, row) => [row.state === "complete" ? stateWord(row) : `${stateWord(row)} ${row.n_finished}/${row.n_expected}`, excludedWords(row)].filter(Boolean).join(", ") }),
  plain("flag", "Observer flag", { description: "Set in the night log: questionable or junk." }), // from the night log, like the next one; the page adds them to the rows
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

const FACTS_AT_FIRST = ["seq_num", "verdict", "begin", "image_type", "physical_filter", "object_name"];
const FACTS_AFTER_METRICS = ["reason", "state", "flag", "observed", "exposure_time_s", "airmass", "took_s", "file_name"];

/** The columns of a file for one of the table: `begin` is TAI there, as everywhere in the data, so what the page shows stands beside it. */
export const inFile = (column) => (column.key === "begin" ? [column, { key: "begin_utc", value: utcOf }] : [column]);

/** Columns that a file has even if the table does not show them, at its end: scripts read them by name. */
export const ALSO_IN_FILE = ["psf_fwhm_arcsec_median", "psf_e_median", "n_stars_median", "sky_level_e_median", "mean_e_median", "read_noise_median_electron_median"];

/** The default columns of a table. */
export function chosenAtFirst(camera, hasSingleFiles = false) {
  if (hasSingleFiles) {
    const keys = chosenAtFirst(camera).filter((key) => key !== "file_name");
    keys.splice(innerWidth <= 680 ? 2 : 1, 0, "file_name");
    return keys;
  }
  // A phone has room for few columns, so the measured numbers come first.
  if (innerWidth <= 680) return [...FACTS_AT_FIRST.slice(0, 2), ...camera.columns, ...FACTS_AT_FIRST.slice(2), ...FACTS_AFTER_METRICS];
  const ofCalibrations = camera.columns.filter((key) => camera.tiles.calibration.some(({ keys }) => keys.includes(key)));
  const ofSky = camera.columns.filter((key) => !ofCalibrations.includes(key));
  const [reason, ...rest] = FACTS_AFTER_METRICS;
  return [...FACTS_AT_FIRST, ...(camera.image_viewer ? ["viewer"] : []), ...ofSky, reason, ...ofCalibrations, ...rest];
}

export function columnsOf(rows, quantity, camera = {}) {
  const keys = new Set();
  for (const row of rows) for (const key of Object.keys(row.metrics)) keys.add(key);
  const metrics = [...keys].sort().map((key) => {
    const known = quantity(key);
    return {
      key, title: known.title, description: known.description, unit: known.unit, isNumber: true, isMetric: true,
      value: (row) => row.metrics[key] ?? null, text: (value) => number(value, known.decimals),
    };
  });
  const viewer = camera.image_viewer ? [plain("viewer", "Viewer", { value: () => null })] : [];
  return [FACTS[0], ...viewer, ...FACTS.slice(1), ...metrics];
}
