// Format numbers, times and units for observers. A missing value is an em dash, never 0 or NaN.

import { toNightTime } from "./simulated_clock.js";

export const DASH = "—";
const TAI_MINUS_UTC_MS = 1000 * Number(document.documentElement.dataset.leapSeconds); // the raws' times are TAI

/** A number with fixed decimals, so that a column of them lines up. */
export function number(value, decimals = 2) {
  if (value === null || value === undefined || value === "") return DASH;
  if (typeof value === "boolean") return value ? "yes" : "no";
  if (typeof value !== "number") return String(value);
  if (!Number.isFinite(value)) return DASH;
  if (Math.abs(value) >= 1e7) return value.toPrecision(4).replace("-", "−");
  const text = value.toFixed(decimals);
  return (Number(text) === 0 ? text.replace("-", "") : text).replace("-", "−");
}

/** Milliseconds since the epoch of an ISO time in UTC; NaN for none. */
export function utcMs(iso) {
  if (!iso) return NaN;
  return Date.parse(/Z$|[+-]\d\d:\d\d$/.test(iso) ? iso : `${iso}Z`);
}

/** Milliseconds since the epoch, UTC, of an ISO time in TAI. */
export function taiMs(iso) {
  return utcMs(iso) - TAI_MINUS_UTC_MS;
}

export function clock(ms) {
  return Number.isFinite(ms) ? new Date(toNightTime(ms)).toISOString().slice(11, 19) : DASH;
}

/** The time of day in the browser's time zone. */
export const localClock = (ms) => (Number.isFinite(ms) ? new Date(toNightTime(ms)).toTimeString().slice(0, 8) : DASH);

export function span(ms) {
  if (!Number.isFinite(ms)) return DASH;
  const s = Math.max(0, Math.round(ms / 1000));
  if (s < 120) return `${s} s`;
  if (s < 7200) return `${Math.floor(s / 60)} min`;
  if (s < 172_800) return `${Math.floor(s / 3600)} h ${Math.floor((s % 3600) / 60)} min`;
  return `${Math.floor(s / 86_400)} d`;
}

export function day(dayObs) {
  const text = String(dayObs ?? "");
  return text.length === 8 ? `${text.slice(0, 4)}-${text.slice(4, 6)}-${text.slice(6)}` : text || DASH;
}

export function seq(seqNum) {
  return String(seqNum).padStart(6, "0");
}

/** A short text on detectors that are excluded, left for later or measured in part; empty if there are none. */
export function excludedWords({ n_excluded: detectors, n_excluded_amps: amps, n_later: later, rows_note: rows }) {
  const count = (n, word) => (n ? `${n} ${word}${n === 1 ? "" : "s"}` : "");
  const off = amps ? `${[count(detectors, "CCD"), count(amps, "amplifier")].filter(Boolean).join(" and ")} excluded` : detectors ? `${detectors} excluded` : "";
  return [rows, off, later ? `${later} in backlog` : ""].filter(Boolean).join(", ");
}

const STATE_WORDS = { complete: "processed", partial: "partly processed", failed: "no result", running: "processing", waiting: "waiting" };

/** The progress of an exposure in words. "Processed" does not mean "good". */
export const stateWord = ({ state }) => STATE_WORDS[state] ?? state;

/** The sign of a headline in a list: plain green is only for a good exposure with nothing to add. */
export const markOf = ({ mark, is_plain }) => (mark === "good" && !is_plain ? "good_but" : mark);

/** The first of several metrics that has been measured. */
export function firstOf(metrics, keys) {
  for (const key of keys) if (typeof metrics?.[key] === "number") return metrics[key];
  return null;
}
