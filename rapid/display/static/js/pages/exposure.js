// One exposure: mosaic, metric maps, every detector, versions, timings, failures.

import { redraw } from "../shared/redraw.js";
import { $, below, boot, el, getJSON, go, setText } from "../shared/dom.js";
import { mountComments } from "../widgets/comments.js";
import { showDetector } from "../widgets/detector.js";
import { drawFailures } from "../widgets/failures.js";
import { FocalPlane } from "../widgets/focalplane.js";
import { clock, excludedWords, number, stateWord, taiMs } from "../shared/format.js";
import { mountObserver, showObserver } from "../widgets/observer.js";
import { isImported, markImported } from "../shared/imported.js";
import { shownNumber, shownUnit } from "../shared/percent.js";
import { quantityOf } from "../shared/quantities.js";
import { drawLegend, MetricMenu } from "../widgets/metrics.js";
import { Gantt } from "../widgets/gantt.js";
import { showGuiders } from "../widgets/guiders.js";
import { productUrl } from "../widgets/picture.js";
import { showPlots } from "../widgets/plots.js";
import { PsfPanel } from "../widgets/psfpanel.js";
import { startReprocess } from "../widgets/reprocess.js";
import { ScaleBar } from "../widgets/scale.js";
import { mountFlatLabel } from "../widgets/flat_label.js";
import { makeActions } from "../widgets/verdict_actions.js";
import { stateOf } from "../widgets/tiles.js";
import { loadPanel, ON_DEMAND } from "../shared/panel_loader.js";
import { startShell } from "../shared/shell.js";
import { LiveStream, showSources } from "../shared/stream.js";
import { summaryNumbers } from "../widgets/summarynumbers.js";
import { evidence, showVerdict } from "../widgets/verdict.js";
import { PICTURE_KEYS } from "../viewer/keys.js";
import { Viewer } from "../viewer/viewer.js";
import { describeMetric, detectorStateTitle, fieldTitle, pluralize, productTitle, stepTitle } from "../shared/titles.js";
import { describeCurrency } from "../widgets/currency.js";
import { showSpectrum } from "../widgets/spectrum_panel.js";

const data = boot();
const { camera } = data;
const id = data.view.row.exposure_id;
let view = data.view;
let sort = { key: "detector", down: false };
let opened = null;
let offsetMs = () => 0;

const scaleBar = new ScaleBar($("#scale"));
const plane = new FocalPlane($("#plane"), camera, { onPick: open, onScale: (...args) => scaleBar.show(...args) });
const menu = new MetricMenu($("#metric"), camera, (key) => {
  plane.setMetric(key);
  drawLegend($("#legend"), view.detectors, key, plane.faults);
  showTable();
});
const viewer = new Viewer($("#mosaic"), camera, view.row, { onPick: open, onPoint: (detector) => plane.mark(camera.detectors.find((place) => place.id === detector) ?? null) });
plane.onHover = (place) => viewer.highlight({ outlined: place?.id ?? null });
const psf = new PsfPanel($("#psf"), camera);
const gantt = new Gantt($("#gantt"), { onPick: open });

const labelFlat = mountFlatLabel($("#kinds [value=post_isr]"));

const showBanner = () => showVerdict(view.row.current.headline, null, view.row, describeCurrency(view.row, Date.now() + offsetMs()));

