// One click says whether a verdict is right. The night log keeps who clicked, when and why, so that limits can be tuned.

import { operate } from "../shared/controls.js";
import { change } from "../shared/access.js";
import { $, el, getJSON, setText } from "../shared/dom.js";
import { askForChange, showNotice } from "./change_dialog.js";
import { mountFaultReport } from "./verdict_actions.js";

const WORDS = { good: "Good", usable: "Usable", bad: "Bad" };

/** Ask for the reason of a correction; it is stored already, so that a closed dialog loses nothing. */
function askWhy({ exposure_id, verdict, id }, name) {
  const text = el("input", { id: "why-text", name: "text", maxlength: 4000, placeholder: "satellite trail, clouds at the edge, …" });
  const save = async () => text.value.trim() && change("POST", "/api/log", { exposure_id, verdict, text: text.value, replaces: id });
  askForChange({ title: `Exposure ${name} is overridden to ${WORDS[verdict]}`, note: "Your grade is saved. You can add a reason for the night log.", fields: [["Reason", text]], actions: [["Save", save]] });
}

/** Offer to retract all grades of an exposure. Return false if it has none. */
async function offerRetraction(exposureId, name) {
  const log = await getJSON(`/api/exposures/${exposureId}/log`);
  const entryIds = log.entries.filter((entry) => entry.verdict).map((entry) => entry.id);
  if (!entryIds.length) return false;

  const retract = () => change("POST", `/api/nights/${log.day_obs}/retractions`, { entry_ids: entryIds });
  const note = "The observers' grades of this exposure and their reasons then remain only in the history of the night log.";
  askForChange({ title: `Retract the grade of exposure ${name}?`, note, fields: [], actions: [["Retract", retract]] });
  return true;
}

function tellRefusal(error) {
  const isReadOnly = error.status === 403;
  showNotice(error.status ? "Your grade was not saved" : "Your grade may not be saved",
    isReadOnly ? el("p", {}, "You can read this display, but not change anything on it.") : null,
    isReadOnly ? el("details", {}, el("summary", {}, "For the person who runs it"), el("p", { class: "dim" }, error.message)) : el("p", { class: "error" }, error.message));
}

/** The buttons beside a verdict; `rowOf` gives the exposure on show. */
export function mountObserver(rowOf) {
  mountFaultReport(rowOf);
  const box = $("#observer");
  box.toggleAttribute("data-sends", true);
  box.addEventListener("click", (event) => {
    const button = event.target.closest("button");
    const verdict = button?.dataset.mark;
    const row = rowOf();
    if (!verdict || !row) return;
    operate(button, async () => {
      if (button.getAttribute("aria-pressed") === "true" && (await offerRetraction(row.exposure_id, row.short_name))) return;
      const entry = await change("POST", "/api/log", { exposure_id: row.exposure_id, verdict });
      if (entry.verdict !== entry.judged) askWhy(entry, row.short_name);
    }, (error) => error.status === 401 || tellRefusal(error)); // With 401, the user has just closed the dialog to sign in.
  });
}

/** Show what observers think of an exposure. */
export function showObserver(row) {
  const box = $("#observer");
  const own = row?.current.observer_grade;
  $("#fault-report").hidden = !(row?.version && (row.headline.reason || row.missing.length));
  box.classList.toggle("unused", !row?.version || !row.is_sky);
  const outcome = own !== row?.current.grade ? "Overruled" : own === row?.headline.mark ? "Confirmed" : "Overridden";
  setText($("span", box), own ? outcome : "Your grade");
  for (const button of box.querySelectorAll("button")) button.setAttribute("aria-pressed", String(button.dataset.mark === own));
}
