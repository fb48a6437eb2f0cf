// The page of requests: list, progress and answers, and a form for new ones.

import { redraw } from "../shared/redraw.js";
import { change, showWho } from "../shared/access.js";
import { analysisReport, analysisTitle } from "../widgets/analysis.js";
import { getCurrentNight } from "../shared/current_night.js";
import { $, boot, el, getJSON, setText } from "../shared/dom.js";
import { makeExposureLink, makeExposureName } from "../shared/exposure_names.js";
import { makeChangeButton } from "../shared/controls.js";
import { followJobWaits } from "../shared/job_waits.js";
import { clock, DASH, number, span } from "../shared/format.js";
import { quantityOf } from "../shared/quantities.js";
import { productUrl } from "../widgets/picture.js";
import { RequestForm } from "../widgets/requestform.js";
import { loadPanel, ON_DEMAND } from "../shared/panel_loader.js";
import { startShell } from "../shared/shell.js";
import { LiveStream, showSources } from "../shared/stream.js";
import { makeStateCards } from "../widgets/cards.js";
import { makeRequestResult } from "../widgets/request_result.js";
import { pluralize } from "../shared/titles.js";

const data = boot();
const { camera } = data;
const FINAL = ["done", "failed", "cancelled", "expired", "refused"];
/** The sign before each state, as on the other pages. */
const SIGN = { posted: "waiting", accepted: "waiting", waiting: "waiting", running: "running", done: "complete", failed: "failed", cancelled: "superseded", expired: "partial", refused: "failed" };

let records = new Map(); // by id
let refused = new Map();
let filter = "all";
let opened = null;
let stream = null;

const makeWaitNote = followJobWaits(() => [...records.values()].some(({ state }) => state === "running"), show);
const nowMs = () => Date.now() + (stream?.offsetMs ?? 0);

// ---- words -----------------------------------------------------------------------------------------

function isRun(ids) {
  return ids.length > 2 && ids.every((id, at) => !at || id === ids[at - 1] + 1);
}

const shortId = (id) => makeExposureName(id, getCurrentNight());
const rangeOf = (first, last) => el("span", {}, shortId(first), "–", shortId(last));
const joined = (parts, separator) => parts.flatMap((part, at) => (at ? [separator, part] : [part]));

/** The contents of a request, in a few words. */
function words(spec) {
  if (!spec) return "could not be read";
  const { select } = spec;
  const items = select.exposures ?? [];
  const ids = items.filter((item) => typeof item === "number");
  const parts = [];
  if (select.exposures) {
    const ranges = items.filter((item) => typeof item !== "number").map((item) => rangeOf(item.first, item.last));
    const singles = isRun(ids) ? [rangeOf(ids[0], ids.at(-1))] : ids.slice(0, 6).map(shortId);
    parts.push(el("span", {}, joined([...ranges, ...singles], ", "), ids.length > 6 && !isRun(ids) ? ` and ${ids.length - 6} more` : ""));
  } else if (select.group) parts.push(`group ${select.group.group_id}`);
  else if (select.next) parts.push(`next ${select.next.n} ${select.next.image_type ?? "exposures"}`);
  else if (select.campaign) parts.push(`campaign ${spec.run}: ${select.campaign.nights.map((one) => (one.first === one.last ? one.first : `${one.first}–${one.last}`)).join(", ")}${select.campaign.where ? ` where ${select.campaign.where}` : ""}${select.campaign.holes ? `, missing results of ${select.campaign.of}` : ""}`);
  else if (select.sequence) parts.push(el("span", {}, "sequence of ", shortId(select.sequence.of)));
  else if (select.time) parts.push(analysisTitle(spec));
  else parts.push(Object.keys(select).find((kind) => select[kind]));
  if (spec.combine) parts.unshift(spec.combine.replaceAll("_", " "));
  if (spec.pipeline) parts.push(spec.pipeline);
  if (spec.detectors) parts.push(`on ${Array.isArray(spec.detectors) ? spec.detectors.join(" ") : spec.detectors}`);
  if (spec.guaranteed) parts.push("guaranteed");
  if (spec.when_whole) parts.push("after all raws have arrived");
  return joined(parts, " · ");
}

function age(record) {
  const { created_ms: begin, finished_ms: end } = record;
  if (!begin) return DASH;
  return end ? `took ${span(end - begin)}` : `for ${span(nowMs() - begin)}`;
}

