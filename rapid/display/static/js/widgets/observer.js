// One click says whether a verdict is right. The night log keeps who clicked, when and why, so that limits can be tuned.

import { change } from "../shared/access.js";
import { $, el, setText } from "../shared/dom.js";

const WORDS = { good: "Good", usable: "Usable", bad: "Bad" };

/** Ask for the reason of a correction; it is stored already, so that a closed dialog loses nothing. */
function askWhy(entry) {
  const text = el("input", { id: "why-text", maxlength: 4000, placeholder: "satellite trail, clouds at the edge, …" });
  const error = el("p", { class: "error", role: "alert", hidden: true });
  const dialog = el("dialog", { class: "form", "aria-label": "Reason for the override" },
    el("h1", {}, `Overridden to ${WORDS[entry.verdict]}`),
    el("form", {}, el("label", { for: "why-text" }, "Reason, for the night log"), text, error,
      el("div", { class: "buttons" }, el("button", { class: "primary" }, "Save"), el("button", { type: "button", onclick: () => dialog.close() }, "Skip"))));
  $("form", dialog).addEventListener("submit", async (event) => {
    event.preventDefault();
    const { exposure_id, verdict, id } = entry;
    try {
      if (text.value.trim()) await change("POST", "/api/log", { exposure_id, verdict, text: text.value, replaces: id });
      dialog.close();
    } catch (problem) {
      error.hidden = false;
      setText(error, problem.message);
    }
  });
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
}

function tellRefusal(error) {
  const isReadOnly = error.status === 403;
  const dialog = el("dialog", { class: "form", "aria-label": "Your grade was not saved" },
    el("h1", {}, "Your grade was not saved"),
    isReadOnly ? el("p", {}, "You can read this display, but not change anything on it.") : null,
    isReadOnly ? el("details", {}, el("summary", {}, "For the person who runs it"), el("p", { class: "dim" }, error.message)) : el("p", { class: "error" }, error.message),
    el("form", { method: "dialog" }, el("button", {}, "Close")));
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
}

/** The buttons beside a verdict; `rowOf` gives the exposure on show. */
export function mountObserver(rowOf) {
  const box = $("#observer");
  box.addEventListener("click", async (event) => {
    const verdict = event.target.closest("button")?.dataset.mark;
    const row = rowOf();
    if (!verdict || !row) return;
    try {
      const entry = await change("POST", "/api/log", { exposure_id: row.exposure_id, verdict });
      if (rowOf()?.exposure_id === row.exposure_id) showObserver(row, { [row.exposure_id]: verdict });
      if (entry.verdict !== entry.judged) askWhy(entry);
    } catch (error) {
      if (error.status !== 401) tellRefusal(error); // With 401, the user has just closed the dialog to sign in.
    }
  });
}

/** Show what observers think of an exposure; `verdicts` is by exposure, from the night log. */
export function showObserver(row, verdicts) {
  const box = $("#observer");
  const own = verdicts[row?.exposure_id];
  box.classList.toggle("unused", !row?.version || !row.is_sky);
  setText($("span", box), own ? (own === row.headline.mark ? "Confirmed" : "Overridden") : "Your grade");
  for (const button of box.querySelectorAll("button")) button.setAttribute("aria-pressed", String(button.dataset.mark === own));
}
