// A filter that names a target selects it in all its spellings, and no other. The server says which these are.

import { getJSON } from "./dom.js";

/** @typedef {{target_keys: Record<string, string>}} Row */

export class TargetKeys {
  /** @type {Map<string, ?string>} The key of each typed name; null while it is being asked for. */
  keys = new Map();

  /** @param {() => void} onAnswer Called when the filters should be applied again. */
  constructor(onAnswer) {
    this.onAnswer = onAnswer;
  }

  /**
   * Return the test for a column's filter; null unless that is the whole name of one of the rows' targets.
   * @param {string} column
   * @param {string} text
   * @param {Row[]} rows
   */
  select(column, text, rows) {
    if (!rows.length || !(column in rows[0].target_keys) || /^\s*(-?\s*$|!)|\|/.test(text)) return null;
    if (!this.keys.has(text)) {
      this.keys.set(text, null);
      getJSON(`/api/targets/key?name=${encodeURIComponent(text)}`).then(
        (/** @type {string} */ key) => {
          this.keys.set(text, key);
          this.onAnswer();
        },
        () => this.keys.delete(text),
      );
    }
    const key = this.keys.get(text);
    /** @param {Row} row */
    const test = (row) => row.target_keys[column] === key;
    return key && rows.some(test) ? test : null;
  }
}
