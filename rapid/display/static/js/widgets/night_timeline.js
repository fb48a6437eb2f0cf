// The timeline of a night: verdicts, charts with limits and baselines, twilight, faults and events on one time axis.

import { el, fit, hideTip, paintable, showTip, theme } from "../shared/dom.js";
import { find } from "../shared/find.js";
import { clock, firstOf, localClock, markOf, taiMs, utcMs } from "../shared/format.js";
import { shownNumber, shownValue } from "../shared/percent.js";
import { pluralize } from "../shared/titles.js";
import {
  chooseStatistic,
  findEvents,
  findFaultPeriods,
  findProblemLane,
  findWorstLane,
  makeSeries,
  placeChapters,
  placeOnAxis,
  REQUIREMENTS,
  valueRange,
} from "./timeline_data.js";
import {
  drawAnnotations,
  drawLane,
  drawOrderAxis,
  drawSelection,
  drawTimeAxis,
  drawTwilight,
  drawVerdicts,
} from "./timeline_drawing.js";

/** @import { Camera, ExposureRow, LogEntry, SunCrossing, Tile } from "../shared/types.js" */
/** @import { Chapter, FaultPeriod, NightEvent, Point, TimedRow } from "./timeline_data.js" */

const MIN_SPAN_MS = 2 * 60_000;
const HOUR_MS = 3_600_000;
const MIN_LANE_EM = 4.6;
const PICK_RADIUS_PX = 24;
const DRAG_PX = 4;
const GRAB_PX = 7;
const ZOOM_STEP = 2;
const DEFAULT_ORDER = ["seeing", "transparency", "focus", "ellipticity", "sky"];

/** @typedef {{tile: Tile, points: Point[], range: [number, number], top: number, height: number}} Lane */
/**
 * @typedef {object} Editor What a page does with a dragged limit, and with a period that is selected with Shift.
 * @property {(limit: {requirement: string, limit: number}) => void} onLimit
 * @property {(rows: ExposureRow[]) => void} onPeriod
 */

export class NightTimeline {
  /** @type {TimedRow[]} */ rows = [];
  /** @type {{tile: Tile, position: number, points: Point[]}[]} In order of priority; the first ones that fit are drawn. */ series =
    [];
  /** @type {FaultPeriod[]} */ periods = [];
  /** @type {Chapter[]} */ chapters = [];
  /** @type {Set<number>} The exposures that had a verdict when the chapters were requested. */ told = new Set();
  /** @type {NightEvent[]} */ events = [];
  /** @type {SunCrossing[]} */ twilight = [];
  /** @type {LogEntry[]} */ notes = [];
  /** @type {string[]} Charts that the user has chosen, the latest first. */ chosen = [];
  /** @type {?ExposureRow} */ selected = null;
  /** @type {?[number, number]} The visible times; null follows the exposures. */ zoom = null;
  /** @type {?{x: number, range: [number, number], hasMoved: boolean, lane?: Lane, endX?: number}} */ drag = null;
  /** @type {?Editor} */ editor = null;
  /** @type {?{requirement: string, limit: number, rejected: Set<number>}} A limit on trial. */ trial = null;
  /** @type {Lane[]} The charts as they were last drawn. */ lanes = [];
  /** Whether the axis shows the order of the exposures, because they have no start times. */ isByOrder = false;
  margins = { left: 0, right: 0 };

