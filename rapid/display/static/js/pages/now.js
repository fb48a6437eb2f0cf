// The page that is open all night: the newest final verdict, unless the user stepped back.

import { tellUnknown } from "../shared/addressvalues.js";
import { sparkline, whenOf } from "../widgets/charts.js";
import { $, below, boot, el, getJSON, go, hideTip, paintable, setText, theme } from "../shared/dom.js";
import { FocalPlane } from "../widgets/focalplane.js";
import { DASH, day, excludedWords, firstOf, number, stateWord } from "../shared/format.js";
import { lastTooOld, learnLast } from "../widgets/imageage.js";
import { mountObserver, showObserver } from "../widgets/observer.js";
import { quantityOf } from "../shared/quantities.js";
import { drawLegend, MetricMenu } from "../widgets/metrics.js";
import { linkPictureAndPlane, mosaicOf, Picture, productUrl } from "../widgets/picture.js";
import { showPlots } from "../widgets/plots.js";
import { PlaneFrame } from "../widgets/planeframe.js";
import { ScaleBar } from "../widgets/scale.js";
import { loadPanel, ON_DEMAND } from "../shared/panel_loader.js";
import { startShell } from "../shared/shell.js";
import { LiveStream, showHeld, showSources } from "../shared/stream.js";
import { explainTile, showTile } from "../widgets/tiles.js";
import { explainVerdict, insteadOf, showVerdict } from "../widgets/verdict.js";
import { asShown } from "../shared/current.js";
import { EvidencePanel } from "../widgets/evidence_panel.js";
import { hasPattern } from "../widgets/field_map.js";
import { NightTimeline } from "../widgets/night_timeline.js";
import { isImported, markImported } from "../shared/imported.js";
import { learnName } from "../shared/exposure_names.js";
import { mountLastHour } from "../widgets/last_hour.js";
import { isSweep } from "../widgets/timeline_data.js";
import { showProgress } from "../widgets/progress_line.js";
import { mountFlatLabel } from "../widgets/flat_label.js";
import { asHistory, describeCurrency } from "../widgets/currency.js";
import { showSpectrum } from "../widgets/spectrum_panel.js";

const TREND_MS = 30 * 60_000;
const LONG_S = 120; // a later change comes from a late CCD or repeated work, and is not the processing time
const STORY_MS = 60_000; // The story judges the whole night again, so it is not read after every exposure.
const IDLE_MS = 60_000; // without any input, after which the page returns from an earlier exposure
const data = boot();
const camera = data.camera;

let rows = new Map(); // by exposure id: the shown night
let order = []; // the same, oldest first
let shown = data.now.held ?? data.now.exposure; // what is on the page
let currentId = shown?.row.exposure_id; // the exposure whose verdict applies
const coming = new Map(); // by id: the later exposures, so that each can be shown without a request
let follows = true;
let dayObs = data.now.day_obs; // the shown night
let newestNight = dayObs;
let headline = data.now.headline; // headline of the newest exposure, or of an empty night
let problem = data.now.problem;
let stream = null;
let nightError = null;
let pictured = null; // name of the exposure in the picture
let isStoryOld = false;
let newestRow = (data.now.held ?? data.now.exposure)?.row; // what the page would show if it were live
let lastInputMs = performance.now();
let wantsPlane = new URLSearchParams(location.search).has("frame"); // whether the user has asked for the focal plane
let kind = "mosaic"; // which mosaic is looked at

