// The server makes each exposure's current verdict. Pages show it as it is.

/** @import { ExposureRow } from "./types.js" */

/**
 * Return a row for a widget that shows `headline`. The headline of the computed verdict becomes `computed`.
 * @param {ExposureRow} row
 */
export const asShown = (row) => ({ ...row, computed: row.headline, headline: row.current.headline });

/**
 * Whether the advice of a cause must not be carried out: it is acknowledged, outdated, or replaced by another action.
 * @param {?ExposureRow} row
 * @param {{kind: string, variant: string}} cause
 */
export const isPast = (row, { kind, variant }) =>
  Boolean(row?.current.is_outdated || row?.current.past_causes.includes(`${kind}.${variant}`));
