// The entries of the night log, and the form that writes one. Used by the log and by the page of an exposure.

import { change, showWho } from "../shared/access.js";
import { makeChangeButton, onSubmit } from "../shared/controls.js";
import { el, getJSON, RequestError, setText } from "../shared/dom.js";
import { dayObsOf } from "../shared/exposure_ids.js";
import { findExposures } from "../shared/exposure_names.js";
import { errorMessage } from "../shared/find.js";
import { makeFieldError } from "../shared/form_errors.js";
import { clock, utcMs } from "../shared/format.js";
import { loadPanel } from "../shared/panel_loader.js";
import { namePerson } from "../shared/people.js";
import { redraw } from "../shared/redraw.js";
import { askForChange } from "./change_dialog.js";

/**
 * The model `rapid.stores.nightlog.models.LogEntry`.
 * @typedef {{id: number, day_obs: number, exposure_id: ?number, short_name: string, lacks_results: boolean,
 *   author: string, created_at: string, text: string, flag: ?string, verdict: ?string, judged: ?string,
 *   replaces: ?number, retracted_at: ?string, retracted_by: ?string}} Entry
 */

const MAX_TEXT_LENGTH = 4000;
const MAX_EXPOSURES = 100;
const FLAG_TITLES = {
  "": "no flag",
  questionable: "flag as questionable",
  junk: "flag as junk",
  none: "remove the flag",
};

/** @type {Map<number, Entry>} What was retracted on this page stays in view, so that it can be restored. */
const retractedHere = new Map();

/** @param {Entry} entry */
function askToEdit(entry) {
  const text = el("textarea", { id: "edit-text", name: "text", rows: 4, maxlength: MAX_TEXT_LENGTH }, entry.text);
  askForChange({
    title: "Edit the entry",
    note: "The earlier text stays in the history of the night log.",
    fields: [["Comment", text]],
    actions: [
      ["Save", () => text.value === entry.text || change("PATCH", `/api/log/${entry.id}`, { text: text.value })],
    ],
  });
}

/**
 * @param {Entry} entry
 * @param {() => void} onChange
 */
function makeEntryButtons(entry, onChange) {
  /** @param {string} verb */
  const describe = (verb) => ({ class: "plain", "aria-label": `${verb} the entry of ${namePerson(entry.author)}` });
  const retract = async () => {
    const { retracted_at: at, retracted_by: by } = await change("DELETE", `/api/log/${entry.id}`);
    retractedHere.set(entry.id, { ...entry, retracted_at: at, retracted_by: by });
    onChange();
  };
  const restore = async () => {
    await change("POST", `/api/log/${entry.id}/restoration`);
    retractedHere.delete(entry.id);
    onChange();
  };
  if (entry.retracted_at) return [makeChangeButton("Restore", restore, describe("Restore"))];
  return [
    el("button", { type: "button", onclick: () => askToEdit(entry), ...describe("Edit") }, "Edit…"),
    makeChangeButton("Retract", retract, describe("Retract")),
  ];
}

/**
 * @param {Entry} entry
 * @param {{withExposure: boolean, isReplaced: boolean, onChange: () => void}} options
 */
function makeEntry(entry, { withExposure, isReplaced, onChange }) {
  const { exposure_id: exposureId, flag, verdict } = entry;
  const name = /\D/.test(entry.short_name) ? entry.short_name : `seq ${entry.short_name}`;
  const subject = exposureId ? el("a", { href: `/exposure/${exposureId}` }, name) : el("span", {}, "the night");
  const grade = verdict === entry.judged ? "verdict confirmed" : `overridden to ${verdict}`;
  const end = `${isReplaced ? "replaced" : "retracted"} by ${namePerson(entry.retracted_by ?? "")}`;
  const parts = [
    el("b", {}, namePerson(entry.author)),
    el("span", { class: "dim" }, `${clock(utcMs(entry.created_at))} UTC`),
    withExposure && subject,
    withExposure && entry.lacks_results && el("span", { class: "warning" }, "▲ no results yet; check the number"),
    flag && el("span", { class: "flag", "data-flag": flag }, flag === "none" ? "flag removed" : flag),
    verdict && el("span", { class: "mark", "data-mark": verdict }, grade),
    entry.retracted_at && el("span", { class: "dim" }, end),
    !isReplaced && el("span", { class: "entry-buttons" }, makeEntryButtons(entry, onChange)),
  ];
  const attributes = { class: "entry", "data-id": entry.id, "data-gone": Boolean(entry.retracted_at) };
  return el(
    "article",
    attributes,
    el("header", {}, parts.filter(Boolean)),
    entry.text ? el("p", {}, entry.text) : null,
  );
}

