// The page Baselines: what the verdict has learned, and the fields and nights that it has been told to forget.

import { change, showWho } from "../shared/access.js";
import { el, getJSON } from "../shared/dom.js";
import { makeExposureLink } from "../shared/exposure_names.js";
import { find } from "../shared/find.js";
import { day, number } from "../shared/format.js";
import { startLive } from "../shared/live.js";
import { namePerson } from "../shared/people.js";
import { redraw } from "../shared/redraw.js";
import { formatMinute } from "../shared/simulated_clock.js";
import { askForChange } from "../widgets/change_dialog.js";

/**
 * The models of `rapid.stores.results.learned_models`.
 * @typedef {{physical_filter: string, readout_mode: string}} Setup
 * @typedef {Setup & {pipeline: string, fwhm: ?number, fwhm_unit: string, ellipticity: ?number,
 *   clear_dimming_mag: ?number, faulty_amplifiers: string[], n_exposures: number, n_nights: number, is_pooled: boolean,
 *   fwhm_by_night: Record<number, number>}} Configuration
 * @typedef {Setup & {reference: number, target: ?string, n_exposures: number, last_day_obs: number,
 *   clear_dimming_mag: ?number, n_clear: number}} Field
 * @typedef {{day_obs: number, n_exposures: number, n_ignored: number}} Night
 * @typedef {{id: number, subject: string, n_exposures: number, reason: string, author: string, created_at: string,
 *   ended_by: ?string, ended_at: ?string}} Forgetting
 */

const search = /** @type {HTMLInputElement} */ (find("#target"));

/** @type {(n: number, noun: string) => string} */
const count = (n, noun) => `${n} ${noun}${n === 1 ? "" : "s"}`;
/** @param {Setup} setup */
const nameSetup = (setup) => `${setup.physical_filter || "no filter"} ${setup.readout_mode}`.trim();
/** @type {(fwhm: ?number, unit: string) => string} */
const formatFwhm = (fwhm, unit) => (fwhm === null ? "—" : `${number(fwhm, 2)}${unit === "px" ? " px" : "″"}`);
/** @param {?number} mag */
const formatDimming = (mag) => (mag === null ? "—" : `${number(mag, 2)} mag`);
/** @type {(name: string, time: string) => string} */
const formatAuthor = (name, time) => `${namePerson(name)}, ${formatMinute(Date.parse(time))} UTC`;

/**
 * @param {string} selector
 * @param {string[]} headings
 * @param {(string | Node)[][]} rows
 * @param {string} ifEmpty
 */
function showTable(selector, headings, rows, ifEmpty) {
  /** @param {string | Node} cell */
  const makeCell = (cell) => el("td", { title: typeof cell === "string" ? cell : null }, cell);
  const head = headings.map((heading) => el("th", { scope: "col" }, heading));
  const body = rows.map((cells) => el("tr", {}, cells.map(makeCell)));
  redraw(
    find(selector),
    rows.length ? el("thead", {}, el("tr", {}, head)) : "",
    el("tbody", {}, rows.length ? body : el("tr", {}, el("td", { class: "dim no-rows" }, ifEmpty))),
  );
}

/**
 * @param {string} subject
 * @param {{field: string} | {night: number}} selection
 */
function makeForgetButton(subject, selection) {
  const onclick = () => {
    const reason = el("input", { id: "forget-reason", name: "reason", maxlength: 500 });
    const send = () =>
      change("POST", "/api/baselines/forgotten", { ...selection, reason: reason.value }).then(live.later);
    askForChange({
      title: `Forget ${subject}`,
      note: "The verdict stops learning from its exposures so far. Nothing is deleted, and you can undo this.",
      fields: [["Reason", reason]],
      actions: [["Forget", send]],
    });
  };
  return el("button", { type: "button", "aria-label": `Forget ${subject}`, onclick }, "Forget…");
}