function bar(record) {
  if (record.spec?.analysis) return "";
  const { progress } = record;
  const isFinal = FINAL.includes(record.state);
  const width = progress.of ? (100 * progress.done) / progress.of : 0;
  const exposures = progress.exposures_of === null ? (progress.exposures_done ? `exposures: ${progress.exposures_done}` : "") : `${progress.exposures_done}/${pluralize(progress.exposures_of, "exposure")}`;
  return [
    el("span", { class: "bar", role: "progressbar", "aria-valuemin": 0, "aria-valuemax": progress.of, "aria-valuenow": progress.done, "aria-label": "CCDs" }, el("i", { style: `width:${width}%`, class: isFinal && record.state !== "done" ? "failed" : null })),
    progress.of ? el("div", {}, `${progress.done}/${pluralize(progress.of, "CCD")}`) : "", el("div", { class: "dim" }, exposures),
  ];
}

/** The answer in one line, where the list has it. */
const WORDS = { good: "Good", usable: "Usable", bad: "Bad", cannot_tell: "Cannot tell" };
const shownGrade = (one) => one.current_grade ?? one.verdict.judgement;
const gradeText = (one) => [WORDS[shownGrade(one)], shownGrade(one) === one.verdict.judgement && one.verdict.reason].filter(Boolean).join(": ");

function outcome(record) {
  if (record.error) return el("span", {}, record.error.message);
  const { answer } = record;
  if (!answer && record.progress.lacks) return el("span", {}, `waiting for ${record.progress.lacks}`);
  if (!answer && record.state === "running" && makeWaitNote()) return makeWaitNote();
  if (!answer) return record.deadline_ms && !FINAL.includes(record.state) ? el("span", { class: "dim" }, `gives up in ${span(record.deadline_ms - nowMs())}`) : "";
  return el("span", {}, headline(answer));
}

function headline(answer) {
  if (answer.analysis) return answer.analysis.text.split(/(?<=\.) /)[0].slice(0, 200);
  const parts = [];
  if (answer.focus?.focuser_unit) parts.push(`best focus ${Math.round(answer.focus.best_focus_position)} ${answer.focus.focuser_unit}`);
  else if (answer.focus) parts.push(`best focus ${number(answer.focus.best_focus_mm, 3)} ± ${number(answer.focus.best_focus_error_mm, 3)} mm`);
  if (answer.donut_pair) parts.push(Object.entries(answer.donut_pair).filter(([, value]) => typeof value === "number").slice(0, 2).map(([key, value]) => quantityText(key, value)).join(", "));
  if (answer.calib) parts.push(answer.calib.passed ? `● ${answer.calib.kind} passed, ${pluralize(answer.calib.n_amps, "amplifier")}` : `✕ ${answer.calib.kind} failed: ${pluralize(Object.keys(answer.calib.failing_amps).length, "CCD")}`);
  if (answer.campaign) parts.push(`${answer.campaign.n_done} of ${pluralize(answer.campaign.n_exposures, "exposure")}, ${pluralize(answer.campaign.n_failed, "CCD")} without a result`);
  if (answer.redo) parts.push(`${answer.redo.n_redone} of ${pluralize(answer.redo.n_results, "result")} processed again`);
  if (answer.calibs?.length) parts.push(pluralize(answer.calibs.length, "calib"));
  if (!parts.length) parts.push(`${answer.exposures.length} ${answer.exposures.length === 1 ? "exposure" : "exposures"}, ${answer.is_complete ? "complete" : "partial"}`);
  const judged = answer.exposures.filter((one) => one.verdict);
  if (judged.length === 1) parts.push(gradeText(judged[0]));
  else if (judged.length) parts.push(Object.entries(WORDS).map(([key, word]) => [judged.filter((one) => shownGrade(one) === key).length, word.toLowerCase()]).filter(([n]) => n).map((pair) => pair.join(" ")).join(", "));
  if (answer.missing.length || answer.lacking?.n_exposures) parts.push(`${answer.missing.length || answer.lacking.n_exposures} missing`);
  return parts.join(", ");
}

function quantityText(key, value) {
  const quantity = quantityOf(key, camera);
  return `${quantity.title} ${number(value, quantity.decimals)}${quantity.unit && ` ${quantity.unit}`}`;
}

