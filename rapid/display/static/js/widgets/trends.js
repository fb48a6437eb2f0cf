// A metric of a detector's amps over months, with alarms and changes of calibs.

import { redraw } from "../shared/redraw.js";
import { askForReason } from "./change_dialog.js";
import { change } from "../shared/access.js";
import { $, el, getJSON, go, setText } from "../shared/dom.js";
import { setOptions } from "../shared/options.js";
import { seqNumOf } from "../shared/exposure_ids.js";
import { number, taiMs } from "../shared/format.js";
import { loadPanel, ON_DEMAND } from "../shared/panel_loader.js";
import { followChanges } from "../shared/revision.js";
import { quantityOf } from "../shared/quantities.js";
import { pluralize } from "../shared/titles.js";
import { colours, Plot } from "./plot.js";
import { fillTrendMenu } from "./trend_menu.js";

const [REFRESH_MS, ALARM_DELAY_MS] = [5000, 45_000];

let [loader, pause, lateRefresh, isStale] = [null, 0, 0, false];
let camera = null;
let plot = null;
let metrics = [];
const wanted = { metric: null, detector: null, amp: "" };

const idOf = (one) => [one.metric, one.image_type, one.condition, one.pipeline].join("|");
const isOfSky = (one) => one.image_type === "science";
const dayMs = (dayObs) => Date.UTC(Math.floor(dayObs / 10_000), (Math.floor(dayObs / 100) % 100) - 1, dayObs % 100, 12);

export function startTrends(theCamera, { detector }) {
  camera = theCamera;
  wanted.detector = detector;
  plot = new Plot($("#trend"), { name: "Trend", x: { title: "UTC", time: true }, y: { title: "", decimals: 3 }, onPick: (id) => go(`/exposure/${id}`) });
  $("#trend-detector").replaceChildren(...camera.detectors.map((place) => el("option", { value: place.id, selected: place.id === detector }, place.name)));
  $("#trend-detector").addEventListener("change", (event) => showTrend({ detector: Number(event.target.value) }));
  $("#trend-metric").addEventListener("change", (event) => showTrend({ metric: event.target.value }));
  $("#trend-amp").addEventListener("change", (event) => showTrend({ amp: event.target.value }));
  document.addEventListener("themechange", () => showTrend({}));
  $("#trend-search").addEventListener("input", searchMetrics);
  followChanges(refreshTrends);
  loader = loadPanel("the trends", load, { ...ON_DEMAND, onError: (error) => {
    $("#trend-panel").hidden = false;
    setText($("#trend-note"), error.status === 404 ? "trends are not available" : error.message);
  } });
  loader.now();
}

/** Load new values at once, and then at most every few seconds. The last load also gets the alarms, which come later. */
function refreshTrends() {
  clearTimeout(lateRefresh);
  lateRefresh = setTimeout(loader, ALARM_DELAY_MS);
  isStale = true;
  if (!pause) refreshIfStale();
}

function refreshIfStale() {
  pause = isStale ? setTimeout(refreshIfStale, REFRESH_MS) : 0;
  if (isStale) loader();
  isStale = false;
}

async function load() {
  metrics = (await getJSON("/api/trends/metrics")).series;
  $("#trend-panel").hidden = !metrics.length;
  wanted.metric ??= metrics.length ? idOf(metrics.find((one) => /read_noise/.test(one.metric)) ?? metrics[0]) : null;
  fillMenu();
  await Promise.all([showTrend({}), showAlarms()]);
}

/** Fill the menu with the metrics that fit the search, and the one that is shown. Return the former. */
function fillMenu() {
  const entries = metrics.map((one) => ({ ...one, id: idOf(one), quantity: quantityOf(one.metric, camera) }));
  return fillTrendMenu($("#trend-metric"), entries, $("#trend-search").value, wanted.metric);
}

function searchMetrics() {
  const found = fillMenu();
  if (!found.length || found.includes(wanted.metric)) return;
  wanted.metric = found[0];
  fillMenu();
  showTrend({});
}

/** Show another metric, detector or amp; others stay as they are. */
export function showTrend(change_) {
  if ("detector" in change_ && change_.detector !== wanted.detector) wanted.amp = "";
  Object.assign(wanted, change_);
  return reloadTrend();
}

const reloadTrend = loadPanel("the trend", loadTrend, { ...ON_DEMAND, onError: (error) => plot.show({ series: [], empty: error.message }) }).now;

async function loadTrend() {
  if (wanted.detector !== null) $("#trend-detector").value = String(wanted.detector);
  const one = metrics.find((metric) => idOf(metric) === wanted.metric);
  if (!one || wanted.detector === null) {
    plot.show({ series: [], empty: "No trend yet: it begins with the first calibration exposures" });
    return;
  }
  fillMenu();
  $("#trend-detector").disabled = $("#trend-amp").disabled = isOfSky(one);
  const asked = `${wanted.metric} ${wanted.detector}`;
  const query = new URLSearchParams({ metric: one.metric, detector: wanted.detector, image_type: one.image_type, condition: one.condition, pipeline: one.pipeline });
  const found = await getJSON(`/api/trends/series?${query}`);
  if (asked !== `${wanted.metric} ${wanted.detector}`) return;
  const quantity = quantityOf(found.metric, camera);
  Object.assign(plot.y, { title: quantity.title, unit: quantity.unit || one.unit, decimals: Math.max(quantity.decimals, 3) });
  plot.name = `${quantity.title} of ${found.detector_name ?? wanted.detector}`;
  if (isOfSky(one)) drawSky(found);
  else draw(found);
}