function showOverview() {
  labelFlat(view);
  const { row } = view;
  const { headline } = row.current;
  showBanner();
  showObserver(row);
  setText($("#outdated"), view.outdated);
  $("#outdated").hidden = !view.outdated;
  const count = (title, value, unit, why, state) => el("div", { title: why, "data-state": state }, el("h2", {}, title), el("b", {}, value, unit && el("small", {}, ` ${unit}`)));
  const tiles = camera.tiles[row.is_sky ? "sky" : "calibration"];
  const numbers = tiles.map((tile) => [tile, tile.keys.map((key) => row.metrics[key]).find((value) => typeof value === "number")])
    .filter(([tile, value]) => !(tile.is_optional || tile.id === "focus" || row.is_spectrum || isImported(row)) || value !== undefined)
    .map(([tile, value]) => count(tile.title, shownNumber(value, tile), value === undefined ? "" : shownUnit(tile),
      value === undefined && row.version ? (tile.needs ? `needs ${tile.needs}` : "not measured") : "", stateOf(tile, value ?? null, { ...row, headline })?.state));
  const state = el("div", {}, el("h2", {}, "CCDs"), el("b", { class: "state", "data-state": row.state }, `${row.n_finished}/${row.n_expected + row.not_read_out.length}`),
    el("span", { class: "dim" }, [stateWord(row), row.version ? "" : "no summary yet", excludedWords(row)].filter(Boolean).join(", ")));
  $("#counts").replaceChildren(...(isImported(row) || (camera.detectors.length === 1 && row.state === "complete" && !excludedWords(row)) ? [] : [state]), ...numbers);
}

/** The evidence is open unless the exposure is good. A click on the verdict opens it, with all checks. */
async function showEvidence() {
  const found = await getJSON(`/api/exposures/${id}/verdict`);
  $("#renewing").hidden = !found.is_renewing;
  redraw($("#evidence"), ...evidence(found, { row: view.row, isFolded: !isEvidenceChosen, goals: camera.goals }));
  if (!isEvidenceChosen) $("#evidence").hidden = !found.verdict || (found.headline.mark === "good" && camera.detectors.length > 1 && !isImported(view.row));
  redraw($("#verdict-actions"), ...makeActions(await getJSON(`/api/exposures/${id}/evidence`), view.row));
}
let isEvidenceChosen = false;
for (const button of [$("#verdict-why"), $("#verdict-details")]) button.addEventListener("click", () => {
  isEvidenceChosen = true;
  $("#evidence").hidden = false;
  $("#evidence details")?.setAttribute("open", "");
  $("#evidence").focus({ preventScroll: true });
  ($("#evidence details") ?? $("#evidence")).scrollIntoView({ block: "nearest" });
});

function showPicture() {
  if (isImported(view.row)) return;
  viewer.show(view.products, view.row);
  showSpectrum(view);
  if (!view.row.is_spectrum) psf.show(view.products, view.row.faults).catch((error) => setText($("#psf-note"), error.message));
  showPlots($("#plots"), view.products);
  const table = view.products?.visit_summary;
  $("#visit-summary").hidden = !table;
  $("#exposure-fits").hidden = !view.detectors.some(({ state }) => state === "finished");
  if (table) Object.assign($("#visit-summary"), { href: productUrl(table), download: `${camera.name}_${id}_${table.split("/").pop()}` });
}

let timeline = { lanes: [] };
let wholeTimeline = false;

async function showGantt() {
  timeline = await getJSON(`/api/exposures/${id}/timeline`);
  drawGantt();
}

function drawGantt() {
  $("#gantt-panel").hidden = !timeline.lanes.length;
  const colours = gantt.show(timeline, { whole: wholeTimeline });
  const button = $("#gantt-whole");
  button.hidden = !gantt.nLater && !wholeTimeline;
  button.setAttribute("aria-pressed", String(wholeTimeline));
  setText(button, wholeTimeline ? "up to the first summary" : `show ${gantt.nLater} later step${gantt.nLater === 1 ? "" : "s"}`);
  setText($("#gantt-note"), timeline.zero ? `0 s is ${{ posted: "the arrival of the first file", "first job": "the first job" }[timeline.zero_is] ?? timeline.zero_is}, ${clock(Date.parse(timeline.zero))} UTC` : "");
  const kinds = new Set(gantt.lanes.flatMap((lane) => lane.bars.map((bar) => bar.kind)));
  $("#gantt-legend").replaceChildren(...colours.map(([name, colour]) => el("span", {}, el("i", { style: `background:${colour};border:0` }), stepTitle(name))),
    el("span", {}, el("i", { class: "thin" }), "waiting for a worker"),
    ...[["gather", "accent"], ["plots", "good"], ["publish", "text"]].filter(([kind]) => kinds.has(kind)).map(([kind, colour]) => el("span", {}, el("i", { style: `background:var(--${colour});border:0` }), stepTitle(kind))));
}

