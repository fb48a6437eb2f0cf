// The overview at the top of a request's details: its main numbers, and a bar chart that compares its exposures.

import { el } from "../shared/dom.js";
import { dayObsOf } from "../shared/exposure_ids.js";
import { makeExposureName } from "../shared/exposure_names.js";
import { number } from "../shared/format.js";
import { quantityOf } from "../shared/quantities.js";
import { formatSize } from "../shared/sizes.js";
import { makeBars } from "./bars.js";
import { makeCard } from "./cards.js";

/** @import { Camera } from "../shared/types.js" */
/**
 * @typedef {object} Answer
 * @property {?Record<string, number | string | null>} focus
 * @property {{note: string}} [focus_surface]
 * @property {{exposure_id: number, n_finished: number, n_expected: number, metrics: Record<string, unknown>}[]} exposures
 */

const CHARTED_METRICS = ["psf_fwhm_arcsec_median", "mean_e_median", "read_noise_median_electron_median"];
const MAX_BARS = 30;

/** @param {NonNullable<Answer["focus"]>} focus */
function makeFocusCards(focus) {
  const position = focus.focuser_unit
    ? `${number(focus.best_focus_position, 0)} ${focus.focuser_unit}`
    : `${number(focus.best_focus_mm, 3)} ± ${number(focus.best_focus_error_mm, 3)} mm`;
  const hasFwhm = typeof focus.best_fwhm_arcsec === "number";
  return [
    makeCard("Best focus", position),
    hasFwhm && makeCard("Best FWHM", formatSize(Number(focus.best_fwhm_arcsec))),
  ];
}

/**
 * @param {Answer["exposures"]} exposures
 * @param {Camera} camera
 */
function makeChart(exposures, camera) {
  const key = CHARTED_METRICS.find((name) => exposures.some(({ metrics }) => typeof metrics[name] === "number"));
  if (!key || exposures.length > MAX_BARS) return null;
  const names = exposures.map(({ exposure_id: id }) => makeExposureName(id, dayObsOf(id)));
  const values = exposures.map(({ metrics }) => metrics[key]);
  return makeBars(names, values, quantityOf(key, camera), "exposure");
}

/**
 * @param {Answer} answer
 * @param {Camera} camera
 */
export function makeRequestResult({ focus, focus_surface: surface, exposures }, camera) {
  if (!exposures.length) return null;
  const nFinished = exposures.reduce((sum, exposure) => sum + exposure.n_finished, 0);
  const nExpected = exposures.reduce((sum, exposure) => sum + exposure.n_expected, 0);
  const cards = [
    ...(focus ? makeFocusCards(focus) : []),
    makeCard("Exposures", new Set(exposures.map((exposure) => exposure.exposure_id)).size),
    makeCard("CCDs processed", `${nFinished} of ${nExpected}`, "", nFinished < nExpected ? "warn" : null),
  ].filter(Boolean);
  const tilt = surface ? [el("p", {}, surface.note)] : [];
  return el("div", { class: "span" }, el("div", { class: "counts" }, cards), tilt, makeChart(exposures, camera));
}
