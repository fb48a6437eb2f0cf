// Dialogs: one that asks for a few fields and sends one change, and one that only tells something.

import { el, setText } from "../shared/dom.js";
import { errorMessage } from "../shared/find.js";

/**
 * Show a dialog until one of its actions succeeds or it is cancelled. The first action is the default.
 * @param {{title: string, note: string, fields: [string, HTMLElement][], actions: [string, () => Promise<unknown>][]}} parts
 * @returns {Promise<unknown>} Resolves when the dialog has closed.
 */
export function askForChange({ title, note, fields, actions }) {
  const error = el("p", { class: "error", role: "alert", hidden: true });
  const buttons = actions.map(([label], index) =>
    el("button", { class: index ? null : "primary", value: index }, label),
  );
  const cancel = el("button", { type: "button", onclick: () => dialog.close() }, "Cancel");
  const inputs = fields.flatMap(([label, input]) => [el("label", { for: input.id }, label), input]);
  const form = el("form", {}, inputs, error, el("div", { class: "buttons" }, buttons, cancel));
  const heading = [el("h1", {}, title), el("p", { class: "dim" }, note)];
  const dialog = el("dialog", { class: "form", "aria-label": title }, heading, form);
  form.addEventListener("submit", async (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    try {
      await actions[Math.max(buttons.indexOf(event.submitter), 0)][1]();
      dialog.close();
    } catch (failure) {
      error.hidden = false;
      setText(error, errorMessage(failure));
    }
  });
  open(dialog);
  return new Promise((resolve) => dialog.addEventListener("close", resolve));
}

/**
 * @param {string} title
 * @param {(HTMLElement | null)[]} content
 */
export function showNotice(title, ...content) {
  const close = el("form", { method: "dialog" }, el("button", {}, "Close"));
  open(el("dialog", { class: "form", "aria-label": title }, el("h1", {}, title), content, close));
}

/** @param {HTMLDialogElement} dialog */
function open(dialog) {
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
}
