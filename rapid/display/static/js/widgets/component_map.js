// The outlines of faulty amplifiers and CCDs, on the part of the mosaic that contains them.

import { el, fit, paintable, theme } from "../shared/dom.js";
import { detectorOutline, enclose, fitFrame } from "../shared/focal_plane_frame.js";

/** @import { Camera, Evidence } from "../shared/types.js" */

/**
 * Write a name into a box, upright or turned. If it fits neither way, the caption has it.
 * @param {CanvasRenderingContext2D} context
 * @param {string} name
 * @param {number[]} box
 */
function drawName(context, name, [x, y, width, height]) {
  const length = context.measureText(name).width + 4;
  const isTurned = length > width;
  if (isTurned && (length > height || width < 14)) return;
  context.save();
  context.translate(x + width / 2, y + height / 2);
  if (isTurned) context.rotate(-Math.PI / 2);
  context.fillText(name, 0, 0);
  context.restore();
}

/**
 * Return the elements of the map and its caption.
 * @param {Evidence} evidence
 * @param {Camera} camera
 * @param {?string} mosaicUrl
 * @returns {HTMLElement[]}
 */
export function makeComponentMap({ components, component_names: names }, camera, mosaicUrl) {
  const affected = camera.detectors.filter(({ name }) =>
    components.some((component) => component.detector_name === name),
  );
  const shown = components.every((component) => component.amplifier) ? affected : camera.detectors;
  const canvas = el("canvas", { role: "img", "aria-label": `Outlines of ${names}` });
  const mosaic = new Image();
  const paint = paintable(canvas, () => {
    const { context, width, height } = fit(canvas);
    const colours = theme();
    const view = enclose(shown.map(detectorOutline));
    const toCanvas = fitFrame(view, width, height);
    context.save();
    context.beginPath();
    context.rect(...toCanvas(view));
    context.clip();
    if (mosaic.naturalWidth) context.drawImage(mosaic, ...toCanvas(enclose(camera.detectors.map(detectorOutline))));
    context.restore();
    context.strokeStyle = colours.dim;
    for (const detector of shown) context.strokeRect(...toCanvas(detectorOutline(detector)));
    Object.assign(context, { font: `600 14px ${colours.family}`, textAlign: "center", textBaseline: "middle" });
    for (const component of components) {
      const [x, y, w, h] = toCanvas(component);
      Object.assign(context, { strokeStyle: "#ff5c52", fillStyle: "#ff5c5230", lineWidth: 2.5 });
      context.fillRect(x, y, w, h);
      context.strokeRect(x, y, w, h);
      context.fillStyle = mosaic.naturalWidth ? "#fff" : colours.text;
      drawName(context, component.amplifier ?? component.detector_name, [x, y, w, h]);
    }
  });
  mosaic.addEventListener("load", paint);
  if (mosaicUrl) mosaic.src = mosaicUrl;
  return [el("div", { class: "fill" }, canvas), el("p", { class: "caption", title: names }, names)];
}
