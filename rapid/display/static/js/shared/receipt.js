// What the server says that a change has done, and the button that undoes it.

import { el } from "./dom.js";

/** @typedef {{changeId: ?string, outcome: string}} Receipt */

const SHOWN_MS = 15_000;

/** @type {WeakMap<object, Receipt>} */
const receipts = new WeakMap();
const note = document.body.appendChild(el("p", { id: "outcome", role: "status", hidden: true }));
let timer = 0;

/**
 * Return the body of a reply, with which `getReceipt` finds its receipt.
 * @param {any} body
 * @param {Headers} headers
 */
export function attachReceipt(body, headers) {
  const outcome = headers.get("Rapid-Outcome");
  if (!outcome) return body;
  const reply = body ?? {};
  receipts.set(reply, { changeId: headers.get("Rapid-Change"), outcome: decodeURIComponent(outcome) });
  return reply;
}

/** @param {object} reply */
export const getReceipt = (reply) => receipts.get(reply) ?? { changeId: null, outcome: "" };

/** @param {string | number} changeId */
export const undoAddress = (changeId, reason = "") =>
  `/api/changes/${changeId}/undo${reason && `?${new URLSearchParams({ reason })}`}`;

/**
 * Show an outcome for a while.
 * @param {string} outcome
 * @param {?HTMLElement} button
 */
export function showOutcome(outcome, button) {
  note.replaceChildren(outcome, button ?? "");
  note.hidden = false;
  clearTimeout(timer);
  timer = setTimeout(() => {
    note.hidden = true;
  }, SHOWN_MS);
}
