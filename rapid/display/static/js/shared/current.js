// The server makes each exposure's current verdict. Pages show it as it is.

/** @import { ExposureRow } from "./types.js" */

/**
 * Return a row for a widget that shows `headline`. The headline of the computed verdict becomes `computed`.
 * @param {ExposureRow} row
 */
export const asShown = (row) => ({ ...row, computed: row.headline, headline: row.current.headline });

/**
 * Whether an action of an exposure must not be carried out.
 * @param {?ExposureRow} row
 * @param {string} text Its sentence.
 */
export const isPast = (row, text) =>
  Boolean(row?.current.is_outdated || row?.current.actions.some((one) => one.text === text && one.state !== "open"));
