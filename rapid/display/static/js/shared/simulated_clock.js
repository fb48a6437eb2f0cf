// During a simulated night, pages show all times on its clock. See rapid/definitions/exposure/simulated_clock.py.

import { $, boot } from "./dom.js";

/** @typedef {{computer: number, simulated: number}} ClockReading */

/** @param {string[]} times */
const parseReading = ([computer, simulated]) => ({ computer: Date.parse(computer), simulated: Date.parse(simulated) });

/** @type {ClockReading[] | undefined} Oldest first; undefined on a page that keeps the computer's clock. */
let readings = $("#boot") ? boot().clock_readings?.map(parseReading) : undefined;

export const isClockSimulated = () => Boolean(readings?.length);

/**
 * Take over the reading of the newest image. A real one ends the simulation.
 * @param {{at: string, simulated_at: ?string}} image
 */
export function learnClock({ at, simulated_at: simulatedAt }) {
  if (!readings) return;
  if (!simulatedAt) readings = [];
  else if (Date.parse(simulatedAt) !== readings.at(-1)?.simulated) readings.push(parseReading([at, simulatedAt]));
}

/**
 * Return a time on the clock of the night. One that already belongs to that clock is unchanged.
 * @param {number} ms
 */
export function toNightTime(ms) {
  const [first] = readings ?? [];
  if (!readings || !first || Math.abs(ms - first.simulated) < Math.abs(ms - first.computer)) return ms;

  const last = readings.findLast(({ computer }) => computer <= ms) ?? first;
  const later = readings.filter(({ computer }) => computer > ms).map(({ simulated }) => simulated);
  return Math.min(last.simulated + ms - last.computer, ...later);
}

/**
 * Return the date and the minute of a time, on the clock of the night.
 * @param {number} ms
 */
export const formatMinute = (ms) => new Date(toNightTime(ms)).toISOString().slice(0, 16).replace("T", " ");
