// Place the CCDs of another exposure so that its sky lies on that of this one.

import { apply, centreOf, leastBy, linearised, nearestPixel } from "./geometry.js";
import { pixelOf, skyOf } from "./skyplane.js";
import { statisticsOf } from "./statistics.js";

const N_STARS = 60;
const MAX_SHIFT_ARCSEC = 60;
const MATCH_PX = 2.5;
const MIN_MATCHES = 5;

/** Place CCDs by their sky planes: exactly near one point of the plane, whose CCD is `own`. Those that are far away are left out. */
export function placeOnSky(layer, ccds, own, point) {
  const ownPlane = own.layer.exposure.plane(own.ccd);
  const position = skyOf(ownPlane, ...apply(own.matrix.inverse(), ...point));
  return ccds.map((ccd) => {
    const plane = layer.exposure.plane(ccd);
    const toPlane = (x, y) => apply(own.matrix, ...pixelOf(ownPlane, skyOf(plane, x, y)));
    return { ccd, layer, matrix: linearised(toPlane, ...nearestPixel(ccd, ...pixelOf(plane, position))) };
  }).filter(({ matrix }) => Math.abs(Math.hypot(matrix.a, matrix.b) - 1) < 0.5);
}

export const nearestTo = (placed, [x, y]) => leastBy(placed, ({ ccd, matrix }) => {
  const [u, v] = apply(matrix, ...centreOf(ccd));
  return Math.hypot(u - x, v - y);
});

function starsOf({ ccd, layer, matrix }) {
  layer.exposure.loadFacts(ccd);
  const { x = [], y } = layer.exposure.facts(ccd)?.stars ?? {};
  return x.slice(0, N_STARS).map((_, n) => apply(matrix, x[n], y[n]));
}

/** The shift in the plane on which most pairs of stars agree, because headers are off by arcseconds; null if too few do. */
export function shiftByStars(own, other) {
  const reach = MAX_SHIFT_ARCSEC / own.layer.exposure.pixelArcsec(own.ccd);
  const others = starsOf(other);
  const cells = new Map();
  const shifts = starsOf(own).flatMap(([x, y]) => others.map(([u, v]) => [x - u, y - v])).filter((shift) => Math.hypot(...shift) < reach);
  if (!shifts.length) return null;
  for (const shift of shifts) {
    for (const [dx, dy] of [[0, 0], [0, 1], [1, 0], [1, 1]]) { // overlapping cells, so that no edge splits the votes
      const key = `${Math.floor(shift[0] / MATCH_PX) + dx} ${Math.floor(shift[1] / MATCH_PX) + dy}`;
      cells.set(key, [...(cells.get(key) ?? []), shift]);
    }
  }
  const votes = leastBy(cells.values(), (one) => -one.length) ?? [];
  const byChance = (4 * shifts.length) / cells.size;
  return votes.length < MIN_MATCHES * Math.max(byChance - 0.25, 1) ? null : [0, 1].map((axis) => statisticsOf(votes.map((shift) => shift[axis])).median);
}
