// The one way in which panels learn of changes. The server raises its revision with any change, whatever its kind.

import { $, boot } from "./dom.js";

const changes = new EventTarget();
let revision = $("#boot") ? boot().revision : undefined;

/** Tell all panels that something may have changed. */
export const announceChange = () => changes.dispatchEvent(new Event("change"));

/** @param {() => void} listener */
export const followChanges = (listener) => changes.addEventListener("change", listener);

/** @param {number} found The server's revision. */
export function learnRevision(found) {
  if (found === revision) return;
  revision = found;
  announceChange();
}
