// A verdict's actions are shown only while they should be carried out.

import { isAdviceCurrent } from "../widgets/imageage.js";

/** @import { ExposureRow, Headline } from "./types.js" */

/**
 * Whether an exposure's advice is history. Until it has a summary, the advice may be about the system itself.
 * @param {?ExposureRow} row
 */
export const isOutdated = (row) => Boolean(row?.version) && !isAdviceCurrent(row);

/**
 * Return an exposure's headline, without its actions if they are outdated.
 * @param {ExposureRow} row
 * @returns {Headline}
 */
export function currentHeadline(row) {
  const { headline } = row;
  if (!isOutdated(row)) return headline;

  /** @param {string} line */
  const dropAction = (line) => {
    const action = headline.further_advice.find((advice) => line.endsWith(advice)) ?? "";
    return line.slice(0, line.length - action.length).trim();
  };
  return { ...headline, advice: "", also: headline.also.map(dropAction) };
}
