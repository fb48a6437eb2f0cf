// The card beside a spot in the picture. It stays until Esc or the next measurement.

import { el } from "../shared/dom.js";
import { makeExposureName } from "../shared/exposure_names.js";
import { number } from "../shared/format.js";
import { boxCard, contourCard, cutCard, lineCard } from "./areacards.js";
import { apply, boundsOf, clamp, cornersOf } from "./geometry.js";
import { overscanWords, trimmedSpot } from "./overscans.js";
import { offsetRow, valueWords } from "./readout.js";
import { copyText, dataIdOf, fillIn, placeOf } from "./share.js";
import { skyText } from "./skyplane.js";
import { listedStarRows, starCard } from "./starcard.js";
import { plainSpot, screenOf } from "./viewport.js";

const PATIENCE_MS = 120; // until the card says that it waits for pixels
const GAP_PX = 32;

/** Each returns a promise of {title, warning, shape, figures, rows}; a row is [name, value, text to copy]. */
const CONTENTS = {
  star: async (spot, viewer) => (await starCard(spot, viewer)) ?? boxCard(spot),
  box: boxCard,
  row: (spot, viewer) => cutCard(spot, viewer, { axis: 0 }),
  column: (spot, viewer) => cutCard(spot, viewer, { axis: 1 }),
  "row fit": (spot, viewer) => cutCard(spot, viewer, { axis: 0, hasFit: true }),
  "column fit": (spot, viewer) => cutCard(spot, viewer, { axis: 1, hasFit: true }),
  contours: contourCard,
  line: lineCard,
};

function placeRows(shown) {
  const [{ exposure }, spot] = [shown.layer, trimmedSpot(shown)];
  const rows = [[shown.ccd.name, `${exposure.ampAt(shown)?.name ?? ""} ${spot ? `x ${number(spot.x, 1)} y ${number(spot.y, 1)}` : overscanWords(shown)}`]];
  const found = shown.layer.valueAt(shown);
  if (found) rows.push(["this pixel", valueWords(shown, found).filter(Boolean).join(", ")]);
  if (!spot?.ccd.sky) return rows;
  const sky = skyText(exposure.skyAt(spot));
  if (!spot.ccd.is_angle_known) return [...rows, ["RA/Dec (assumed angle)", sky], ["offset", "none: the header has no ROTPA or WCS"]];
  const isMatched = exposure.facts(spot.ccd)?.metrics.n_astrometry_stars > 0;
  return [...rows, [isMatched ? "RA/Dec (catalogue)" : "RA/Dec (header WCS)", sky, sky.replace("−", "-")], offsetRow(`from ${exposure.picture.aim?.name ?? "boresight"}`, exposure.offsetAt(spot))];
}

export class Card {
  constructor(viewer) {
    Object.assign(this, { viewer, kind: null, shape: null, turn: 0 });
    this.node = viewer.box.appendChild(el("div", { class: "card", role: "group", "aria-label": "Measurement", "aria-live": "polite", hidden: true }));
    document.addEventListener("themechange", () => this.isOpen && this.open(this.kind, this.spot));
  }

  get isOpen() {
    return !this.node.hidden;
  }

  /** Close the card; `shape` stays outlined, for one that is being dragged. */
  close(shape = null) {
    this.keepFocus();
    this.turn += 1;
    this.viewer.state.star = null;
    this.shape = shape;
    this.node.hidden = true;
    this.viewer.paint();
  }

  keepFocus() {
    if (this.node.contains(document.activeElement)) this.viewer.canvas.focus({ preventScroll: true });
  }

  /** Measure at a spot and show the result; `measured` is a promise of that. */
  open(kind, spot) {
    if (spot) this.measured = this.measure(kind, spot);
  }

  async measure(kind, spot) {
    const turn = ++this.turn;
    Object.assign(this, { kind, spot });
    const linked = kind === "star" && spot.layer.exposure.id === this.viewer.id && trimmedSpot(spot);
    this.viewer.state.star = linked ? [spot.ccd.id, ...[linked.x, linked.y].map((value) => Number(value.toFixed(1)))] : null;
    const { exposure } = spot.layer;
    const show = (content) => turn === this.turn && this.show({ shape: spot, ...content });
    const waiting = setTimeout(() => show({ title: "Loading the pixels…", isPending: true, rows: listedStarRows(spot, this.viewer.viewport.zoom) }), PATIENCE_MS);
    try {
      await exposure.loadFacts(spot.ccd);
      show(await CONTENTS[kind](spot, this.viewer));
    } catch (error) {
      show({ title: "Not measured", warning: error.message, rows: listedStarRows(spot, this.viewer.viewport.zoom) });
    } finally {
      clearTimeout(waiting);
    }
  }

