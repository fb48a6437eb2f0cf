// Show the error of a form at the field that it concerns.

import { setText } from "./dom.js";
import { errorMessage } from "./find.js";

/** The server's reasons that need a subject begin with one of these verbs. */
const LACKS_SUBJECT = /^(must|is|has|cannot|does|needs|applies) /;

/**
 * An error in one field of a form.
 * @param {string} field
 * @param {string} message
 */
export const makeFieldError = (field, message) => Object.assign(new Error(message), { field });

/**
 * Return the parts of the path of the field that an error concerns.
 * @param {unknown} error
 * @returns {string[]}
 */
export const listFieldParts = (error) => (Object(error).field ?? "").split(".").filter(Boolean);

/**
 * Return an error as a sentence about a field, which is named by its label and not by its path in the API.
 * @param {unknown} error
 * @param {string} label
 */
export function describeFieldError(error, label) {
  const prefix = `${listFieldParts(error).join(".")}: `;
  const message = errorMessage(error);
  const reason = message.startsWith(prefix) ? message.slice(prefix.length) : message;
  const subject = label.replace(/\s*[(:].*/, "");
  return subject && LACKS_SUBJECT.test(reason) ? `The field “${subject}” ${reason.replace(/\.?$/, ".")}` : reason;
}

/**
 * Return the box of the nearest field that exists: an error in patterns.mine.3 is shown at patterns.mine or patterns.
 * @param {ParentNode} root
 * @param {string[]} parts
 * @returns {?Element}
 */
const findBox = (root, parts) =>
  parts.length
    ? (root.querySelector(`[data-field="${CSS.escape(parts.join("."))}"]`) ?? findBox(root, parts.slice(0, -1)))
    : null;

/**
 * Show an error in the `.error` of its `[data-field]`, or else in the form's last one.
 * @param {ParentNode} root
 * @param {unknown} error
 */
export function showError(root, error) {
  clearErrors(root);
  const box = findBox(root, listFieldParts(error));
  const input = box?.querySelector("input, select, textarea, button");
  const label = box?.querySelector("label, .label")?.textContent ?? input?.getAttribute("aria-label") ?? "";
  const place = box?.querySelector(".error") ?? [...root.querySelectorAll(".error")].at(-1);
  box?.closest("details")?.setAttribute("open", "");
  setText(place, box ? describeFieldError(error, label) : errorMessage(error));
  place?.removeAttribute("hidden");
  markInvalid(input);
  place?.scrollIntoView({ block: "nearest" });
}

/** @param {?Element} [input] */
export function markInvalid(input) {
  input?.setAttribute("aria-invalid", "true");
  if (input instanceof HTMLElement) input.focus();
}

/** @param {ParentNode} root */
export function clearErrors(root) {
  for (const place of root.querySelectorAll(".error")) {
    place.setAttribute("hidden", "");
    place.textContent = "";
  }
  for (const input of root.querySelectorAll("[aria-invalid]")) input.removeAttribute("aria-invalid");
}
