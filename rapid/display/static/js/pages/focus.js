// Focus and wavefront: the focuser, sweeps, donut pairs, Zernikes and their history. A panel without data is hidden.

import { tellUnknown } from "../shared/addressvalues.js";
import { $, boot, el, getJSON, go, setText } from "../shared/dom.js";
import { asShown } from "../shared/current.js";
import { setOptions } from "../shared/options.js";
import { dayObsOf } from "../shared/exposure_ids.js";
import { makeExposureLink, makeExposureName } from "../shared/exposure_names.js";
import { clock, DASH, number, taiMs } from "../shared/format.js";
import { showDay, startLive } from "../shared/live.js";
import { FocuserPanels } from "../widgets/focuser.js";
import { listFocusState } from "../widgets/focus_state.js";
import { showSurface } from "../widgets/focus_surface.js";
import { showSweepOrder } from "../widgets/sweep_order.js";
import { isPastNight } from "../widgets/imageage.js";
import { NightTimeline } from "../widgets/night_timeline.js";
import { colours, Plot } from "../widgets/plot.js";
import { productUrl } from "../widgets/picture.js";
import { sizeUnit } from "../shared/sizes.js";
import { pluralize } from "../shared/titles.js";

const data = boot();
const followsNow = !/\d{4}-?\d\d-?\d\d/.test(location.pathname);
let dayObs = data.day_obs;
let night = { sweeps: [], pairs: [], wavefronts: [], history: [] };
let [sweepAt, frontAt] = [new URLSearchParams(location.search).get("sweep"), Number(new URLSearchParams(location.search).get("wavefront")) || null];

// A focuser has absolute positions in its own unit; a hexapod has offsets from its command.
const { unit, mm: unitMm } = data.focuser ?? { unit: "mm", mm: 1 };
const positionAxis = { title: "Focus position", unit, decimals: unit === "mm" ? 3 : 0 };
const FRONT_PLOTS = { wavefront_plot: "plot of the fit", wavefront_donuts_plot: "donuts", wavefront_fwhm_map: "FWHM map" };
const bestAxis = data.focuser ? { ...positionAxis, title: "Best focus" } : { title: "Best focus or focus offset", unit: "µm", decimals: 1 };
const asPosition = (mm) => mm && mm / unitMm;
const asBest = (um) => um && (data.focuser ? um / 1000 / unitMm : um);

const visit = (id) => go(`/exposure/${id}`);
const sweepPlot = new Plot($("#sweep"), { name: "FWHM through focus", x: positionAxis, y: { title: "FWHM", unit: sizeUnit(), decimals: 2 }, onPick: visit });
const focuserPanels = new FocuserPanels(positionAxis);
if (data.focuser) {
  // A focuser cannot correct astigmatism, so the sweep gets the room of the ellipticity.
  $("#sweep-panel .twins").replaceWith($("#sweep").parentElement);
  setText($("#sweep-legend"), "open: not used in the fit");
}
const shapePlot = $("#shape") && new Plot($("#shape"), { name: "Ellipticity through focus", x: positionAxis, y: { title: "Ellipticity", unit: "", decimals: 4 }, onPick: visit, zeroLine: true });
const historyPlot = new Plot($("#history"), { name: "Focus over the night", x: { title: "UTC", time: true }, y: bestAxis, onPick: visit, zeroLine: !data.focuser });
const nollTicks = () => wavefront?.noll.map((j) => ({ at: j, text: String(j) })).filter((_, at) => wavefront.noll.length <= 14 || at % 2 === 0) ?? [];
const zernikePlot = new Plot($("#zernikes"), { name: "Zernikes", x: { title: "Noll index", decimals: 0, ticks: nollTicks }, y: { title: "Deviation from the optical design", unit: "µm", decimals: 3 }, zeroLine: true });
const aberrationPlot = new Plot($("#aberrations"), { name: "Aberrations over the night", x: { title: "UTC", time: true }, y: { title: "Wavefront", unit: "µm", decimals: 3 }, onPick: visit, zeroLine: true });
let wavefront = null;
const timeline = new NightTimeline($("#night-timeline"), data.camera, visit);
timeline.chosen = ["focus", "seeing"];
$("#night-timeline").hidden = true;