const scaleBar = new ScaleBar($("#scale"));
const plane = new FocalPlane($("#plane"), camera, {
  onPick: (detector) => shown && go(`/exposure/${shown.row.exposure_id}?detector=${detector}`),
  onScale: (colours, quantity, marked) => scaleBar.show(colours, quantity, marked),
});
const menu = new MetricMenu($("#metric"), camera, (key) => {
  plane.setMetric(key);
  offerPlane(true);
  drawLegend($("#legend"), shown?.detectors ?? [], key, plane.faults);
});
const frame = new PlaneFrame($("#plane-frames"), plane, {
  frame: new URLSearchParams(location.search).get("frame"),
  onChange: () => history.replaceState(null, "", addressOf(follows ? null : shown?.row.exposure_id)),
});
const picture = new Picture($("#mosaic"));
linkPictureAndPlane(picture, plane);
const timeline = new NightTimeline($("#night-timeline"), camera, hold);
const evidence = new EvidencePanel(camera);
const updateLastHour = mountLastHour($("#last-hour"), () => dayObs);
const labelFlat = mountFlatLabel($("#kinds [data-kind=mosaic]"));
const isSingleCcd = camera.detectors.length === 1;
const tilesOf = (row) => camera.tiles[row && !row.is_sky ? "calibration" : "sky"];
let tiles = [];

const NOW = document.documentElement.dataset.now;

/** The page's address: that of an exposure, or of the newest one. */
function addressOf(exposureId) {
  const query = new URLSearchParams();
  if (exposureId) query.set("exposure", exposureId);
  if (frame.frame !== "camera") query.set("frame", frame.frame);
  const panel = new URLSearchParams(location.search).get("panel");
  if (panel) query.set("panel", panel);
  return `${NOW}${query.size ? `?${query}` : ""}`;
}

function learn(row) {
  learnName(row);
  if (row.exposure_id === (currentId ?? newestRow?.exposure_id)) newestRow = row;
  const known = rows.get(row.exposure_id);
  const isRevised = known?.version && (row.current.headline.word !== known.current.headline.word || row.headline.reason !== known.headline.reason);
  if (row.version > (known?.version ?? 0) || isRevised) {
    updateLastHour();
    isStoryOld = true;
  }
  // An exposure read alone does not know its place in the night.
  if (row.day_obs === dayObs) rows.set(row.exposure_id, { ...row, place: Math.max(row.place, rows.get(row.exposure_id)?.place ?? 0) });
}

function changeNight(night) {
  dayObs = night;
  rows = new Map();
}

function sortRows() {
  order = [...rows.values()].sort((a, b) => a.place - b.place || a.exposure_id - b.exposure_id);
}

// ---- painting -----------------------------------------------------------------------------------

function showHeader() {
  const row = shown?.row;
  setText($("#day"), day(row?.day_obs ?? dayObs));
  $("#day").href = below(`/night/${row?.day_obs ?? dayObs ?? ""}`);
  $("#nav-night").href = $("#day").href;
  setText($("#seq"), row ? row.short_name : "——");
  $("#seq").href = row ? below(`/exposure/${row.exposure_id}`) : NOW;
  for (const name of ["focus", "log"]) if (row) $(`#nav-${name}`).href = below(`/${name}/${row.day_obs}`);
  if (row) $("#nav-report").href = below(`/night/${row.day_obs}/report`);
  const facts = row ? [row.physical_filter, row.object_name, row.exposure_time_s !== null && `${Number(row.exposure_time_s.toPrecision(4))} s`, row.is_sky && row.airmass && `airmass ${number(row.airmass, 2)}`, row.is_undated && "no start time"] : [];
  const fileName = (isSingleCcd || row?.is_single_file) && row?.file_name;
  $("#facts").replaceChildren(row ? el("b", {}, row.image_type.toUpperCase()) : "", " ", facts.filter(Boolean).join(" · "), fileName ? el("bdi", { class: "file" }, fileName) : "");
  $("#facts").title = $("#facts").textContent;
  markImported(shown);
  $("main").toggleAttribute("data-starless", Boolean(row && (!row.is_sky || row.is_spectrum)));
  $(".crumbs").classList.toggle("no-exposure", !row);
  showHeld(!follows);
}

const headlineOf = (row) => row.current.headline;
const listLater = () => order.filter((row) => row.place > rows.get(shown.row.exposure_id)?.place);