/**
 * Return the entries of a night or an exposure, oldest first, each with its element.
 * @param {Entry[]} entries
 * @param {{isShown: (entry: Entry) => boolean, withExposure: boolean, onChange: () => void}} options
 */
export function makeEntries(entries, { isShown, ...options }) {
  const replacedIds = new Set(entries.map((entry) => entry.replaces));
  const retracted = [...retractedHere.values()].filter((entry) => isShown(entry) && !replacedIds.has(entry.id));
  return [...new Map([...retracted, ...entries].map((entry) => [entry.id, entry])).values()]
    .sort((a, b) => a.id - b.id)
    .map((entry) => ({ entry, element: makeEntry(entry, { ...options, isReplaced: replacedIds.has(entry.id) }) }));
}

const makeErrorPlace = () => el("p", { class: "error", role: "alert", hidden: true });

/**
 * Return a form that writes an entry.
 * @param {() => number} getDayObs
 * @param {?number} exposureId Without it, the form asks for any exposures.
 */
export function makeCommentForm(getDayObs, exposureId = null) {
  const text = el("textarea", { id: "comment-text", maxlength: MAX_TEXT_LENGTH, "aria-label": "Comment" });
  const options = Object.entries(FLAG_TITLES).map(([value, title]) => el("option", { value }, title));
  const flag = el("select", { id: "comment-flag", "aria-label": "Flag" }, options);
  const names = el("input", { id: "comment-seq", autocomplete: "off", placeholder: "file, time, number or range" });
  const label = el("label", { for: names.id }, "Exposures (optional) ");
  const save = el("button", { class: "primary" }, "Save");
  const form = el(
    "form",
    { class: "comment-form", novalidate: true },
    el("div", { "data-field": "text" }, text, makeErrorPlace()),
    el(
      "div",
      { class: "row" },
      exposureId ? null : el("span", { "data-field": "exposure_id" }, label, names, makeErrorPlace()),
      el("span", { "data-field": "flag" }, flag, makeErrorPlace()),
      save,
    ),
    makeErrorPlace(),
  );

  let isForced = false;
  /** @type {Set<string>} The entries of a range that are saved. After a failure, only the others are sent again. */
  const saved = new Set();
  /** @param {boolean} isOffered */
  const offerToForce = (isOffered) => {
    isForced = isOffered;
    setText(save, isOffered ? "Save anyway" : "Save");
  };
  names.addEventListener("input", () => offerToForce(false));

  async function listTargets() {
    const ids = exposureId ? [exposureId] : (await findExposures(names.value, getDayObs(), "exposure_id")).exposure_ids;
    if (ids.length > MAX_EXPOSURES) throw makeFieldError("exposure_id", `must name at most ${MAX_EXPOSURES} exposures`);
    return ids.length ? ids.map((id) => ({ exposure_id: id })) : [{ day_obs: getDayObs() }];
  }

  onSubmit(form, async () => {
    for (const target of await listTargets()) {
      const entry = { ...target, text: text.value, flag: flag.value || null };
      if (saved.has(JSON.stringify(entry))) continue;
      try {
        await change("POST", "/api/log", { ...entry, force: isForced });
      } catch (error) {
        if (error instanceof RequestError && error.code === "unknown_exposure") offerToForce(true);
        throw error;
      }
      saved.add(JSON.stringify(entry));
    }
    saved.clear();
    form.reset();
    offerToForce(false);
  });
  return form;
}

/**
 * Fill a box with the entries of an exposure and a form.
 * @param {HTMLElement} box
 * @param {number} exposureId
 */
export function mountComments(box, exposureId) {
  const [list, count] = [el("div"), el("span", { class: "dim" })];
  const who = el("span", { class: "push", id: document.querySelector("#who") ? null : "who" });
  const form = makeCommentForm(() => dayObsOf(exposureId), exposureId);
  box.replaceChildren(
    el("header", {}, el("h2", {}, "Comments"), count, who),
    list,
    el("details", {}, el("summary", {}, "Add a comment or a flag"), form),
  );

  async function load() {
    const { entries, flags } = await getJSON(`/api/exposures/${exposureId}/log`);
    box.dataset.flag = flags[exposureId] ?? "";
    setText(count, entries.length ? String(entries.length) : "none");
    const shown = makeEntries(entries, { isShown: () => true, withExposure: false, onChange: reload.now });
    redraw(list, ...shown.map(({ element }) => element));
  }
  const reload = loadPanel("the comments", load, {
    events: ["log"],
    onError: (error) => setText(count, errorMessage(error)),
  });
  reload.now();
  showWho();
}
