// The names of exposures. The server gives and reads them, so that pages and commands agree.

import { el, getJSON, setText } from "./dom.js";
import { dayObsOf, seqNumOf } from "./exposure_ids.js";
import { makeFieldError } from "./form_errors.js";
import { day, seq } from "./format.js";

/** The number of ids that fit into one address. */
const N_IDS_PER_REQUEST = 150;

/** @type {Map<number, string>} An empty name has been asked for. */
const names = new Map();
/** @type {number[]} */
const unasked = [];

/** @param {{exposure_id: number, short_name: string}} row */
export function learnName(row) {
  names.set(row.exposure_id, row.short_name);
}

/**
 * Return the short name of an exposure that the page has seen, and otherwise its sequence number.
 * @param {number} exposureId
 */
export const nameOf = (exposureId) => names.get(exposureId) || seq(seqNumOf(exposureId));

async function askForNames() {
  while (unasked.length) {
    const ids = unasked.splice(0, N_IDS_PER_REQUEST);
    const found = await getJSON(`/api/exposure-names?ids=${ids.join("&ids=")}`).catch(() => ({}));
    for (const id of ids) {
      if (found[id]) names.set(id, found[id]);
      else names.delete(id); // The next drawing asks again.
      for (const label of document.querySelectorAll(`[data-name-of="${id}"]`)) setText(label, nameOf(id));
    }
  }
}

/** @param {number} exposureId */
function askForName(exposureId) {
  if (names.has(exposureId)) return;
  names.set(exposureId, "");
  if (unasked.push(exposureId) === 1) queueMicrotask(askForNames);
}

/** @type {(exposureId: number, shownNight: ?number) => string} */
const formatOtherNight = (exposureId, shownNight) =>
  dayObsOf(exposureId) === shownNight ? "" : `${day(dayObsOf(exposureId))}/`;

/**
 * Return the name of an exposure as a text, for a label that is drawn again and again. See `makeExposureName`.
 * @param {number} exposureId
 * @param {?number} shownNight
 */
export function formatExposureName(exposureId, shownNight) {
  askForName(exposureId);
  return formatOtherNight(exposureId, shownNight) + nameOf(exposureId);
}

/**
 * Return an element with the name of an exposure, which is filled in when the server has given it.
 * @param {number} exposureId
 * @param {?number} shownNight An exposure of any other night has its date in front, as the commands take it.
 */
export function makeExposureName(exposureId, shownNight = null) {
  askForName(exposureId);
  const night = formatOtherNight(exposureId, shownNight);
  const name = el("span", { "data-name-of": exposureId }, nameOf(exposureId));
  return el("span", { class: "exposure-name", title: `Exposure ${exposureId}` }, night, name);
}

/** @type {(exposureId: number, shownNight?: ?number) => HTMLElement} */
export const makeExposureLink = (exposureId, shownNight = null) =>
  el("a", { href: `/exposure/${exposureId}` }, makeExposureName(exposureId, shownNight));

/**
 * Return the exposures that a user has named by files, times, numbers, ids or ranges. An error names the field.
 * @param {string} text
 * @param {?number} dayObs The night of times and numbers.
 * @param {string} field
 * @returns {Promise<{items: (number | string)[], exposure_ids: number[]}>}
 */
export async function findExposures(text, dayObs, field) {
  if (!text.trim()) return { items: [], exposure_ids: [] };
  const query = new URLSearchParams({ text, ...(dayObs ? { day_obs: String(dayObs) } : {}) });
  const found = await getJSON(`/api/exposure-names/find?${query}`);
  if (found.problem) throw makeFieldError(field, found.problem);
  return found;
}
