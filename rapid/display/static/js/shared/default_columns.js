// The columns that a night's table shows at first: the reason early, and nothing that is empty or never varies.

import { findGradedStatistic } from "./checks.js";
import { seq } from "./format.js";

/** @import { Camera, ExposureRow } from "./types.js" */
/** @typedef {ExposureRow & Record<string, unknown>} Row */

export const PHONE_PX = 680;
const SETUP = ["physical_filter", "object_name", "exposure_time_s"];
const N_METRICS_BEFORE_OBJECT = 3;

/**
 * @param {Row[]} rows
 * @param {string} key
 */
const valuesOf = (rows, key) => [...new Set(rows.map((row) => row[key]).filter((value) => (value ?? "") !== ""))];

/**
 * The exposures whose setup matters: those of the sky, if there are any.
 * @param {Row[]} rows
 */
const mainRows = (rows) => (rows.some((row) => row.is_sky) ? rows.filter((row) => row.is_sky) : rows);

/**
 * @param {Camera} camera
 * @param {Row[]} rows
 * @returns {string[]}
 */
export function chooseColumns(camera, rows) {
  const isPhone = innerWidth <= PHONE_PX;
  const isNumbered = rows.every((row) => row.name === seq(row.seq_num));
  /** @param {string} key */
  const ifVarying = (key) => (valuesOf(SETUP.includes(key) ? mainRows(rows) : rows, key).length > 1 ? [key] : []);
  /** @param {string} key */
  const ifUsed = (key) => (valuesOf(rows, key).length ? [key] : []);
  const measured = camera.columns
    .map((key) => findGradedStatistic(rows, [key]) ?? key)
    .filter((key) => rows.some((row) => typeof row.metrics[key] === "number"));
  const ofCalibrations = measured.filter((key) => camera.tiles.calibration.some(({ keys }) => keys.includes(key)));
  const ofSpectra = measured.filter((key) => key.startsWith("spectrum_"));
  const ofSky = [...new Set([...ofSpectra, ...measured])].filter((key) => !ofCalibrations.includes(key));
  const reason = rows.some((row) => row.headline.reason) ? ["reason"] : [];
  const setup = [...ifVarying("image_type"), ...ifVarying("physical_filter")];
  return [
    isNumbered ? "seq_num" : "name",
    "verdict",
    // On a phone, the time stands below the name.
    ...(isPhone ? [...reason, ...setup] : ["begin", ...setup, ...reason]),
    ...ofSky.slice(0, N_METRICS_BEFORE_OBJECT),
    ...ifVarying("object_name"),
    ...(camera.image_viewer ? ["viewer"] : []),
    ...ofSky.slice(N_METRICS_BEFORE_OBJECT),
    ...(rows.some((row) => row.is_sky) ? [] : ofCalibrations),
    ...(rows.some(
      (row) => row.state !== "complete" || row.n_excluded || row.n_excluded_amps || row.n_later || row.rows_note,
    )
      ? ["state"]
      : []),
    ...["flag", "observed"].flatMap(ifUsed),
    ...ifVarying("exposure_time_s"),
    ...ifUsed("airmass"),
    ...(isNumbered ? ifUsed("file_name") : []),
  ];
}

/**
 * Return what all exposures have in common, and therefore has no column, such as "all g · M31 · 30 s".
 * @param {Row[]} rows
 */
export function describeCommonSetup(rows) {
  const main = mainRows(rows);
  const common = SETUP.flatMap((key) => {
    const [value, ...others] = valuesOf(main, key);
    if (value === undefined || others.length) return [];
    return [typeof value === "number" ? `${Number(value.toPrecision(4))} s` : value];
  });
  const subject = main.length < rows.length ? `· ${main.length} on the sky` : "all";
  return common.length ? `${subject}: ${common.join(" · ")}` : "";
}
