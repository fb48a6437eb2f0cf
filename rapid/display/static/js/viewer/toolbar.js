// The buttons and menus above the picture. A control with `data-setting` shows and changes that setting of the view.

import { findExposures, makeExposureName } from "../shared/exposure_names.js";
import { $, below, el } from "../shared/dom.js";
import { isProcessed } from "./exposuredata.js";
import { showHeader } from "./header_dialog.js";
import { MaskPlanes } from "./mask_planes.js";
import { copyText, savePicture } from "./share.js";
import { CHOICES } from "./viewstate.js";

export class Toolbar {
  constructor(viewer) {
    Object.assign(this, { viewer, menu: $("#viewer-menu"), controls: [...viewer.panel.querySelectorAll("[data-setting]")] });
    for (const control of this.controls) this.connect(control, control.dataset.setting);
    this.maskPlanes = new MaskPlanes((change) => viewer.set(change));
    const actions = {
      "#zoom-in": () => viewer.zoom(1.6),
      "#zoom-out": () => viewer.zoom(1 / 1.6),
      "#zoom-home": () => viewer.set({ view: null }),
      "#blink": () => viewer.blink.toggle(),
      "#show-header": () => showHeader(viewer.exposure.address(viewer.centralCcd, "header"), viewer.centralCcd.name),
      "#copy-link": () => copyText(viewer.link(), viewer),
      "#save-picture": () => savePicture(viewer),
      "#clear-marks": () => viewer.set({ marks: null }),
    };
    for (const [selector, act] of Object.entries(actions)) $(selector).addEventListener("click", () => viewer.viewport && act());
    $("#blink-number").addEventListener("change", ({ target }) => findExposures(target.value, viewer.row.day_obs, "blink").then(
      ({ exposure_ids: [id] }) => viewer.set({ blink: String(id ?? "previous") }), (error) => viewer.tell(error.message)));
    addEventListener("pointerdown", ({ target }) => this.menu.contains(target) || this.menu.removeAttribute("open"));
  }

  /** What a plain drag does: move, line, box or stretch. */
  get tool() {
    return $("#drag-tool").value;
  }

  connect(control, name) {
    const { viewer } = this;
    if (control.matches("button")) {
      control.addEventListener("click", () => viewer.set({ [name]: control.value || !viewer.state[name], ...(name === "north" && { turn: 0 }), ...(name === "split" && { blinking: false }) }));
      return;
    }
    control.append(...Object.entries(CHOICES[name] ?? {}).map(([value, title]) => el("option", { value }, title)));
    control.addEventListener("change", () => viewer.set({ [name]: control.type === "number" ? control.valueAsNumber || 0 : control.value }));
  }

  update() {
    const { state, layer, exposure, blink, panel, placed } = this.viewer;
    const shown = { ...state, correction: layer?.correction ?? state.correction };
    const isNumber = /^\d/.test(state.blink);
    Object.assign($("#blink-other"), { hidden: !isNumber, value: isNumber ? state.blink : "" });
    if (isNumber) $("#blink-other").replaceChildren(state.blink.length > 6 ? makeExposureName(Number(state.blink), this.viewer.row.day_obs) : state.blink);
    for (const control of this.controls) {
      const value = shown[control.dataset.setting];
      if (control.matches("button")) control.setAttribute("aria-pressed", String(control.value ? control.value === value : value));
      else if (control !== document.activeElement) control.value = value;
    }
    this.maskPlanes.update(state, exposure?.picture.mask_planes ?? []);
    const ccds = exposure?.ccds ?? [];
    Object.assign($("#save-fits"), { hidden: !ccds.some(isProcessed), href: below(`/api/exposures/${this.viewer.id}/image.fits?mask=true`) });
    const available = {
      "[value=calibrated]": exposure?.picture.has_calibrated,
      "[value=template]": exposure?.picture.has_template,
      "[value=wavefront]": ccds.some((ccd) => ccd.purpose === "WAVEFRONT"),
      "[data-setting=north], [data-setting=grid]": placed[0]?.ccd.sky,
      "[data-setting=unprocessed]": !ccds.every(isProcessed),
      "#clear-marks": state.marks,
    };
    for (const [selector, isAvailable] of Object.entries(available)) for (const control of panel.querySelectorAll(selector)) control.disabled = !isAvailable;
    $("#blink").setAttribute("aria-pressed", String(Boolean(blink.timer)));
    panel.classList.toggle("large", state.large);
    panel.classList.toggle("no-pixels", Boolean(exposure) && !ccds.length);
  }
}
