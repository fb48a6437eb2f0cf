// Exposures whose measurements were imported from a table. They have no pixels, and often no numbers for single CCDs.

/** @param {?{pipeline: string} | undefined} row */
export const isImported = (row) => row?.pipeline === "imported";

/**
 * Tell the style sheets which panels an exposure cannot fill.
 * @param {?{row: {pipeline: string}, detectors: {metrics: object}[]}} exposure
 */
export function markImported(exposure) {
  const hasCcds = exposure?.detectors.some(({ metrics }) => Object.keys(metrics).length);
  if (isImported(exposure?.row)) document.body.dataset.imported = hasCcds ? "ccds" : "visit";
  else delete document.body.dataset.imported;
}
