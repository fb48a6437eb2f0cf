// The alerts of a night as bars on a time axis, with one row for each problem.

import { formatPeriod, nameProblem, nameState } from "../shared/alerts.js";
import { el } from "../shared/dom.js";
import { clock } from "../shared/format.js";
import { toNightTime } from "../shared/simulated_clock.js";

/** @import { Alert } from "../shared/alerts.js" */

const MINUTE_MS = 60_000;
const STEPS_MINUTES = [5, 10, 15, 30, 60, 120, 180, 360];
const MAX_STEPS = 6;
const MAX_SPAN_MS = 24 * 60 * MINUTE_MS;

/**
 * Return round times that enclose the last day of a time span.
 * @param {number} startMs
 * @param {number} endMs
 */
function chooseTicks(startMs, endMs) {
  const spanMs = Math.min(endMs - startMs, MAX_SPAN_MS);
  const stepMs = MINUTE_MS * (STEPS_MINUTES.find((step) => spanMs <= MAX_STEPS * step * MINUTE_MS) ?? 360);
  const first = Math.floor((endMs - spanMs) / stepMs);
  return Array.from({ length: Math.floor(endMs / stepMs) - first + 2 }, (_, index) => (first + index) * stepMs);
}

/** @param {Alert[]} alerts At least one. */
export function makeAlertTimeline(alerts) {
  /** @param {Alert} alert */
  const startMs = (alert) => toNightTime(Date.parse(alert.begun_at));
  /** @param {Alert} alert */
  const endMs = (alert) =>
    Math.max(toNightTime(alert.over_at ? Date.parse(alert.over_at) : Date.now()), startMs(alert));
  const ticks = chooseTicks(Math.min(...alerts.map(startMs)), Math.max(...alerts.map(endMs)));
  /** @param {number} ms */
  const percent = (ms) => Math.max(0, (100 * (ms - ticks[0])) / (ticks[ticks.length - 1] - ticks[0]));

  /** @param {Alert} alert */
  const makeBar = (alert) => {
    const label = `${nameProblem(alert.trouble)}, ${nameState(alert).toLowerCase()}, ${formatPeriod(alert)}`;
    const state = { "data-severity": alert.trouble.severity, "data-resolved": Boolean(alert.over_at) };
    const bar = el("a", { href: `/alerts/${alert.id}`, title: label, "aria-label": label, ...state });
    const left = percent(startMs(alert));
    Object.assign(bar.style, { left: `${left}%`, width: `${percent(endMs(alert)) - left}%` });
    return bar;
  };
  const names = [...new Set(alerts.toReversed().map((alert) => nameProblem(alert.trouble)))];
  const rows = names.flatMap((name) => [
    el("span", { class: "name" }, name),
    el("div", { class: "track" }, alerts.filter((alert) => nameProblem(alert.trouble) === name).map(makeBar)),
  ]);
  const axis = el(
    "div",
    { class: "axis dim" },
    ticks.map((ms) => el("span", {}, el("span", {}, clock(ms).slice(0, 5)))),
  );
  const timeline = el("div", { class: "alert-timeline" }, rows, el("span", { class: "name dim" }, "UTC"), axis);
  timeline.style.setProperty("--steps", ticks.length - 1);
  return timeline;
}
