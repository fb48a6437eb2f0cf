// Why requests and campaigns make no progress, in the words of `rapid status`.

import { el, getJSON } from "./dom.js";
import { loadPanel } from "./panel_loader.js";

/**
 * Follow the reasons why no worker takes the queued jobs, and return a function that makes a note with them.
 * @param {() => boolean} isNeeded Whether anything on the page waits for jobs.
 * @param {() => void} onChange
 */
export function followJobWaits(isNeeded, onChange) {
  let reasons = "";
  const load = async () => {
    const found = isNeeded() ? (await getJSON("/api/cluster/waits")).join("; ") : "";
    if (found === reasons) return;
    reasons = found;
    onChange();
  };
  const later = loadPanel("the state of the workers", load);
  document.addEventListener("heartbeat", later); // Jobs begin to wait without an event.
  later();
  return () => (reasons ? el("div", { class: "warning" }, `▲ Jobs wait: ${reasons}.`) : "");
}
