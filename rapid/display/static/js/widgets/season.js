// The good time of each target over all nights, and the nights that have added to it.

import { el, getJSON } from "../shared/dom.js";
import { DASH, day } from "../shared/format.js";
import { pluralize } from "../shared/titles.js";

/**
 * @typedef {{target: string, physical_filter: string | null, good_minutes: number, usable_minutes: number,
 *   bad_minutes: number}} TargetTime
 * @typedef {{day_obs: number, targets: TargetTime[] | null}} NightYield
 * @typedef {{is_survey: boolean, targets: TargetTime[], nights: NightYield[]}} Season
 */

/** Timeout of a request, which may have to judge a whole night. */
const TIMEOUT_MS = 120_000;
/** The pause after a response in which no further night was settled. */
const PAUSE_MS = 2000;
/** The row of the focus sweeps, which a night's good time leaves out. */
const FOCUS_ROW = "Focus exposures";
const GRADES = /** @type {const} */ (["good_minutes", "usable_minutes", "bad_minutes"]);

/**
 * Fill a menu each time that it is opened, and go on asking while some of its nights are not graded.
 * @param {HTMLDetailsElement} menu
 * @param {HTMLElement} box
 * @param {number} shownNight
 */
export function showSeasonIn(menu, box, shownNight) {
  /** @type {string | null} */
  let chosen = null;
  let isLoading = false;

  /** @param {Season} season */
  function draw(season) {
    const choose = (/** @type {string} */ target) => {
      chosen = chosen === target ? null : target;
      draw(season);
    };
    const nPending = countPending(season);
    const note = nPending ? `Grading ${pluralize(nPending, "more night")}…` : "Minutes over all nights";
    const targets = season.targets.map((row) => {
      const button = el("button", { "aria-pressed": String(row.target === chosen) }, row.target);
      button.addEventListener("click", () => choose(row.target));
      return drawRow(button, row.physical_filter ?? DASH, [row]);
    });
    const nights = season.nights.flatMap(({ day_obs, targets: all }) => {
      const rows = (all ?? []).filter((row) => (chosen === null ? row.target !== FOCUS_ROW : row.target === chosen));
      const link = el("a", { href: `/night/${day_obs}`, "aria-current": day_obs === shownNight ? "date" : null });
      link.append(day(day_obs));
      const names = all ? [...new Set(rows.map((row) => row.target))].join(", ") : "…";
      return chosen === null || rows.length ? [drawRow(link, names, rows)] : [];
    });
    const [subject, filter] = season.is_survey ? ["Program", "Band"] : ["Target", "Filter"];
    const body = [drawHeader(subject, filter), targets, drawHeader("Night", `${subject}s`), nights.reverse()];
    box.replaceChildren(el("div", { class: "dim", role: "status" }, note), el("table", {}, body.flat()));
  }

  async function load() {
    isLoading = true;
    try {
      const nights = /** @type {NightYield[]} */ (await getJSON("/api/nights"));
      if (!box.querySelector("table")) {
        draw({ is_survey: false, targets: [], nights: nights.reverse().map((one) => ({ ...one, targets: null })) });
      }
      for (let nPending = Number.POSITIVE_INFINITY; menu.open && nPending; ) {
        const season = /** @type {Season} */ (await getJSON("/api/targets", { timeoutMs: TIMEOUT_MS }));
        draw(season);
        if (countPending(season) >= nPending) await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
        nPending = countPending(season);
      }
    } catch (error) {
      const text = `The totals could not be loaded: ${error instanceof Error ? error.message : error}`;
      (box.querySelector("[role=status]") ?? box).textContent = text;
    }
    isLoading = false;
  }

  menu.addEventListener("toggle", () => menu.open && !isLoading && load());
}

/** @param {Season} season */
function countPending(season) {
  return season.nights.filter((night) => night.targets === null).length;
}

/** @param {string[]} titles */
function drawHeader(...titles) {
  const grades = ["Good", "Usable", "Bad"].map((title) => el("th", { class: "num" }, title));
  return el("tr", {}, ...titles.map((title) => el("th", {}, title)), ...grades);
}

/**
 * @param {HTMLElement} subject
 * @param {string} detail
 * @param {TargetTime[]} rows
 */
function drawRow(subject, detail, rows) {
  const cells = GRADES.map((grade) => {
    const minutes = rows.reduce((sum, row) => sum + row[grade], 0);
    return el("td", { class: "num" }, minutes ? minutes.toFixed(minutes < 100 ? 1 : 0) : DASH);
  });
  return el("tr", {}, el("td", {}, subject), el("td", {}, detail), ...cells);
}