// ---- the table of detectors -----------------------------------------------------------------------

function showTable() {
  const keys = [...new Set([...menu.keys, ...menu.all])];
  const first = menu.key ? [menu.key, ...keys.filter((key) => key !== menu.key)] : keys;
  const shown = first.slice(0, 12).map((key) => quantityOf(key, camera));
  const problemOf = (cell) => cell.reason ?? view.row.faults[cell.name] ?? "";
  const valueOf = (cell, key) => (key in cell ? cell[key] : cell.metrics[key]);
  const cells = [...view.detectors].sort((a, b) => {
    const [x, y] = [valueOf(a, sort.key), valueOf(b, sort.key)];
    if (x === null || x === undefined || y === null || y === undefined) return (x === null || x === undefined) - (y === null || y === undefined);
    return (sort.down ? -1 : 1) * (typeof x === "number" ? x - y : String(x).localeCompare(String(y)));
  });
  const head = (key, title, isNumber, tooltip) => el("th", { class: isNumber ? "num" : "", title: tooltip, "aria-sort": sort.key === key ? (sort.down ? "descending" : "ascending") : null },
    el("button", { onclick: () => {
      sort = { key, down: sort.key === key ? !sort.down : false };
      showTable();
    } }, title));
  redraw($("#detectors thead"), el("tr", {}, head("detector", "Id", true), head("name", "CCD"), head("state", "State"), el("th", {}, "Problem"),
    shown.map((quantity) => head(quantity.key, quantity.unit ? `${quantity.title} [${quantity.unit}]` : quantity.title, true, describeMetric(quantity)))));
  redraw($("#detectors tbody"), ...cells.map((cell) => el("tr", { "data-href": `?detector=${cell.detector}`, "data-detector": cell.detector, "aria-selected": String(cell.detector === opened) },
    el("td", { class: "num" }, String(cell.detector)), el("td", {}, el("a", { href: `?detector=${cell.detector}` }, cell.name)),
    el("td", {}, el("span", { class: "state", "data-state": cell.state }, detectorStateTitle(cell.state))),
    el("td", { title: problemOf(cell) }, problemOf(cell)),
    shown.map((quantity) => el("td", { class: "num" }, number(cell.metrics[quantity.key], quantity.decimals))))));
  setText($("#count"), camera.detectors.length > 1 ? String(cells.length) : "");
}

/** Zoom to the stars of a detector, and show its data below; the page stays where it is if they were asked for in a picture. */
async function open(detector, { stays = false } = {}) {
  opened = detector;
  const address = new URL(location.href);
  if (detector === null) address.searchParams.delete("detector");
  else address.searchParams.set("detector", detector);
  history.replaceState(null, "", address);
  viewer.highlight({ opened: detector });
  if (detector !== null && !stays) viewer.set({ large: false });
  document.querySelectorAll("#detectors tr[data-detector]").forEach((row) => row.setAttribute("aria-selected", String(Number(row.dataset.detector) === detector)));
  const box = $("#detail");
  if (detector === null) {
    box.hidden = true;
    return;
  }
  const found = await showDetector(box, camera, id, detector, () => open(null), viewer);
  if (!found || stays) return;
  const cell = view.detectors.find((one) => one.detector === detector);
  if (view.row.is_sky && !view.row.is_spectrum && cell?.state === "finished") viewer.goTo(detector);
  else box.scrollIntoView({ block: "nearest", behavior: matchMedia("(prefers-reduced-motion: reduce)").matches ? "auto" : "smooth" });
}

// ---- failures, versions, facts ---------------------------------------------------------------------

async function showFailures() {
  const { failures } = await getJSON(`/api/exposures/${id}/failures`);
  drawFailures($("#failures"), failures, camera);
}

const facts = (title, entries) => (entries.length ? el("div", {}, el("h2", {}, title), el("table", { class: "facts" }, entries.map(([name, value]) => el("tr", {}, el("td", {}, name), el("td", {}, value))))) : null);

