// The keys of the picture: imexam's where it has one. They count while the pointer or the focus is on it.

import { $ } from "../shared/dom.js";
import { shapeBetween } from "./areacards.js";
import { savePicture, tellOtherPrograms } from "./share.js";
import { plainSpot, screenOf } from "./viewport.js";

export const PICTURE_KEYS = [
  ["R  A", "measure a star: profile, FWHM and flux (or click it)"],
  ["L  C", "plot a cut along the row (L) or the column (C)"],
  ["J  K", "fit a Gaussian along the row (J) or the column (K)"],
  ["M  H", "statistics and histogram of a box at the cursor"],
  ["E", "contours"],
  ["D, D", "distance and cut between two points (also Alt + drag)"],
  ["W, W", "box between two corners (also Ctrl + drag)"],
  ["B", "hold to blink; with Shift: keep blinking"],
  ["X", "mark the position; if an observing script has asked for a position, it gets this one"],
  ["O  G", "north up (O); RA/Dec grid (G)"],
  ["S", "save a PNG"],
  ["F", "fill the window"],
  ["+  −  0  1", "zoom in (+), out (−), to the full field (0), or to single pixels (1)"],
  ["arrows", "move the cursor by one pixel; if no measurement is open, ← → change the exposure"],
  ["Shift", "with the arrow keys: pan; with a drag: change the contrast"],
];
const CARDS = { r: "star", a: "star", m: "box", h: "box", e: "contours", l: "row", c: "column", j: "row fit", k: "column fit" };
const ARROWS = { arrowleft: [-1, 0], arrowright: [1, 0], arrowup: [0, -1], arrowdown: [0, 1] };
const PAN_PX = 40;

function arrowAction(viewer, [dx, dy], event) {
  const { card, cursor } = viewer;
  if (event.shiftKey) {
    return () => {
      viewer.set({ view: viewer.viewport.panned(-dx * PAN_PX, -dy * PAN_PX) });
      if (!cursor.mouse) cursor.pin(viewer.viewport.middle);
    };
  }
  if (dx && !card.shape) return null; // the page goes to another exposure
  return () => {
    cursor.step(dx, dy, cursor.spot ?? card.shape);
    if (card.isOpen && !card.spot.end && !card.spot.area) card.open(card.kind, cursor.spot);
  };
}

/** The first press of a key sets one end of a line or box, the second one the other. */
function setEnd(viewer, kind) {
  const { card, cursor: { spot } } = viewer;
  if (!spot) return;
  if (card.shape && !card.isOpen) card.open(kind, shapeBetween(kind, card.shape, spot));
  else {
    card.close({ ...spot, end: spot });
    viewer.tell("Press the key again at the other end.");
  }
}

function actionOf(viewer, key, event) {
  const { card, cursor, blink, state } = viewer;
  if (ARROWS[key]) return arrowAction(viewer, ARROWS[key], event);
  if (CARDS[key]) return () => card.open(CARDS[key], cursor.spot ?? (card.shape && plainSpot(card.shape)));
  const zoom = (factor) => () => viewer.zoom(factor, cursor.spot ? screenOf(viewer.viewport, cursor.spot) : undefined);
  const once = (act) => () => event.repeat || act();
  return {
    "+": zoom(1.5), "=": zoom(1.5), "-": zoom(1 / 1.5), 1: zoom(1 / viewer.viewport.zoom),
    0: () => viewer.set({ view: null }),
    b: once(() => (event.shiftKey || blink.timer ? blink.toggle() : blink.show(true))),
    d: once(() => setEnd(viewer, "line")),
    w: once(() => setEnd(viewer, "box")),
    x: once(() => viewer.marks.giveNear(cursor.spot)),
    o: once(() => viewer.set({ north: !state.north, turn: 0 })),
    g: once(() => viewer.set({ grid: !state.grid })),
    f: once(() => viewer.set({ large: !state.large })),
    s: once(() => savePicture(viewer)),
  }[key];
}

/** Esc undoes one thing at a time, wherever the pointer is. */
function escapeAction(viewer) {
  const { toolbar, card, blink, state } = viewer;
  if (toolbar.menu.open) return () => toolbar.menu.removeAttribute("open");
  if (card.shape) return () => card.close();
  if (blink.timer) return () => blink.toggle();
  return state.large && (() => viewer.set({ large: false }));
}

export function listenToKeys(viewer) {
  const { panel, canvas, cursor, blink } = viewer;
  addEventListener("keydown", (event) => {
    if (!viewer.viewport || !event.key || event.ctrlKey || event.metaKey || event.altKey || $("dialog[open]")) return;
    const key = event.key.toLowerCase();
    const isOurs = (panel.matches(":hover") || viewer.box.contains(event.target) || viewer.state.large) && !event.target.matches("input, textarea, select");
    if (isOurs && !event.repeat) tellOtherPrograms(viewer, { kind: "key", key: event.key }, cursor.spot);
    const act = key === "escape" ? escapeAction(viewer) : isOurs && actionOf(viewer, key, event);
    if (!act) return;
    event.preventDefault();
    event.stopPropagation();
    act();
  }, { capture: true });
  const release = () => blink.isOn && !blink.timer && blink.show(false);
  addEventListener("keyup", (event) => event.key?.toLowerCase() === "b" && release());
  addEventListener("blur", release);
  canvas.addEventListener("focus", () => viewer.viewport && !cursor.spot && !viewer.card.shape && canvas.matches(":focus-visible") && cursor.pin(viewer.viewport.middle));
}
