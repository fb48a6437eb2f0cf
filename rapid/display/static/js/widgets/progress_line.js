// The narrow line below a final verdict, with the progress of the exposures that have arrived since.

import { el } from "../shared/dom.js";
import { find } from "../shared/find.js";

/** @import { ExposureRow } from "../shared/types.js" */

/** @param {ExposureRow[]} later Oldest first. */
export function showProgress(later) {
  const line = find("#verdict-progress");
  const row = later.findLast((candidate) => candidate.n_finished) ?? later.at(-1);
  if (!row) return line.replaceChildren();

  const { so_far: grade, word, reason, missing } = row.headline;
  const isWarning = grade === "bad" || grade === "usable";
  const counts = [
    row.n_expected > 1 ? `: ${row.n_finished} of ${row.n_expected} CCDs` : "",
    later.length > 1 ? ` (${later.length} exposures await a verdict)` : "",
  ];
  const notes = [...(isWarning ? [`${word}.`, reason] : []), ...missing];

  const link = el("a", { href: `/exposure/${row.exposure_id}` }, row.short_name);
  const mark = { class: "mark", "data-mark": isWarning ? grade : "in_work", title: notes.join(" ") };
  line.replaceChildren(el("span", mark, "Processing ", link, `${counts.join("")}. `, notes.join(" ")));
}
