// The buttons beside a verdict that act on its cause: copy the focus correction, exclude faulty amplifiers.

import { change } from "../shared/access.js";
import { el, setText } from "../shared/dom.js";
import { errorMessage } from "../shared/find.js";
import { number } from "../shared/format.js";
import { copyText } from "../viewer/share.js";
import { componentName } from "./component_map.js";

/** @import { Component, Evidence, ExposureRow } from "../shared/types.js" */

/** @param {number} correctionUm */
function makeCopyButton(correctionUm) {
  const label = `Copy correction ${correctionUm > 0 ? "+" : ""}${number(correctionUm, 0)} µm`;
  const button = el(
    "button",
    {
      type: "button",
      id: "copy-offset",
      title: "Copy the focus correction to the clipboard. The telescope is not moved.",
    },
    label,
  );
  /** @param {string} outcome */
  const tell = (outcome) => setText(button, outcome);
  button.addEventListener("click", () => copyText(correctionUm.toFixed(0), { tell }));
  return button;
}

/**
 * Ask for confirmation and a reason, then exclude amplifiers from the next exposure on.
 * @param {Component[]} amplifiers
 * @param {ExposureRow} row
 * @param {() => void} onDone
 */
function askToExclude(amplifiers, row, onDone) {
  const suggestion = `Faulty in exposure ${row.name}`;
  const reason = el("input", { id: "exclude-reason", maxlength: 500, required: true, value: suggestion });
  const error = el("p", { class: "error", role: "alert", hidden: true });
  const cancel = el("button", { type: "button", onclick: () => dialog.close() }, "Cancel");
  const buttons = el("div", { class: "buttons" }, el("button", { class: "primary" }, "Exclude"), cancel);
  const form = el("form", {}, el("label", { for: reason.id }, "Reason"), reason, error, buttons);
  const dialog = el(
    "dialog",
    { class: "form", "aria-label": "Exclude amplifiers" },
    el("h1", {}, `Exclude ${amplifiers.map(componentName).join(", ")}?`),
    el("p", { class: "dim" }, "The exclusion starts with the next exposure. The Log page lists it, with a link to end it."),
    form,
  );
  form.addEventListener("submit", async (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    const targets = amplifiers.map(({ detector_name: detector, amplifier }) => `${detector}/${amplifier}`);
    try {
      await change("POST", "/api/exclusions", { targets, reason: reason.value });
      dialog.close();
      onDone();
    } catch (problem) {
      error.hidden = false;
      setText(error, errorMessage(problem));
    }
  });
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
}

/**
 * Return the buttons for an exposure; there are none if nothing can be done from here.
 * @param {Evidence} evidence
 * @param {ExposureRow} row
 * @returns {HTMLElement[]}
 */
export function makeActions({ components, focus_correction_um: correctionUm }, row) {
  const buttons = correctionUm === null ? [] : [makeCopyButton(correctionUm)];
  const amplifiers = components.filter((component) => component.amplifier);
  if (!amplifiers.length) return buttons;
  const label = amplifiers.length === 1 ? "Exclude this amplifier…" : `Exclude ${amplifiers.length} amplifiers…`;
  const exclude = el("button", { type: "button", id: "exclude-amplifiers" }, label);
  const showDone = () => Object.assign(exclude, { disabled: true, textContent: "Excluded" });
  exclude.addEventListener("click", () => askToExclude(amplifiers, row, showDone));
  return [...buttons, exclude];
}
