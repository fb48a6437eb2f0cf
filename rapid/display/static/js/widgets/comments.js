// The entries of the night log, and the form that writes one. Used by the log and by the page of an exposure.

import { change, showWho } from "../shared/access.js";
import { makeChangeButton, onSubmit } from "../shared/controls.js";
import { el, getJSON, RequestError, setText } from "../shared/dom.js";
import { dayObsOf } from "../shared/exposure_ids.js";
import { findExposures } from "../shared/exposure_names.js";
import { errorMessage } from "../shared/find.js";
import { clock, utcMs } from "../shared/format.js";
import { loadPanel } from "../shared/panel_loader.js";
import { namePerson } from "../shared/people.js";
import { redraw } from "../shared/redraw.js";
import { askForChange } from "./change_dialog.js";

/**
 * The model `rapid.stores.nightlog.models.LogEntry`.
 * @typedef {{id: number, day_obs: number, exposure_id: ?number, short_name: string, lacks_results: boolean,
 *   previous_exposure_id?: number, author: string, created_at: string, text: string, flag: ?string, verdict: ?string, judged: ?string,
 *   replaces: ?number, edited_by: ?string, retracted_at: ?string, retracted_by: ?string}} Entry
 */

/** @typedef {Entry[]} Note The entries that say the same about one or several exposures. */
/** @typedef {{entries: Entry[], notes: number[][]}} Log The model `rapid.display.api.nightlog.NightLogView`. */

const MAX_TEXT_LENGTH = 4000;
const FLAG_TITLES = {
  "": "no flag",
  questionable: "flag as questionable",
  junk: "flag as junk",
  none: "remove the flag",
};

/** @type {Map<number, Note>} What was retracted on this page stays in view, so that it can be restored. */
const retractedHere = new Map();

/**
 * Return the address at which a note is changed.
 * @param {Note} note
 * @param {string} action
 */
const addressOf = (note, action = "") => `/api/log/${note[0].id}${action}${note.length > 1 ? "?whole_note=true" : ""}`;

/** @param {Note} note */
function askToEdit(note) {
  const [entry] = note;
  const text = el("textarea", { id: "edit-text", name: "text", rows: 4, maxlength: MAX_TEXT_LENGTH }, entry.text);
  const scope = note.length > 1 ? `This changes the entry of all ${note.length} exposures. ` : "";
  askForChange({
    title: "Edit the entry",
    note: `${scope}The earlier text stays in the history of the night log.`,
    fields: [["Comment", text]],
    actions: [["Save", () => text.value === entry.text || change("PATCH", addressOf(note), { text: text.value })]],
  });
}

/**
 * @param {Note} note
 * @param {() => void} onChange
 */
function makeEntryButtons(note, onChange) {
  const [entry] = note;
  /** @param {string} verb */
  const describe = (verb) => ({ class: "plain", "aria-label": `${verb} the entry of ${namePerson(entry.author)}` });
  const retract = async () => {
    const { retracted_at: at, retracted_by: by } = await change("DELETE", addressOf(note));
    const retracted = note.map((one) => ({ ...one, retracted_at: at, retracted_by: by }));
    retractedHere.set(entry.id, retracted);
    onChange();
  };
  const restore = async () => {
    await change("POST", addressOf(note, "/restoration"));
    retractedHere.delete(entry.id);
    onChange();
  };
  if (entry.retracted_at) return [makeChangeButton("Restore", restore, describe("Restore"))];
  return [
    el("button", { type: "button", onclick: () => askToEdit(note), ...describe("Edit") }, "Edit…"),
    makeChangeButton("Retract", retract, describe("Retract")),
  ];
}

/** @param {Entry} entry */
const makeLink = (entry) => el("a", { href: `/exposure/${entry.exposure_id}` }, entry.short_name);

/**
 * Return the name of what a note is about. Several exposures are listed in a fold.
 * @param {Note} note
 */
