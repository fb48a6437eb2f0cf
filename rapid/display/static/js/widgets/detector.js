// The details of one detector of an exposure, from all pipelines.

import { el, getJSON } from "../shared/dom.js";
import { showStars } from "./stars.js";
import { clock, number } from "../shared/format.js";
import { quantityOf } from "../shared/quantities.js";
import { productUrl } from "./picture.js";
import { makeDetectorOverview } from "./detector_overview.js";
import { describeMetric, detectorStateTitle, pipelineTitle, pluralize, productTitle, stepTitle } from "../shared/titles.js";

const RESOURCES = { max_rss_mb: "peak memory [MB]", anon_mb: "memory not shared with other processes [MB]", read_bytes: "read [bytes]", written_bytes: "written [bytes]" };

/** Fill a box with all data of a detector; returns whether there are any. */
export async function showDetector(box, camera, exposureId, detector, close, viewer = null) {
  const place = camera.detectors.find((one) => one.id === detector);
  const head = (...rest) => el("header", {}, el("h1", {}, `${place?.name ?? "detector"} `, el("span", { class: "dim" }, `CCD ${detector}${place?.physical_type ? `, type ${place.physical_type}` : ""}`)), ...rest,
    el("button", { class: "push", onclick: close, "aria-label": "Close (Esc)" }, "✕"));
  box.hidden = false;
  box.dataset.detector = detector;
  let found;
  try {
    found = await getJSON(`/api/exposures/${exposureId}/detectors/${detector}`);
  } catch (error) {
    box.replaceChildren(head(), el("p", {}, error.status === 404 ? "This CCD was not requested in this exposure." : error.message));
    return false;
  }
  if (box.dataset.detector !== String(detector)) return false; // another one was opened meanwhile
  const state = el("span", { class: "state", "data-state": found.state }, detectorStateTitle(found.state));
  const zoom = viewer && !["waiting", "quarantined"].includes(found.state) ? el("button", { id: "zoom-detector", title: "Zoom the image to this CCD (Z)", onclick: () => viewer.goTo(detector) }, "Show in the image") : null;
  const parts = [head(state, zoom, found.reason ? el("span", {}, found.reason) : null)];
  for (const failure of found.failures) parts.push(el("p", {}, `${failure.pipeline}: ${failure.message} (${pluralize(failure.attempts, "attempt")})`), el("pre", {}, failure.traceback ?? "no traceback was kept"));
  for (const result of found.results) parts.push(resultOf(result, camera));
  if (!found.results.length && !found.failures.length) parts.push(el("p", { class: "dim" }, "No result."));
  box.replaceChildren(...parts);
  if (viewer) addStars(box, camera, found, viewer).catch(() => {});
  return true;
}

/** The star list; a click shows a star in the picture. */
async function addStars(box, camera, found, viewer) {
  const result = found.results.find((one) => one.products.stars);
  if (!result) return;
  const stars = await getJSON(productUrl(result.products.stars));
  if (box.dataset.detector !== String(found.detector) || box.hidden) return;
  box.querySelector(".stars-place").replaceWith(showStars(stars, camera, (at) => viewer.goTo(found.detector, { x: stars.x[at], y: stars.y[at] })));
}

function table(title, entries) {
  if (!entries.length) return null;
  return el("div", {}, el("h2", {}, title), el("table", { class: "facts" }, entries.map(([name, value]) => el("tr", {}, el("td", {}, name), el("td", {}, value)))));
}

function resultOf(result, camera) {
  const { provenance } = result;
  const metrics = Object.entries(result.metrics).filter(([, value]) => value !== null).map(([key, value]) => {
    const quantity = quantityOf(key, camera);
    return [el("span", { title: describeMetric(quantity) }, quantity.title), `${number(value, typeof value === "number" && Number.isInteger(value) ? 0 : Math.max(quantity.decimals, 3))} ${quantity.unit}`];
  });
  const seconds = Object.entries(result.timings).map(([step, value]) => [stepTitle(step.replace(/_s$/, "")), `${number(value, 3)} s`]);
  const resources = Object.entries(result.resources).map(([name, value]) => [RESOURCES[name] ?? name.replaceAll("_", " "), number(value, 0)]);
  const history = [
    ["pipeline", `${provenance.pipeline}, version ${provenance.pipeline_version}`],
    ["corrections applied", provenance.applied.join(", ").replaceAll("_", " ") || "—"],
    ...Object.entries(provenance.calibs).map(([kind, calib]) => [`${kind} calib`, calib]),
    ["pipeline steps", Object.entries(provenance.payloads).map(([name, version]) => `${name} v${version}`).join(", ")],
    ["software version", provenance.software_version],
    ["hash of the settings", el("span", { class: "mono", title: provenance.config_hash }, provenance.config_hash.slice(0, 12))],
    ["raw file", el("span", { class: "mono" }, provenance.raw)],
    ["SHA-256 of the raw", el("span", { class: "mono", title: provenance.raw_sha256 }, provenance.raw_sha256.slice(0, 12))],
    ["processed on", provenance.host || "—"],
    ["finished", result.finished_at ? `${clock(Date.parse(result.finished_at))} UTC` : "—"],
  ];
  const products = Object.entries(result.products).map(([kind, key]) => [productTitle(kind), el("a", { href: productUrl(key) }, key.split("/").pop())]);
  return el("div", {},
    el("h2", { class: "subhead" }, `Pipeline ${pipelineTitle(result.pipeline)}`),
    makeDetectorOverview(result, camera),
    result.products.stars ? el("div", { class: "stars-place" }) : null,
    result.products.stars ? el("details", {}, el("summary", {}, "Amplifiers"), ampsOf(result, camera)) : ampsOf(result, camera),
    el("details", {}, el("summary", {}, "All metrics, timings, products and provenance"),
      el("div", { class: "columns" }, ...[table("Metrics", metrics), table("Timings", [...seconds, ...resources]), table("Products", products), table("Provenance", history)].filter(Boolean))));
}

function ampsOf(result, camera) {
  if (result.has_expired_details) return el("p", { class: "dim" }, "The values of the amplifiers have expired.");
  const names = Object.keys(result.amps);
  if (!names.length) return null;
  const keys = [...new Set(names.flatMap((name) => Object.keys(result.amps[name])))];
  const quantities = keys.map((key) => quantityOf(key, camera));
  return el("div", { class: "scroll", tabindex: 0 }, el("table", { class: "grid", id: "amps" },
    el("thead", {}, el("tr", {}, el("th", {}, "Amplifier"), quantities.map(({ title, unit, description }) => el("th", { class: "num", title: description }, unit ? `${title} [${unit}]` : title)))),
    el("tbody", {}, names.map((name) => el("tr", {}, el("td", {}, name), quantities.map(({ key, decimals }) => el("td", { class: "num" }, number(result.amps[name][key], decimals))))))));
}
