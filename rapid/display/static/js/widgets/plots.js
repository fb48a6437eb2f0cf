// The plots of a summary in a row; a click opens one at full size.

import { $, el } from "../shared/dom.js";
import { productUrl } from "./picture.js";

const TITLES = {
  focus_sweep: "Focus sweep", wavefront_plot: "Wavefront", wavefront_fwhm_map: "FWHM from aberrations", wavefront_donuts_plot: "Donuts and their fits",
  brightest_star_plot: "Brightest star", mount_plot: "Mount motion",
};

// Other panels show these. The files are linked among the processing details.
const DRAWN_BY_PAGE = ["spectrum_plot", "fwhm_map", "zero_point_map", "psf_whiskers_camera", "psf_whiskers_altaz"];

export function showPlots(panel, products) {
  const found = Object.entries(products ?? {}).filter(([kind, key]) => key.endsWith(".png") && !DRAWN_BY_PAGE.includes(kind));
  panel.hidden = !found.length;
  const text = found.map(([, key]) => key).join();
  if (panel.dataset.keys === text) return;
  panel.dataset.keys = text;
  const rank = ([kind]) => (kind.startsWith("wavefront") || kind === "focus_sweep" ? 0 : 1);
  found.sort((a, b) => rank(a) - rank(b) || a[0].localeCompare(b[0]));
  $(".gallery", panel).replaceChildren(...found.map(([kind, key]) => {
    const title = TITLES[kind] ?? kind.replaceAll("_", " ");
    return el("figure", {}, el("a", { href: productUrl(key), target: "_blank" }, el("img", { src: productUrl(key), alt: title, loading: "lazy" })), el("figcaption", {}, title));
  }));
}
