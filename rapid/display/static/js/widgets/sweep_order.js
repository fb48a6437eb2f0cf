// The move that a hexapod's newest sweep orders. A focuser has its own advice in the same panel.

import { getJSON } from "../shared/dom.js";
import { find } from "../shared/find.js";
import { offerAcknowledgement } from "./acknowledge.js";

/** @import { ExposureRow } from "../shared/types.js" */

/** @param {{points: {exposure_id: number}[]} | undefined} sweep */
export async function showSweepOrder(sweep) {
  const last = sweep && Math.max(...sweep.points.map((point) => point.exposure_id));
  /** @type {?ExposureRow} */
  const row = last ? (await getJSON(`/api/exposures/${last}`)).row : null;
  const move = row?.current.actions.find(({ value, state }) => value !== null && state !== "outdated");

  find("#advice-panel").hidden = !move;
  offerAcknowledgement(row && move?.state === "open" ? row.exposure_id : null);
  if (!row || !move) return;
  const isOpen = move.state === "open";
  find("#advice").textContent = isOpen ? move.text : "The move is acknowledged.";
  find("#advice-basis").textContent = isOpen
    ? `From the sweep that ended with ${row.short_name}.`
    : `The advice at the time was “${move.text}”`;
}
