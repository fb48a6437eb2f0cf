// What the display knows about the CCDs of one exposure: places on the sky, amps and stars. Details load on first use.

import { getJSON } from "../shared/dom.js";
import { areaAt, segmentAt } from "./overscans.js";
import { offsetOf, skyOf } from "./skyplane.js";

const AGAIN_MS = 10_000;

export const isProcessed = (ccd) => ccd.state === "finished";

export class ExposureData {
  /** @param onChange is called when details have arrived or failed. */
  static async load(id, onChange) {
    return new ExposureData(id, await getJSON(`/api/exposures/${id}/picture`), onChange);
  }

  constructor(id, picture, onChange) {
    Object.assign(this, { id, picture, onChange, ccds: picture.detectors, answers: new Map(), nLoading: 0 });
  }

  address(ccd, what, query = "") {
    return `/api/exposures/${this.id}/detectors/${ccd.id}/${what}?pipeline=${encodeURIComponent(ccd.pipeline)}${query}`;
  }

  /** Request an address once: {value, loaded}. The value is undefined until it has arrived. */
  ask(address) {
    if (!this.answers.has(address)) {
      const answer = { loaded: getJSON(address) };
      this.nLoading += 1;
      const askAgain = () => this.answers.delete(address) && this.onChange();
      answer.loaded.then((value) => (answer.value = value), () => setTimeout(askAgain, AGAIN_MS)).finally(() => {
        this.nLoading -= 1;
        this.onChange();
      });
      this.answers.set(address, answer);
    }
    return this.answers.get(address);
  }

  loadFacts(ccd) {
    return this.ask(this.address(ccd, "picture")).loaded;
  }

  /** The facts of a CCD, if they have been loaded. */
  facts(ccd) {
    return this.answers.get(this.address(ccd, "picture"))?.value;
  }

  /** The facts of a CCD's full image, as from `ask`. The display makes the image for them. */
  image(ccd, correction) {
    return this.ask(this.address(ccd, "image", `&correction=${correction}`));
  }

  /** The best known sky plane of a CCD; null without a pointing. */
  plane(ccd) {
    return this.facts(ccd)?.sky ?? ccd.sky;
  }

  pixelArcsec(ccd) {
    return ccd.pixel_mm * this.picture.arcsec_per_mm;
  }

  /** Gains and bias levels of an unprocessed CCD come with its image. */
  ampAt(spot) {
    const { ccd, layer } = spot;
    const amps = (isProcessed(ccd) ? this.facts(ccd) : this.answers.get(this.address(ccd, "image", `&correction=${layer.correction}`))?.value)?.amps;
    return ccd.segments ? amps?.find(({ name }) => name === segmentAt(spot)?.name) : areaAt(amps, spot);
  }

  skyAt({ ccd, x, y }) {
    return ccd.sky && skyOf(this.plane(ccd), x, y);
  }

  /** Arcsec to the east and north of the aim point. */
  offsetAt(spot) {
    const { ccd } = spot;
    return ccd.sky && ccd.is_angle_known ? offsetOf(this.facts(ccd)?.aim_deg ?? this.picture.aim_deg, this.skyAt(spot)) : null;
  }
}
