// The documents of the alert routes, and the words in which pages describe them.

import { namePerson } from "./people.js";
import { formatMinute, toNightTime } from "./simulated_clock.js";

/** @import { Action } from "./types.js" */

/** @typedef {{at: string, value: number | string | boolean | null, exposure_id: number | null, detail: string}} Reading */
/** @typedef {{id: number, matches: string, by: string, reason: string, ends_at: string}} Silence */
/** @typedef {{state: "observing" | "paused" | "ended", reason: string, by: string, at: string | null}} NightState */

/**
 * @typedef {object} Trouble
 * @property {string} key
 * @property {string} rule
 * @property {string} severity
 * @property {string} text
 * @property {string} action
 * @property {Action[]} orders
 * @property {string[]} components
 * @property {string} title
 * @property {number | null} exposure_id
 * @property {number[]} exposures
 * @property {string} quantity
 * @property {number[]} limits
 * @property {Reading[]} readings
 * @property {boolean} is_recovering
 */

/**
 * @typedef {object} Alert
 * @property {number} id
 * @property {string} camera
 * @property {Trouble} trouble
 * @property {string} begun_at
 * @property {string | null} over_at
 * @property {string | null} reopened_at
 * @property {string | null} resolution
 * @property {string | null} request_id
 * @property {string} seen_by
 * @property {string | null} seen_at
 * @property {Action[]} acknowledged_orders
 * @property {Silence | null} silence
 */

const HALF_A_DAY_MS = 43_200_000;

/** @type {Record<string, string>} */
const RESOLUTIONS = { corrected: "Withdrawn", expired: "Expired", not_observing: "Closed" };

/** @type {Record<string, string>} The groups of causes whose keys are not the words of the banner. */
const GROUP_NAMES = { transparency: "Cloud or lost light", image_quality: "Defocus or wide stars" };

/** @param {string} text */
const capitalize = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/**
 * Return a time of day, with its date unless it is within twelve hours of now.
 * @param {string} iso
 */
export function formatTime(iso) {
  const ms = toNightTime(Date.parse(iso));
  const isFar = Math.abs(toNightTime(Date.now()) - ms) > HALF_A_DAY_MS;
  return isFar ? formatMinute(ms) : formatMinute(ms).slice(-5);
}

/** @param {Alert} alert */
export function formatPeriod({ begun_at: start, over_at: end }) {
  // These are the times of the alert. Its text says when the problem began.
  if (!end) return `raised ${formatTime(start)} UTC`;
  return `raised ${formatTime(start)}, ended ${formatTime(end)} UTC`;
}

/**
 * Return a short name for a problem: that of its cause in the banner, or else one for a key such as "exposures: tracking".
 * @param {{key: string, title?: string}} problem
 */
export function nameProblem({ key, title }) {
  if (title) return title;
  const [group, subject] = key.split(/: (.*)/s);
  if (group === "*") return "All alerts";
  if (group === "exposures")
    return GROUP_NAMES[subject] ?? capitalize((subject ?? "poor exposures").replaceAll("_", " "));
  return capitalize(group.replaceAll("_", " ")) + (subject && !/^\d+$/.test(subject) ? ` (${subject})` : "");
}

/**
 * Whether an alert still asks for somebody's attention.
 * @param {Alert} alert
 */
export function isCalling({ over_at: end, seen_by: acknowledger, silence, trouble }) {
  const isAnswered = acknowledger && !trouble.action; // A new order needs a new acknowledgement.
  return !(end || isAnswered || silence || trouble.is_recovering || trouble.severity === "none");
}

/**
 * Return an alert's state as one word.
 * @param {Alert} alert
 */
export function nameState(alert) {
  if (alert.over_at) return RESOLUTIONS[alert.resolution ?? ""] ?? "Resolved";
  if (alert.trouble.is_recovering) return "Recovering";
  if (alert.silence) return "Silenced";
  return alert.trouble.severity === "none" ? "Info" : capitalize(alert.trouble.severity);
}

/**
 * Return who has acknowledged or silenced an alert.
 * @param {Alert} alert
 */
export function describeResponse({ seen_by: name, seen_at: at, silence }) {
  const notes = [
    name && at && `acknowledged by ${namePerson(name)} at ${formatTime(at)}`,
    silence && `silenced by ${namePerson(silence.by)} until ${formatTime(silence.ends_at)}: ${silence.reason}`,
  ];
  return notes.filter(Boolean).join("; ");
}
