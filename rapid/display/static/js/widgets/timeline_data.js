// Derive what the timeline shows from the rows of a night: series, fault periods and events.

import { findGradedStatistic, findMetricCheck } from "../shared/checks.js";
import { firstOf, number, utcMs } from "../shared/format.js";
import { namePerson } from "../shared/people.js";
import { toNightTime } from "../shared/simulated_clock.js";
import { pluralize } from "../shared/titles.js";
import { whenOf } from "./charts.js";

/** @import { Camera, ExposureRow, LogEntry, Tile } from "../shared/types.js" */
/** @typedef {{row: ExposureRow, time: number}} TimedRow */
/** @typedef {TimedRow & {value: number, factor: number, limit: ?number, baseline: ?number, goal: ?number, judgement: string, isSweep: boolean}} Point */
/** @typedef {{exposures: number[], text: string, n_bad: number, n_usable: number, is_secondary: boolean}} Chapter */
/** @typedef {{begin: number, end: number, title: string, isBad: boolean}} FaultPeriod */
/** @typedef {{time: number, kind: "focus" | "filter" | "calib" | "note", label: string, text: string}} NightEvent */

/** @type {Record<string, string>} The requirement that limits the number of a tile. */
export const REQUIREMENTS = {
  seeing: "image_quality",
  ellipticity: "ellipticity",
  transparency: "transparency",
  sky: "sky",
};
/** @type {Record<string, string>} The chart that shows a cause best. For other causes, it is that of a missed limit. */
const LANE_OF_CAUSE = {
  tracking: "ellipticity",
  motion: "ellipticity",
  wind_shake: "ellipticity",
  clouds: "transparency",
  patchy_clouds: "transparency",
  moon: "sky",
  twilight: "sky",
  stray_light: "sky",
  bright_sky: "sky",
};
const MIN_FOCUS_MOVE_UM = 10; // active optics make smaller moves before every exposure
/** Largest move by which a hexapod keeps the focus while the elevation changes. */
const MAX_COMPENSATION_UM_PER_DEG = 55;
const MAX_SLEW_RATIO = 5; // the rate in a much shorter slew is too uncertain
const MIN_RANGE_FRACTION = 0.3; // of a number's usual range, so that a stable night looks stable
const MAX_GAP_MS = 30 * 60_000;

/**
 * Whether an exposure is out of focus on purpose.
 * @param {ExposureRow} row
 */
export const isSweep = (row) =>
  row.image_type === "focus" || row.image_type === "cwfs" || row.headline.cause === "deliberate_defocus";

/** The distance between two exposures on an axis that shows only their order. */
export const ORDER_STEP_MS = 60_000;

/**
 * Place exposures on the axis. If most of them have no start time, the axis shows the order of all, and `time` is the
 * position from 1 in steps of `ORDER_STEP_MS`. Otherwise it shows UTC, and those without a start time are left out.
 * @param {ExposureRow[]} rows
 * @returns {{placed: TimedRow[], isByOrder: boolean, note: string}}
 */
export function placeOnAxis(rows) {
  const nUndated = rows.filter((row) => row.is_undated).length;
  const sky = rows.filter((row) => row.is_sky);
  const charted = sky.length ? sky : rows;
  const isByOrder = 2 * charted.filter((row) => row.is_undated).length > charted.length;
  const placed = isByOrder
    ? [...rows]
        .sort((a, b) => a.place - b.place || a.exposure_id - b.exposure_id)
        .map((row, index) => ({ row, time: (index + 1) * ORDER_STEP_MS }))
    : rows
        .map((row) => ({ row, time: whenOf(row) }))
        .filter(({ row, time }) => !row.is_undated && Number.isFinite(time))
        .sort((a, b) => a.time - b.time);
  const [has, is] = nUndated === 1 ? ["has", "is"] : ["have", "are"];
  const consequence = isByOrder ? ", so the axis shows the order of the exposures" : ` and ${is} not plotted`;
  const note = `${pluralize(nUndated, "exposure")} ${has} no start time in the header${consequence}.`;
  return { placed, isByOrder, note: nUndated ? note : "" };
}

/**
 * Return the tile with the statistic that a limit grades in the place of the median, unless that has a limit too.
 * @param {TimedRow[]} rows
 * @param {Tile} tile
 * @returns {Tile}
 */
export function chooseStatistic(rows, tile) {
  const name = REQUIREMENTS[tile.id]
    ? null
    : findGradedStatistic(
        rows.map(({ row }) => row),
        tile.keys,
      );
  return name ? { ...tile, keys: [name], title: `${tile.title}, ${name.split("_").at(-1)}` } : tile;
}