  /**
   * @param {HTMLElement} panel The element of the template timeline.html.
   * @param {Camera} camera
   * @param {(exposureId: number) => void} onPick
   */
  constructor(panel, camera, onPick) {
    this.camera = camera;
    this.onPick = onPick;
    this.canvas = find("canvas", panel);
    this.laneButtons = find(".lanes", panel);
    this.legend = find(".legend", panel);
    this.undatedNote = find(".undated-note", panel);
    this.paint = paintable(this.canvas, () => this.draw());
    find("[data-zoom=in]", panel).addEventListener("click", () => this.zoomBy(ZOOM_STEP));
    find("[data-zoom=out]", panel).addEventListener("click", () => this.zoomBy(1 / ZOOM_STEP));
    find("[data-zoom=fit]", panel).addEventListener("click", () => this.setZoom(null));
    this.canvas.addEventListener("wheel", (event) => this.onWheel(event), { passive: false });
    this.canvas.addEventListener("pointerdown", (event) => {
      this.canvas.setPointerCapture(event.pointerId);
      const endX = this.editor && event.shiftKey ? event.offsetX : undefined;
      const lane = endX === undefined ? this.findLimitAt(event) : undefined;
      this.drag = { x: event.offsetX, range: this.range(), hasMoved: false, lane, endX };
    });
    this.canvas.addEventListener("pointermove", (event) => this.onMove(event));
    this.canvas.addEventListener("pointerup", (event) => {
      const row = this.drag && !this.drag.hasMoved ? this.nearest(this.rows, event.offsetX)?.row : null;
      if (row) this.onPick(row.exposure_id);
      if (this.drag?.hasMoved && this.drag.endX !== undefined) {
        const [begin, end] = [this.drag.x, this.drag.endX].map((x) => this.timeAt(x)).sort((a, b) => a - b);
        this.editor?.onPeriod(this.rows.filter(({ time }) => time >= begin && time <= end).map((one) => one.row));
      }
    });
    this.canvas.addEventListener("lostpointercapture", () => {
      this.drag = null;
      this.paint();
    });
    this.canvas.addEventListener("pointerleave", hideTip);
  }

  /**
   * @param {ExposureRow[]} rows The exposures of the night.
   * @param {?ExposureRow} selected
   */
  show(rows, selected = null) {
    const { placed, isByOrder, note } = placeOnAxis(rows);
    if (rows[0]?.day_obs !== this.rows[0]?.row.day_obs || isByOrder !== this.isByOrder) this.zoom = null;
    this.rows = placed;
    this.isByOrder = isByOrder;
    Object.assign(this.undatedNote, { textContent: note, hidden: !note });
    this.selected = selected;
    this.update();
  }

  /** @param {{twilight?: SunCrossing[], notes?: LogEntry[]}} annotations */
  annotate({ twilight = this.twilight, notes = this.notes }) {
    this.twilight = twilight;
    this.notes = notes;
    this.update();
  }

  /** @param {() => Promise<Chapter[]>} read Reads the story of the night, whose periods become the bands. */
  async loadStory(read) {
    const told = new Set(this.rows.filter(({ row }) => row.version).map(({ row }) => row.exposure_id));
    Object.assign(this, { chapters: await read(), told });
    this.update();
  }

  /** The exposures that the charts are about: those of the sky, unless a calibration is selected or there are none. */
  get mainRows() {
    const isSky = this.selected?.is_sky ?? this.rows.some(({ row }) => row.is_sky);
    return this.rows.filter(({ row }) => row.is_sky === isSky);
  }

  update() {
    const rows = this.mainRows;
    const order = [
      this.drag?.lane
        ? undefined
        : Object.keys(REQUIREMENTS).find((id) => REQUIREMENTS[id] === this.trial?.requirement),
      ...this.chosen,
      findProblemLane(this.selected),
      this.selected?.headline.cause === "focus" ? "focus" : undefined,
      findWorstLane(rows),
      ...DEFAULT_ORDER,
    ];
    /** @param {Tile} tile */
    const rank = (tile) => (order.includes(tile.id) ? order.indexOf(tile.id) : order.length);
    const tiles = this.camera.tiles[rows[0]?.row.is_sky === false ? "calibration" : "sky"];
    const series = tiles
      .map((tile) => chooseStatistic(rows, tile))
      .map((tile, position) => ({ tile, position, points: makeSeries(rows, tile, this.camera.goals) }))
      .filter(({ points }) => points.length);
    this.showLaneButtons(series.map(({ tile }) => tile));
    this.series = series.sort((a, b) => rank(a.tile) - rank(b.tile));
    // A new fault gets its band at once, although the story does not know it yet.
    const untold = this.rows.filter(({ row }) => !this.told.has(row.exposure_id));
    this.periods = [
      ...placeChapters(this.chapters, this.rows, this.isByOrder),
      ...findFaultPeriods(untold, this.isByOrder),
    ];
    this.events = findEvents(this.rows, this.notes, this.camera.focuser_step_mm, this.camera.has_hexapod);
    const points = series.flatMap((one) => one.points);
    find("[data-key=goal]", this.legend).hidden = !points.some(({ goal }) => goal !== null);
    find("[data-key=sweep]", this.legend).hidden = !points.some(({ isSweep }) => isSweep);
    find("[data-key=note]", this.legend).hidden = !this.events.some(({ kind }) => kind === "note");
    this.paint();
  }

