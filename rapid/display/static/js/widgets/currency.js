// The banner has its colour only while its verdict is current. Otherwise a line in it says why not.

import { el } from "../shared/dom.js";
import { find } from "../shared/find.js";
import { span, utcMs } from "../shared/format.js";

/** @import { ExposureRow, Headline } from "../shared/types.js" */
/** @typedef {{kind: string, text: string, newest?: Headline}} Staleness */

/** @type {Record<string, string>} The kinds of grey banners, by the currency that the server gives. */
export const KINDS = {
  earlier: "history",
  waiting: "waiting",
  stopped: "stopped",
  unknown: "offline",
  late: "late",
  paused: "paused",
};

/** @type {Record<string, string>} What a tab's title says in place of the grade. */
export const STALE_WORDS = {
  waiting: "Waiting",
  stopped: "Stopped",
  offline: "No updates",
  late: "Overdue",
  paused: "Paused",
};

/**
 * Return the line for a verdict that is not current; null if it is. Only the loss of its connection is the page's own.
 * @param {?ExposureRow} row
 * @param {number} nowMs
 * @returns {?Staleness}
 */
export function describeCurrency(row, nowMs) {
  if (!row?.version) return null;
  const { currency, currency_note: note } = row.current;
  if (currency === "earlier") return { kind: KINDS.earlier, text: note };

  const age = row.first_seen ? ` This verdict is ${span(Math.max(nowMs - utcMs(row.first_seen), 0))} old.` : "";
  if (document.body.dataset.link === "lost") return { kind: "offline", text: `No connection.${age}` };
  return KINDS[currency] ? { kind: KINDS[currency], text: note + age } : null;
}

/**
 * Return the line for an exposure to which the user has stepped back.
 * @param {Headline} newest The headline that the page would show if it were live.
 * @param {?Staleness} staleness That of the newest verdict.
 * @returns {Staleness}
 */
export function asHistory(newest, staleness) {
  if (!staleness) return { kind: "history", text: "Earlier exposure.", newest };
  if (staleness.kind === KINDS.earlier) return staleness; // The server knows a newer exposure than the page has.
  const word = STALE_WORDS[staleness.kind];
  const grey = { mark: "quiet", so_far: null, word, grade: word.toLowerCase(), advice: "", reason: staleness.text };
  return { kind: "history", text: "Earlier exposure.", newest: { ...newest, ...grey } };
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