async function showAbout() {
  const versions = await getJSON(`/api/exposures/${id}/versions`);
  const shownFact = ([name, value]) => value !== null && value !== "" && !["detector", "detector_name", "detector_serial", "excluded_amps"].includes(name);
  const word = (value) => (typeof value === "number" && !Number.isInteger(value) ? String(Number(value.toPrecision(7))) : String(value));
  const fromBegin = taiMs(view.info.begin);
  const versionList = versions.map((summary) => [`${summary.pipeline}, version ${summary.version}`, el("span", {},
    `${summary.n_finished}/${pluralize(summary.n_expected, "CCD")}, ${{ timeout: "made before all CCDs had finished", regather: "remade with later CCDs" }[summary.reason] ?? summary.reason}, ${clock(Date.parse(summary.gathered_at))} UTC `,
    ...Object.entries(summary.products).flatMap(([kind, key]) => [" · ", el("a", { href: productUrl(key) }, productTitle(kind))]),
    ...(summary.products.psf_map && !summary.products.psf_whiskers_camera ? ["psf_whiskers_camera", "fwhm_map"] : [])
      .flatMap((kind) => [" · ", el("a", { href: below(`/api/exposures/${id}/plots/${kind}`) }, productTitle(kind))]))]);
  const newest = view.summaries.flatMap((summary) => Object.entries(summary.timings).map(([step, seconds]) => [`${summary.pipeline}: ${stepTitle(step.replace(/_s$/, ""))}`, `${number(seconds, 3)} s`]));
  redraw($("#about"), ...[
    facts("Summaries and their files", versionList),
    facts("Time to make the summary", newest),
    facts("Header values", [["start (UTC)", view.row.is_undated ? "missing" : clock(fromBegin)], ...Object.entries(view.info).filter(shownFact).map(([name, value]) => [fieldTitle(name), word(value)])]),
    facts("Control settings", dispatched()),
    facts("Excluded", excluded()),
    summaryNumbers(view.row.metrics, camera),
  ].filter(Boolean));
}

/** The control state under which this exposure was processed. */
function dispatched() {
  const summary = view.summaries.find((one) => one.pipeline === view.row.pipeline) ?? view.summaries[0];
  return Object.entries(summary?.control ?? {}).map(([name, value]) => [fieldTitle(name), value !== null && typeof value === "object" ? JSON.stringify(value) : number(value, Number.isInteger(value) ? 0 : 2)]);
}

/** Excluded detectors and amps of this exposure, with the reasons. */
function excluded() {
  const amps = Object.entries(view.info.excluded_amps ?? {}).flatMap(([detector, reasons]) => Object.entries(reasons).map(([amp, reason]) => [`${detector}/${amp}`, reason]));
  return [...view.row.excluded.map((one) => [one.name, one.reason ?? ""]), ...amps];
}

function showAll() {
  markImported(view);
  menu.offer(view.detectors);
  plane.quantity = menu.key ? quantityOf(menu.key, camera) : null;
  plane.row = view.row;
  plane.faults = view.row.faults;
  plane.unread = new Set(view.row.not_read_out);
  plane.setCells(view.detectors);
  drawLegend($("#legend"), view.detectors, menu.key, plane.faults);
  showOverview();
  showPicture();
  showTable();
  showGuiders($("#guiders"), camera, view).catch(() => {});
}

async function refresh() {
  view = await getJSON(`/api/exposures/${id}`);
  showAll();
  await Promise.all([showFailures(), showAbout(), showGantt(), showEvidence()]);
}

async function neighbour(by) {
  const night = await getJSON(`/api/nights/${view.row.day_obs}`);
  const at = night.exposures.findIndex((row) => row.exposure_id === id);
  const next = night.exposures[at - by]; // newest first
  const { search, hash } = new URL(viewer.link());
  if (!next) {
    viewer.tell(`This is the ${by < 0 ? "first" : "newest"} exposure of the night.`);
    return;
  }
  viewer.cursor.handOver();
  go(`/exposure/${next.exposure_id}${search}${hash}`); // in the same view
}

