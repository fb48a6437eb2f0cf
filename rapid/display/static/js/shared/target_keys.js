// The filter of a column with targets. The server says which targets it selects, as it does for every other reader.

import { getJSON } from "./dom.js";

/** @typedef {{day_obs: number, target_keys: Record<string, string>}} Row */

export class TargetKeys {
  /** @type {Map<string, {nTargets: number, keys: ?Set<string>}>} By question; `keys` is null until the first answer. */
  selections = new Map();

  /** @param {() => void} onAnswer Called when the filters should be applied again. */
  constructor(onAnswer) {
    this.onAnswer = onAnswer;
  }

  /**
   * Return the test for a column's filter; null for other columns, for a range or a dash, and until the server has answered.
   * @param {string} column
   * @param {string} text
   * @param {Row[]} rows
   */
  select(column, text, rows) {
    if (!rows.length || !(column in rows[0].target_keys) || /^\s*[-—]?\s*$|\.\./.test(text)) return null;
    const query = String(new URLSearchParams({ day_obs: String(rows[0].day_obs), column, text }));
    const nTargets = new Set(rows.map((row) => row.target_keys[column])).size;
    const { keys = null, nTargets: nAsked = 0 } = this.selections.get(query) ?? {};
    if (nAsked !== nTargets) {
      this.selections.set(query, { nTargets, keys });
      getJSON(`/api/targets/selection?${query}`).then(
        (/** @type {string[]} */ selected) => {
          this.selections.set(query, { nTargets, keys: new Set(selected) });
          this.onAnswer();
        },
        () => this.selections.delete(query),
      );
    }
    return keys && ((/** @type {Row} */ row) => keys.has(row.target_keys[column]));
  }
}