/**
 * Return the points of a tile's number. A check may use another unit, such as the FWHM at the zenith, so its limit and
 * baseline are converted by the ratio of the two values.
 * @param {TimedRow[]} rows
 * @param {Tile} tile
 * @param {Camera["goals"]} goals
 * @returns {Point[]}
 */
export function makeSeries(rows, tile, goals) {
  const aim = goals[REQUIREMENTS[tile.id]];
  return rows.flatMap(({ row, time }) => {
    const value = firstOf(row.metrics, tile.keys);
    if (value === null) return [];
    const check = row.checks[REQUIREMENTS[tile.id]] ?? findMetricCheck(row.checks, tile.keys);
    const factor = check?.value && tile.id !== "transparency" && tile.id !== "ellipticity" ? value / check.value : 1;
    const limit = tile.high ?? tile.low ?? (check ? check.limit * factor : null);
    const baseline = typeof check?.baseline === "number" ? check.baseline * factor : null;
    const goal = aim && check ? aim.value * factor : null;
    return [
      { row, time, value, factor, limit, baseline, goal, judgement: check?.judgement ?? "", isSweep: isSweep(row) },
    ];
  });
}

/**
 * Return the chart that shows why an exposure is not good; undefined if it is good, or if no chart does.
 * @param {?ExposureRow} row
 */
export function findProblemLane(row) {
  if (!row || !isDegraded(row.headline.mark)) return undefined;
  const missed = Object.keys(REQUIREMENTS).find((id) => isDegraded(row.checks[REQUIREMENTS[id]]?.judgement));
  return LANE_OF_CAUSE[row.headline.cause ?? ""] ?? missed;
}

/** @param {string | undefined} grade */
const isDegraded = (grade) => grade === "bad" || grade === "usable";

/**
 * Return the chart that shows the night's main problem. A Bad exposure counts as two Usable ones.
 * @param {TimedRow[]} rows
 */
export function findWorstLane(rows) {
  /** @type {Map<string, number>} */
  const weights = new Map();
  for (const { row } of rows) {
    const lane = isSweep(row) ? undefined : findProblemLane(row);
    if (lane) weights.set(lane, (weights.get(lane) ?? 0) + (row.headline.mark === "bad" ? 2 : 1));
  }
  return [...weights].sort((a, b) => b[1] - a[1]).at(0)?.[0];
}

/**
 * Return the range of an axis. Focus sweeps and a few outliers do not widen it; limits do if they are near.
 * @param {Point[]} points
 * @param {Tile} tile
 * @returns {[number, number]}
 */
export function valueRange(points, tile) {
  const inFocus = points.filter((point) => !point.isSweep);
  const used = inFocus.length ? inFocus : points;
  const values = used.map((point) => point.value).sort((a, b) => a - b);
  const nOutliers = Math.floor(0.01 * values.length);
  let [low, high] = [values[nOutliers], values[values.length - 1 - nOutliers]];
  const usual = tile.range ? tile.range[1] - tile.range[0] : Math.abs(low + high) / 2;
  const minSpan = MIN_RANGE_FRACTION * usual || 1;
  const reach = 2 * Math.max(high - low, minSpan);
  const levels = used.flatMap((point) => [point.limit, point.baseline, point.goal]);
  const near = levels.filter((level) => level !== null && level > low - reach && level < high + reach).map(Number);
  [low, high] = [Math.min(low, ...near), Math.max(high, ...near)];
  const margin = Math.max(0.12 * (high - low), (minSpan - (high - low)) / 2);
  return [low >= 0 && tile.id !== "focus" ? Math.max(low - margin, 0) : low - margin, high + margin];
}

/**
 * Return the periods of consecutive exposures that are not good for the same cause.
 * @param {TimedRow[]} rows
 * @param {boolean} isByOrder Whether the axis shows the order of the exposures, and not their times.
 */
export function findFaultPeriods(rows, isByOrder) {
  /** @type {FaultPeriod[]} */
  const periods = [];
  /** @type {?FaultPeriod} */
  let open = null;
  for (const { row, time } of rows) {
    const { mark, cause_title: causeTitle, grade } = row.headline;
    if (mark === "good") open = null;
    if (mark !== "bad" && mark !== "usable") continue;
    const title = causeTitle || grade;
    if (!open || open.title !== title || time - open.end > MAX_GAP_MS) {
      open = { begin: time, end: time, title, isBad: false };
      periods.push(open);
    }
    open.end = findEnd({ row, time }, isByOrder);
    open.isBad ||= mark === "bad";
  }
  return periods;
}

