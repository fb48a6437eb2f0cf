// The narrow line below a final verdict, with the progress of the exposures that have arrived since.

import { el } from "../shared/dom.js";
import { find } from "../shared/find.js";

/** @import { ExposureRow } from "../shared/types.js" */

/** @param {ExposureRow[]} later Oldest first. */
export function showProgress(later) {
  const line = find("#verdict-progress");
  const row = later.findLast((candidate) => candidate.n_finished) ?? later.at(-1);
  if (!row) return line.replaceChildren();

  const { so_far: grade, word, reason } = row.headline;
  const isWarning = grade === "bad" || grade === "usable";
  const isCountInReason = isWarning && !row.version;
  const failures = row.n_failed ? `, ${row.n_failed} failed` : "";
  const notes = [
    row.n_expected > 1 && !isCountInReason && `${row.n_finished} of ${row.n_expected} CCDs${failures}.`,
    later.length > 1 && `${later.length} exposures await a verdict.`,
  ];
  // A warning comes first, because a phone shows only the start of the line.
  const text = [isWarning && `${word}. ${reason}`, ...notes].filter(Boolean).join(" ");

  const link = el("a", { href: `/exposure/${row.exposure_id}` }, row.short_name);
  const mark = { class: "mark", "data-mark": isWarning ? grade : "in_work", title: text };
  line.replaceChildren(el("span", mark, isWarning ? "" : "Processing ", link, text && `: ${text}`));
}
