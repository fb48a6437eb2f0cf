// The content of a star's card.

import { number } from "../shared/format.js";
import { chart, stamp } from "./cardplots.js";
import { clamp, isInside, leastBy } from "./geometry.js";
import { shownPixel } from "./overscans.js";
import { amount } from "./readout.js";
import { findPeak, fitMoffat, measureStar } from "./starfit.js";
import { formatSize, formatSizeAndPixels } from "../shared/sizes.js";

const HALF_SIDES_PX = [24, 64, 128]; // patches, until one has sky around the source
const REACH_PX = 10; // on the screen

const reachAt = (zoom) => Math.round(clamp(REACH_PX / zoom, 5, 100));

/** The row of the star table within some pixels of a spot; null if there is none. */
function listedStar({ ccd, layer, x, y }, reach) {
  const stars = layer.exposure.facts(ccd)?.stars ?? {};
  const distance = (n) => Math.hypot(...shownPixel(ccd, stars.x[n], stars.y[n]).map((at, axis) => at - [x, y][axis]));
  const n = leastBy(stars.x?.keys() ?? [], distance);
  return n !== undefined && distance(n) <= reach ? Object.fromEntries(Object.entries(stars).map(([name, column]) => [name, column?.[n]])) : null;
}

/** Rows with the numbers of the star table, as long as the pixels are not there. */
export function listedStarRows(spot, zoom) {
  const star = listedStar(spot, reachAt(zoom));
  return star ? [["pipeline result", `FWHM ${formatSize(star.fwhm_arcsec)}, peak ${amount(star.peak_e)} e⁻`]] : [];
}

async function findStar(spot, zoom, psfFwhm) {
  const peak = { ...spot, ...findPeak(await spot.layer.around(spot, reachAt(zoom) + 16), reachAt(zoom)) };
  const background = spot.layer.correction === "post_isr" ? listedStar(peak, 2)?.background_e : NaN;
  for (const half of HALF_SIDES_PX) {
    const star = measureStar(await spot.layer.around(peak, half), { psfFwhm, background });
    if (!star || !isInside(spot.ccd, star.x, star.y)) return null;
    if (!star.isWide && (4 * star.fwhm < half || half === HALF_SIDES_PX.at(-1))) return star;
  }
  return null;
}

function titleOf(star, psfFwhm) {
  if (star.isPoint || star.fwhm < 0.6 * psfFwhm) return "Sharper than a star";
  if (!psfFwhm) return "Source";
  return star.fwhm > 1.4 * psfFwhm ? "Wider than a star" : "Star";
}

/** Null if there is no source near the spot. */
export async function starCard(spot, { viewport }) {
  const { ccd, layer } = spot;
  const [unit, arcsec] = [layer.unit(ccd), layer.exposure.pixelArcsec(ccd)];
  const field = layer.exposure.facts(ccd).metrics.psf_fwhm_arcsec ?? NaN;
  const star = await findStar(spot, viewport.zoom, field / arcsec);
  if (!star) return null;
  const centre = { ...spot, x: star.x, y: star.y };
  const filled = layer.electrons(centre, star.peak + star.level) / layer.exposure.ampAt(centre)?.saturation_e;
  const masks = layer.maskNames(star.mask);
  const isSaturated = masks.includes("SAT") || filled >= 0.98;
  const moffat = fitMoffat(star);
  const pixels = await layer.around(centre, Math.max(Math.ceil(1.25 * star.radius), 6));
  return {
    title: isSaturated ? "Saturated star" : titleOf(star, field / arcsec),
    warning: isSaturated ? `${masks.includes("INTRP") ? "Interpolated: FWHM" : "FWHM"} and flux are not reliable.` : star.isCrowded ? "Neighbours add to the FWHM and the flux." : masks.length ? `Masked pixels: ${masks.join(", ")}` : "",
    shape: { ...centre, radius: star.radius },
    figures: [
      stamp(pixels, { label: "The star's pixels", levels: [star.level - 2 * star.noise, star.level + star.peak], matrix: viewport.matrix.multiply(spot.matrix) }),
      chart(star.profile, { label: "Radial profile", axis: "radius [px]", from: 0, hasDots: true, mark: moffat.fwhm / 2, model: moffat.at }),
    ],
    rows: [
      ["FWHM (moments)", `${formatSizeAndPixels(star.fwhm * arcsec, star.fwhm)}${field ? ` (field ${formatSize(field)})` : ""}`],
      ["FWHM (profile)", `${formatSizeAndPixels(moffat.fwhm * arcsec, moffat.fwhm)} (Moffat fit)`],
      ["ellipticity", number(Math.hypot(star.e1, star.e2), 3)],
      ["peak", `${amount(star.peak)} ${unit}${isSaturated || layer.isCalibrated ? "" : `, ${number(100 * filled, 0)} % of saturation`}`],
      ["flux", `${amount(star.flux)} ${unit} within ${number(star.radius, 1)} px${unit === "nJy" ? `, ${number(31.4 - 2.5 * Math.log10(star.flux))} mag` : ""}`],
      ["background", `${amount(star.level)} ± ${amount(star.noise, 3)} ${unit}`],
    ],
  };
}
