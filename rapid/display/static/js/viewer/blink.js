// Show another exposure or the template in place of the picture, with the same view and stretch.

import { formatExposureName, learnName } from "../shared/exposure_names.js";
import { getJSON } from "../shared/dom.js";
import { nearestTo, placeOnSky, shiftByStars } from "./align.js";
import { ExposureData } from "./exposuredata.js";
import { apply, layOut } from "./geometry.js";
import { Layer } from "./layer.js";

const PERIOD_MS = 500;

const shifted = (placed, shift) => placed.map((one) => ({ ...one, matrix: new DOMMatrix().translate(...(shift ?? [0, 0])).multiply(one.matrix) }));

export class Blink {
  constructor(viewer) {
    Object.assign(this, { viewer, isOn: false, timer: null, choice: null, other: null, title: "" });
  }

  nameOf({ id }) {
    return formatExposureName(id, this.viewer.row.day_obs);
  }

  get isLoading() {
    return this.other ? this.other.nLoading > 0 : this.choice !== null;
  }

  show(isOn) {
    this.isOn = isOn;
    if (isOn) this.load();
    this.viewer.paint();
  }

  /** Start or stop blinking by itself. */
  toggle() {
    this.viewer.set({ blinking: !this.timer });
  }

  follow({ blinking }) {
    if (blinking === Boolean(this.timer)) return;
    clearInterval(this.timer);
    this.timer = blinking ? setInterval(() => this.show(!this.isOn), PERIOD_MS) : null;
    this.show(blinking);
  }

  async idOf(choice) {
    const { day_obs: day, exposure_id: id } = this.viewer.row;
    const rows = (await getJSON(`/api/nights/${day}`)).exposures.filter((row) => row.n_finished || row.n_failed || row.n_later || row.exposure_id === id); // newest first
    rows.forEach(learnName);
    if (/^\d/.test(choice)) return rows.find((one) => one.seq_num === Number(choice))?.exposure_id ?? Number(choice);
    const at = rows.findIndex((one) => one.exposure_id === id);
    if (choice === "good") {
      const good = rows.slice(at + 1).find((one) => one.current.headline.mark === "good" && one.is_sky && one.object_name === rows[at]?.object_name && one.physical_filter === rows[at]?.physical_filter);
      if (!good) throw new Error("this night has no earlier good exposure of this target and filter");
      return good.exposure_id;
    }
    const row = rows[at + (choice === "next" ? -1 : 1)];
    if (!row) throw new Error(`this night has no ${choice} exposure`);
    return row.exposure_id;
  }

  async load() {
    const { viewer } = this;
    const choice = viewer.state.blink;
    learnName(viewer.row);
    if (choice === this.choice) return;
    Object.assign(this, { choice, other: null, title: "loading…" });
    try {
      const other = choice === "template" ? viewer.exposure : await ExposureData.load(await this.idOf(choice), viewer.paint);
      if (choice === this.choice) this.other = other;
    } catch (error) {
      Object.assign(this, { choice: null, title: "" });
      viewer.tell(`Nothing to blink with: ${error.message}`);
      if (this.timer) this.toggle();
    }
    viewer.paint();
  }

  /** The other picture's CCDs in the plane, with `title` set to match; null until it is known, or if it lacks this correction. */
  place() {
    const { other, viewer: { layer: { correction, isCalibrated, isRaw }, placed, cache, state, isPacked } } = this;
    if (!other) return null;
    if (this.choice === "template" ? isRaw : isCalibrated && !other.picture.has_calibrated) {
      this.title = `${this.choice === "template" ? "the template has no raw" : `${this.nameOf(other)} has no sky-subtracted image`}: blinking the corrected images`;
      return null;
    }
    if (this.choice === "template") {
      const isReversed = correction === "template";
      const layer = new Layer(other, isReversed ? "post_isr" : isCalibrated ? "calibrated_template" : "template", cache);
      this.title = isReversed ? this.nameOf(other) : "template";
      return placed.map((one) => ({ ...one, layer }));
    }
    const layer = new Layer(other, correction, cache);
    const ccds = this.viewer.chosenAmong(other.ccds);
    const isOnSky = state.align === "sky" && !isPacked && ccds[0]?.sky && placed[0].ccd.sky;
    const byPixel = () => layOut(ccds, { isPacked }).map((one) => ({ ...one, layer }));
    if (isOnSky && !(ccds[0].is_angle_known && placed[0].ccd.is_angle_known)) return this.byStars(byPixel());
    this.title = `${this.nameOf(other)}, aligned by pixel${isOnSky ? ": different field" : ""}`;
    return (isOnSky && this.onSky(layer, ccds)) || byPixel();
  }

  /** Shift CCDs onto the stars without turning them, because an assumed direction of north may be wrong. */
  byStars(others) {
    const { placed, viewport } = this.viewer;
    const middle = apply(viewport.inverse, ...viewport.middle);
    const shift = shiftByStars(nearestTo(placed, middle), nearestTo(others, middle));
    this.title = `${this.nameOf(this.other)}, aligned by ${shift ? "stars" : "pixel"}`;
    return shifted(others, shift);
  }

  /** Null if the other exposure does not see this part of the sky. */
  onSky(layer, ccds) {
    const { placed, viewport } = this.viewer;
    const middle = apply(viewport.inverse, ...viewport.middle);
    const own = nearestTo(placed, middle);
    const others = placeOnSky(layer, ccds, own, middle);
    if (!viewport.visible(others).length) return null;
    const shift = shiftByStars(own, nearestTo(others, middle));
    this.title = `${this.nameOf(layer.exposure)}, aligned on the sky by ${shift ? "stars" : "headers"}`;
    return shifted(others, shift);
  }
}
