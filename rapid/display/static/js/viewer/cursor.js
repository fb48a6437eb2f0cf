// The spot that the read-out and the keys refer to: below the mouse, or pinned by a tap or the arrow keys.

import { $, el, keep, kept } from "../shared/dom.js";
import { apply } from "./geometry.js";
import { readoutOf } from "./readout.js";
import { tellOtherPrograms } from "./share.js";
import { screenOf, spotAt } from "./viewport.js";

const FACTS_MS = 60; // rest of the pointer until amps and gains are loaded
const EXACT_MS = 450; // and until the pixel itself replaces the mean of its bin, which may take a new image
const HANDED_OVER = "rapid.cursor";
const HINT = matchMedia("(hover: none)").matches ? "Tap a star to measure it; long-press to mark a position." : "Click a star to measure it; press ? for shortcuts.";

export class Cursor {
  constructor(viewer) {
    Object.assign(this, { viewer, mouse: null, pinned: null, timers: [], key: "", text: null });
  }

  get isPinned() {
    return this.pinned !== null;
  }

  get spot() {
    const { viewport, visible } = this.viewer;
    const point = this.pinned ? apply(viewport.matrix, ...this.pinned) : this.mouse;
    return point && spotAt(visible, point);
  }

  /** Follow the mouse to a point of the screen; null when it has left. */
  hover(point, { isDragging = false } = {}) {
    if (this.pinned) this.viewer.paint();
    Object.assign(this, { mouse: point, pinned: null });
    if (!isDragging) this.update(); // otherwise the picture is about to follow
  }

  pin(point) {
    this.pinned = apply(this.viewer.viewport.inverse, ...point);
    this.viewer.paint();
  }

  /** Leave the place to the next exposure's page, which knows nothing of the mouse until it moves. */
  handOver() {
    const { viewport, box } = this.viewer;
    const point = viewport && (this.pinned ? apply(viewport.matrix, ...this.pinned) : (this.mouse ?? (box.contains(document.activeElement) && viewport.middle)));
    if (point) keep(HANDED_OVER, JSON.stringify(point));
  }

  /** Take the place and the keys from the page before. */
  takeOver() {
    const point = JSON.parse(kept(HANDED_OVER) || "null");
    keep(HANDED_OVER, "");
    if (!point) return;
    this.viewer.canvas.focus({ preventScroll: true });
    this.viewer.ready.then(() => this.mouse || this.pin(point));
  }

  /** Move to the next pixel in a direction of the screen. */
  step(dx, dy, from = this.spot) {
    if (!from) return;
    const { viewport } = this.viewer;
    const { a, b, c, d } = viewport.matrix.multiply(from.matrix).inverse();
    const [u, v] = [a * dx + c * dy, b * dx + d * dy];
    const [x, y] = Math.abs(u) > Math.abs(v) ? [Math.sign(u), 0] : [0, Math.sign(v)];
    this.pin(screenOf(viewport, { ...from, x: Math.round(from.x) + x, y: Math.round(from.y) + y }));
  }

  update() {
    const { spot, viewer } = this;
    const parts = spot ? readoutOf(spot) : [];
    if (parts.join() === this.text) return;
    this.text = parts.join();
    $("#value").replaceChildren(...(spot ? parts.map((part) => el("span", {}, `${part} `)) : [el("i", {}, HINT)]));
    tellOtherPrograms(viewer, { kind: "pointer" }, spot);
    const key = spot ? [spot.layer.exposure.id, spot.layer.correction, spot.ccd.id, Math.round(spot.x), Math.round(spot.y), Boolean(spot.layer.exposure.facts(spot.ccd))].join() : "";
    if (key === this.key) return;
    this.key = key;
    viewer.onPoint(spot?.ccd.id ?? null);
    this.timers.forEach(clearTimeout);
    if (!spot) return;
    this.timers = [
      setTimeout(() => spot.layer.exposure.loadFacts(spot.ccd), FACTS_MS),
      setTimeout(() => spot.layer.around(spot, 0).catch(() => {}), EXACT_MS), // without the raw, the mean stays
    ];
  }
}
