// The star list of a detector, sortable by any column. A click on a row shows its star in the picture.

import { el } from "../shared/dom.js";
import { number } from "../shared/format.js";
import { quantityOf } from "../shared/quantities.js";
import { decText, raText } from "../viewer/skyplane.js";
import { sizeUnit } from "../shared/sizes.js";

const MOST = 400; // most rows; the file has all stars
const FIRST = ["x", "y", "ra_deg", "dec_deg", "instrument_mag", "snr", "fwhm_arcsec", "e1", "e2", "peak_e", "background_e", "is_psf_star"];
const DECIMALS = { x: 1, y: 1, instrument_mag: 3, snr: 0, fwhm_arcsec: 2, e1: 3, e2: 3, peak_e: 0, background_e: 1, flux_e: 0 };
const SKY = { ra_deg: { title: "RA", text: raText }, dec_deg: { title: "Dec", text: decText } };

const TITLES = {
  x: { title: "x", unit: "px" }, y: { title: "y", unit: "px" }, instrument_mag: { title: "Instrumental magnitude" }, snr: { title: "S/N" },
  fwhm_arcsec: { title: "FWHM", unit: sizeUnit() }, e1: { title: "e1" }, e2: { title: "e2" }, is_psf_star: { title: "PSF star" },
};

function stepOrPick(event) {
  const row = event.currentTarget;
  const act = { Enter: () => row.click(), ArrowDown: () => row.nextSibling?.focus(), ArrowUp: () => row.previousSibling?.focus() }[event.key];
  if (act) event.preventDefault();
  act?.();
}

export function showStars(stars, camera, onPick) {
  const keys = FIRST.filter((key) => key in stars);
  const order = [...stars.x.keys()];
  let sort = { key: null, down: false };
  const body = el("tbody");
  const head = el("thead");
  const title = (key) => {
    const { title: words, unit } = SKY[key] ?? TITLES[key] ?? quantityOf(key, camera);
    return unit ? `${words} [${unit}]` : words;
  };
  const value = (key, at) => stars[key][at];
  const cell = (key, at) => (SKY[key] && value(key, at) !== null ? SKY[key].text(value(key, at)) : number(value(key, at), DECIMALS[key] ?? 3));
  const draw = () => {
    if (sort.key) order.sort((a, b) => (sort.down ? -1 : 1) * ((value(sort.key, a) ?? -Infinity) - (value(sort.key, b) ?? -Infinity)));
    head.replaceChildren(el("tr", {}, keys.map((key) => el("th", { class: "num", "aria-sort": sort.key === key ? (sort.down ? "descending" : "ascending") : null }, el("button", { onclick: () => {
      sort = { key, down: sort.key === key ? !sort.down : false };
      draw();
    } }, title(key))))));
    body.replaceChildren(...order.slice(0, MOST).map((at, n) => el("tr", { "data-star": at, tabindex: n ? -1 : 0, onkeydown: stepOrPick, onclick: (event) => {
      body.querySelectorAll("[aria-selected=true]").forEach((row) => row.removeAttribute("aria-selected"));
      event.currentTarget.setAttribute("aria-selected", "true");
      onPick(at);
    } }, keys.map((key) => el("td", { class: "num" }, cell(key, at))))));
  };
  draw();
  const n = order.length;
  const nPsf = stars.is_psf_star?.filter(Boolean).length;
  const counts = [n > MOST ? `${MOST} of ${n}` : n, ...(nPsf === undefined ? [] : [`${nPsf} of them used for the PSF`])];
  return el("section", { class: "stars" }, el("h2", { class: "subhead" }, "Stars with a measured shape ", el("span", { class: "dim" }, counts.join(", "))),
    el("div", { class: "scroll", tabindex: 0 }, el("table", { class: "grid", id: "stars" }, head, body)));
}
