// Draw the parts of the night's timeline on a canvas.

import { timeTicks, valueTicks } from "../shared/axis.js";
import { clock, markOf, utcMs } from "../shared/format.js";
import { shownNumber, shownUnit } from "../shared/percent.js";
import { shape } from "./timeline.js";
import { ORDER_STEP_MS } from "./timeline_data.js";

/** @import { SunCrossing, Tile } from "../shared/types.js" */
/** @import { FaultPeriod, NightEvent, Point, TimedRow } from "./timeline_data.js" */
/**
 * @typedef {object} Frame
 * @property {CanvasRenderingContext2D} context
 * @property {ReturnType<typeof import("../shared/dom.js").theme>} colours
 * @property {number} em Size of the labels [px].
 * @property {number} left
 * @property {number} right
 * @property {number} bottom Lower edge of the last chart.
 * @property {(time: number) => number} x
 */

const MIN_SYMBOL_SPACING_PX = 11;
const TWILIGHT_TITLES = ["day", "twilight", "astronomical twilight"];

/**
 * @param {Frame} frame
 * @param {string} mark
 */
const markColour = ({ colours }, mark) => ({ good: colours.good, usable: colours.warn, bad: colours.bad })[mark];

/**
 * @param {Frame} frame
 * @param {[number, number][]} points
 * @param {{colour: string, dash?: number[], width?: number}} style
 */
function drawLine({ context }, points, { colour, dash = [], width = 1 }) {
  context.beginPath();
  for (const [x, y] of points) context.lineTo(x, y);
  context.setLineDash(dash);
  Object.assign(context, { strokeStyle: colour, lineWidth: width });
  context.stroke();
  context.setLineDash([]);
}

/**
 * @param {Frame} frame
 * @param {string} text
 * @param {number} x
 * @param {number} y
 * @param {{colour?: string, align?: CanvasTextAlign}} style
 */
function drawText({ context, colours }, text, x, y, { colour = colours.dim, align = "left" } = {}) {
  Object.assign(context, { fillStyle: colour, textAlign: align, textBaseline: "middle" });
  context.fillText(text, x, y);
}

/**
 * @param {Frame} frame
 * @param {[number, number, number, number]} rectangle
 * @param {string} colour
 * @param {number} opacity
 */
function shade({ context }, rectangle, colour, opacity) {
  Object.assign(context, { fillStyle: colour, globalAlpha: opacity });
  context.fillRect(...rectangle);
  context.globalAlpha = 1;
}

/**
 * @param {Frame} frame
 * @param {[number, number]} range
 */
export function drawTimeAxis(frame, [begin, end]) {
  const { colours, em, left, right, bottom, x } = frame;
  const { ticks, needsSeconds } = timeTicks(begin, end, Math.max((right - left) / (7 * em), 2));
  for (const time of ticks) {
    shade(frame, [Math.round(x(time)), 2.6 * em, 1, bottom - 2.3 * em], colours.line, 0.7);
    const fits = x(time) > left + 0.5 * em && x(time) < right - em;
    if (fits) drawText(frame, clock(time).slice(0, needsSeconds ? 8 : 5), x(time), bottom + em, { align: "center" });
  }
  drawText(frame, "UTC", 0, bottom + em);
}

/**
 * Draw an axis that counts the exposures, for a night without start times.
 * @param {Frame} frame
 * @param {[number, number]} range
 */
export function drawOrderAxis(frame, [begin, end]) {
  const { colours, em, left, right, bottom, x } = frame;
  const { ticks } = valueTicks(begin / ORDER_STEP_MS, end / ORDER_STEP_MS, Math.max((right - left) / (7 * em), 2));
  for (const position of ticks.filter((tick) => tick >= 1 && Number.isInteger(tick))) {
    const tickX = x(position * ORDER_STEP_MS);
    shade(frame, [Math.round(tickX), 2.6 * em, 1, bottom - 2.3 * em], colours.line, 0.7);
    drawText(frame, String(position), tickX, bottom + em, { align: "center" });
  }
  drawText(frame, "Order", 0, bottom + em);
}

/**
 * Shade the times at which the sun is above each altitude. The shades add up towards the day.
 * @param {Frame} frame
 * @param {SunCrossing[]} crossings
 */
export function drawTwilight(frame, crossings) {
  const { context, colours, em, left, right, bottom, x } = frame;
  let [lastDusk, lastDawn] = [left, right];
  crossings.forEach((crossing, index) => {
    const [dusk, dawn] = [crossing.dusk, crossing.dawn].map((time) => Math.min(Math.max(x(utcMs(time)), left), right));
    shade(frame, [left, 0, dusk - left, bottom], colours.accent, 0.09);
    shade(frame, [dawn, 0, right - dawn, bottom], colours.accent, 0.09);
    const title = TWILIGHT_TITLES[index];
    for (const [from, to] of [
      [lastDusk, dusk],
      [dawn, lastDawn],
    ]) {
      if (to - from > context.measureText(title).width + em)
        drawText(frame, title, (from + to) / 2, bottom - 0.7 * em, { align: "center" });
    }
    [lastDusk, lastDawn] = [dusk, dawn];
  });
}

/**
 * Draw fault periods and events, with as many labels as fit in the top row.
 * @param {Frame} frame
 * @param {FaultPeriod[]} periods
 * @param {NightEvent[]} events
 */
