// Marked places. They are part of the view, and go to waiting scripts and to the other pages of this exposure.

import { changeAtOnce } from "../shared/access.js";
import { trimmedSpot } from "./overscans.js";
import { MAX_MARKS } from "./viewstate.js";

export class Marks {
  constructor(viewer) {
    this.viewer = viewer;
  }

  add({ exposure_id: id, detector, x, y }) {
    const { viewer } = this;
    const marks = viewer.state.marks ?? [];
    const isKnown = marks.some((mark) => mark[0] === detector && Math.hypot(mark[1] - x, mark[2] - y) < 0.01);
    if (id === viewer.id && !isKnown) viewer.set({ marks: [...marks, [detector, x, y]].slice(-MAX_MARKS) });
  }

  /** Mark the centre of the measured star if the spot is on it, otherwise the spot. */
  async giveNear(spot) {
    await this.viewer.card.measured;
    const { shape } = this.viewer.card;
    const isOnStar = spot && shape?.ccd.id === spot.ccd.id && Math.hypot(shape.x - spot.x, shape.y - spot.y) < shape.radius;
    this.give(isOnStar ? shape : (spot ?? shape));
  }

  async give(shown) {
    const { viewer } = this;
    const spot = shown && trimmedSpot(shown);
    if (shown && !spot) viewer.tell("Not marked: an overscan has no sky position.");
    if (!spot) return;
    if (spot.layer.exposure.id !== viewer.id) {
      viewer.tell("Not marked: this is the other exposure, whose offsets are out of date. Stop blinking first.");
      return;
    }
    const [x, y] = [spot.x, spot.y].map((value) => Number(value.toFixed(2)));
    this.add({ exposure_id: viewer.id, detector: spot.ccd.id, x, y });
    try {
      await changeAtOnce("POST", `/api/exposures/${viewer.id}/detectors/${spot.ccd.id}/places`, { x, y });
      viewer.tell(`Marked ${spot.ccd.name} x ${x} y ${y}. Only scripts that are already waiting receive it.`);
    } catch (error) {
      viewer.tell(`Marked on this page only; it was not sent to scripts. ${error.message}`);
    }
  }
}