const withError = (value, error, decimals, unit) => (value === null || value === undefined ? DASH : `${number(value, decimals)}${error === null || error === undefined ? "" : ` ± ${number(error, decimals)}`} ${unit}`);
const fact = (title, value, note, state) => el("div", { "data-state": state ?? null }, el("h2", {}, title), el("b", {}, value), el("span", { class: "dim" }, note ?? ""));

function choose(select, entries, chosen, label) {
  setOptions(select, entries.length ? entries.map((one) => el("option", { value: one.id }, one.text)) : [el("option", {}, label)], String(chosen));
  select.disabled = !entries.length;
}

function showSweep() {
  tellUnknown("sweep", sweepAt, night.sweeps.map((one) => one.group_id));
  const sweep = night.sweeps.find((one) => one.group_id === sweepAt) ?? night.sweeps[0];
  choose($("#sweep-choice"), night.sweeps.map((one) => ({ id: one.group_id, text: `${one.points[0].short_name}–${one.points.at(-1).short_name} ${one.physical_filter ?? ""}` })), sweep?.group_id, "no sweep");
  showSurface(sweep?.surface ?? null);
  $("#sweep-plot").hidden = !sweep?.plot;
  if (sweep?.plot) $("#sweep-plot").href = productUrl(sweep.plot);
  const hue = colours();
  if (!sweep) return;
  const points = sweep.points.map((point) => ({ ...point, x: asPosition(point.z_mm), pick: point.exposure_id, title: point.short_name, tip: [...(point.n_expected > 1 ? [`${point.n_finished} of ${pluralize(point.n_expected, "CCD")}`] : []), ...(point.fwhm_arcsec !== null && sweep.curve.length && !point.is_used ? ["not used in the fit"] : [])] }));
  const best = sweep.is_outside_sweep ? null : asPosition(sweep.best_focus_mm);
  const [bestUm, errorUm] = [sweep.best_focus_mm, sweep.best_focus_error_mm].map((mm) => mm && 1000 * mm);
  sweepPlot.show({
    series: [
      { name: "curve", shape: "line", colour: hue.grey, points: sweep.curve.map(([mm, y]) => ({ x: asPosition(mm), y })) },
      { name: "FWHM", shape: "dot", colour: hue.blue, points: points.filter((p) => p.fwhm_arcsec !== null && p.x !== null).map((p) => ({ ...p, y: p.fwhm_arcsec, e: p.fwhm_scatter_arcsec, hollow: sweep.curve.length > 0 && !p.is_used })) },
    ],
    marks: best === null ? [] : [{ x: best, wide: asPosition(sweep.best_focus_error_mm), colour: hue.orange, inside: true, label: "best" }],
    empty: "No point measured yet",
  });
  shapePlot?.show({
    series: [["e1", "dot", hue.green], ["e2", "diamond", hue.pink]].map(([key, shape, colour]) => ({ name: key, shape, colour, joined: true, points: points.filter((p) => p[key] !== null && p.x !== null).sort((a, b) => a.x - b.x).map((p) => ({ ...p, y: p[key], title: `${key}, ${p.short_name}` })) })),
    marks: best === null ? [] : [{ x: best, colour: hue.orange, dashed: true }],
    empty: "No ellipticity measured yet",
  });
  const astigmatism = sweep.astigmatism;
  const slope = (at) => withError(astigmatism.slope_arcsec2_per_mm[at], astigmatism.slope_error_arcsec2_per_mm[at], 3, `${sizeUnit()}²/mm`);
  $("#sweep-facts").replaceChildren(
    fact("Best focus", best === null ? "Not found" : data.focuser ? withError(asBest(bestUm), Math.ceil(asBest(errorUm) * 10 ** bestAxis.decimals - 1e-6) / 10 ** bestAxis.decimals, bestAxis.decimals, bestAxis.unit) : withError(sweep.best_focus_mm, sweep.best_focus_error_mm, 4, "mm"), sweep.is_outside_sweep ? "▲ the minimum is not bracketed" : sweep.note ?? (data.focuser ? "position of the focuser" : "commanded focus position"), sweep.is_outside_sweep ? "warn" : null),
    ...(best === null ? [] : [fact("Best FWHM", withError(sweep.best_fwhm_arcsec, null, 2, sizeUnit()), pluralize(sweep.points.length, "exposure"))]),
    ...(astigmatism && shapePlot ? ["0/90°", "45°"].map((angle, at) => fact(`Astigmatism ${angle}`, slope(at), "slope of the PSF elongation through focus")) : []));
}