/**
 * Return the periods of the night's story, which the report and the terminal tell too.
 * @param {Chapter[]} chapters
 * @param {TimedRow[]} rows
 * @param {boolean} isByOrder
 * @returns {FaultPeriod[]}
 */
export function placeChapters(chapters, rows, isByOrder) {
  const placed = new Map(rows.map((one) => [one.row.exposure_id, one]));
  return chapters.flatMap(({ exposures, text: title, n_bad: nBad, n_usable: nUsable, is_secondary: isSecondary }) => {
    const members = exposures.flatMap((id) => placed.get(id) ?? []);
    if (!members.length || !(nBad + nUsable) || isSecondary) return [];
    const begin = Math.min(...members.map(({ time }) => time));
    return [{ begin, end: Math.max(...members.map((one) => findEnd(one, isByOrder))), title, isBad: nBad > 0 }];
  });
}

/**
 * @param {TimedRow} exposure
 * @param {boolean} isByOrder
 */
const findEnd = ({ row, time }, isByOrder) =>
  time + (isByOrder ? ORDER_STEP_MS / 2 : 1000 * (row.exposure_time_s ?? 0));

/**
 * @param {ExposureRow} before
 * @param {ExposureRow} row
 */
function measureStep(before, row) {
  const move = row.focus_z_mm === null || before.focus_z_mm === null ? 0 : 1000 * (row.focus_z_mm - before.focus_z_mm);
  return { move, slewDeg: (row.elevation_deg ?? 0) - (before.elevation_deg ?? 0) };
}

/**
 * Return the correction of the focus in one step between exposures [µm]; 0 if there was none.
 * A hexapod also follows the elevation. That part is left out if the neighbouring steps show its rate.
 * @param {{move: number, slewDeg: number}[]} steps
 * @param {number} index
 * @param {boolean} hasHexapod
 */
function findFocusMove(steps, index, hasHexapod) {
  const { move, slewDeg } = steps[index];
  const maxRate = hasHexapod ? MAX_COMPENSATION_UM_PER_DEG : 0;
  if (Math.abs(move) < MIN_FOCUS_MOVE_UM + maxRate * Math.abs(slewDeg)) return 0;

  const rates = [steps[index - 1], steps[index + 1]]
    .filter((step) => step && Math.abs(slewDeg) < MAX_SLEW_RATIO * Math.abs(step.slewDeg))
    .map((step) => step.move / step.slewDeg)
    .filter((rate) => Math.abs(rate) < maxRate);
  const meanRate = rates.reduce((sum, rate) => sum + rate / rates.length, 0);
  return move - meanRate * slewDeg;
}

/**
 * Return focus moves, filter changes, new calibs and the observers' notes.
 * @param {TimedRow[]} rows
 * @param {LogEntry[]} entries
 * @param {?number} stepMm The size of the focuser's step; null if it does not count steps.
 */
export function findEvents(rows, entries, stepMm, hasHexapod = false) {
  /** @type {NightEvent[]} */
  const events = [];
  const sky = rows.filter(({ row }) => row.is_sky && !isSweep(row));
  const steps = sky.slice(1).map(({ row }, index) => measureStep(sky[index].row, row));
  sky.slice(1).forEach(({ row, time }, index) => {
    const before = sky[index].row;
    const between = time - Math.min((time - sky[index].time) / 4, 60_000);
    const filter = row.physical_filter;
    if (filter && filter !== before.physical_filter) {
      events.push({ time: between, kind: "filter", label: filter, text: `Filter changed to ${filter}` });
    }
    const move = findFocusMove(steps, index, hasHexapod);
    if (move) {
      const size = stepMm ? `${number(move / (1000 * stepMm), 0)} steps` : `${number(move, 0)} µm`;
      const amount = `${move > 0 ? "+" : ""}${size}`;
      events.push({ time: between, kind: "focus", label: `focus moved ${amount}`, text: `Focus moved by ${amount}` });
    }
  });
  for (const { row, time } of rows) {
    if (row.has_build) {
      events.push({ time, kind: "calib", label: "new calib", text: "A new calib was built" });
    }
  }
  const times = new Map(rows.map(({ row, time }) => [row.exposure_id, time]));
  for (const { author, text, exposure_id: id, created_at: createdAt } of entries) {
    if (text)
      events.push({
        time: times.get(id ?? 0) ?? toNightTime(utcMs(createdAt)),
        kind: "note",
        label: "",
        text: `${namePerson(author)}: ${text}`,
      });
  }
  return events.sort((a, b) => a.time - b.time);
}
