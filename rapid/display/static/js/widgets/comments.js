// Comments and flags: list, form and withdrawal. Used by the night log and by pages with an exposure.

import { change, clearErrors, showError, showWho } from "../shared/access.js";
import { $, el, getJSON, setText } from "../shared/dom.js";
import { dayObsOf, makeExposureId } from "../shared/exposure_ids.js";
import { clock, seq, utcMs } from "../shared/format.js";
import { gently } from "../shared/live.js";
import { namePerson } from "../shared/people.js";

const FLAGS = ["", "questionable", "junk", "none"];
const WORDS = { "": "no flag", none: "remove the flag", questionable: "flag as questionable", junk: "flag as junk" };

/** One entry of the list; `onGone` is called after its withdrawal. */
export function entryOf(entry, { withExposure = true } = {}) {
  const where = entry.exposure_id ? el("a", { href: `/exposure/${entry.exposure_id}` }, /\D/.test(entry.short_name ?? "") ? entry.short_name : `seq ${seq(entry.seq_num)}`) : el("span", {}, "the night");
  const gone = entry.retracted_at !== null;
  const error = el("p", { class: "error", role: "alert", hidden: true });
  const back = el("button", { type: "button", class: "plain push", "aria-label": `Retract the entry of ${namePerson(entry.author)}`, onclick: async () => {
    try {
      await change("DELETE", `/api/log/${entry.id}`);
    } catch (problem) {
      error.hidden = false;
      setText(error, problem.message);
    }
  } }, "Retract");
  return el("article", { class: "entry", "data-id": entry.id, "data-gone": gone },
    el("header", {}, el("b", {}, namePerson(entry.author)), el("span", { class: "dim" }, `${clock(utcMs(entry.created_at))} UTC`), withExposure ? where : null,
      withExposure && entry.lacks_results ? el("span", { class: "warning" }, "▲ no results yet; check the number") : null,
      entry.flag ? el("span", { class: "flag", "data-flag": entry.flag }, entry.flag === "none" ? "flag removed" : entry.flag) : null,
      entry.verdict ? el("span", { class: "mark", "data-mark": entry.verdict }, entry.verdict === entry.judged ? "verdict confirmed" : `overridden to ${entry.verdict}`) : null,
      gone ? el("span", { class: "dim" }, `retracted by ${namePerson(entry.retracted_by)}`) : back),
    entry.text ? el("p", {}, entry.text) : null, error);
}

/** A form that writes an entry; `about` gives {exposure_id} or {day_obs}, or null to ask for the exposure's number. */
export function commentForm({ about, dayObs }) {
  const text = el("textarea", { id: "comment-text", maxlength: 4000, "aria-label": "Comment" });
  const flag = el("select", { id: "comment-flag", "aria-label": "Flag" }, FLAGS.map((name) => el("option", { value: name }, WORDS[name])));
  const number = el("input", { id: "comment-seq", type: "number", min: 0, max: 99999, class: "short", placeholder: "none", title: "Sequence number of the exposure. Leave it empty for a note on the whole night.", "aria-label": "Sequence number; empty for the night" });
  const rest = el("p", { class: "error", role: "alert", hidden: true });
  const save = el("button", { class: "primary" }, "Save");
  let refusedId = null;
  const offerToForce = (exposureId) => {
    refusedId = exposureId;
    setText(save, exposureId === null ? "Save" : "Save anyway");
  };
  number.addEventListener("input", () => offerToForce(null));
  const form = el("form", { class: "comment-form", novalidate: true },
    el("div", { "data-field": "text" }, text, el("p", { class: "error", role: "alert", hidden: true })),
    el("div", { class: "row" }, about ? null : el("label", { for: "comment-seq" }, "Exposure number (optional)"), about ? null : el("span", { "data-field": "exposure_id" }, number, el("p", { class: "error", role: "alert", hidden: true })),
      el("span", { "data-field": "flag" }, flag, el("p", { class: "error", role: "alert", hidden: true })), save), rest);
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    clearErrors(form);
    const day = dayObs();
    const target = about?.() ?? (number.value === "" ? { day_obs: day } : { exposure_id: makeExposureId(day, Number(number.value)) });
    try {
      await change("POST", "/api/log", { ...target, text: text.value, flag: flag.value || null, force: target.exposure_id === refusedId });
      form.reset();
      offerToForce(null);
    } catch (error) {
      if (error.code === "unknown_exposure") offerToForce(target.exposure_id);
      showError(form, error, rest);
    }
  });
  return form;
}

/** Fill a box with an exposure's comments and a form; call the returned function when the log has changed. */
export function mountComments(box, exposureId, onVerdicts = () => {}) {
  const list = el("div");
  const count = el("span", { class: "dim" });
  box.replaceChildren(el("header", {}, el("h2", {}, "Comments"), count, el("span", { class: "push", id: $("#who") ? null : "who" })), list,
    el("details", {}, el("summary", {}, "Add a comment or a flag"), commentForm({ about: () => ({ exposure_id: exposureId }), dayObs: () => dayObsOf(exposureId) })));
  const load = async () => {
    const { entries, flags, verdicts } = await getJSON(`/api/exposures/${exposureId}/log`);
    onVerdicts(verdicts);
    box.dataset.flag = flags[exposureId] ?? "";
    setText(count, entries.length ? String(entries.length) : "none");
    list.replaceChildren(...entries.map((entry) => entryOf(entry, { withExposure: false })));
  };
  const reload = gently(load, (error) => setText(count, error.message)).now;
  reload();
  showWho();
  return reload;
}
