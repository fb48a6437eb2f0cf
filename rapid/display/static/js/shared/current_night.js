// The night of the newest image, which changes while a page stays open.

import { boot } from "./dom.js";
import { dayObsOf } from "./exposure_ids.js";

/** @type {?number} */
let reportedDayObs = null;

/**
 * Update the current night from the newest image that an event reports, if it reports one.
 * @param {?{exposure_id: number}} [lastImage]
 */
export function updateCurrentNight(lastImage) {
  if (lastImage) reportedDayObs = dayObsOf(lastImage.exposure_id);
}

/**
 * Return the observing day of the current night, or null if there is no image yet.
 * @returns {?number}
 */
export function getCurrentNight() {
  return reportedDayObs ?? boot().day_obs;
}