export function drawAnnotations(frame, periods, events) {
  const { context, colours, em, left, right, bottom, x } = frame;
  /** @type {[number, number][]} */
  const taken = [];
  /** @type {(text: string, from: number, colour: string) => void} */
  const label = (text, from, colour) => {
    const width = context.measureText(text).width + 4;
    const start = Math.min(from, right - width);
    if (taken.some(([a, b]) => start < b && start + width > a)) return;
    taken.push([start, start + width]);
    drawText(frame, text, start + 2, 0.65 * em, { colour });
  };
  for (const { begin, end, title, isBad } of periods) {
    const [from, to] = [Math.max(x(begin) - 8, left), Math.min(Math.max(x(end), x(begin) + 8), right)];
    if (to <= from) continue;
    const colour = isBad ? colours.bad : colours.warn;
    shade(frame, [from, 0, to - from, bottom], colour, 0.13);
    label(title, from, colour);
  }
  for (const { time, kind, label: text } of events) {
    const at = Math.round(x(time)) + 0.5;
    if (at < left || at > right) continue;
    const colour = kind === "note" ? colours.text : kind === "focus" ? colours.accent : colours.dim;
    drawLine(
      frame,
      [
        [at, 2.6 * em],
        [at, bottom],
      ],
      { colour, dash: kind === "focus" ? [] : [2, 3] },
    );
    if (kind === "note") drawText(frame, "✎", at + 3, 3.3 * em, { colour });
    else label(text, at, colour);
  }
}

/**
 * Draw the verdict of each exposure: as a symbol if there is room, otherwise as a bar whose height shows the grade.
 * @param {Frame} frame
 * @param {TimedRow[]} rows
 * @param {?number} selectedId
 */
export function drawVerdicts(frame, rows, selectedId) {
  const { context, colours, em, bottom, x } = frame;
  const y = 1.95 * em;
  rows.forEach(({ row, time }, index) => {
    const neighbours = [rows[index - 1], rows[index + 1]].filter(Boolean);
    const spacing = Math.min(...neighbours.map((other) => Math.abs(x(other.time) - x(time))));
    if (row.exposure_id === selectedId) shade(frame, [x(time) - 1, 2.6 * em, 2, bottom - 2.6 * em], colours.text, 0.55);
    if (spacing >= MIN_SYMBOL_SPACING_PX) {
      shape(context, colours, row, x(time), y);
      return;
    }
    const half = { bad: 7, usable: 5 }[row.headline.mark] ?? 2;
    const width = Math.max(spacing - 1, 1.5);
    const opacity = markOf(row.headline) === "good_but" ? 0.6 : 1;
    shade(
      frame,
      [x(time) - width / 2, y - half, width, 2 * half],
      markColour(frame, row.headline.mark) ?? colours.dim,
      opacity,
    );
  });
}

/**
 * Shade the period that the pointer selects.
 * @param {Frame} frame
 * @param {[number, number]} period Its ends on the canvas.
 */
export function drawSelection(frame, [from, to]) {
  shade(frame, [from, 0, to - from, frame.bottom], frame.colours.accent, 0.25);
}

/**
 * Draw the chart of one number. A point is coloured only if this number misses its limit.
 * @param {Frame} frame
 * @param {{tile: Tile, points: Point[], range: [number, number], top: number, height: number}} lane
 */
export function drawLane(frame, { tile, points, range: [low, high], top, height }) {
  const { context, colours, em, left, right, x } = frame;
  /** @param {number} value */
  const y = (value) => top + height * (1 - Math.min(Math.max((value - low) / (high - low), 0), 1));
  const { ticks, decimals } = valueTicks(low, high, Math.max(Math.floor(height / (1.4 * em)), 2));
  for (const tick of ticks) {
    shade(frame, [left, Math.round(y(tick)), right - left, 1], colours.line, 0.7);
    drawText(frame, shownNumber(tick, tile, decimals), left - 6, y(tick), { align: "right" });
  }
  shade(frame, [left, Math.round(top + height), right - left, 1], colours.dim, 0.8);
  context.save();
  context.beginPath();
  context.rect(left, top - 5, right - left, height + 10);
  context.clip();
  const trend = points.filter((point) => !point.isSweep);
  for (const name of /** @type {const} */ (["goal", "baseline", "limit"])) {
    const levels = trend.flatMap(({ time, [name]: level }) =>
      level !== null && level >= low && level <= high ? [/** @type {[number, number]} */ ([x(time), y(level)])] : [],
    );
    const last = levels.at(-1);
    const style = {
      limit: { colour: colours.bad, dash: [6, 4] },
      baseline: { colour: colours.dim, dash: [2, 3] },
      goal: { colour: colours.text, dash: [10, 3, 2, 3] },
    }[name];
    if (last) drawLine(frame, [...levels, [last[0] + em, last[1]]], { ...style, width: 1.25 });
  }
  context.globalAlpha = 0.45;
  drawLine(
    frame,
    trend.map(({ time, value }) => [x(time), y(value)]),
    { colour: colours.accent },
  );
  context.globalAlpha = 1;
  const radius = (points.length > 200 ? 0.13 : 0.24) * em;
  for (const { time, value, judgement, isSweep } of points) {
    const isOutside = value < low || value > high;
    const colour = isSweep ? colours.dim : (judgement !== "good" && markColour(frame, judgement)) || colours.accent;
    if (isOutside) {
      drawText(frame, value < low ? "▾" : "▴", x(time), y(value), { colour, align: "center" });
      continue;
    }
    context.beginPath();
    context.arc(x(time), y(value), radius, 0, 2 * Math.PI);
    Object.assign(context, { fillStyle: colour, strokeStyle: colour, lineWidth: 1 });
    if (isSweep) context.stroke();
    else context.fill();
  }
  context.restore();
  const title = shownUnit(tile) ? `${tile.title} [${shownUnit(tile)}]` : tile.title;
  shade(frame, [left + 1, top - 0.65 * em, context.measureText(title).width + 8, 1.25 * em], colours.panel, 0.85);
  drawText(frame, title, left + 4, top, { colour: colours.text });
}
