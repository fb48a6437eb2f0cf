// Select exposures of a night, grade them at once, and undo that.

import { askForName, changeAtOnce, lacksName, showWho } from "../shared/access.js";
import { RequestError, setText } from "../shared/dom.js";
import { errorMessage, find } from "../shared/find.js";
import { firstOf } from "../shared/format.js";
import { getReceipt, undoAddress } from "../shared/receipt.js";
import { pluralize } from "../shared/titles.js";

/** @import { ExposureRow } from "../shared/types.js" */

/**
 * @typedef {object} Grading
 * @property {?string} changeId Null until it is saved.
 * @property {?number} [cursor] The cursor and the selection before it.
 * @property {number[]} [selected]
 */

/** The number of exposures with an unsaved grade that are named. */
const MAX_NAMED = 5;

export const REVIEW_KEYS = [
  ["I", "show the stars or the table"],
  ["G  U  B", "grade the selection, or else this exposure: Good, Usable or Bad"],
  ["X", "select this exposure; with Shift, a click or an arrow key selects a period"],
  ["A", "select all that are shown; Esc selects none"],
  ["=", "select all like this one"],
  ["Z", "undo"],
];

/** @param {ExposureRow} row */
export const fwhmOf = (row) => firstOf(row.metrics, ["psf_fwhm_arcsec_median"]);

/**
 * Whether an exposure has the cause of another. Without a cause, it must have its target and filter, and no sharper stars.
 * @param {ExposureRow} row
 * @param {ExposureRow} model
 */
function isLike(row, model) {
  if (model.headline.cause) return row.headline.cause_title === model.headline.cause_title;
  const isSameSetup = row.object_name === model.object_name && row.physical_filter === model.physical_filter;
  return isSameSetup && (fwhmOf(row) ?? 0) >= (fwhmOf(model) ?? 0);
}

/**
 * Return what this tab can still undo in a night, after it has shown other pages.
 * @param {string} key
 */
function recallUndo(key) {
  try {
    return JSON.parse(sessionStorage.getItem(key) ?? "[]");
  } catch {
    return [];
  }
}

export class Review {
  /** @type {ExposureRow[]} The exposures that pass the filters, in their order. */ rows = [];
  /** @type {Set<number>} */ selected = new Set();
  /** @type {?number} The exposure that the keys act on. */ cursor = null;
  /** @type {Grading[]} What can be undone, the latest last. */ done = [];
  /** Changes are sent one after the other, so that fast keys keep their order. */ sending = Promise.resolve();
  /** The number of changes that the display has not confirmed yet. */ nSending = 0;
  /** @type {Map<number, string>} The names of the exposures whose last grade could not be saved. */ failed = new Map();
  /** Whether X has marked an exposure, so that even a selection of one stays while the cursor moves. */ isCollecting = false;
  /** @type {number[]} The selection that Undo has restored. The outcome already gives its size. */ restored = [];
  outcome = "";

  /**
   * @param {number} dayObs
   * @param {{onSelect: () => void, onMove: () => void, onGrade: () => void}} listeners
   */
  constructor(dayObs, listeners) {
    this.url = `/api/nights/${dayObs}`;
    this.undoKey = `rapid.undo.${location.pathname.split("/night")[0]}.${dayObs}`;
    this.done = recallUndo(this.undoKey);
    this.listeners = listeners;
    showWho();
    this.bar = find("#review");
    this.nameButton = find("#review-name");
    this.nameButton.addEventListener("click", () => askForName().then(() => this.update()));
    /** @type {Record<string, () => void>} */
    this.keys = {
      g: () => this.grade("good"),
      u: () => this.grade("usable"),
      b: () => this.grade("bad"),
      x: () => {
        this.isCollecting = true;
        if (this.cursor) this.pick(this.cursor);
      },
      a: () => this.select(this.selected.size ? [] : this.rows),
      "=": () => this.selectLike(),
      z: () => this.undo(),
    };
    for (const button of this.bar.querySelectorAll("button")) {
      button.addEventListener("click", () => this.keys[button.value]());
    }
    addEventListener("keydown", (event) => event.key === "Escape" && this.select([]));
    addEventListener("beforeunload", (event) => {
      if (this.nSending || this.failed.size) event.preventDefault();
    });
  }

  get position() {
    return this.rows.findIndex((row) => row.exposure_id === this.cursor);
  }

  /** The exposures that a grade would go to. Those that a filter hides are never among them. */
  get targets() {
    const ids = this.selected.size ? this.selected : new Set([this.cursor]);
    return this.rows.filter((row) => ids.has(row.exposure_id) && row.is_sky && row.version);
  }

  /** @param {ExposureRow[]} rows */
  show(rows) {
    // If a filter hides the exposure that the cursor is on, its neighbour gets the cursor.
    const { position } = this;
    this.rows = rows;
    if (position >= 0 && this.position < 0)
      this.cursor = rows[Math.min(position, rows.length - 1)]?.exposure_id ?? null;
    this.select(rows.filter((row) => this.selected.has(row.exposure_id)));
  }

