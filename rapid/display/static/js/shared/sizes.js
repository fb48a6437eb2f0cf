// Sizes on the sky. For a camera without a pixel scale, the API's sizes "in arcsec" are really in pixels.

import { boot } from "./dom.js";
import { number } from "./format.js";

/** @type {string | undefined} */
let unit;

/** Return the unit of sizes for the page's camera: "″" or "px". */
export function sizeUnit() {
  unit ??= String(boot().camera.units.arcsec);
  return unit;
}

export const hasPixelScale = () => sizeUnit() === "″";

/**
 * Return a size with its unit: "1.20″" or "1.20 px".
 * @param {number | null | undefined} size
 * @param {number} decimals
 */
export const formatSize = (size, decimals = 2) => `${number(size, decimals)}${hasPixelScale() ? "" : " "}${sizeUnit()}`;

/**
 * Return a limit on the FWHM with the digits that it has in a verdict's reason.
 * @param {number} size
 */
export const formatSizeLimit = (size) => formatSize(size, size >= 9.95 ? 0 : size >= 2.995 ? 1 : 2);

/**
 * Return a size in arcseconds and in pixels, or only in pixels if the pixel scale is unknown.
 * @param {number} arcsec
 * @param {number} pixels
 * @param {number} pixelDecimals
 */
export function formatSizeAndPixels(arcsec, pixels, pixelDecimals = 2) {
  const inPixels = `${number(pixels, pixelDecimals)} px`;
  return hasPixelScale() ? `${formatSize(arcsec)}, ${inPixels}` : inPixels;
}
