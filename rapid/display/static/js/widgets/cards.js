// Large numbers with a title and a note, as at the top of the Focus page's panels.

import { el } from "../shared/dom.js";
import { DASH, span } from "../shared/format.js";

/** @typedef {{state: string, created_ms: ?number, finished_ms: ?number}} Work A request or a campaign. */

/**
 * @param {string} title
 * @param {string | number} value
 * @param {string} [note]
 * @param {"warn" | "bad" | null} [state]
 */
export function makeCard(title, value, note = "", state = null) {
  const parts = [el("h2", {}, title), el("b", {}, String(value)), el("span", { class: "dim" }, note)];
  return el("div", { "data-state": state }, parts);
}

/**
 * Return the cards that count requests or campaigns by state.
 * @param {Work[]} items
 */
export function makeStateCards(items) {
  /** @param {string[]} states */
  const count = (...states) => items.filter(({ state }) => states.includes(state)).length;
  const durations = items
    .flatMap(({ state, created_ms: start, finished_ms: end }) =>
      state === "done" && start && end ? [end - start] : [],
    )
    .sort((a, b) => a - b);
  const middle = (durations.length - 1) / 2;
  const median = (durations[Math.floor(middle)] + durations[Math.ceil(middle)]) / 2;
  const nFailed = count("failed", "expired");
  return [
    makeCard("Running", count("running")),
    makeCard("Waiting", count("posted", "accepted", "waiting")),
    makeCard("Done", count("done")),
    makeCard("Failed or timed out", nFailed, "", nFailed ? "bad" : null),
    makeCard("Median duration", durations.length ? span(median) : DASH),
  ];
}
