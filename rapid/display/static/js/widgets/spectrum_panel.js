// The plot of a spectrum, which comes before the image of the CCD.

import { el } from "../shared/dom.js";
import { find } from "../shared/find.js";
import { productUrl } from "./picture.js";

/** @import { ExposureRow } from "../shared/types.js" */

/** @param {?{row: ExposureRow, products: Record<string, string>}} exposure */
export function showSpectrum(exposure) {
  const panel = find("#spectrum");
  const key = exposure?.products.spectrum_plot ?? "";
  // The plot is drawn after the verdict. Its panel is already there, so that nothing moves when it arrives.
  panel.hidden = !key && typeof exposure?.row.metrics.spectrum_trace_px_median !== "number";
  if (panel.dataset.key === key) return;

  panel.dataset.key = key;
  if (!key)
    return panel.replaceChildren(el("p", { class: "placeholder" }, "There is no plot of the spectrum at present."));
  const image = el("img", { src: productUrl(key), alt: "Spectrum" });
  panel.replaceChildren(el("a", { href: productUrl(key), target: "_blank" }, image));
}