function showBanner() {
  if (!shown) return showVerdict(headline, problem);
  const nowMs = Date.now() + (stream?.offsetMs ?? 0);
  const old = stream && lastTooOld(nowMs);
  const asLive = (row) => (old ? insteadOf(headlineOf(row), row, old) : headlineOf(row));
  if (currentId !== shown.row.exposure_id && !follows) {
    const newest = newestRow?.exposure_id === currentId ? newestRow : null;
    return showVerdict(headlineOf(shown.row), problem, shown.row, asHistory(newest ? asLive(newest) : headline, old ? null : describeCurrency(newest, nowMs)));
  }
  return showVerdict(asLive(shown.row), problem, shown.row, old ? null : describeCurrency(shown.row, nowMs));
}

function showJudgement() {
  showBanner();
  showObserver(shown?.row);
  evidence.show(shown);
  labelFlat(shown);
}

function showTiles() {
  const wanted = tilesOf(shown?.row);
  const boxes = [...document.querySelectorAll("#tiles [data-tile]")];
  if (wanted !== tiles) {
    tiles = wanted;
    boxes.forEach((box, at) => {
      box.dataset.tile = tiles[at].id;
      setText($("h2", box), tiles[at].title);
    });
  }
  const row = shown?.row;
  boxes.forEach((box, at) => {
    box.hidden = isLeftOut(tiles[at], row);
    showTile(box, tiles[at], row && asShown(row), camera.goals);
  });
  $("#tiles").style.setProperty("--n-tiles", boxes.filter((box) => !box.hidden).length);
  showPipeline(row);
}

function isLeftOut(tile, row) {
  if (firstOf(row?.metrics, tile.keys) !== null) return false;
  if (row?.version && !row.is_sky) return true;
  if (row?.is_spectrum && tile.id !== "seeing" && tile.id !== "transparency") return true;
  // Stars give the defocus only in some exposures. Its tile stays in the others, so that its neighbours do not move.
  if (tile.id === "focus") return !isMeasured(tile) && (isSingleCcd || !camera.has_hexapod || isImported(row));
  return (tile.is_optional || isImported(row)) && !isMeasured(tile);
}

/** Whether any exposure of the night has a tile's number; other tiles are hidden. */
const isMeasured = ({ keys }) => firstOf(shown?.row.metrics, keys) !== null || order.some((row) => firstOf(row.metrics, keys) !== null);

/** Failed detectors come before waiting ones. */
const rank = ({ state }) => ["failed", "quarantined", "superseded"].indexOf(state) + 1 || 9;

/** Excluded detectors are listed separately from missing ones. */
function excludedNames(row) {
  const off = row?.excluded ?? [];
  const names = off.slice(0, 6).map((one) => el("a", {
    class: "state", "data-state": "excluded", title: `excluded: ${one.reason ?? "no reason given"}`, href: `/exposure/${row.exposure_id}?detector=${one.detector}`,
  }, one.name));
  const words = row ? excludedWords(row) : "";
  return words ? [el("span", { class: "dim" }, words === "1 excluded" && off.length === 1 ? "excluded" : words), ...names] : [];
}

