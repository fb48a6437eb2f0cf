// The panel with PSF whiskers: loads the PSF map of a summary, in the camera's frame or alt-az.

import { $, getJSON, setText } from "../shared/dom.js";
import { productUrl } from "./picture.js";
import { ScaleBar } from "./scale.js";
import { WhiskerPlot } from "./whiskers.js";
import { pluralize } from "../shared/titles.js";

export class PsfPanel {
  constructor(panel, camera) {
    this.panel = panel;
    const bar = new ScaleBar($("#psf-scale"));
    this.plot = new WhiskerPlot($("#whiskers"), camera, { onScale: (...args) => bar.show(...args) });
    this.isAltaz = false;
    panel.querySelectorAll("#frames button").forEach((button) => button.addEventListener("click", () => {
      this.isAltaz = button.dataset.frame === "altaz";
      this.apply();
    }));
  }

  async show(products, faults) {
    this.plot.faults = faults;
    if (this.map) this.apply();
    const key = products?.psf_map;
    this.panel.hidden = !key;
    if (!key || key === this.key) return;
    this.key = key;
    this.map = await getJSON(productUrl(key));
    this.apply();
  }

  apply() {
    const canTurn = this.map.zenith_deg !== null && this.map.zenith_deg !== undefined;
    if (!canTurn) this.isAltaz = false;
    this.panel.querySelectorAll("#frames button").forEach((button) => {
      button.disabled = button.dataset.frame === "altaz" && !canTurn;
      button.title = button.disabled ? "The headers do not give the direction of the zenith" : button.dataset.frame === "altaz" ? "Rotate the map so that the zenith is up" : "Orient the map along the camera's x and y axes";
      button.setAttribute("aria-pressed", String((button.dataset.frame === "altaz") === this.isAltaz));
    });
    this.plot.show(this.map, this.isAltaz);
    setText($("#psf-note"), `Lines: PSF ellipticity at ${pluralize(this.map.whiskers.length, "position")}. Colour: FWHM.`);
  }
}
