// The choice of a focal plane's frame: that of the camera, or alt-az with azimuth to the right and altitude up.

const UNKNOWN = "The headers do not give the direction of the zenith";
const NOTHING = "no exposure yet";

export class PlaneFrame {
  /** @param onChange is called with the frame's name after the user has chosen it. */
  constructor(box, plane, { frame = "camera", onChange = () => {} } = {}) {
    Object.assign(this, { plane, frame: frame === "altaz" ? frame : "camera", row: null });
    this.buttons = [...box.querySelectorAll("button[data-frame]")];
    for (const button of this.buttons) {
      button.addEventListener("click", () => {
        this.frame = button.dataset.frame;
        this.show(this.row);
        onChange(this.frame);
      });
    }
  }

  /** Rotate the plane for an exposure if alt-az is chosen and possible. The choice is kept if an exposure lacks the data. */
  show(row) {
    this.row = row;
    const zenith = row?.zenith_deg ?? null;
    const isTurned = this.frame === "altaz" && zenith !== null;
    for (const button of this.buttons) {
      const isAltaz = button.dataset.frame === "altaz";
      button.disabled = isAltaz && zenith === null;
      button.title = button.disabled ? (row ? UNKNOWN : NOTHING) : isAltaz ? "Rotate the map so that the zenith is up" : "Orient the map along the camera's x and y axes";
      button.setAttribute("aria-pressed", String(isAltaz === isTurned));
    }
    this.plane.setZenith(isTurned ? zenith : null);
  }
}