function showPipeline(row) {
  const box = $("#pipeline");
  const unread = row?.not_read_out ?? [];
  const wanted = row ? row.n_expected + unread.length : 0;
  box.hidden = isSingleCcd || isImported(row); // the verdict already says if its only CCD has no result
  setText($(".value span", box), row ? `${row.n_finished}/${wanted}` : DASH);
  const took = row?.took_s > 0 && row.took_s < LONG_S ? `in ${number(row.took_s, 1)} s` : "";
  const state = row ? el("span", { class: "state", "data-state": unread.length && row.state === "complete" ? "partial" : row.state }, stateWord(row)) : "";
  $(".value small", box).replaceChildren(" ", state, took && ` ${took}`);
  const bar = $(".bar", box);
  bar.replaceChildren(el("i", { style: `width:${wanted ? (100 * row.n_finished) / wanted : 0}%` }),
    el("i", { class: "failed", style: `width:${wanted ? (100 * row.n_failed) / wanted : 0}%` }));
  const missing = [...(row?.missing ?? [])].sort((a, b) => rank(a) - rank(b) || a.detector - b.detector);
  const names = missing.slice(0, 24).map((one) => el("a", {
    class: "state", "data-state": one.state, title: `${one.state}: ${one.reason ?? "no reason given"}`,
    href: `/exposure/${row.exposure_id}?detector=${one.detector}`,
  }, one.name));
  const reasons = new Set(missing.map((one) => one.reason));
  // If all have the same reason, show it first.
  if (missing.length && reasons.size === 1 && missing[0].reason) names.splice(missing.length === 1 ? 1 : 0, 0, el("span", { class: "dim" }, missing[0].reason));
  if (missing.length > 24) names.push(el("span", {}, `and ${missing.length - 24} more`));
  if (unread.length) names.unshift(el("span", {}, `${unread.length} not read out`));
  names.push(...excludedNames(row));
  if (row?.pattern && row.pattern !== "all") names.unshift(el("a", { href: "/control", title: row.pattern }, `pattern ${row.pattern.slice(0, 24)}`));
  $(".missing", box).replaceChildren(...names);
}

const paintTrends = paintable($("#tiles canvas"), () => {
  const last = shown ? whenOf(shown.row) : NaN;
  const near = order.filter((row) => !isSweep(row) && Math.abs(last - whenOf(row)) <= TREND_MS && whenOf(row) <= last);
  const colour = theme().accent;
  document.querySelectorAll("#tiles [data-tile]").forEach((box, at) => {
    const points = near.map((row) => ({ t: whenOf(row), v: firstOf(row.metrics, tiles[at].keys) })).filter(({ v }) => v !== null);
    sparkline($("canvas", box), points, colour, tiles[at]);
  });
});

function showNight() {
  timeline.show(order.map(asShown), shown?.row ?? null);
  showProgress(follows && shown ? listLater() : []);
  setText($("#night-note"), nightError ?? (order.length ? `${order.length} exposure${order.length === 1 ? "" : "s"}` : ""));
  paintTrends();
}

function showMosaic() {
  const products = shown?.products ?? {};
  const closeUps = Object.entries(products).filter(([name]) => name === "brightest_star_plot" && !shown.row.is_spectrum);
  showSpectrum(shown);
  if (isSingleCcd) showPlots($("#close-ups"), Object.fromEntries(closeUps));
  const hasBoth = Boolean(products.mosaic_calibrated);
  const name = kind === "mosaic_calibrated" && hasBoth ? kind : mosaicOf(products);
  const row = shown?.row;
  const url = name ? productUrl(products[name]) : null;
  // The mosaic is binned 8 x 8, which is too coarse for a single CCD.
  const sharpUrl = isSingleCcd && name === "mosaic" && products.mosaic_tiles ? below(`/api/exposures/${row.exposure_id}/detectors/${camera.detectors[0].id}/preview.jpg`) : null;
  // The last picture stays until the new one is there.
  const isComing = row && !url && !row.version && picture.url;
  if (!isComing) picture.show(url, { empty: shown?.expired_products?.length ? "The pictures of this exposure have expired" : row?.version ? "There is no image of this exposure" : row ? "The image appears when the CCDs are processed" : "No exposure has been taken tonight", alt: name ? `Mosaic of exposure ${row.exposure_id}` : "", keep: true, sharpUrl });
  document.querySelectorAll("#kinds button").forEach((button) => {
    button.disabled = button.dataset.kind === "mosaic_calibrated" && !hasBoth;
    button.setAttribute("aria-pressed", String(button.dataset.kind === (name ?? "mosaic")));
  });
  const partial = row && name && row.n_summarised < row.n_expected ? `partial, ${row.n_summarised} of ${row.n_expected} CCDs` : "";
  if (url) pictured = row.short_name;
  setText($("#mosaic-note"), isComing ? `still showing ${pictured}` : partial);
  $("#mosaic-open").hidden = !url;
  // Link to the zoomable mosaic.
  if (url) $("#mosaic-open").href = products[`${name}_tiles`] ? below(`/exposure/${row.exposure_id}`) : url;
}

