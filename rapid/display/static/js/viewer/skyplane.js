// Sky positions of pixels, from the few numbers that the display gives for each CCD. A position is [RA, Dec] in degrees.

import { apply, linearised } from "./geometry.js";

const RAD = Math.PI / 180;
const ARCSEC = RAD / 3600;

/** Arcsec to the east and north of a centre, on the plane that touches the sky there; NaN on the far side of the sky. */
export function offsetOf([ra0, dec0], [ra, dec]) {
  const [sin0, cos0, sin, cos] = [Math.sin(dec0 * RAD), Math.cos(dec0 * RAD), Math.sin(dec * RAD), Math.cos(dec * RAD)];
  const depth = sin0 * sin + cos0 * cos * Math.cos((ra - ra0) * RAD);
  return [cos * Math.sin((ra - ra0) * RAD), cos0 * sin - sin0 * cos * Math.cos((ra - ra0) * RAD)].map((value) => (depth > 0 ? value / depth / ARCSEC : NaN));
}

/** The inverse of `offsetOf`. */
function positionAt([ra0, dec0], eastArcsec, northArcsec) {
  const [east, north, sin, cos] = [eastArcsec * ARCSEC, northArcsec * ARCSEC, Math.sin(dec0 * RAD), Math.cos(dec0 * RAD)];
  const depth = cos - north * sin;
  return [(ra0 + Math.atan2(east, depth) / RAD + 360) % 360, Math.atan2(sin + north * cos, Math.hypot(east, depth)) / RAD];
}

/** Arcsec to the east and north that the distortion of a raw's WCS adds at a pixel; constant outside the CCD. */
function distortionAt({ x0, y0, distortion = [] }, x, y) {
  const [u, v] = [x / x0 - 1, y / y0 - 1].map((value) => Math.max(-1.1, Math.min(1.1, value)));
  return distortion.reduce(([east, north], [p, q, a, b]) => [east + a * u ** p * v ** q, north + b * u ** p * v ** q], [0, 0]);
}

export function skyOf(plane, x, y) {
  const { ra_deg: ra, dec_deg: dec, x0, y0, east, north } = plane;
  const [moreEast, moreNorth] = distortionAt(plane, x, y);
  return positionAt([ra, dec], east[0] * (x - x0) + east[1] * (y - y0) + moreEast, north[0] * (x - x0) + north[1] * (y - y0) + moreNorth);
}

/** The inverse of `skyOf`. */
export function pixelOf(plane, position) {
  const [east, north] = offsetOf([plane.ra_deg, plane.dec_deg], position);
  const [[a, b], [c, d]] = [plane.east, plane.north];
  const without = ([e, n]) => [plane.x0 + (d * (east - e) - b * (north - n)) / (a * d - b * c), plane.y0 + (a * (north - n) - c * (east - e)) / (a * d - b * c)];
  let pixel = without([0, 0]);
  for (let round = 0; round < 4 && plane.distortion?.length; round++) pixel = without(distortionAt(plane, ...pixel));
  return pixel;
}

/** One arcsec to the east and to the north of a pixel, as vectors in the frame that a matrix leads to. */
export function skyDirections(plane, matrix, x, y) {
  const { a, b, c, d } = linearised((east, north) => apply(matrix, ...pixelOf(plane, positionAt(skyOf(plane, x, y), east, north))), 0, 0);
  return { east: [a, b], north: [c, d] };
}

function sexagesimal(value, decimals, turn) {
  const digits = 10 ** decimals;
  const all = Math.round(value * 3600 * digits);
  const minutes = Math.floor(all / (60 * digits));
  const seconds = ((all % (60 * digits)) / digits).toFixed(decimals);
  return [Math.floor(minutes / 60) % turn, minutes % 60, seconds].map((part) => (part < 10 ? `0${part}` : part)).join(":");
}

export const raText = (ra, decimals = 2) => sexagesimal((ra + 360) / 15, decimals, 24);

export const decText = (dec, decimals = 1) => `${dec < 0 ? "−" : "+"}${sexagesimal(Math.abs(dec), decimals, 360)}`;

/** "04:00:15.97 −29:55:19.7" */
export const skyText = ([ra, dec]) => `${raText(ra)} ${decText(dec)}`;
