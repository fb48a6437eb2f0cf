// The page of all cameras, with the newest picture of each, its verdict and its age.

import { $, el, elsewhere, getJSON } from "../shared/dom.js";
import { day, markOf, span, utcMs } from "../shared/format.js";
import { tooOld } from "../widgets/imageage.js";
import { STATE_NAMES } from "../widgets/night_state.js";
import { startLive } from "../shared/live.js";

function card(one) {
  const now = Date.now() + live.stream.offsetMs;
  const age = one.gathered_at ? `${span(now - utcMs(one.gathered_at))} ago` : "";
  const old = tooOld(one.last, now);
  if (old && one.night_state !== "observing") Object.assign(old, { mark: "quiet", word: STATE_NAMES[one.night_state] });
  const [mark, { word }] = [old?.mark ?? markOf(one.headline), old ?? one.headline];
  const reason = [old && `The last exposure ${old.was}.`, one.headline.reason].filter(Boolean).join(" ");
  const name = el("h2", { class: "subhead" }, one.address ? el("a", { href: elsewhere(one.address) }, one.camera) : one.camera);
  return el("section", { class: "panel camera", "data-mark": mark, "aria-label": one.camera }, name,
    el("strong", { class: "word mark", "data-mark": mark }, word), el("p", {}, reason),
    one.picture_url ? el("img", { src: elsewhere(one.picture_url), alt: `Newest image of ${one.camera}` }) : el("div", { class: "none dim" }, "no image"),
    el("p", { class: "dim" }, one.exposure_id ? `${day(one.day_obs)} ${one.short_name}, ${age}` : ""));
}

async function load() {
  $("#cameras").replaceChildren(...(await getJSON("/api/cameras")).map(card));
}

// Other cameras have their own events, so load their data at each heartbeat of this stream, every few seconds.
const live = startLive({ anew: load, beats: () => live.later(), on: { exposures: () => live.later() } });