function showPlane() {
  const cells = shown?.detectors ?? [];
  plane.row = shown?.row;
  plane.faults = shown?.row.faults ?? {};
  plane.unread = new Set(shown?.row.not_read_out);
  menu.offer(cells, shown?.row.image_type);
  plane.quantity = menu.key ? quantityOf(menu.key, camera) : null;
  plane.setCells(cells);
  frame.show(shown?.row ?? null);
  drawLegend($("#legend"), cells, menu.key, plane.faults);
  offerPlane();
}

/** A focal plane whose CCDs are all alike is shown only on request. */
function offerPlane(isWanted = wantsPlane) {
  const row = shown?.row;
  const values = (shown?.detectors ?? []).filter((cell) => cell.pipeline === row.pipeline).map((cell) => cell.metrics[menu.key]);
  const isSound = row?.version && !row.missing.length && !row.excluded.length && !row.not_read_out.length && !Object.keys(row.faults).length;
  const isUniform = Boolean(isSound) && row.is_sky && !isSingleCcd && !isImported(row) && values.every(Number.isFinite) && !hasPattern(values);
  wantsPlane = isWanted;
  $("main").toggleAttribute("data-no-plane", isUniform && !wantsPlane);
  $("#plane-open").hidden = !isUniform;
  $("#plane-open").setAttribute("aria-pressed", String(wantsPlane));
}

/** Update everything for another exposure. */
function showAll() {
  showHeader();
  showJudgement();
  showTiles();
  showPlane();
  showMosaic();
  showNight();
}

// ---- what happens -------------------------------------------------------------------------------

function take(updates) {
  updatesDuringRequest?.push(...updates);
  for (const update of updates) {
    const { row } = update;
    newestNight = Math.max(newestNight, row.day_obs);
    if (follows && row.day_obs > dayObs) {
      changeNight(row.day_obs);
      getJSON(`/api/nights/${dayObs}`).then(({ twilight }) => timeline.annotate({ twilight, notes: [] }), failNight);
    }
    learn(row);
    if (update.is_new) coming.set(row.exposure_id, { info: {}, products: {}, detectors: [], summaries: [] });
    if (coming.has(row.exposure_id)) apply(coming.get(row.exposure_id), update);
    if (row.exposure_id === shown?.row.exposure_id) merge(update);
  }
  sortRows();
  newestRow = rows.get(currentId) ?? newestRow;
  const fresh = coming.get(currentId);
  for (const id of coming.keys()) if (!(rows.get(id)?.place > rows.get(currentId)?.place)) coming.delete(id);

  const isBehind = follows && currentId && currentId !== shown?.row.exposure_id;
  if (isBehind && fresh) {
    asked += 1; // A reply that is still on its way shows an older exposure.
    shown = fresh;
    return showAll();
  }
  if (isBehind && currentId !== askedId) step(currentId); // The exposure began before this page was loaded.
  if (!isBehind) showJudgement();
  return showNight();
}

/** Apply an update to the data of an exposure, and return the cells that have changed. */
function apply(view, update) {
  const cells = new Map(view.detectors.map((cell) => [cell.detector, cell]));
  for (const cell of update.cells) {
    // Cells of builds or guiders must not replace those of the shown pipeline.
    const known = cells.get(cell.detector);
    if (!known || known.pipeline === cell.pipeline || cell.pipeline === update.row.pipeline) cells.set(cell.detector, cell);
  }
  Object.assign(view, { row: update.row, info: update.info ?? view.info, products: update.products ?? view.products, detectors: [...cells.values()] });
  return update.cells.filter((cell) => cells.get(cell.detector) === cell);
}