  /** @param {Tile[]} tiles */
  showLaneButtons(tiles) {
    if (this.laneButtons.textContent === tiles.map((tile) => tile.title).join("")) return;
    /** @param {string} id */
    const choose = (id) => {
      this.chosen = [id, ...this.series.map(({ tile }) => tile.id).filter((other) => other !== id)];
      this.update();
    };
    this.laneButtons.replaceChildren(
      ...tiles.map(({ id, title }) =>
        el("button", { type: "button", "data-lane": id, onclick: () => choose(id) }, title),
      ),
    );
  }

  /** @returns {[number, number]} */
  range() {
    if (this.zoom) return this.zoom;
    const main = this.mainRows;
    const rows = main.length ? main : this.rows;
    const [first, last] = [rows[0]?.time ?? 0, rows.at(-1)?.time ?? 0];
    const span = Math.max(last - first, 2 * MIN_SPAN_MS);
    return [first - 0.03 * span, first + 1.04 * span];
  }

  /** @param {?[number, number]} range It is limited to the night and its exposures, with an hour to spare. */
  setZoom(range) {
    this.zoom = range;
    if (range && this.rows.length) {
      const sun = this.isByOrder ? [] : this.twilight.flatMap(({ dusk, dawn }) => [utcMs(dusk), utcMs(dawn)]);
      const times = [...sun, this.rows[0].time, this.rows[this.rows.length - 1].time];
      const [earliest, latest] = [Math.min(...times) - HOUR_MS, Math.max(...times) + HOUR_MS];
      const span = Math.min(range[1] - range[0], latest - earliest);
      const begin = Math.min(Math.max(range[0], earliest), latest - span);
      this.zoom = [begin, begin + span];
    }
    this.paint();
  }

  /**
   * @param {number} factor
   * @param {number} [pivot] The time that stays in place; by default that of the selected exposure.
   */
  zoomBy(factor, pivot) {
    const [begin, end] = this.range();
    const selected = this.rows.find(({ row }) => row.exposure_id === this.selected?.exposure_id)?.time ?? Number.NaN;
    const centre = pivot ?? (selected >= begin && selected <= end ? selected : (begin + end) / 2);
    const limited = Math.min(factor, (end - begin) / MIN_SPAN_MS);
    this.setZoom([centre - (centre - begin) / limited, centre + (end - centre) / limited]);
  }

  /** @param {number} x */
  timeAt(x) {
    const [[begin, end], { left, right }] = [this.range(), this.margins];
    return begin + ((x - left) / (right - left)) * (end - begin);
  }

  /**
   * @template {{time: number}} Item
   * @param {Item[]} items
   * @param {number} x
   */
  nearest(items, x) {
    const time = this.timeAt(x);
    const reach = this.timeAt(x + PICK_RADIUS_PX) - time;
    const near = items.filter((item) => Math.abs(item.time - time) <= reach);
    return near.sort((a, b) => Math.abs(a.time - time) - Math.abs(b.time - time)).at(0);
  }