/** @param {Forgetting} entry */
function makeUndoButton({ id, subject }) {
  const onclick = () =>
    askForChange({
      title: `Restore the ${subject}`,
      note: "The verdict learns from its exposures again.",
      fields: [],
      actions: [["Restore", () => change("DELETE", `/api/baselines/forgotten/${id}`).then(live.later)]],
    });
  return el("button", { type: "button", "aria-label": `Restore the ${subject}`, onclick }, "Restore…");
}

/** @param {Configuration[]} configurations */
function showConfigurations(configurations) {
  const hasSeveralPipelines = new Set(configurations.map((row) => row.pipeline)).size > 1;
  const rows = configurations.map((row) => [
    nameSetup(row) + (hasSeveralPipelines ? ` (${row.pipeline})` : ""),
    formatFwhm(row.fwhm, row.fwhm_unit),
    number(row.ellipticity, 2),
    formatDimming(row.clear_dimming_mag),
    `${count(row.n_exposures, "exposure")} in ${count(row.n_nights, "night")}${row.is_pooled ? ", and other filters" : ""}`,
    row.faulty_amplifiers.join(" ") || "none",
  ]);
  const headings = ["Filter", "FWHM", "Ellipticity", "Clear sky", "Learned from", "Known faulty amplifiers"];
  showTable("#configurations", headings, rows, "There are no baselines. They are learned from exposures of the sky.");
}

/** @param {Field[]} fields */
function showFields(fields) {
  const rows = fields.map((row) => [
    row.target ?? "—",
    nameSetup(row),
    row.n_clear ? `${formatDimming(row.clear_dimming_mag)}, from ${count(row.n_clear, "exposure")}` : "—",
    String(row.n_exposures),
    makeExposureLink(row.reference),
    day(row.last_day_obs),
    makeForgetButton(`the field ${row.target ?? row.reference} in ${nameSetup(row)}`, { field: String(row.reference) }),
  ]);
  const headings = ["Target", "Filter", "Clear sky", "Exposures", "Reference", "Last night", "Action"];
  showTable(
    "#fields",
    headings,
    rows,
    search.value ? "No target has this name." : "No field has a reference exposure.",
  );
}

/**
 * @param {Night[]} nights
 * @param {Configuration[]} configurations
 */
function showNights(nights, configurations) {
  const rows = nights.map(({ day_obs: dayObs, n_exposures: nExposures, n_ignored: nIgnored }) => [
    el("a", { href: `/night/${dayObs}` }, day(dayObs)),
    String(nExposures),
    String(nIgnored),
    configurations
      .filter((row) => dayObs in row.fwhm_by_night)
      .map((row) => `${nameSetup(row)} ${formatFwhm(row.fwhm_by_night[dayObs], row.fwhm_unit)}`)
      .join(", ") || "—",
    nExposures ? makeForgetButton(`the night ${day(dayObs)}`, { night: dayObs }) : "",
  ]);
  const headings = ["Night", "Exposures", "Ignored", "Usual FWHM", "Action"];
  showTable("#nights", headings, rows, "No night has an exposure of the sky.");
}

/** @param {Forgetting[]} entries */
function showForgotten(entries) {
  const rows = entries.map((entry) => [
    entry.subject,
    String(entry.n_exposures),
    formatAuthor(entry.author, entry.created_at),
    entry.reason,
    entry.ended_at ? `Restored by ${formatAuthor(entry.ended_by ?? "", entry.ended_at)}` : makeUndoButton(entry),
  ]);
  showTable("#forgotten", ["Field or night", "Exposures", "By", "Reason", "Action"], rows, "Nothing is forgotten.");
}

/** @param {AbortSignal} signal */
async function load(signal) {
  const learned = await getJSON(`/api/baselines?${new URLSearchParams({ target: search.value })}`, { signal });
  showConfigurations(learned.configurations);
  showFields(learned.fields);
  showNights(learned.nights, learned.configurations);
  showForgotten(learned.forgotten);
  find("#more-fields").hidden = !learned.has_more_fields;
}

const live = startLive({ anew: load });
search.addEventListener("input", live.later.now);
showWho();