function merge(update) {
  const zenith = shown.row.zenith_deg;
  const changed = apply(shown, update);
  if (update.row.zenith_deg !== zenith) frame.show(update.row);
  const before = menu.key;
  menu.offer(shown.detectors, shown.row.image_type);
  if (menu.key !== before) plane.quantity = menu.key ? quantityOf(menu.key, camera) : null;
  plane.row = update.row;
  plane.faults = update.row.faults;
  plane.update(changed);
  drawLegend($("#legend"), shown.detectors, menu.key, plane.faults);
  offerPlane();
  if (update.products) showMosaic();
  showHeader();
  showJudgement();
  showTiles();
}

/** Stay at an exposure although newer ones come; or follow the newest one again. */
function hold(exposureId) {
  follows = exposureId === currentId && dayObs === newestNight;
  step(exposureId);
}

let asked = 0;
let askedId = null;
let updatesDuringRequest = null; // The reply to a request may be older than these, so they are applied to it again.
async function step(exposureId) {
  asked += 1;
  askedId = exposureId;
  const mine = asked;
  const updates = [];
  updatesDuringRequest = updates;
  try {
    const view = await getJSON(`/api/exposures/${exposureId}`);
    if (mine !== asked) return;
    shown = view;
    if (view.row.day_obs !== dayObs) {
      changeNight(view.row.day_obs);
      reloadNight.now();
    }
    updates.filter(({ row }) => row.exposure_id === exposureId).forEach(merge);
    learn(shown.row);
    sortRows();
    history.replaceState(null, "", addressOf(follows ? null : exposureId));
    showAll();
  } catch (error) {
    setText($("#night-note"), error.message);
    if (error.status === 404 || error.status === 422) tellUnknown("exposure", String(exposureId), []);
    if (mine === asked && shown?.row.exposure_id === currentId) follows = true; // The page has not left the newest exposure.
  } finally {
    if (updatesDuringRequest === updates) updatesDuringRequest = askedId = null;
  }
}

function walk(by) {
  const at = order.findIndex((row) => row.exposure_id === (askedId ?? shown?.row.exposure_id));
  const next = order[at + by];
  if (next) hold(next.exposure_id);
}

function live() {
  follows = true;
  asked += 1; // an exposure on its way is no longer wanted
  askedId = null;
  if (dayObs !== newestNight) reload();
  else if (currentId && currentId !== shown?.row.exposure_id) step(currentId);
  else {
    history.replaceState(null, "", addressOf(null));
    showHeader();
    showBanner();
  }
}

/** If the story cannot be read, the timeline makes its bands from the grades that it has. */
function loadStory() {
  isStoryOld = false;
  timeline.loadStory(() => getJSON(`/api/nights/${dayObs}/story`)).catch(() => {});
}
setInterval(() => isStoryOld && loadStory(), STORY_MS);

async function loadNotes() {
  const log = await getJSON(`/api/log/${dayObs}`);
  timeline.annotate({ notes: log.entries });
}

async function loadNight() {
  if (!dayObs) return;
  loadNotes().catch(() => {}); // the page lives without: the verdict itself is there
  const night = await getJSON(`/api/nights/${dayObs}`);
  nightError = null;
  if (night.day_obs !== dayObs) return;
  $("#renewing").hidden = !night.is_renewing;
  night.exposures.forEach(learn);
  timeline.annotate({ twilight: night.twilight });
  if (shown && rows.has(shown.row.exposure_id) && !shown.row.version) rows.set(shown.row.exposure_id, shown.row);
  sortRows();
  showTiles();
  showNight();
  loadStory();
}

const reload = loadPanel("the newest exposure", async () => {
  const now = await getJSON("/api/now");
  ({ headline, problem, day_obs: newestNight } = now);
  learnLast(now.last, { anew: true });
  changeNight(follows || !shown ? newestNight : dayObs);
  currentId = (now.held ?? now.exposure)?.row.exposure_id;
  newestRow = (now.held ?? now.exposure)?.row;
  coming.clear();
  if (follows || !shown) shown = now.held ?? now.exposure;
  else step(askedId ?? shown.row.exposure_id);
  await loadNight();
  history.replaceState(null, "", addressOf(follows ? null : shown?.row.exposure_id));
  showAll();
  stream.resumeAfter(now.as_of);
}, { isLoaded: true, follows: () => dayObs !== newestNight, onError: (error) => setText($("#night-note"), error.message) }).now; // The changed rows of the newest night are sent.
loadPanel("the night log", () => dayObs && loadNotes(), { isLoaded: true });