  /** @param {WheelEvent} event */
  onWheel(event) {
    event.preventDefault();
    this.zoomBy(Math.exp(-event.deltaY * (event.deltaMode ? 0.05 : 0.002)), this.timeAt(event.offsetX));
  }

  /** @param {NightTimeline["trial"]} trial */
  showTrial(trial) {
    this.trial = trial;
    this.canvas.style.touchAction = trial ? "none" : "";
    if (this.drag?.lane) this.paint();
    else this.update();
  }

  /**
   * Return a chart's points, with the limit on trial in place of their own.
   * @param {Tile} tile
   * @param {Point[]} points
   */
  withTrial(tile, points) {
    const { trial } = this;
    if (!trial || trial.requirement !== REQUIREMENTS[tile.id] || !(trial.limit > 0)) return points;
    return points.map((point) => ({
      ...point,
      limit: trial.limit * point.factor,
      judgement: trial.rejected.has(point.row.exposure_id) ? "bad" : "good",
    }));
  }

  /**
   * Return the point of a chart that is nearest in time, and the chart's value at the pointer.
   * @param {Lane} lane
   * @param {PointerEvent} event
   */
  readLane({ points, range: [low, high], top, height }, { offsetX, offsetY }) {
    const time = this.timeAt(offsetX);
    const point = points.reduce((a, b) => (Math.abs(a.time - time) <= Math.abs(b.time - time) ? a : b));
    return { point, value: high - ((offsetY - top) / height) * (high - low), perPx: (high - low) / height };
  }

  /**
   * Return the chart whose limit the pointer would drag. During a trial, its whole chart is the handle.
   * @param {PointerEvent} event
   */
  findLimitAt(event) {
    const { offsetY: y } = event;
    const lane = this.lanes.find(({ top, height }) => y >= top && y <= top + height);
    if (!this.editor || !lane?.points.length || !REQUIREMENTS[lane.tile.id]) return undefined;
    const { point, value, perPx } = this.readLane(lane, event);
    const isOnLine = point.limit !== null && Math.abs(value - point.limit) <= GRAB_PX * perPx;
    return isOnLine || this.trial?.requirement === REQUIREMENTS[lane.tile.id] ? lane : undefined;
  }

  /** @param {PointerEvent} event */
  onMove(event) {
    const { drag } = this;
    if (drag?.lane) {
      drag.hasMoved = true;
      const { point, value } = this.readLane(drag.lane, event);
      const limit = Number((value / point.factor).toPrecision(3));
      if (limit > 0) this.editor?.onLimit({ requirement: REQUIREMENTS[drag.lane.tile.id], limit });
      hideTip();
      return;
    }
    if (drag && (drag.hasMoved || Math.abs(event.offsetX - drag.x) > DRAG_PX)) {
      drag.hasMoved = true;
      const shift = this.timeAt(drag.x) - this.timeAt(event.offsetX);
      if (drag.endX === undefined) this.setZoom([drag.range[0] + shift, drag.range[1] + shift]);
      else drag.endX = event.offsetX;
      this.paint();
      hideTip();
      return;
    }
    const exposure = this.nearest(this.rows, event.offsetX);
    const eventTime = this.nearest(this.events, event.offsetX)?.time;
    const lines = this.events.filter(({ time }) => time === eventTime).map(({ text }) => el("div", {}, text));
    this.canvas.style.cursor = this.findLimitAt(event) ? "ns-resize" : exposure ? "pointer" : "grab";
    if (exposure || lines.length) showTip(event, ...(exposure ? this.describeExposure(exposure) : []), ...lines);
    else hideTip();
  }