// ---- the list --------------------------------------------------------------------------------------

const HEADS = ["State", "Request", "Progress", "Outcome", "Author", "Time (UTC)", ""];

function wanted() {
  if (filter === "refused") return [...refused.values()];
  if (filter === "all") return [...records.values(), ...refused.values()];
  return [...records.values()].filter((record) => FINAL.includes(record.state) === (filter === "ended"));
}

function row(record) {
  const { request_id: id, spec } = record;
  const isOpen = opened === id;
  const line = el("tr", { "data-id": id, "aria-selected": isOpen ? "true" : null },
    el("td", {}, el("button", { type: "button", class: "plain", "aria-expanded": String(isOpen), onclick: () => open(isOpen ? null : id) }, el("span", { class: "state", "data-state": SIGN[record.state] }, record.state))),
    el("td", { class: "wrap" }, spec?.label ? el("b", {}, spec.label) : null, el("div", { class: spec?.label ? "dim" : "" }, !spec && record.state === "posted" ? "not accepted yet" : words(spec))),
    el("td", {}, bar(record)),
    el("td", { class: "wrap" }, outcome(record)),
    el("td", { class: "author" }, record.asked_by || DASH, el("div", { class: "dim" }, record.source)),
    el("td", {}, record.created_ms ? clock(record.created_ms) : DASH, el("div", { class: "dim age" }, age(record))),
    el("td", {}, FINAL.includes(record.state) ? "" : makeChangeButton("Cancel", () => cancel(id), { title: "Start no more jobs of this request" })));
  return isOpen ? [line, el("tr", { class: "detail", "data-key": id }, el("td", { colspan: HEADS.length }, details(record)))] : [line];
}

function show() {
  const open_ = [...records.values()].filter((record) => !FINAL.includes(record.state));
  setText($("#summary"), `${open_.length} open${open_.length ? `, ${open_.filter((record) => record.state === "running").length} running` : ""}`);
  $("#state-cards").replaceChildren(...makeStateCards([...records.values()]));
  const shown = wanted().sort((a, b) => b.created_ms - a.created_ms || (a.request_id < b.request_id ? 1 : -1));
  const empty = { all: "No requests yet.", open: "No request is open.", ended: "No request has finished yet.", refused: "No request was refused." }[filter];
  redraw($("#requests"),
    el("thead", {}, el("tr", {}, HEADS.map((title) => (title ? el("th", { scope: "col" }, title) : el("td"))))),
    el("tbody", {}, shown.length ? shown.flatMap(row) : el("tr", {}, el("td", { colspan: HEADS.length, class: "dim" }, empty))));
}

// ---- one request -----------------------------------------------------------------------------------

const facts = (title, entries) => (entries.length ? el("div", {}, el("h2", {}, title), el("table", { class: "facts" }, entries.map(([name, value]) => el("tr", {}, el("td", {}, name), el("td", {}, value))))) : null);
const scalar = (value) => (typeof value === "number" && !Number.isInteger(value) ? number(value, 4) : value === null || value === undefined ? DASH : String(value));
const when = (ms) => (ms ? `${new Date(ms).toISOString().slice(0, 10)} ${clock(ms)} UTC` : DASH);

