// Lines and labels over a picture. They have a dark rim, so that they show on any pixels, in both themes.

export const INK = { plain: "#f2f5f8", dim: "#8b95a1", accent: "#6cb6ff", warn: "#ffc247", mark: "#ff8ad8" };
const RIM = "#000a";

function stroke(context, colour, width) {
  Object.assign(context, { strokeStyle: RIM, lineWidth: width * 2 });
  context.stroke();
  Object.assign(context, { strokeStyle: colour, lineWidth: width });
  context.stroke();
}

/** Start a path of several lines, each a list of points. */
export function trace(context, lines) {
  context.beginPath();
  for (const points of lines) points.forEach((point, n) => (n ? context.lineTo(...point) : context.moveTo(...point)));
}

export function drawLines(context, lines, colour, width = 1.5) {
  trace(context, lines);
  stroke(context, colour, width);
}

export const drawOutline = (context, corners, colour) => drawLines(context, [[...corners, corners[0]]], colour);

export function drawRing(context, [x, y], radius, colour) {
  context.beginPath();
  context.arc(x, y, radius, 0, 2 * Math.PI);
  stroke(context, colour, 1.25);
}

/** A cross that leaves its middle free. */
export function drawCross(context, [x, y], colour, gap = 4) {
  drawLines(context, [[1, 0], [0, 1], [-1, 0], [0, -1]].map(([u, v]) => [gap, gap + 8].map((r) => [x + u * r, y + v * r])), colour);
}

export function drawLabel(context, text, [x, y], { colour = INK.plain, align = "center", size = 14, hasPlate = false } = {}) {
  Object.assign(context, { font: `${size}px system-ui, sans-serif`, textAlign: align, textBaseline: "middle", lineJoin: "round", lineWidth: 3.5, strokeStyle: RIM, fillStyle: colour });
  if (hasPlate) {
    const { width } = context.measureText(text);
    context.fillStyle = "#000d";
    context.fillRect(x - (align === "left" ? 0 : width / 2) - 3, y - 8, width + 6, 16);
    context.fillStyle = colour;
  }
  context.strokeText(text, x, y);
  context.fillText(text, x, y);
}
