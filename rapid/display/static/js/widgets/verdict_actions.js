// The buttons beside a verdict that act on its cause: copy the focus correction or a fault report, exclude faulty amplifiers.

import { change } from "../shared/access.js";
import { below, el, getJSON, setText } from "../shared/dom.js";
import { errorMessage, find } from "../shared/find.js";
import { number } from "../shared/format.js";
import { copyText } from "../viewer/share.js";
import { askForChange, showNotice } from "./change_dialog.js";

/** @import { Component, Evidence, ExposureRow } from "../shared/types.js" */

const COPIED_MS = 3000;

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
 * Make the button that copies a fault report work.
 * @param {() => ?ExposureRow} rowOf Gives the exposure on show.
 */
export function mountFaultReport(rowOf) {
  const button = find("#fault-report");
  const label = button.textContent;
  /** @param {string} outcome */
  const tell = (outcome) => {
    if (!outcome.startsWith("Copied")) return showNotice("Fault report", el("pre", { tabindex: 0 }, outcome));
    setText(button, "Copied ✓");
    setTimeout(() => setText(button, label), COPIED_MS);
  };
  button.addEventListener("click", async () => {
    const id = rowOf()?.exposure_id;
    try {
      const { text } = await getJSON(`/api/exposures/${id}/evidence/report`);
      await copyText(`${text}\n${location.origin}${below(`/exposure/${id}`)}`, { tell });
    } catch (error) {
      tell(errorMessage(error));
    }
  });
}

/**
 * Ask for confirmation and a reason, then exclude amplifiers from the next exposure on.
 * @param {Component[]} amplifiers
 * @param {string} names
 * @param {ExposureRow} row
 * @param {() => void} onDone
 */
function askToExclude(amplifiers, names, row, onDone) {
  const suggestion = `Faulty in exposure ${row.name}`;
  const reason = el("input", {
    id: "exclude-reason",
    name: "reason",
    maxlength: 500,
    required: true,
    value: suggestion,
  });
  const targets = amplifiers.map(({ detector_name: detector, amplifier }) => `${detector}/${amplifier}`);
  askForChange({
    title: `Exclude ${names}?`,
    note: "The exclusion starts with the next exposure. You can end or undo it on the Control page.",
    fields: [["Reason", reason]],
    actions: [["Exclude", () => change("POST", "/api/exclusions", { targets, reason: reason.value }).then(onDone)]],
  });
}

/**
 * Return the amplifiers that no exclusion covers yet.
 * @param {Component[]} amplifiers
 */
async function dropExcluded(amplifiers) {
  /** @type {{exclusions: {detector_name: string, amp: ?string, is_active: boolean}[]}} */
  const { exclusions } = await getJSON("/api/exclusions");
  const active = exclusions.filter((exclusion) => exclusion.is_active);
  return amplifiers.filter(
    ({ detector_name: detector, amplifier }) =>
      !active.some(({ detector_name: name, amp }) => name === detector && (amp ?? amplifier) === amplifier),
  );
}

/**
 * Return the buttons for an exposure; there are none if nothing can be done from here.
 * @param {Evidence} evidence
 * @param {ExposureRow} row
 * @returns {HTMLElement[]}
 */
export function makeActions({ components, amplifier_names: names, focus_correction_um: correctionUm }, row) {
  if (row.headline.mark === "in_work") return [];

  const { actions, is_outdated: isOutdated } = row.current;
  const isDone = isOutdated || actions.some(({ code, state }) => code === "move_hexapod" && state !== "open");
  const buttons = correctionUm === null || isDone ? [] : [makeCopyButton(correctionUm)];
  const amplifiers = components.filter((component) => component.amplifier);
  if (!amplifiers.length) return buttons;
  const label = amplifiers.length === 1 ? "Exclude this amplifier…" : `Exclude ${amplifiers.length} amplifiers…`;
  const exclude = el("button", { type: "button", id: "exclude-amplifiers" }, label);
  const showDone = () => Object.assign(exclude, { disabled: true, textContent: "Excluded" });
  const remaining = dropExcluded(amplifiers).catch(() => amplifiers);
  remaining.then(({ length }) => length || showDone());
  exclude.addEventListener("click", async () => askToExclude(await remaining, names, row, showDone));
  return [...buttons, exclude];
}
