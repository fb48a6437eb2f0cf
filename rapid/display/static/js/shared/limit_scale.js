// Anchor the colours of a map at the limit of its quantity, and give limits in the unit of what is shown.

import { firstOf } from "./format.js";

/** @import { ExposureRow } from "./types.js" */

/** @type {Record<string, string>} The requirement that limits a metric of the CCDs. A site's own has the metric's name. */
const REQUIREMENTS = {
  psf_fwhm_arcsec: "image_quality",
  psf_fwhm_zenith_arcsec: "image_quality",
  psf_e: "ellipticity",
  transparency: "transparency",
  sky_level_e: "sky",
};

/** The checks that have another unit than their metric: the FWHM at the zenith, and multiples of a dark sky. */
const CONVERTED = new Set(["image_quality", "sky"]);

/**
 * Return the limit of a metric in an exposure, in the metric's own unit; 0 if it has none.
 * @param {?ExposureRow | undefined} row
 * @param {string} key
 * @returns {number}
 */
export function findLimit(row, key) {
  const requirement = REQUIREMENTS[key] ?? key;
  const check = row?.checks[requirement];
  if (!row || !check) return 0;
  if (!CONVERTED.has(requirement)) return check.limit;

  const median = firstOf(row.metrics, [`${key}_median`]);
  return median && check.value ? (check.limit * median) / check.value : 0;
}

/**
 * Convert a FWHM at the zenith, such as a limit, to the airmass and the filter of an exposure.
 * @param {number} zenithFwhm
 * @param {ExposureRow} row
 */
export function toDelivered(zenithFwhm, row) {
  const limit = findLimit(row, "psf_fwhm_arcsec");
  return limit ? (zenithFwhm * limit) / row.checks.image_quality.limit : zenithFwhm;
}