/** Exposures without a time in the header are placed side by side in their order. */
const when = (one, at) => (one.times?.[at] ? taiMs(one.times[at]) : dayMs(one.days[at]) + seqNumOf(one.exposures[at]) * 864);

/** Draw a metric of whole exposures, with a series for each filter, and its limit. */
function drawSky(found) {
  const { pink, ...others } = colours();
  const [hues, shapes] = [Object.values(others), ["dot", "diamond", "square"]];
  const series = found.series.map((one, index) => ({
    name: one.key.condition || "no filter",
    shape: shapes[Math.floor(index / hues.length) % shapes.length],
    colour: hues[index % hues.length],
    points: one.amps[""].map((y, at) => ({ x: when(one, at), y, pick: one.exposures[at], title: one.key.condition, exposure: one.exposures[at] })),
  }));
  const times = series.flatMap(({ points }) => points.map(({ x }) => x));
  const { limit } = found.series[0];
  const ends = [Math.min(...times), Math.max(...times)].map((x) => ({ x, y: limit }));
  if (limit !== null) series.push({ name: `limit ${limit}`, shape: "line", colour: pink, points: ends });

  plot.show({ series });
  setText($("#trend-note"), pluralize(times.length, "exposure"));
  $("#trend-legend").replaceChildren(...series.map(({ name, shape, colour }) => el("span", {}, el("i", { class: shape === "line" ? "bar" : shape, style: `--hue: ${colour}` }), name)));
}

function draw(found) {
  const hue = colours();
  const amps = [...new Set(found.series.flatMap((one) => Object.keys(one.amps)))].sort();
  const select = $("#trend-amp");
  setOptions(select, [el("option", { value: "" }, "all amplifiers"), ...amps.filter(Boolean).map((amp) => el("option", { value: amp }, amp))], wanted.amp);
  const pointsOf = (amp) => found.series.flatMap((one) => (one.amps[amp] ?? []).map((value, at) => (value === null ? null : { x: when(one, at), y: value, pick: one.exposures[at], title: amp || "detector", exposure: one.exposures[at], tip: one.times?.[at] ? [] : ["no start time"] })).filter(Boolean));
  const series = amps.filter((amp) => amp !== select.value).map((amp) => ({ name: amp || "detector", shape: select.value ? "ring" : "dot", colour: select.value ? hue.grey : hue.blue, joined: !select.value, points: pointsOf(amp) }));
  if (select.value) series.push({ name: select.value, shape: "dot", colour: hue.orange, joined: true, points: pointsOf(select.value) });
  const alarms = (found.alarms ?? []).filter((alarm) => !alarm.amp || !select.value || alarm.amp === select.value);
  plot.show({
    series,
    marks: [
      ...(found.calibs ?? []).map((calib) => ({ x: taiMs(calib.valid_from), label: `${calib.kind} v${calib.version}`, colour: hue.green, dashed: true })),
      ...alarms.map((alarm) => ({ x: dayMs(alarm.onset_day), wide: (alarm.onset_error_days ?? 0) * 86_400_000, label: `${alarm.kind} ${alarm.amp ?? ""}`, colour: hue.pink })),
    ],
    empty: "Nothing measured for this CCD",
  });
  const nExposures = found.series.reduce((sum, one) => sum + one.exposures.length, 0);
  setText($("#trend-note"), `${nExposures} exposure${nExposures === 1 ? "" : "s"}, ${alarms.length} alarm${alarms.length === 1 ? "" : "s"}`);
  $("#trend-legend").replaceChildren(el("span", {}, el("i", { class: "bar", style: `--hue: ${hue.green}` }), "new calib in use"), el("span", {}, el("i", { class: "bar", style: `--hue: ${hue.pink}` }), "start of an alarm"));
}

export async function showAlarms() {
  let alarms = [];
  try {
    ({ alarms } = await getJSON("/api/trends/alarms?state=open"));
  } catch (error) {
    if (error.status !== 404) return setText($("#n-alarms"), error.message);
  }
  setText($("#n-alarms"), `${alarms.length} open`);
  $("#alarms").toggleAttribute("data-empty", !alarms.length);
  redraw($("#alarms"),
    el("thead", {}, el("tr", {}, ["Since", "CCD or amplifier", "Metric", "Kind", "Change", "Description", ""].map((text) => (text ? el("th", { scope: "col" }, text) : el("td"))))),
    el("tbody", {}, alarms.length ? alarms.map((alarm) => el("tr", {}, el("td", {}, String(alarm.onset_day)),
      el("td", {}, alarm.detector === null || alarm.detector === undefined ? alarm.raft || "the camera" : el("button", { type: "button", class: "plain", onclick: () => showTrend({ metric: idOf(alarm), detector: alarm.detector, amp: alarm.amp ?? "" }) }, [alarm.detector_name, alarm.amp].filter(Boolean).join(" "))),
      el("td", {}, quantityOf(alarm.metric, camera).title), el("td", {}, alarm.kind), el("td", { class: "num" }, `${number(alarm.size, 3)} ± ${number(alarm.size_error, 3)}`), el("td", { class: "wrap" }, alarm.text),
      el("td", {}, el("button", { type: "button", "aria-label": `Acknowledge alarm ${alarm.id}`, onclick: () => askForReason("Acknowledge this alarm?", (reason) => change("POST", `/api/trends/alarms/${alarm.id}/acknowledge`, { reason }).then(showAlarms), { isRequired: true }) }, "Acknowledge…")))) : el("tr", {}, el("td", { colspan: 7, class: "dim" }, "No open alarms"))));
}