// ---- start ---------------------------------------------------------------------------------------

stream = new LiveStream({
  after: data.now.as_of,
  heartbeatS: data.heartbeat_s,
  handlers: {
    exposures: (message) => {
      ({ headline, problem } = message);
      currentId = message.last?.current_id;
      take(message.exposures);
    },
    sources: (message) => showSources(message.sources),
    returned: () => reload(),
    settling: ({ due, renewed }) => {
      $("#renewing").hidden = !due.includes(dayObs);
      if (renewed.includes(dayObs)) isStoryOld = true;
    },
    reset: () => reload(),
  },
});
stream.offsetMs = Date.parse(data.now.server_time) - performance.timeOrigin - performance.now();

startShell({
  offset: () => stream.offsetMs,
  help: [["G  U  B", "grade this exposure Good, Usable or Bad"]],
  keys: {
    ...Object.fromEntries(["good", "usable", "bad"].map((mark) => [mark[0], () => $(`#observer:not(.unused) [data-mark=${mark}]`)?.click()])),
    ArrowLeft: () => walk(-1),
    ArrowRight: () => walk(1),
    l: live,
    m: (event) => menu.next(event.shiftKey ? -1 : 1),
    d: () => {
      offerPlane(true);
      plane.canvas.focus();
      plane.key(new KeyboardEvent("keydown", { key: "ArrowRight" }));
    },
    e: () => shown && go(`/exposure/${shown.row.exposure_id}`),
    "/": () => location.assign(`${$("#day").href}?focus=filter`),
  },
});
$("#plane-open").addEventListener("click", () => offerPlane(!wantsPlane));
$("#live").addEventListener("click", live);
for (const input of ["keydown", "pointerdown", "pointermove", "wheel"]) addEventListener(input, () => (lastInputMs = performance.now()), { capture: true, passive: true });
setInterval(() => (!follows && performance.now() - lastInputMs > IDLE_MS ? live() : showBanner()), 1000);
mountObserver(() => shown?.row);
document.addEventListener("imageage", showJudgement);
for (const button of [$("#verdict-why"), $("#verdict-details")]) button.addEventListener("click", () => explainVerdict(shown?.row, shown?.row.current.headline ?? headline, camera.goals));
$("#fit-colours").addEventListener("click", () => {
  plane.fits = !plane.fits;
  $("#fit-colours").setAttribute("aria-pressed", String(plane.fits));
  plane.rescale();
});
document.querySelectorAll("#tiles [data-tile]").forEach((box) => {
  const explain = (event) => explainTile(tiles.find((one) => one.id === box.dataset.tile), shown?.row, box, event, camera.goals);
  box.addEventListener("click", explain);
  box.addEventListener("keydown", (event) => (event.key === "Enter" || event.key === " ") && explain(event));
  for (const kind of ["pointerleave", "blur"]) box.addEventListener(kind, hideTip);
});
document.querySelectorAll("#kinds button").forEach((button) => button.addEventListener("click", () => {
  kind = button.dataset.kind;
  showMosaic();
}));

const failNight = (error) => setText($("#night-note"), error.message);
const reloadNight = loadPanel("the night", loadNight, { ...ON_DEMAND, onError: (error) => {
  nightError = error.message;
  failNight(error);
} });
for (const view of [data.now.held, data.now.exposure]) if (view) learn(view.row);
sortRows();
const asked_ = Number(new URLSearchParams(location.search).get("exposure"));
if (asked_ && asked_ !== shown?.row.exposure_id) {
  follows = false;
  step(asked_);
}
showAll();
reloadNight.now();