function showPairs() {
  const rows = night.pairs.flatMap((pair) => {
    const sides = [...pair.sides].sort((a, b) => (a.z_mm ?? 0) - (b.z_mm ?? 0));
    return sides.map((side, at) => el("tr", { class: at ? "" : "first" },
      el("td", {}, makeExposureLink(side.exposure_id, dayObsOf(side.exposure_id))), el("td", {}, clock(taiMs(side.begin))), el("td", {}, at ? "" : pair.physical_filter ?? DASH),
      el("td", { class: "num" }, number(side.z_mm, 2)), el("td", { class: "num" }, number(side.diameter_px, 1)),
      el("td", { class: "num" }, withError(side.defocus_residual_um, side.defocus_residual_scatter_um, 1, "")), el("td", { class: "num" }, number(side.n_donuts, 0)),
      el("td", { class: "num" }, at ? "" : el("b", {}, number(pair.focus_offset_um, 1))), el("td", {}, at ? "" : pair.is_complete ? "" : el("span", { class: "state", "data-state": "partial" }, "only one side of focus"))));
  });
  const heads = [["Exposure"], ["Start (UTC)"], ["Filter"], ["Commanded defocus [mm]", 1], ["Diameter [px]", 1], ["Measured − commanded defocus [µm]", 1], ["Donuts per CCD", 1], ["Focus offset [µm]", 1], [""]];
  $("#pairs").replaceChildren(
    el("thead", {}, el("tr", {}, heads.map(([title, isNumber]) => (title ? el("th", { scope: "col", class: isNumber ? "num" : "" }, title) : el("td"))))),
    el("tbody", {}, rows));
  setText($("#n-pairs"), String(night.pairs.length));
}

async function showWavefront() {
  const fronts = night.wavefronts;
  tellUnknown("wavefront", frontAt && String(frontAt), fronts.map((one) => String(one.exposure_id)));
  const chosen = fronts.find((one) => one.exposure_id === frontAt) ?? fronts.find((one) => one.n_sites) ?? fronts[0];
  choose($("#front-choice"), fronts.map((one) => ({ id: one.exposure_id, text: `${one.short_name} ${one.physical_filter ?? ""} ${one.pipeline}` })), chosen?.exposure_id, "no wavefront");
  wavefront = chosen ? await getJSON(`/api/exposures/${chosen.exposure_id}/wavefront`) : null;
  const hue = colours();
  const front = wavefront;
  $("#front-plots").replaceChildren(...Object.entries(FRONT_PLOTS).filter(([kind]) => front?.plots[kind]).map(([kind, title]) => el("a", { href: productUrl(front.plots[kind]), target: "_blank" }, `${title} ⤢`)), ...(chosen ? [el("a", { href: `/exposure/${chosen.exposure_id}` }, "exposure")] : []));
  $("#sites-panel").hidden = !front?.sites.length;
  if (!front) return;
  const shapes = [["dot", hue.blue], ["square", hue.orange], ["diamond", hue.green], ["ring", hue.pink]];
  const few = front.sites.length <= 4;
  const spread = few ? 0.1 : 0;
  const perSite = front.sites.map((site, at) => ({
    name: site.name, shape: few ? shapes[at][0] : "ring", colour: few ? shapes[at][1] : hue.grey,
    points: front.noll.map((j, k) => ({ x: j + (few ? (at - 1.5) * spread : 0), y: site.zernikes_um[k], e: site.errors_um[k], title: `${site.name} Z${j}` })),
  }));
  zernikePlot.show({
    series: [...perSite, { name: "global fit", shape: few ? "ring" : "dot", colour: few ? hue.grey : hue.blue, joined: true, points: front.noll.map((j, k) => ({ x: j, y: front.zernikes_um[k], e: front.errors_um[k], title: `global fit Z${j}` })) }],
    empty: front.note ?? "No Zernikes",
  });
  $("#front-legend").replaceChildren(...(few ? front.sites.map((site, at) => el("span", {}, el("i", { class: shapes[at][0], style: `--hue: ${shapes[at][1]}` }), site.name)) : [el("span", {}, el("i", { class: "ring", style: `--hue: ${hue.grey}` }), `${pluralize(front.sites.length, "CCD")}`)]),
    el("span", {}, el("i", { class: few ? "ring" : "dot", style: `--hue: ${few ? hue.grey : hue.blue}` }), "fit to all sensors, at the field centre"));
  $("#front-facts").replaceChildren(
    fact("Focus offset", withError(front.focus_offset_um, front.focus_offset_error_um, 1, "µm"), "from the defocus term Z4"),
    fact("Aberrations", withError(front.aberration_fwhm_arcsec, null, 2, "″"), "added to the FWHM in quadrature"),
    fact("Donut pairs", front.n_pairs === null ? DASH : `${front.n_pairs}/${front.n_pairs_possible ?? DASH}`, front.partner_id ? ["used/possible, with exposure ", makeExposureName(front.partner_id, dayObs)] : "used/possible, on the corner sensors"),
    ...(front.note ? [fact("Note", "▲", front.note, "warn")] : []));
  showSites(front);
}

