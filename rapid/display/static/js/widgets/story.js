// The night as a story: a card for every time in which something was wrong, newest first, with small pictures.

import { below, el, getJSON } from "../shared/dom.js";
import { utcMs } from "../shared/format.js";

const minute = (iso) => (iso ? new Date(utcMs(iso)).toISOString().slice(11, 16) : "");

/** Return a duration, rounded as in the night's sentences. */
function formatDuration(hours) {
  if (hours < 2 / 60) return `${Math.round(3600 * hours)} s`;
  return hours < 1.5 ? `${Math.round(60 * hours)} min` : `${hours.toFixed(1)} h`;
}

function chapter(one, onPick) {
  const n = one.exposures.length;
  const time = one.begin ? `${[...new Set([minute(one.begin), minute(one.end)])].join("–")} ` : "";
  const text = one.text.replace(/^[A-Z](?![A-Z])/, (letter) => letter.toLowerCase());
  const lost = one.hours ? `, ${formatDuration(one.hours)} of exposure lost` : "";
  return el("article", { class: "chapter" },
    el("button", { class: "plain", title: "Show these exposures in the table", onclick: () => onPick(one.first, one.last) },
      el("b", { class: "mark", "data-mark": one.n_bad ? "bad" : "usable" }, `${time}${text}`), `, ${n} exposure${n === 1 ? "" : "s"}${lost}`),
    el("div", {}, one.pictures.map((picture) => el("a", { href: `/exposure/${picture.exposure_id}`, title: picture.short_name },
      el("img", { src: below(`/thumbnails/${picture.product.split("/").map(encodeURIComponent).join("/")}`), alt: `Exposure ${picture.short_name}`, loading: "lazy" })))));
}

/** Fill a box with the night's three sentences and its troubles; `onPick` gets the sequence numbers of one. */
export async function showStory(box, dayObs, onPick) {
  const { story: chapters, sentences, targets } = await getJSON(`/api/nights/${dayObs}/digest`);
  const digest = el("p", { class: "digest" }, sentences.join(" "), " ", el("a", { href: `/night/${dayObs}/report` }, "Report"));
  box.hidden = !targets.length;
  box.replaceChildren(digest, el("div", { class: "chapters" }, chapters.filter((one) => !one.is_secondary && one.n_bad + one.n_usable > 0).reverse().map((one) => chapter(one, onPick))));
  return chapters;
}
