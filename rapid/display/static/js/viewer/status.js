// The words on what the picture shows, and on what is missing.

import { isProcessed } from "./exposuredata.js";
import { STORED_SCALE } from "./layer.js";
import { CHOICES } from "./viewstate.js";
import { pluralize } from "../shared/titles.js";

export function statusOf({ visible, cache, state, row }, scale, { missing, skipped }) {
  if (!visible.length) return "no CCD is in view; ⤢ shows all";
  const failed = missing.filter(({ image }) => cache.failures.has(image));
  const namesOf = (parts) => [...new Set(parts.map(({ shown }) => shown.ccd.name))];
  const some = ([first, ...others]) => (others.length ? `${first} and ${others.length} more` : first);
  if (failed.length) return `▲ ${some(namesOf(failed))}: ${cache.failures.get(failed[0].image).message}`;
  if (missing.length) return `loading ${some(namesOf(missing))}…`;
  const { ccd, layer } = visible[0];
  const { exposure, correction, isCalibrated, isRaw } = layer;
  const isStored = layer.hasStoredBins(ccd) && scale >= STORED_SCALE;
  const notes = isStored || skipped.includes(ccd) ? null : exposure.image(ccd, correction).value?.notes;
  const unmeasured = namesOf(visible.filter((shown) => !isProcessed(shown.ccd)).map((shown) => ({ shown })));
  return [
    `${correction === "post_isr" ? document.querySelector("#kinds [value=post_isr]").textContent : (CHOICES.correction[correction] ?? "template")}${isCalibrated && correction !== "calibrated" ? ", sky-subtracted" : ""}, ${scale > 1 ? `binned ${scale} × ${scale}` : "full resolution"}`,
    skipped.length ? `${pluralize(skipped.length, "unprocessed CCD")}: zoom in, or choose them under “more”` : unmeasured.length && `${some(unmeasured)}: not measured, shown from the raw`,
    isStored && row?.rows_note && `${row.rows_note}: zoom in to fill the gaps`,
    ccd.sky && !ccd.is_angle_known && "▲ north is only assumed: the header has no ROTPA or WCS",
    ccd.sky_note && `▲ ${ccd.sky_note}`,
    state.smooth !== "0" && "smoothed",
    state.mask && isStored && "zoom in to see the mask",
    state.mask && isRaw && "a raw has no mask",
    ...(notes ?? []),
  ].filter(Boolean).join(" · ");
}