  /** @param {ExposureRow[]} rows */
  select(rows) {
    this.selected = new Set(rows.filter((row) => row.is_sky).map((row) => row.exposure_id));
    if (!this.selected.size) this.isCollecting = false;
    this.update();
  }

  selectLike() {
    const model = this.rows[this.position];
    if (model) this.select(this.rows.filter((row) => isLike(row, model)));
  }

  /**
   * Select an exposure or stop selecting it. `isRange` adds all from the cursor to it.
   * @param {number} exposureId
   */
  pick(exposureId, isRange = false) {
    const from = this.position;
    this.cursor = exposureId;
    const [first, last] = [from < 0 ? this.position : from, this.position].sort((a, b) => a - b);
    if (isRange) for (const row of this.rows.slice(first, last + 1)) this.selected.add(row.exposure_id);
    else if (!this.selected.delete(exposureId)) this.selected.add(exposureId);
    this.show(this.rows);
  }

  /** @param {number} by */
  move(by, isRange = false) {
    const next = this.rows[this.position < 0 ? 0 : Math.min(Math.max(this.position + by, 0), this.rows.length - 1)];
    if (!next) return;
    // One click only places the cursor, and nobody has asked for the selection that Undo has restored.
    const isPassing = this.isRestored || (this.selected.size === 1 && !this.isCollecting);
    if (isRange) this.pick(next.exposure_id, true);
    else if (isPassing) this.selected.clear();
    this.cursor = next.exposure_id;
    this.update();
    this.listeners.onMove();
  }

  /** @param {"good" | "usable" | "bad"} verdict */
  grade(verdict) {
    const { targets } = this;
    if (!targets.length) return;
    /** @type {Grading} */
    const grading = { changeId: null, cursor: this.cursor, selected: [...this.selected] };
    this.done.push(grading);
    this.restored = [];

    // The cursor leaves what has been graded, so that the next key does not grade it again.
    const from = Math.max(this.position, 0);
    const nGradedAhead = this.rows.slice(from).findIndex((row) => !targets.includes(row));
    this.select([]);
    if (nGradedAhead > 0) this.move(nGradedAhead);

    const body = { exposure_ids: targets.map((row) => row.exposure_id), verdict };
    this.send(async () => {
      try {
        const { changeId, outcome } = getReceipt(await changeAtOnce("POST", `${this.url}/grades`, body));
        grading.changeId = changeId;
        for (const row of targets) this.failed.delete(row.exposure_id);
        return outcome;
      } catch (error) {
        // It stays the step to undo, or the next Z would retract an older grade.
        for (const row of targets) this.failed.set(row.exposure_id, row.short_name);
        throw error;
      }
    });
  }

  /** The cursor returns at once, because the next key may come before the display has answered. */
  undo() {
    const last = this.done.pop();
    if (last) {
      this.cursor = last.cursor ?? this.cursor;
      this.restored = last.selected ?? [];
      this.selected = new Set(this.restored);
      this.listeners.onMove();
    }
    this.send(async () => {
      if (!last?.changeId) return "Nothing to undo";
      try {
        return getReceipt(await changeAtOnce("POST", undoAddress(last.changeId))).outcome;
      } catch (error) {
        if (!(error instanceof RequestError && error.code === "cannot_undo")) this.done.push(last);
        throw error;
      }
    });
  }

  /** @param {() => Promise<string>} request Resolves to what it has done. */
  send(request) {
    this.nSending += 1;
    this.update();
    this.sending = this.sending.then(async () => {
      this.outcome = await request().catch((error) => `✕ Not saved: ${errorMessage(error)}`);
      this.nSending -= 1;
      this.rememberUndo();
      this.update();
      this.listeners.onGrade();
    });
  }

  rememberUndo() {
    try {
      sessionStorage.setItem(this.undoKey, JSON.stringify(this.done.filter(({ changeId }) => changeId)));
    } catch {
      // Without storage, undo lasts as long as the page.
    }
  }

  /** Whether the selection is the one that Undo has restored. */
  get isRestored() {
    return this.restored.length === this.selected.size && this.restored.every((id) => this.selected.has(id));
  }

  /** What is selected or was done last, and what is not saved. */
  get status() {
    const parts = [];
    if (this.selected.size && !this.isRestored) parts.push(`${this.selected.size} selected`);
    if (this.nSending) parts.push(`Saving ${pluralize(this.nSending, "change")}…`);
    if (!parts.length) parts.push(this.outcome);
    if (this.failed.size) {
      const names = [...this.failed.values()];
      const rest = names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : "";
      parts.push(`✕ Grade again: ${names.slice(0, MAX_NAMED).join(", ")}${rest}`);
    }
    return parts.join(" · ");
  }

  update() {
    const hasTargets = this.targets.length > 0;
    /** @type {Record<string, boolean>} */
    const isEnabled = { a: this.rows.length > 0, "=": this.position >= 0, z: this.done.length > 0 };
    for (const button of this.bar.querySelectorAll("button"))
      button.disabled = !(isEnabled[button.value] ?? hasTargets);
    setText(find("[value=a]", this.bar), this.selected.size ? "Select none" : "Select all");
    setText(find("output", this.bar), this.status);
    this.nameButton.hidden = !lacksName();
    this.listeners.onSelect();
  }
}
