// An image of the sky is called corrected only if it has a flat.

import { getJSON, setText } from "../shared/dom.js";

/** @import { ExposureRow } from "../shared/types.js" */

/**
 * @typedef {object} ExposureView
 * @property {ExposureRow} row
 * @property {{applied_calibs?: string[]}} info
 * @property {{detector: number, state: string}[]} detectors
 */

/**
 * Whether an exposure of the sky has been processed without a flat. A mosaic is represented by one of its CCDs.
 * @param {ExposureView} view
 */
async function lacksFlat({ row, info, detectors }) {
  const finished = detectors.find(({ state }) => state === "finished");
  if (!finished || !row.is_sky || info.applied_calibs?.includes("flat")) return false;

  /** @type {{results: {pipeline: string, provenance: {calibs: Record<string, string>}}[]}} */
  const { results } = await getJSON(`/api/exposures/${row.exposure_id}/detectors/${finished.detector}`);
  return results.some(({ pipeline, provenance }) => pipeline === row.pipeline && !provenance.calibs.flat);
}

/**
 * Return a function that labels the button of the corrected image for an exposure.
 * @param {HTMLElement} button
 */
export function mountFlatLabel(button) {
  const { textContent: label, title } = button;
  let shownKey = "";

  return async (/** @type {?ExposureView} */ view) => {
    const key = `${view?.row.exposure_id} ${view?.row.version}`;
    if (!view?.row.version || key === shownKey) return;
    shownKey = key;

    // The page itself reports an outage of the display.
    const isUnflattened = await lacksFlat(view).catch(() => false);
    if (key !== shownKey) return;
    setText(button, isUnflattened ? "no flat" : label);
    button.title = isUnflattened ? "No flat was applied, so vignetting and the amplifiers' gains remain" : title;
  };
}
