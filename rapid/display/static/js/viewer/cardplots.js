// The small pictures on a card: a chart, and a stamp of pixels.

import { smallest } from "../shared/type_sizes.js";
import { el, fit, theme } from "../shared/dom.js";
import { amount } from "./readout.js";
import { boundsOf } from "./geometry.js";
import { trace } from "./pen.js";
import { colourise } from "./stretch.js";

function canvasWith(kind, label, draw) {
  const canvas = el("canvas", { class: kind, role: "img", "aria-label": label });
  new ResizeObserver(() => canvas.clientWidth && draw(fit(canvas))).observe(canvas);
  return canvas;
}

/** A chart of [x, y] as dots or steps, optionally with a fitted `model` and a vertical line at `mark`. Its axis starts `from` a value or the first point. */
export function chart(points, { label, axis, hasDots = false, model = null, mark = null, from = null }) {
  const good = points.filter(([, y]) => Number.isFinite(y));
  const [first, y0, x1, y1] = boundsOf(good);
  const x0 = from ?? first;
  return canvasWith("chart", label, ({ context, width, height }) => {
    const look = theme();
    context.font = `${smallest(11)}px ${look.family}`;
    const left = Math.max(...[y0, y1].map((y) => context.measureText(amount(y, 3)).width)) + 6;
    const at = (x, y) => [left + ((x - x0) / (x1 - x0 || 1)) * (width - left - 2), height - 17 - ((y - y0) / (y1 - y0 || 1)) * (height - 22)];
    const line = (colour, places) => {
      context.strokeStyle = colour;
      trace(context, [places.map((place) => at(...place))]);
      context.stroke();
    };
    line(look.line, [[x0, y1], [x0, y0], [x1, y0]]);
    if (mark !== null) line(look.dim, [[mark, y0], [mark, y1]]);
    context.fillStyle = look.accent;
    const half = (x1 - x0) / (2 * points.length - 2);
    if (hasDots) for (const [u, v] of good.map((point) => at(...point))) context.fillRect(u - 1, v - 1, 2, 2);
    else line(look.accent, good.flatMap(([x, y]) => [[x - half, y], [x + half, y]]));
    if (model) line(look.warn, Array.from({ length: 201 }, (_, n) => x0 + ((x1 - x0) * n) / 200).map((x) => [x, model(x)]));
    context.fillStyle = look.dim;
    const labels = [[amount(y1, 3), left - 4, 10, "right"], [amount(y0, 3), left - 4, height - 16, "right"],
      [amount(x0, 2), left, height - 3, "left"], [axis, (left + width) / 2, height - 3, "center"], [amount(x1, 2), width, height - 3, "right"]];
    for (const [text, x, y, align] of labels) {
      context.textAlign = align;
      context.fillText(text, x, y);
    }
  });
}

/** A square patch, turned like the picture by `matrix`, with lines in the patch's pixels. */
export function stamp(patch, { label, levels, matrix: { a, b, c, d }, lines = [] }) {
  const pixels = colourise(patch, { levels, curve: "asinh", colours: "grey" });
  return canvasWith("stamp", label, ({ context, width }) => {
    const zoom = width / patch.width;
    context.transform(...[a, b, c, d].map((value) => (value * zoom) / Math.hypot(a, b)), width / 2, width / 2);
    context.translate(0.5 - patch.width / 2, 0.5 - patch.height / 2);
    Object.assign(context, { imageSmoothingEnabled: false, strokeStyle: "#ff9f1c", lineWidth: 1.25 / zoom });
    context.drawImage(pixels, -0.5, -0.5);
    trace(context, lines);
    context.stroke();
  });
}