function showSites(front) {
  const shown = front.noll.map((j, k) => [j, k]).filter(([j]) => j <= 11);
  $("#sites").replaceChildren(
    el("thead", {}, el("tr", {}, el("th", { scope: "col" }, "Position"), el("th", { scope: "col", class: "num" }, "Field angle [°]"), shown.map(([j]) => el("th", { scope: "col", class: "num" }, `Z${j} [µm]`)), ["FWHM from aberrations [″]", "Seeing [″]", "χ²/dof", "Pairs"].map((title) => el("th", { scope: "col", class: "num" }, title)))),
    el("tbody", {},
      el("tr", { class: "first" }, el("th", { scope: "row" }, "Global fit"), el("td", { class: "num" }, "0, 0"), shown.map(([, k]) => el("td", { class: "num" }, withError(front.zernikes_um[k], front.errors_um[k], 3, ""))), el("td", { class: "num" }, number(front.aberration_fwhm_arcsec, 2)), el("td"), el("td"), el("td", { class: "num" }, number(front.n_pairs, 0))),
      front.sites.map((site) => el("tr", {}, el("th", { scope: "row" }, site.name), el("td", { class: "num" }, `${number(site.x_deg, 2)}, ${number(site.y_deg, 2)}`), shown.map(([, k]) => el("td", { class: "num" }, withError(site.zernikes_um[k], site.errors_um[k], 3, ""))),
        el("td", { class: "num" }, number(site.aberration_fwhm_arcsec, 2)), el("td", { class: "num" }, number(site.blur_arcsec, 2)), el("td", { class: "num" }, number(site.chi2_per_dof, 2)), el("td", { class: "num" }, number(site.n_pairs, 0))))));
}