function details(record) {
  const { answer } = record;
  const times = [["posted", record.created_ms], ["accepted", record.accepted_ms], ["started", record.started_ms], ["ended", record.finished_ms], ["deadline", record.deadline_ms]].filter(([, ms]) => ms).map(([name, ms]) => [name, when(ms)]);
  const parts = [
    answer ? makeRequestResult(answer, camera) : null,
    record.spec?.analysis ? analysisReport(record) : null,
    record.error ? facts("Error", [["code", record.error.code], ...(record.error.field ? [["field", record.error.field]] : []), ["reason", record.error.message]]) : null,
  ];
  if (answer) {
    if (answer.focus) parts.push(facts("Focus sweep", Object.entries(answer.focus).map(([key, value]) => [key.replaceAll("_", " "), scalar(value)])));
    if (answer.donut_pair) parts.push(facts("Donut pair", Object.entries(answer.donut_pair).map(([key, value]) => [key.replaceAll("_", " "), scalar(value)])));
    if (answer.calib) parts.push(calib(answer.calib));
    if (answer.missing.length || answer.lacking) parts.push(didNotCome(answer));
    if (answer.campaign) parts.push(facts("Campaign", [["page", el("a", { href: `/campaigns?run=${encodeURIComponent(answer.campaign.run)}` }, answer.campaign.run)], ["nights", answer.campaign.nights.join(", ")], ["results", String(answer.campaign.n_results)], ...Object.entries(answer.campaign.not_done).slice(0, 40)]));
    if (answer.notes.length) parts.push(facts("Notes", answer.notes.map((note) => ["", note])));
    if (answer.exposures.length) parts.push(exposures(answer.exposures));
  } else if (record.members.length) {
    parts.push(facts("Exposures", [["so far", el("span", {}, record.members.slice(0, 40).flatMap((id) => [el("a", { href: `/exposure/${id}` }, shortId(id)), " "]))]]));
  }
  parts.push(el("div", { class: "span" }, facts("Request", [["id", el("a", { href: `/api/requests/${record.request_id}` }, record.request_id)], ["run", record.run || DASH], ["unique key", record.spec?.client_key ?? DASH], ["priority", record.spec?.priority ?? DASH], ...times])));
  parts.push(el("details", { class: "span" }, el("summary", {}, "As JSON"), el("pre", {}, JSON.stringify(record.spec ?? record.error, null, 2))));
  return el("div", { class: "columns" }, parts.filter(Boolean));
}

function didNotCome({ missing, lacking }) {
  const lines = missing.length ? [["exposures", joined(missing.slice(0, 40).map(shortId), ", ")]] : [];
  if (lacking?.indices.length) lines.push(["Group positions (CURINDEX)", lacking.indices.join(", ")]);
  if (!missing.length && !lacking?.indices.length && lacking?.n_exposures) lines.push(["exposures", String(lacking.n_exposures)]);
  for (const [id, names] of Object.entries(lacking?.raws ?? {}).slice(0, 20)) lines.push([["raws of ", shortId(Number(id))], names.slice(0, 40).join(" ")]);
  return facts("Not received", lines);
}

function calib(found) {
  const failing = Object.entries(found.failing_amps);
  return facts(`Calib ${found.kind}`, [
    ["verdict", el("span", { class: "state", "data-state": found.passed ? "complete" : "failed" }, found.passed ? "passed" : "failed")],
    ["amplifiers tested", String(found.n_amps)],
    ...failing.slice(0, 30).map(([detector, amps]) => [detector, amps.join(" ")]),
    ...found.failures.slice(0, 12).map((test) => [`${test.detector}/${test.amp}`, test.message]),
    ...Object.entries(found.not_tested).slice(0, 12).map(([detector, why]) => [detector, `not tested: ${why}`]),
    ["inputs", joined(found.inputs.map(shortId), ", ")],
  ]);
}

function exposures(list) {
  const keys = ["psf_fwhm_arcsec_median", "sky_level_e_median", "n_stars_median", "read_noise_median_electron_median"].filter((key) => list.some((one) => typeof one.metrics[key] === "number"));
  const head = ["Exposure", "Pipeline", "CCDs", "Verdict", ...keys.map((key) => { const { title, unit } = quantityOf(key, camera); return unit ? `${title} [${unit}]` : title; }), "Not finished", "Products"];
  return el("div", { class: "span scroll" }, el("h2", {}, "Results"), el("table", { class: "grid" },
    el("thead", {}, el("tr", {}, head.map((title, at) => el("th", { scope: "col", class: keys[at - 4] ? "num" : null }, title)))),
    el("tbody", {}, list.map((one) => el("tr", {},
      el("td", {}, makeExposureLink(one.exposure_id, getCurrentNight())), el("td", {}, one.pipeline),
      el("td", {}, el("span", { class: "state", "data-state": one.is_complete ? "complete" : "partial" }, `${one.n_finished}/${one.n_expected}`)),
      el("td", { class: "wrap" }, one.verdict ? el("span", { class: "mark", "data-mark": shownGrade(one) }, gradeText(one)) : DASH),
      keys.map((key) => el("td", { class: "num" }, number(one.metrics[key], quantityOf(key, camera).decimals))),
      el("td", { class: "wrap" }, unfinished(one)),
      el("td", {}, Object.entries(one.products).flatMap(([kind, key]) => [el("a", { href: productUrl(key) }, kind), " "])))))));
}

