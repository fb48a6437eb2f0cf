// The history of the settings and of the exclusions. Each change can be undone.

import { change } from "../shared/access.js";
import { el, getJSON, setText } from "../shared/dom.js";
import { find } from "../shared/find.js";
import { clock, DASH } from "../shared/format.js";
import { loadPanel } from "../shared/panel_loader.js";
import { namePerson } from "../shared/people.js";
import { undoAddress } from "../shared/receipt.js";
import { redraw } from "../shared/redraw.js";
import { formatMinute, toNightTime } from "../shared/simulated_clock.js";
import { changeSourceTitle, pluralize } from "../shared/titles.js";
import { askForReason } from "./change_dialog.js";

/**
 * The models `rapid.coordination.control.models.ControlChange` and `rapid.display.api.exclusions.ExclusionView`.
 * @typedef {{version: number, changed_ms: number, changed_by: string, door: string, reason: string,
 *   before: Record<string, unknown>, after: Record<string, unknown>}} ControlChange
 * @typedef {{id: number, detector: number, amp: ?string, author: string, reason: string, created_at: string,
 *   valid_from: string, valid_to: ?string, ended_at: ?string, ended_by: ?string, end_reason: ?string}} Exclusion
 */

/**
 * @typedef {object} Line
 * @property {string} key
 * @property {number} atMs
 * @property {?number} version
 * @property {string} author
 * @property {string} source
 * @property {HTMLElement[]} changes
 * @property {string} reason
 * @property {(() => void) | null} askToUndo
 */

const HEADINGS = ["Version", "Time (UTC)", "Author", "Source", "Change", "Reason"];
const MAX_LINES = 200;

/** @param {unknown} value */
const formatValue = (value) => (value && typeof value === "object" ? JSON.stringify(value) : String(value ?? DASH));

/**
 * Return a function that asks for a reason, and then has the server undo a change.
 * @param {string | number} changeId
 * @param {string} question
 * @param {string} note
 */
const offerUndo = (changeId, question, note) => () =>
  askForReason(question, (reason) => change("POST", undoAddress(changeId, reason)), { note });

/**
 * @param {ControlChange} entry
 * @param {(path: string) => string} titleOf
 * @returns {Line}
 */
function describeSetting({ version, before, after, ...entry }, titleOf) {
  const paths = Object.keys({ ...before, ...after });
  const changes = paths.map((path) =>
    el(
      "div",
      {},
      el("span", { class: "dim", title: path }, `${titleOf(path)} `),
      `${formatValue(before[path])} → `,
      el("b", {}, formatValue(after[path])),
    ),
  );
  const values = paths.map((path) => `${titleOf(path)} becomes ${formatValue(before[path] ?? "unset")}`);
  const note = `From the next exposure on, ${values.join(", and ")}.`;
  return {
    key: `version ${version}`,
    atMs: entry.changed_ms,
    version,
    author: entry.changed_by,
    source: changeSourceTitle(entry.door),
    changes,
    reason: entry.reason,
    askToUndo: offerUndo(`control-${version}`, `Undo version ${version}?`, note),
  };
}

/**
 * @param {string} name
 * @param {Exclusion[]} members What was excluded in one step.
 * @param {?number} changeId That of its last change.
 * @returns {Line[]}
 */
function describeExclusion(name, members, changeId) {
  const [first] = members;
  const common = { version: null, source: "exclusion" };
  const isUndone = Boolean(first.valid_to && first.valid_to <= first.valid_from);
  const note = "The exposures that were taken meanwhile are processed again.";
  const start = {
    ...common,
    key: `exclusion ${first.id}`,
    atMs: Date.parse(first.created_at),
    author: namePerson(first.author),
    changes: [el("div", {}, "excluded ", el("b", {}, name))],
    reason: first.reason,
    askToUndo: changeId && !first.ended_at ? offerUndo(changeId, `Undo the exclusion of ${name}?`, note) : null,
  };
  if (!first.ended_at || !first.valid_to) return [start];

  const since = `The exclusion continues from ${formatMinute(Date.parse(first.valid_to))} UTC, to its former end.`;
  const end = {
    ...common,
    key: `end of exclusion ${first.id}`,
    atMs: Date.parse(first.ended_at),
    author: namePerson(first.ended_by ?? ""),
    changes: [el("div", {}, isUndone ? "undid the exclusion of " : "included ", el("b", {}, name))],
    reason: first.end_reason ?? "",
    askToUndo: changeId ? offerUndo(changeId, `Exclude ${name} again?`, since) : null,
  };
  return [end, start];
}

/** @param {Line} line */
function makeRow({ key, atMs, version, author, source, changes, reason, askToUndo }) {
  const time = `${new Date(toNightTime(atMs)).toISOString().slice(0, 10)} ${clock(atMs)}`;
  const button =
    askToUndo && el("button", { type: "button", "aria-label": `Undo ${key}`, onclick: askToUndo }, "Undo…");
  return el(
    "tr",
    { "data-key": key },
    el("td", { class: "num" }, String(version ?? "")),
    [time, author, source].map((text) => el("td", {}, text)),
    el("td", { class: "changes" }, changes),
    el("td", { class: "wrap" }, reason),
    el("td", {}, button),
  );
}

/**
 * Show the history, and keep it up to date.
 * @param {(path: string) => string} titleOf Gives the label of a setting.
 */
export function mountControlHistory(titleOf) {
  async function load() {
    /** @type {[ControlChange[], {exclusions: Exclusion[], groups: {name: string, ids: number[], change: ?number}[]}]} */
    const [settings, { exclusions, groups }] = await Promise.all([
      getJSON(`/api/control/history?limit=${MAX_LINES}`),
      getJSON("/api/exclusions?history=true&limit=1000"),
    ]);
    const byId = new Map(exclusions.map((exclusion) => [exclusion.id, exclusion]));
    const lines = [
      ...settings.map((entry) => describeSetting(entry, titleOf)),
      ...groups.flatMap(({ name, ids, change: changeId }) =>
        describeExclusion(
          name,
          ids.flatMap((id) => byId.get(id) ?? []),
          changeId,
        ),
      ),
    ];
    const rows = lines
      .sort((a, b) => b.atMs - a.atMs)
      .slice(0, MAX_LINES)
      .map(makeRow);
    const empty = el(
      "td",
      { colspan: HEADINGS.length + 1, class: "dim" },
      "Nothing has been changed yet: the defaults apply.",
    );
    const headings = HEADINGS.map((title, index) => el("th", { scope: "col", class: index ? null : "num" }, title));
    setText(find("#n-log"), rows.length ? pluralize(rows.length, "change") : "");
    redraw(
      find("#log"),
      el("thead", {}, el("tr", {}, headings, el("td"))),
      el("tbody", {}, rows.length ? rows : el("tr", {}, empty)),
    );
  }
  loadPanel("the audit log", load).now();
}