function makeSubject(note) {
  const [first] = note;
  if (!first.exposure_id) return el("span", {}, "the night");
  if (note.length === 1) return makeLink(first);
  /** @param {number} index */
  const isNext = (index) =>
    index > 0 &&
    index < note.length &&
    [note[index].previous_exposure_id, Number(note[index].exposure_id) - 1].includes(
      Number(note[index - 1].exposure_id),
    );
  const starts = note.filter((_, index) => !isNext(index));
  const ends = note.filter((_, index) => !isNext(index + 1));
  const ranges = starts.map((start, index) => [...new Set([start.short_name, ends[index].short_name])].join(" to "));
  const summary = el(
    "summary",
    {},
    `${note.length} exposures${ranges.length > 1 ? ":" : " from"} ${ranges.join(", ")}`,
  );
  const links = note.flatMap((entry) => [makeLink(entry), " "]);
  return el("details", {}, summary, links);
}

/**
 * @param {Note} note
 * @param {{withExposure: boolean, isReplaced: boolean, onChange: () => void}} options
 */
function makeEntry(note, { withExposure, isReplaced, onChange }) {
  const [entry] = note;
  const { flag, verdict } = entry;
  const lacksResults = note.some((one) => one.lacks_results);
  const grade = verdict === entry.judged ? "computed grade confirmed" : `overridden to ${verdict}`;
  const end = `${isReplaced ? "replaced" : "retracted"} by ${namePerson(entry.retracted_by ?? "")}`;
  const parts = [
    el("b", {}, namePerson(entry.author)),
    el("span", { class: "dim" }, `${clock(utcMs(entry.created_at))} UTC`),
    withExposure && makeSubject(note),
    withExposure && lacksResults && el("span", { class: "warning" }, "▲ no results yet; check the number"),
    flag && el("span", { class: "flag", "data-flag": flag }, flag === "none" ? "flag removed" : flag),
    verdict && el("span", { class: "mark", "data-mark": verdict }, grade),
    entry.edited_by && el("span", { class: "dim" }, `edited by ${namePerson(entry.edited_by)}`),
    entry.retracted_at && el("span", { class: "dim" }, end),
    !isReplaced && el("span", { class: "entry-buttons" }, makeEntryButtons(note, onChange)),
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
 * Return the notes of a log, by the id of the first entry of each.
 * @param {Log} log
 * @returns {Map<number, Note>}
 */
export function listNotes({ entries, notes }) {
  const byId = new Map(entries.map((entry) => [entry.id, [entry]]));
  for (const [firstId, ...otherIds] of notes) {
    for (const id of otherIds) {
      byId.get(firstId)?.push(...(byId.get(id) ?? []));
      byId.delete(id);
    }
  }
  return byId;
}

/**
 * Return the first entry of each note of a night or an exposure, oldest first, with the note's element.
 * @param {Log} log
 * @param {{isShown: (entry: Entry) => boolean, withExposure: boolean, onChange: () => void}} options
 */
export function makeEntries(log, { isShown, ...options }) {
  const replacedIds = new Set(log.entries.map((entry) => entry.replaces));
  const retracted = [...retractedHere].filter(([id, [entry]]) => isShown(entry) && !replacedIds.has(id));
  return [...new Map([...retracted, ...listNotes(log)])]
    .sort(([a], [b]) => a - b)
    .map(([id, note]) => ({
      entry: note[0],
      element: makeEntry(note, { ...options, isReplaced: replacedIds.has(id) }),
    }));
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
  /** @param {boolean} isOffered */
  const offerToForce = (isOffered) => {
    isForced = isOffered;
    setText(save, isOffered ? "Save anyway" : "Save");
  };
  names.addEventListener("input", () => offerToForce(false));

  onSubmit(form, async () => {
    const ids = exposureId ? [exposureId] : (await findExposures(names.value, getDayObs(), "exposure_id")).exposure_ids;
    const subject = ids.length ? { exposure_ids: ids } : { day_obs: getDayObs() };
    try {
      await change("POST", "/api/log", { ...subject, text: text.value, flag: flag.value || null, force: isForced });
    } catch (error) {
      if (error instanceof RequestError && error.code === "unknown_exposure") offerToForce(true);
      throw error;
    }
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
    const { entries, notes, flags } = await getJSON(`/api/exposures/${exposureId}/log`);
    box.dataset.flag = flags[exposureId] ?? "";
    setText(count, entries.length ? String(entries.length) : "none");
    const shown = makeEntries({ entries, notes }, { isShown: () => true, withExposure: false, onChange: reload.now });
    redraw(list, ...shown.map(({ element }) => element));
  }
  const reload = loadPanel("the comments", load, {
    onError: (error) => setText(count, errorMessage(error)),
  });
  reload.now();
  showWho();
}
