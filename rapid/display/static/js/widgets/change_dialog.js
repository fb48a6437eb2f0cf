// Dialogs: one that asks for a few fields and sends one change, and one that only tells something.

import { onSubmit } from "../shared/controls.js";
import { el, setText } from "../shared/dom.js";
import { errorMessage } from "../shared/find.js";
import { describeFieldError, listFieldParts, markInvalid } from "../shared/form_errors.js";

/** An action returns this if its dialog is to stay open, as after a preview. */
export const STAY_OPEN = Symbol("stay open");

/**
 * @typedef {object} ChangeDialog
 * @property {string} title
 * @property {string} [note] What the change does.
 * @property {[string, HTMLElement][]} fields Labels and inputs. An input's `name` is that of its field in the API.
 * @property {[string, () => unknown][]} actions Labels and functions. The first is the default.
 * @property {HTMLElement[]} [details] Shown below the fields.
 * @property {string} [buttonId] The id of the first action's button.
 */

/**
 * Show a dialog until one of its actions succeeds or it is cancelled.
 * @param {ChangeDialog} parts
 * @returns {Promise<unknown>} Resolves when the dialog has closed.
 */
export function askForChange({ title, note, fields, actions, details = [], buttonId }) {
  const problem = el("p", { class: "error", role: "alert", hidden: true });
  const buttons = actions.map(([label], index) =>
    el("button", index ? { value: index } : { class: "primary", id: buttonId, value: index }, label),
  );
  const cancel = el("button", { type: "button", onclick: () => dialog.close() }, "Cancel");
  const footer = el("div", { class: "buttons" }, buttons, cancel);
  const form = el("form", {}, fields.flatMap(makeField), details, problem, footer);
  const heading = [el("h1", {}, title), note ? el("p", { class: "dim" }, note) : null];
  const dialog = el("dialog", { class: "form", "aria-label": title }, heading, form);

  /** @param {HTMLButtonElement} button */
  const act = async (button) => {
    if ((await actions[Number(button.value)][1]()) !== STAY_OPEN) dialog.close();
  };
  onSubmit(form, act, (error) => {
    const parts = listFieldParts(error);
    const [label, input] = fields.findLast(([, field]) => parts.includes(field.getAttribute("name") ?? "")) ?? [];
    setText(problem, label ? describeFieldError(error, label) : errorMessage(error));
    problem.hidden = false;
    if (input) input.after(problem);
    else footer.before(problem);
    markInvalid(input);
  });
  open(dialog);
  return new Promise((resolve) => dialog.addEventListener("close", resolve));
}

/** @param {[string, HTMLElement]} field */
function makeField([label, input]) {
  if (input.matches("[type=checkbox]")) return [el("label", { class: "check" }, input, ` ${label}`)];
  return [el("label", { for: input.id }, label), input];
}

/**
 * Ask for confirmation and for a reason, which goes into the log.
 * @param {string} question
 * @param {(reason: string) => unknown} send
 * @param {{isRequired?: boolean, note?: string}} options
 */
export function askForReason(question, send, { isRequired = false, note } = {}) {
  const attributes = { id: "order-reason", name: "reason", maxlength: 500, autocomplete: "off", required: isRequired };
  const reason = el("input", attributes);
  return askForChange({
    title: question,
    note,
    fields: [["Reason (for the log)", reason]],
    actions: [["Confirm", () => send(reason.value.trim())]],
    buttonId: "order-go",
  });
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