$("#older").addEventListener("click", () => neighbour(-1));
$("#newer").addEventListener("click", () => neighbour(1));
$("#gantt-whole").addEventListener("click", () => {
  wholeTimeline = !wholeTimeline;
  drawGantt();
});
mountComments($("#comments"), id);
mountObserver(() => view.row);
const reloadEvidence = loadPanel("the verdict", showEvidence, ON_DEMAND);
const reload = loadPanel("the exposure", refresh, { isLoaded: true });
const stream = new LiveStream({
  after: data.as_of,
  heartbeatS: data.heartbeat_s,
  handlers: {
    exposures: (message) => {
      const update = message.exposures.find((one) => one.row.exposure_id === id);
      if (!update) return;
      const stateOfActions = ({ current }) => JSON.stringify([current.is_outdated, current.actions]);
      if (stateOfActions(update.row) !== stateOfActions(view.row)) reloadEvidence();
      view.row = update.row;
      const cells = new Map(view.detectors.map((cell) => [cell.detector, cell]));
      const ours = update.cells.filter((cell) => (cells.get(cell.detector)?.pipeline ?? cell.pipeline) === cell.pipeline || cell.pipeline === update.row.pipeline);
      for (const cell of ours) cells.set(cell.detector, cell);
      view.detectors = [...cells.values()].sort((a, b) => a.detector - b.detector);
      menu.offer(view.detectors);
      if (!plane.quantity && menu.key) plane.setMetric(menu.key);
      plane.row = view.row;
      plane.faults = view.row.faults;
      plane.update(ours);
      drawLegend($("#legend"), view.detectors, menu.key, plane.faults);
      showOverview();
      showTable();
      if (ours.some((cell) => cell.state !== "waiting")) viewer.show(view.products, view.row);
      if (ours.some((cell) => cell.pipeline === "guider")) showGuiders($("#guiders"), camera, view).catch(() => {});
      if (update.products) reload.now();
    },
    position: (message) => viewer.marks.add(message),
    sources: (message) => showSources(message.sources),
    reset: loadPanel("the exposure", async () => {
      const now = await getJSON("/api/now");
      await refresh();
      stream.resumeAfter(now.as_of);
    }, ON_DEMAND).now,
  },
});

offsetMs = () => stream.offsetMs;
setInterval(() => $("#verdict").dataset.stale !== "history" && showBanner(), 1000);

startShell({
  offset: () => stream.offsetMs,
  pictureHelp: PICTURE_KEYS,
  keys: {
    ArrowLeft: () => neighbour(-1),
    ArrowRight: () => neighbour(1),
    m: (event) => menu.next(event.shiftKey ? -1 : 1),
    d: () => {
      plane.canvas.focus();
      plane.key(new KeyboardEvent("keydown", { key: "ArrowRight" }));
    },
    Escape: () => open(null),
    z: () => (opened === null ? viewer.set({ view: null }) : viewer.goTo(opened)),
  },
});
$("#detectors tbody").addEventListener("click", (event) => {
  const row = event.target.closest("tr[data-detector]");
  if (!row) return;
  event.preventDefault();
  open(Number(row.dataset.detector));
});
showAll();
const hasView = location.hash.includes("=");
reloadEvidence.now();
if (hasView) viewer.panel.scrollIntoView({ block: "nearest" });
loadPanel("the failed jobs", showFailures, ON_DEMAND).now();
loadPanel("the details of the exposure", showAbout, ON_DEMAND).now();
loadPanel("the timeline", showGantt, { ...ON_DEMAND, onError: (error) => setText($("#gantt-note"), error.message) }).now();
startReprocess($("#reprocess"), $("#again"), { id, pipeline: () => view.row.pipeline, names: (detector) => camera.detectors.find((place) => place.id === detector)?.name, opened: () => opened });
const asked = new URLSearchParams(location.search).get("detector");
if (asked !== null && /^\d+$/.test(asked)) open(Number(asked), { stays: hasView });
