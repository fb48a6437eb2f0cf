// The night of the newest image, which changes while a page stays open.

import { boot } from "./dom.js";

const EXPOSURES_PER_NIGHT = 100_000;

/** @type {?number} */
let reportedDayObs = null;

/**
 * Update the current night from the newest image that an event reports, if it reports one.
 * @param {?{exposure_id: number}} [lastImage]
 */
export function updateCurrentNight(lastImage) {
  if (lastImage) reportedDayObs = Math.floor(lastImage.exposure_id / EXPOSURES_PER_NIGHT);
}

/**
 * Return the observing day of the current night, or null if there is no image yet.
 * @returns {?number}
 */
export function getCurrentNight() {
  return reportedDayObs ?? boot().day_obs;
}
