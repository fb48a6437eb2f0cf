// Fit rectangles of the focal plane into a canvas.

/** @import { Camera, Rectangle } from "./types.js" */

/**
 * @param {Rectangle[]} rectangles
 * @returns {Rectangle}
 */
export const enclose = (rectangles) => ({
  x0_mm: Math.min(...rectangles.map((rectangle) => rectangle.x0_mm)),
  x1_mm: Math.max(...rectangles.map((rectangle) => rectangle.x1_mm)),
  y0_mm: Math.min(...rectangles.map((rectangle) => rectangle.y0_mm)),
  y1_mm: Math.max(...rectangles.map((rectangle) => rectangle.y1_mm)),
});

/**
 * @param {Camera["detectors"][number]} detector
 * @returns {Rectangle}
 */
export const detectorOutline = ({ x_mm: x, y_mm: y, width_mm: width, height_mm: height }) => ({
  x0_mm: x - width / 2,
  x1_mm: x + width / 2,
  y0_mm: y - height / 2,
  y1_mm: y + height / 2,
});

/**
 * Return the function that converts a rectangle to left, top, width and height on the canvas.
 * @param {Rectangle} view The region that fills the canvas.
 * @param {number} width
 * @param {number} height
 * @returns {(rectangle: Rectangle) => [number, number, number, number]}
 */
export function fitFrame(view, width, height) {
  const scale = Math.min((width - 4) / (view.x1_mm - view.x0_mm), (height - 4) / (view.y1_mm - view.y0_mm));
  const left = (width - scale * (view.x0_mm + view.x1_mm)) / 2;
  const top = (height + scale * (view.y0_mm + view.y1_mm)) / 2;
  return ({ x0_mm: x0, x1_mm: x1, y0_mm: y0, y1_mm: y1 }) => [
    left + scale * x0,
    top - scale * y1,
    scale * (x1 - x0),
    scale * (y1 - y0),
  ];
}
