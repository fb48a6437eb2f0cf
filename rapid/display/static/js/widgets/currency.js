// The banner has its colour only while its verdict is current. Otherwise a line in it says why not.

import { el } from "../shared/dom.js";
import { find } from "../shared/find.js";
import { span, utcMs } from "../shared/format.js";

/** @import { ExposureRow, Headline } from "../shared/types.js" */
/** @typedef {{kind: "history" | "waiting" | "offline", text: string, newest?: Headline}} Staleness */

const MAX_WAIT_MS = 15_000; // A verdict usually takes a few seconds, and the banner must not flicker with each exposure.

/**
 * Return the staleness of an exposure that is not the newest.
 * @param {Headline} [newest] The headline that the page would show if it were live.
 * @returns {Staleness}
 */
export const asHistory = (newest) => ({ kind: "history", text: "Earlier exposure.", newest });

/**
 * Return why the newest verdict may no longer be true; null if it is current.
 * @param {ExposureRow} row
 * @param {ExposureRow[]} later The exposures that have arrived since, oldest first.
 * @param {{nowMs: number, isStopped: boolean}} system `isStopped` says that a role is missing.
 * @returns {?Staleness}
 */
export function findStaleness(row, later, { nowMs, isStopped }) {
  /** @param {?string} time */
  const measureAge = (time) => (time ? Math.max(nowMs - utcMs(time), 0) : 0);
  const age = row.first_seen ? ` This verdict is ${span(measureAge(row.first_seen))} old.` : "";
  if (document.body.dataset.link === "lost") return { kind: "offline", text: `No connection.${age}` };
  if (document.body.hasAttribute("data-cut-off")) return { kind: "offline", text: `No updates.${age}` };

  if (!later.some((next) => isStopped || measureAge(next.first_seen) > MAX_WAIT_MS)) return null;
  const subject = later.length === 1 ? "A newer exposure is" : `${later.length} newer exposures are`;
  return { kind: "waiting", text: `${subject} waiting.${age}` };
}

/** @param {?Staleness} staleness */
export function showStaleness(staleness) {
  const banner = find("#verdict");
  if (staleness) banner.dataset.stale = staleness.kind;
  else delete banner.dataset.stale;

  const line = find("#verdict-currency");
  const newest = staleness?.newest;
  const news = newest ? `Now ${newest.grade}. ${newest.advice || newest.reason}`.trim() : "";
  const text = [news, staleness?.text].filter(Boolean).join(" ");
  if (line.textContent === text) return;
  const mark = newest && el("strong", { class: "mark", "data-mark": newest.so_far ?? newest.mark }, news);
  line.replaceChildren(...(mark ? [mark, " ", staleness.text] : [text]));
}