/** Detectors without a result: first missing, then excluded ones. */
function unfinished(one) {
  const missing = Object.entries(one.not_finished);
  const lines = missing.slice(0, 6).map(([detector, why]) => el("div", {}, `${detector}: ${why}`));
  if (missing.length > 6) lines.push(el("div", {}, `and ${missing.length - 6} more`));
  return [...lines, ...Object.entries(one.excluded ?? {}).slice(0, 6).map(([detector, why]) => el("div", { class: "state", "data-state": "excluded", title: why }, detector))];
}

async function open(id) {
  opened = id;
  history.replaceState(null, "", id ? `?id=${id}` : location.pathname);
  show();
  if (id) await loadOne(id);
}

// ---- what happens ----------------------------------------------------------------------------------

function put(record) {
  const box = record.state === "refused" ? refused : records;
  const known = box.get(record.request_id);
  // Lists do not contain answers, so keep a known answer.
  if (!known || known.version <= record.version) box.set(record.request_id, { ...record, answer: record.answer ?? known?.answer ?? null });
}

async function loadOne(id) {
  try {
    put((await getJSON(`/api/requests/${id}`)).request);
    complain("");
  } catch (error) {
    if (id === opened) complain(error.message);
  }
  show();
}

function failLoad(error) {
  complain(`Requests cannot be read: ${error.message}`);
  show();
}

const reload = loadPanel("the requests", load, { ...ON_DEMAND, onError: failLoad }); // The stream has each changed request.

async function load() {
  const [found, turned] = await Promise.all([getJSON("/api/requests?limit=300"), getJSON("/api/requests?state=refused&limit=100")]);
  for (const { request } of [...found.requests, ...turned.requests]) put(request);
  complain("");
  show();
  // Show the answers of recently ended requests in one line each.
  const recent = [...records.values()].filter((record) => record.state === "done" && !record.answer).sort((a, b) => b.created_ms - a.created_ms).slice(0, 20);
  await Promise.all(recent.map((record) => getJSON(`/api/requests/${record.request_id}`).then(({ request }) => put(request)).catch(() => {})));
  if (opened) await loadOne(opened);
  else show();
}

function heard(news) {
  const known = records.get(news.request_id);
  if (!known || FINAL.includes(news.state) || news.request_id === opened) {
    loadOne(news.request_id);
    return;
  }
  if (news.version < known.version) return;
  records.set(news.request_id, { ...known, state: news.state, version: news.version, progress: news.progress, error: news.error ?? known.error });
  show();
}

function complain(text) {
  setText($("#list-error"), text);
  $("#list-error").hidden = !text;
}

async function cancel(id) {
  put((await change("DELETE", `/api/requests/${id}`)).request);
  show();
}

$("#requests").addEventListener("click", (event) => {
  const line = event.target.closest("tr[data-id]");
  if (line && !event.target.closest("a, button") && !getSelection().toString()) open(opened === line.dataset.id ? null : line.dataset.id);
});

new RequestForm($("#form"), data, {
  onSent: (record) => {
    put(record);
    filter === "refused" ? choose("all") : show();
  },
});

function choose(which) {
  filter = which;
  for (const button of document.querySelectorAll("#filters button")) button.setAttribute("aria-pressed", String(button.dataset.filter === which));
  show();
}
for (const button of document.querySelectorAll("#filters button")) button.addEventListener("click", () => choose(button.dataset.filter));

stream = new LiveStream({
  after: data.as_of,
  heartbeatS: data.heartbeat_s,
  handlers: {
    requests: heard,
    heartbeat: () => {
      for (const line of document.querySelectorAll("#requests tr[data-id]")) {
        const record = records.get(line.dataset.id);
        if (record) setText($(".age", line), age(record));
      }
    },
    sources: (message) => showSources(message.sources),
    reset: loadPanel("the requests", async () => {
      const now = await getJSON("/api/now");
      records = new Map();
      await load();
      stream.resumeAfter(now.as_of);
    }, { ...ON_DEMAND, onError: failLoad }).now,
    returned: reload.now,
  },
});
startShell({ offset: () => stream.offsetMs, keys: { Escape: () => open(null) } });
const asked = new URLSearchParams(location.search).get("id");
if (asked && /^\d+-\d+$/.test(asked)) opened = asked;
showWho();
reload.now();
