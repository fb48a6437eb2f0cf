// The page of all cameras, with the newest picture of each, its verdict and its age.

import { redraw } from "../shared/redraw.js";
import { $, el, elsewhere, getJSON } from "../shared/dom.js";
import { day, markOf, span, utcMs } from "../shared/format.js";
import { KINDS, STALE_WORDS } from "../widgets/currency.js";
import { tooOld } from "../widgets/imageage.js";
import { STATE_NAMES } from "../widgets/night_state.js";
import { startLive } from "../shared/live.js";

function card(one) {
  const now = Date.now() + live.stream.offsetMs;
  const arrival = one.last && one.last.exposure_id === one.exposure_id ? one.last.at : one.gathered_at;
  const age = arrival ? `${span(now - utcMs(arrival))} ago` : "";
  const old = tooOld(one.last, now);
  if (old && one.night_state !== "observing") Object.assign(old, { mark: "quiet", word: STATE_NAMES[one.night_state] });
  const isLost = document.body.dataset.link === "lost";
  const why = isLost ? "offline" : KINDS[one.current?.currency];
  const stale = old ?? (why && { mark: "quiet", word: STALE_WORDS[why] ?? "Earlier", was: `was ${one.headline.word.toLowerCase()}` });
  const [mark, { word }] = [stale?.mark ?? markOf(one.headline), stale ?? one.headline];
  const reason = [!old && why && one.current?.currency_note, stale && `The last exposure ${stale.was}.`, one.headline.reason].filter(Boolean).join(" ");
  const name = el("h2", { class: "subhead" }, one.address ? el("a", { href: elsewhere(one.address) }, one.camera) : one.camera);
  return el("section", { class: "panel camera", "data-mark": mark, "aria-label": one.camera }, name,
    el("strong", { class: "word mark", "data-mark": mark }, word), el("p", {}, reason),
    one.picture_url ? el("img", { src: elsewhere(one.picture_url), alt: `Newest image of ${one.camera}` }) : el("div", { class: "none dim" }, "no image"),
    el("p", { class: "dim" }, one.exposure_id ? `${day(one.day_obs)} ${one.short_name}, ${age}` : ""));
}

let states = [];
const show = () => redraw($("#cameras"), ...states.map(card));
new MutationObserver(([{ oldValue }]) => oldValue !== document.body.dataset.link && show()).observe(document.body, { attributeFilter: ["data-link"], attributeOldValue: true });

async function load() {
  states = await getJSON("/api/cameras");
  show();
}

// Other cameras have their own events, so load their data at each heartbeat of this stream, every few seconds.
const live = startLive({ anew: load, beats: () => live.later() });
