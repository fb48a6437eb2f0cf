// The age of the newest image, on every page and panel. When no image comes, it replaces the verdict.

import { $, boot, el, setText } from "../shared/dom.js";
import { dayObsOf } from "../shared/exposure_ids.js";
import { day, span, utcMs } from "../shared/format.js";
import { learnClock } from "../shared/simulated_clock.js";

let last = $("#boot") ? (boot().last ?? null) : null;
let said = "";

/** Take over what the server knows of the newest image. Messages may come twice, so an older one changes nothing. */
export function learnLast(found, { anew = false } = {}) {
  if (found && (anew || !last || utcMs(found.at) >= utcMs(last.at))) last = found;
  if (last) learnClock(last);
}

/** Age of an image at a time: `state` is "late" while images are expected, and "quiet" when nobody expects any. */
export function ageOf(image, nowMs) {
  if (image.is_archival) return { ...image, state: "archive" };
  const state = nowMs < utcMs(image.late_at) ? "fresh" : nowMs < utcMs(image.quiet_at) ? "late" : "quiet";
  return { ...image, state, span: span(nowMs - utcMs(image.at)) };
}

/** What to show in place of a verdict that is too old; null if it still counts. */
export function tooOld(image, nowMs) {
  const age = image && ageOf(image, nowMs);
  if (!age || age.state === "fresh" || age.state === "archive") return null;
  const isCutOff = document.body.dataset.link === "lost" || document.body.dataset.sources === "down"; // there may be images
  return { mark: age.state, word: `No ${isCutOff ? "update" : "image"} for ${age.span}`, was: `was ${age.word.toLowerCase()}` };
}

/** The same for this page's newest image. */
export const lastTooOld = (nowMs) => (isObserving() ? tooOld(last, nowMs) : null);

/** No image is expected while the night is paused, or after its end. */
const isObserving = () => (document.body.dataset.nightState ?? "observing") === "observing";

/** Whether a later night has begun. */
export const isPastNight = (dayObs) => last !== null && dayObs !== dayObsOf(last.exposure_id);

/** Show the age in the page's head; called every second. Pages hear of a new minute, image or state of the night by the event "imageage". */
export function showAge(nowMs) {
  const node = $("#age");
  if (!node) return;
  const old = lastTooOld(nowMs);
  node.dataset.age = last && isObserving() ? ageOf(last, nowMs).state : "none";
  const now = old ? `${old.word}, ${old.was}` : "";
  if (last?.is_archival) setText(node, `last image ${day(dayObsOf(last.exposure_id))}`);
  else if (!old) setText(node, last ? `last image ${span(nowMs - utcMs(last.at))} ago` : "no image yet");
  else if (node.textContent !== now) node.replaceChildren(el("b", {}, old.word), `, ${old.was}`);
  const state = [now, last?.current_id, document.body.dataset.nightState === "ended"].join();
  if (state !== said) document.dispatchEvent(new Event("imageage"));
  said = state;
}
