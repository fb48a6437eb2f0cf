// The mark of a faulty CCD, which is the same on every map of the focal plane.

import { theme } from "./dom.js";

/**
 * Draw the current path as the outline of a faulty CCD. Its rim sets it off from any colour of a map.
 * @param {CanvasRenderingContext2D} context
 */
export function strokeFault(context) {
  context.save();
  Object.assign(context, { strokeStyle: theme().raised, lineWidth: 7 });
  context.stroke();
  Object.assign(context, { strokeStyle: theme().bad, lineWidth: 3.5 });
  context.stroke();
  context.restore();
}

/**
 * @param {CanvasRenderingContext2D} context
 * @param {number[]} box
 */
export function outlineFault(context, [x, y, width, height]) {
  context.beginPath();
  context.rect(x + 1, y + 1, width - 2, height - 2);
  strokeFault(context);
}

/**
 * Return the end of a map's description for screen readers.
 * @param {Record<string, string>} faults
 */
export function describeFaults(faults) {
  const names = Object.keys(faults);
  return names.length ? `; faulty: ${names.join(", ")}` : "";
}