function showHistory() {
  const hue = colours();
  const kinds = [["sweep", "dot", hue.blue, "focus sweep"], ["pair", "diamond", hue.orange, "donut pair"], ["wavefront", "square", hue.green, "wavefront"]].filter(([kind]) => night.history.some((point) => point.kind === kind));
  const at = (point) => taiMs(point.begin);
  historyPlot.show({
    series: kinds.map(([kind, shape, colour, name]) => ({ name, shape, colour, points: night.history.filter((point) => point.kind === kind).map((point) => ({ x: at(point), y: asBest(point.focus_offset_um), e: asBest(point.error_um), pick: point.exposure_id, title: `${name}, ${point.short_name}` })) })),
    empty: "No focus sweep or donuts this night",
  });
  $("#history-legend").replaceChildren(...kinds.map(([, shape, colour, name]) => el("span", {}, el("i", { class: shape, style: `--hue: ${colour}` }), name)));
  const terms = [[5, "Z5 astigmatism 45°", "dot", hue.blue], [6, "Z6 astigmatism 0°", "diamond", hue.orange], [7, "Z7 coma y", "square", hue.green], [8, "Z8 coma x", "ring", hue.pink], [11, "Z11 spherical", "dot", hue.grey]];
  const fronts = [...night.wavefronts].reverse();
  aberrationPlot.show({
    series: terms.map(([j, name, shape, colour]) => ({ name, shape, colour, joined: true, points: fronts.filter((one) => one.noll.includes(j)).map((one) => ({ x: at(one), y: one.zernikes_um[one.noll.indexOf(j)], e: one.errors_um[one.noll.indexOf(j)], pick: one.exposure_id, title: `${name}, ${one.short_name}` })) })),
    empty: "No wavefront was measured this night",
  });
  $("#aberration-legend").replaceChildren(...terms.map(([, name, shape, colour]) => el("span", {}, el("i", { class: shape, style: `--hue: ${colour}` }), name)));
}

/** Show the panels that have data, and let the last one fill its row. */
function choosePanels() {
  const hasData = {
    sweep: night.sweeps.length,
    front: night.wavefronts.length,
    history: night.history.length > 1,
    aberrations: night.wavefronts.filter((one) => one.noll.length).length > 1,
    pairs: night.pairs.length,
    empty: !(night.focuser || night.sweeps.length || night.wavefronts.length || night.pairs.length),
  };
  for (const [name, isShown] of Object.entries(hasData)) $(`#${name}-panel`).hidden = !isShown;
  const halves = [...document.querySelectorAll("[data-half]:not([hidden])")];
  halves.forEach((panel, at) => panel.classList.toggle("wide", at === halves.length - 1 && at % 2 === 0));
  setText($("#nothing"), `No focus sweep this night. ${night.note ?? ""}${night.note && !data.focuser && data.camera_file ? ` Its file is ${data.camera_file}.` : ""}`);
}

const hasNoPlots = () => !$("[data-half]:not([hidden])");

/** Without sweeps or donuts, the stars tell the focus: list the periods of defocus, above the night's charts. */
async function showDefocus() {
  const rows = dayObs && hasNoPlots() ? (await getJSON(`/api/nights/${dayObs}`)).exposures.filter((row) => row.is_sky) : [];
  $("#night-timeline").hidden = !rows.length;
  if (!rows.length) return $("#defocus").replaceChildren();
  timeline.show(rows.map(asShown));
  await timeline.loadStory(() => getJSON(`/api/nights/${dayObs}/story`));
  return $("#defocus").replaceChildren(...listFocusState(rows, timeline.chapters));
}

document.addEventListener("imageage", () => {
  if (night.focuser) focuserPanels.showAdvice(night.focuser.advice, isPastNight(dayObs));
});

function showAll() {
  focuserPanels.show(night.focuser ?? null, isPastNight(dayObs));
  showSweep();
  choosePanels();
  showPairs();
  showHistory();
  return Promise.all([showWavefront(), night.focuser || showSweepOrder(night.sweeps[0])]);
}

async function load() {
  if (followsNow) {
    const now = await getJSON("/api/now");
    dayObs = now.day_obs;
    showDay(dayObs);
  }
  if (dayObs) night = await getJSON(`/api/focus/${dayObs}`);
  await showAll();
  await showDefocus();
}

function remember() {
  const query = new URLSearchParams();
  if (sweepAt) query.set("sweep", sweepAt);
  if (frontAt) query.set("wavefront", frontAt);
  history.replaceState(null, "", `${location.pathname}${query.size ? `?${query}` : ""}`);
}

$("#sweep-choice").addEventListener("change", (event) => {
  sweepAt = event.target.value;
  remember();
  showSweep();
  choosePanels();
});
$("#front-choice").addEventListener("change", (event) => {
  frontAt = Number(event.target.value);
  remember();
  showWavefront();
});
document.addEventListener("themechange", () => showAll());
startLive({ anew: load });
