// The page of one alert: what happened, the exposure's picture, the values behind it, and its analysis.

import { showWho } from "../shared/access.js";
import { describeResponse, formatPeriod, formatTime, nameProblem, nameState } from "../shared/alerts.js";
import { boot, el, getJSON, setText } from "../shared/dom.js";
import { makeExposureLink } from "../shared/exposure_names.js";
import { find } from "../shared/find.js";
import { startLive } from "../shared/live.js";
import { redraw } from "../shared/redraw.js";
import { toNightTime } from "../shared/simulated_clock.js";
import { makeAlertButtons } from "../widgets/alert_list.js";
import { analysisReport, valueText } from "../widgets/analysis.js";
import { colours, Plot } from "../widgets/plot.js";

/** @import { Alert } from "../shared/alerts.js" */

const data = boot();
/** @type {any} The older class has no types for its options. */
const axes = { name: "Measured values", x: { title: "UTC", time: true }, y: { decimals: 2 } };
/** @type {any} */
const plot = new Plot(find("#plot"), axes);

/** @param {unknown[]} cells */
const makeRow = (cells) =>
  el(
    "tr",
    {},
    cells.map((cell) => el("td", {}, cell)),
  );

/** @param {Alert} alert */
function showReadings({ trouble, begun_at: start }) {
  const numeric = trouble.readings.filter(({ value }) => typeof value === "number");
  const points = numeric.map(({ at, value }) => ({
    x: toNightTime(Date.parse(at)),
    y: value,
    tip: [valueText(value)],
  }));
  const limits = trouble.limits.map((y) => ({
    name: "limit",
    shape: "line",
    colour: colours().orange,
    points: points.map(({ x }) => ({ x, y })),
  }));
  find("#chart").hidden = points.length < 2;
  plot.y.title = trouble.quantity;
  plot.show({
    series: [...limits, { name: trouble.quantity, shape: "dot", colour: colours().blue, points }],
    marks: [{ x: toNightTime(Date.parse(start)), label: "alert", dashed: true, inside: !trouble.exposure_id }],
  });
  setText(
    find("#quantity"),
    trouble.quantity + (limits.length ? `, limit ${trouble.limits.map(valueText).join(" and ")}` : ""),
  );
  const rows = trouble.readings.map(({ at, value, exposure_id: id, detail }) => [
    formatTime(at),
    valueText(value),
    id ? makeExposureLink(id) : "",
    detail,
  ]);
  redraw(find("#readings"), ...rows.toReversed().map(makeRow));
}

/** @param {string | null} requestId */
async function showAnalysis(requestId) {
  if (!requestId) return;
  const { request } = await getJSON(`/api/requests/${requestId}`);
  const waiting = el("p", {}, request.error?.message ?? "The analysis is queued.");
  find("#analysis").hidden = false;
  redraw(find("#analysis"), request.spec ? analysisReport(request) : waiting);
}

/** @param {number | null} exposureId */
async function showPicture(exposureId) {
  if (!exposureId) return;
  const { picture } = await getJSON(`/api/alerts/${data.alert_id}/picture`);
  find("#picture").hidden = !picture;
  if (!picture) return;
  const image = el("img", { src: `/products/${picture}`, alt: `Exposure ${exposureId}` });
  find("#picture").replaceChildren(el("a", { href: `/exposure/${exposureId}` }, image));
}

async function load() {
  /** @type {Alert} */
  const alert = await getJSON(`/api/alerts/${data.alert_id}`);
  const { trouble } = alert;
  setText(find("#problem"), nameProblem(trouble));
  setText(find("#sentence"), trouble.text);
  find("#sentence").dataset.severity = trouble.severity;
  const facts = {
    State: alert.over_at ? `${nameState(alert)} (severity: ${trouble.severity})` : nameState(alert),
    Time: formatPeriod(alert) + (alert.reopened_at ? `, fired again at ${formatTime(alert.reopened_at)}` : ""),
    "Alert rule": trouble.rule,
    "Last affected exposure": trouble.exposure_id ? makeExposureLink(trouble.exposure_id) : "",
    Response: describeResponse(alert),
  };
  redraw(
    find("#about"),
    ...Object.entries(facts)
      .filter(([, value]) => value)
      .map(makeRow),
  );
  redraw(find("#buttons"), makeAlertButtons(alert));
  showReadings(alert);
  await Promise.all([showPicture(trouble.exposure_id), showAnalysis(alert.request_id)]);
}

startLive({ anew: load });
showWho();