  show({ title, warning, shape, figures = [], rows, isPending = false }) {
    const { viewer } = this;
    const [spot, end] = [plainSpot(shape), shape.end];
    const copy = (name, text, label = null) => el("button", { title: text, "aria-label": label, onclick: () => copyText(text, viewer) }, name);
    const kinds = el("select", { "aria-label": "Kind of measurement", onchange: () => this.open(kinds.value, spot) },
      Object.keys(CONTENTS).filter((kind) => end || kind !== "line").map((kind) => el("option", { selected: kind === this.kind }, kind)));
    const place = placeOf(spot, viewer.camera);
    const { links, copies } = viewer.exposure.picture;
    this.keepFocus();
    this.node.replaceChildren(
      el("header", {}, el("b", {}, title, place.exposure_id === viewer.id ? "" : [" in ", makeExposureName(place.exposure_id, viewer.row.day_obs)]), kinds, el("button", { "aria-label": "Close (Esc)", onclick: () => this.close() }, "✕")),
      warning ? el("p", { class: "warning" }, `▲ ${warning}`) : "",
      el("div", { class: "figures" }, figures),
      el("dl", {}, [...rows, ...(end || isPending ? [] : placeRows(spot))].flatMap(([name, value, text]) => [el("dt", {}, name), el("dd", {}, el("span", {}, value), text ? copy("copy", text, `copy ${name}`) : null)])),
      el("footer", { hidden: Boolean(end) || isPending },
        el("button", { disabled: place.x === null, title: "Mark this position and send it to a waiting script (X)", onclick: () => viewer.marks.give(spot) }, "Send to script"),
        document.body.matches(".small-site") ? null : copy("dataId", dataIdOf(place)),
        Object.entries(copies).map(([name, template]) => fillIn(template, place) && copy(name, fillIn(template, place))),
        el("button", { onclick: () => viewer.onPick(spot.ccd.id) }, "Details"),
        el("a", { href: place.fits_url, title: "The whole CCD with WCS and mask" }, "FITS"),
        Object.entries(links).map(([name, template]) => fillIn(template, place) && el("a", { href: new URL(fillIn(template, place, encodeURIComponent), location.href).href, target: "_blank", rel: "noopener" }, name))));
    this.shape = shape;
    this.node.hidden = false;
    this.uncover();
    viewer.paint();
  }

  /** On a phone the card is a sheet from below or from the right: move the picture if the sheet hides the spot. */
  uncover() {
    const { canvas, viewport } = this.viewer;
    if (getComputedStyle(this.node).position !== "fixed") return;
    const sheet = this.node.getBoundingClientRect();
    const [axis, edge] = sheet.left > 0 ? [0, "left"] : [1, "top"];
    const start = canvas.getBoundingClientRect()[edge];
    const [from, to, at] = [Math.max(-start, 0), sheet[edge] - start, screenOf(viewport, this.shape)[axis]];
    if (at > to - GAP_PX && to - from > 2 * GAP_PX) this.viewer.set({ view: viewport.panned(...[0, 0].with(axis, (from + to) / 2 - at)) });
  }

  /** Keep the card beside its shape, on the side with more room. */
  follow(viewport) {
    if (!this.isOpen) return;
    const { matrix, x, y, end, radius = 0, area = [x - radius, y - radius, x + radius, y + radius] } = this.shape;
    const toScreen = viewport.matrix.multiply(matrix);
    const [left, top, right, bottom] = boundsOf(end ? [apply(toScreen, x, y), screenOf(viewport, end)] : cornersOf(toScreen, ...area));
    const { offsetWidth: width, offsetHeight: height, style } = this.node;
    const isLeft = (right - left > viewport.width / 2 ? apply(toScreen, x, y)[0] : (left + right) / 2) > viewport.width / 2 + 1;
    style.setProperty("--x", `${Math.round(clamp(isLeft ? left - GAP_PX - width : right + GAP_PX, 4, viewport.width - width - 4))}px`);
    style.setProperty("--y", `${Math.round(clamp((top + bottom - height) / 2, 4, viewport.height - height - 4))}px`);
  }
}