  /** @param {TimedRow} exposure */
  describeExposure({ row, time }) {
    const arrival = this.isByOrder ? "" : `arrived at ${clock(time)} UTC`;
    const start = row.begin
      ? `${clock(taiMs(row.begin))} UTC (${localClock(taiMs(row.begin))} local)`
      : row.is_undated
        ? "(no start time)"
        : arrival;
    const { word, reason } = row.headline;
    const values = this.series.flatMap(({ tile }) => {
      const value = firstOf(row.metrics, tile.keys);
      const text = shownValue(value, tile);
      return value === null
        ? []
        : [el("tr", {}, el("td", { class: "dim" }, tile.title), el("td", { class: "num" }, text))];
    });
    return [
      el("div", {}, el("b", {}, row.short_name), ` ${row.image_type} ${row.physical_filter ?? ""} ${start}`),
      ...(row.is_single_file ? [el("div", { style: "overflow-wrap: anywhere" }, row.file_name)] : []),
      el("div", { class: "mark", "data-mark": markOf(row.headline) }, [word, reason].filter(Boolean).join(": ")),
      el("table", {}, values),
    ];
  }

  draw() {
    const { context, width, height } = fit(this.canvas);
    const colours = theme();
    const em = Number.parseFloat(getComputedStyle(this.canvas).fontSize);
    context.font = `${em}px ${colours.family}`;
    if (!this.rows.length) {
      this.canvas.setAttribute("aria-label", "Timeline without exposures");
      Object.assign(context, { fillStyle: colours.dim, textAlign: "center" });
      context.fillText("The timeline starts with the first exposure.", width / 2, height / 2);
      return;
    }
    const [left, right, top, bottom] = [3.8 * em, width - 4, 2.7 * em, height - 1.6 * em];
    const [begin, end] = this.range();
    this.margins = { left, right };
    /** @param {number} time */
    const x = (time) => left + ((time - begin) / (end - begin)) * (right - left);
    /** @param {{time: number}} item */
    const isVisible = ({ time }) => time >= begin && time <= end;
    const frame = { context, colours, em, left, right, bottom, x };
    if (this.isByOrder) drawOrderAxis(frame, [begin, end]);
    else {
      drawTwilight(frame, this.twilight);
      drawTimeAxis(frame, [begin, end]);
    }
    drawAnnotations(frame, this.periods, this.events);
    drawVerdicts(frame, this.rows.filter(isVisible), this.selected?.exposure_id ?? null);
    const lanes = this.series.slice(0, Math.max(Math.floor((bottom - top) / (MIN_LANE_EM * em)), 1));
    // The problems of the night decide which charts are shown, but not their order.
    lanes.sort((a, b) => a.position - b.position);
    const step = (bottom - top) / lanes.length;
    const dragged = this.drag?.lane;
    this.lanes = lanes.map(({ tile, points: own }, index) => {
      const points = this.withTrial(tile, own);
      const visible = points.filter(isVisible);
      // The axis stays while its limit is dragged.
      const range = dragged?.tile === tile ? dragged.range : valueRange(visible.length ? visible : points, tile);
      return { tile, points: visible, range, top: top + index * step + 0.8 * em, height: step - 0.8 * em };
    });
    for (const lane of this.lanes) drawLane(frame, lane);
    if (this.drag?.endX !== undefined) drawSelection(frame, [this.drag.x, this.drag.endX]);
    const descriptions = this.lanes.map(
      ({ tile, range }) => `${tile.title} from ${shownNumber(range[0], tile)} to ${shownNumber(range[1], tile)}`,
    );
    for (const button of this.laneButtons.querySelectorAll("button")) {
      button.setAttribute("aria-pressed", String(lanes.some(({ tile }) => tile.id === button.dataset.lane)));
    }
    const extent = this.isByOrder ? "in their order" : `from ${clock(begin)} to ${clock(end)} UTC`;
    const summary = [
      `Timeline of ${pluralize(this.rows.filter(isVisible).length, "exposure")} ${extent}`,
      ...descriptions,
      ...this.periods
        .slice(-5)
        .map((period) => (this.isByOrder ? period.title : `${period.title} at ${clock(period.begin)}`)),
      ...this.events
        .filter(isVisible)
        .slice(-5)
        .map(({ text }) => text),
    ];
    this.canvas.setAttribute("aria-label", summary.join("; "));
  }
}
