// The names of exposures, for widgets that know only an id.

import { seqNumOf } from "./exposure_ids.js";
import { seq } from "./format.js";

/** @type {Map<number, string>} */
const names = new Map();

/** @param {{exposure_id: number, short_name: string}} row */
export function learnName(row) {
  names.set(row.exposure_id, row.short_name);
}

/**
 * Return the short name of an exposure that the page has seen, and otherwise its sequence number.
 * @param {number} exposureId
 */
export const nameOf = (exposureId) => names.get(exposureId) || seq(seqNumOf(exposureId));
