// The page of calibrations: verifications by amp, masters, trends with alarms, exclusions from builds, and repeated processing.

import { redraw } from "../shared/redraw.js";
import { change, showWho } from "../shared/access.js";
import { $, below, boot, el, getJSON, setText } from "../shared/dom.js";
import { setOptions } from "../shared/options.js";
import { clock, DASH, taiMs, utcMs } from "../shared/format.js";
import { showDay, startLive } from "../shared/live.js";
import { askBuild, askLeaveOut, askRule, askToChangeCalibs, tellAffected } from "../widgets/masterorders.js";
import { askForReason } from "../widgets/change_dialog.js";
import { makeDetectorTests } from "../widgets/detector_tests.js";
import { makeChangeButton } from "../shared/controls.js";
import { makeExposureLink } from "../shared/exposure_names.js";
import { loadPanel } from "../shared/panel_loader.js";
import { showTrend, startTrends } from "../widgets/trends.js";
import { VerdictPlane, wordOf } from "../widgets/verdictplane.js";
import { showCalibPicture } from "../widgets/calib_picture.js";
import { testTitle } from "../shared/titles.js";
import { namePerson } from "../shared/people.js";
import { formatMinute } from "../shared/simulated_clock.js";

const data = boot();
const query = new URLSearchParams(location.search);
let dayObs = Number(query.get("day")) || data.day_obs;
const followsNow = !query.get("day");
let night = { subjects: [] };
let chosen = query.get("of"); // "exposure:pipeline"
let matrix = null;
const onlyCcd = data.camera.detectors.length === 1 ? data.camera.detectors[0].id : null;
let detector = onlyCcd ?? (query.has("detector") ? Number(query.get("detector")) : null);

const plane = new VerdictPlane($("#plane"), data.camera, { onPick: (id) => pickDetector(id).then(() => $("#detail").scrollIntoView({ block: "nearest" })) });
const keyOf = (subject) => `${subject.exposure_id}:${subject.pipeline}`;
const word = (outcome) => el("span", { class: "outcome", "data-outcome": outcome ?? "none" }, wordOf(outcome));
const outcomeOf = (subject) => (subject.unconfirmed.length && subject.outcome !== "fail" ? "unconfirmed" : subject.outcome);
const UNCONFIRMED = "It differs from the certified calib. Each exposure of the sky chooses between them.";
const title = (subject) => `${subject.kind}${subject.physical_filter && subject.kind === "flat" ? ` ${subject.physical_filter}` : ""}${subject.is_master ? ", master calib" : ""}`;

function remember() {
  const now = new URLSearchParams();
  if (!followsNow) now.set("day", dayObs);
  if (chosen) now.set("of", chosen);
  if (detector !== onlyCcd) now.set("detector", detector);
  history.replaceState(null, "", `${location.pathname}${now.size ? `?${now}` : ""}`);
}

// ---- what was verified -----------------------------------------------------------------------------

function showSubjects() {
  const { subjects } = night;
  const absent = ["bias", "dark", "flat"].filter((kind) => !subjects.some((subject) => subject.kind === kind));
  setText($("#readiness"), night.readiness ?? "No calibrations show yet whether the camera is ready.");
  $("#flats").replaceChildren(...(night.flats ?? []).map((sentence) => el("div", {}, sentence)));
  $("#flats").hidden = !night.flats?.length;
  setText($("#n-subjects"), String(subjects.length));
  setText($("#absent-kinds"), subjects.length && absent.length ? `(no ${absent.join(" or ")} this night)` : "");
  for (const [id, other] of [["before", night.previous], ["after", night.next]]) {
    $(`#${id}`).hidden = !other;
    if (other) $(`#${id}`).href = below(`/calibrations?day=${other}`);
  }
  $("#subjects").toggleAttribute("data-named-by-time", subjects.every((subject) => subject.short_name === clock(taiMs(subject.begin))));
  redraw($("#subjects"),
    el("thead", {}, el("tr", {}, ["Exposure", "Kind", "UTC", "CCDs", "Verification", "Problems"].map((text) => el("th", { scope: "col" }, text)))),
    el("tbody", {}, subjects.length ? subjects.map((subject) => el("tr", { "data-key": keyOf(subject), "aria-selected": String(keyOf(subject) === chosen), style: "cursor:pointer", onclick: ({ target }) => target.closest("button") || choose(keyOf(subject)) },
      el("td", {}, el("button", { type: "button", class: "plain", "aria-label": `Show ${title(subject)} ${subject.short_name}`, onclick: () => choose(keyOf(subject)) }, subject.short_name)),
      el("td", {}, title(subject)), el("td", {}, clock(taiMs(subject.begin))), el("td", {}, `${subject.n_finished}/${subject.n_expected}`), el("td", {}, word(outcomeOf(subject))),
      el("td", { class: "wrap", title: subject.failures.join(", ") }, subject.n_failed_amps ? `${subject.n_failed_amps} amplifier${subject.n_failed_amps === 1 ? "" : "s"}: ${testTitle(subject.failures.slice(0, 3).join(", "))}${subject.failures.length > 3 ? " …" : ""}` : subject.unconfirmed.length ? UNCONFIRMED : testTitle(subject.warnings)))) : el("tr", {}, el("td", { colspan: 6, class: "dim" }, "No calibration exposures this night"))));
}

async function choose(key) {
  chosen = key;
  remember();
  showSubjects();
  await matrixLoader.now();
  $(onlyCcd === null ? "#failing" : "#detail").scrollIntoView({ block: "nearest" });
}

const matrixLoader = loadPanel("the verification", showMatrix);
const detailLoader = loadPanel("the tests of the CCD", showDetail);

async function showMatrix(signal) {
  const subject = night.subjects.find((one) => keyOf(one) === chosen) ?? night.subjects[0];
  $("main").toggleAttribute("data-no-calibrations", !subject);
  if (!subject) {
    matrix = null;
    plane.show([]);
    setText($("#plane-note"), "no calibration exposure");
    setText($("#failing"), "");
    $("#legend").replaceChildren();
    $("#detail").hidden = true;
    return;
  }
  chosen = keyOf(subject);
  if (onlyCcd !== null) showCalibPicture($("#calib-picture"), subject, onlyCcd, `${title(subject)}, ${subject.short_name}`);
  setText($("#plane-note"), `${title(subject)} ${subject.short_name}: reading…`);
  if (matrix && keyOf(matrix.subject) !== chosen) {
    matrix = null;
    plane.show([]);
    $("#detail").hidden = true;
    for (const box of [$("#failing"), $("#legend")]) box.replaceChildren();
  }
  matrix = await getJSON(`/api/calibrations/matrix/${subject.exposure_id}/${subject.pipeline}`, { signal });
  const select = $("#test");
  setOptions(select, [el("option", { value: "" }, "all tests"), ...matrix.tests.map((test) => el("option", { value: test }, testTitle(test)))]);
  plane.test = select.value;
  plane.show(matrix.detectors.map((one) => (subject.unconfirmed.includes(one.detector) ? { ...one, outcome: "unconfirmed", amps: {} } : one)));
  setText($("#plane-note"), `${title(matrix.subject)}, ${subject.short_name}`);
  showLegend();
  if (detector !== null) await pickDetector(detector);
}

function showLegend() {
  if (!matrix) return;
  const counts = new Map();
  for (const cell of plane.cells.values()) {
    const outcome = plane.outcomeOf(cell) ?? "none";
    counts.set(outcome, (counts.get(outcome) ?? 0) + 1);
  }
  $("#legend").replaceChildren(...[...counts].map(([outcome, n]) => el("span", { class: "outcome", "data-outcome": outcome }, `${outcome === "none" ? "not verified" : wordOf(outcome)}: ${n} CCD${n === 1 ? "" : "s"}`)));
  const failing = matrix.detectors.map((one) => [one, one.failures.filter((text) => !plane.test || text.endsWith(` ${plane.test}`) || text === plane.test)]).filter(([, texts]) => texts.length);
  const line = ([one, texts]) => el("div", {}, "✕ ", el("button", { type: "button", class: "plain", "aria-label": `Show the tests of ${one.name}`, onclick: () => plane.onPick(one.detector) }, one.name), ` ${testTitle(texts.slice(0, 4).join(", "))}${texts.length > 4 ? ` and ${texts.length - 4} more` : ""}`);
  redraw($("#failing"), ...(failing.length ? failing.map(line) : [matrix.tests.length ? (matrix.subject.warnings ? `▲ No amplifier failed. Warnings: ${testTitle(matrix.subject.warnings)}.` : "No amplifier failed.") : "This exposure or calib was not verified."]));
}

async function pickDetector(id) {
  detector = id;
  plane.picked = id;
  plane.paint();
  remember();
  showTrend({ detector: id });
  await detailLoader.now();
}

async function showDetail(signal) {
  if (!matrix || detector === null) return;
  const [box, id] = [$("#detail"), detector];
  const { exposure_id: exposure, pipeline } = matrix.subject;
  const close = onlyCcd !== null ? "" : el("button", { type: "button", class: "push", "aria-label": "Close (Esc)", onclick: () => closeDetail() }, "✕");
  const found = await getJSON(`/api/calibrations/matrix/${exposure}/${pipeline}/${id}`, { signal }).catch((error) => (error.status === 404 ? null : Promise.reject(error)));
  if (`${exposure}:${pipeline}` !== chosen) return;
  box.hidden = false;
  if (!found) return redraw(box, el("header", {}, el("h2", {}, data.camera.detectors.find((one) => one.id === id)?.name ?? `detector ${id}`), close), el("p", { class: "dim" }, "This CCD has no result here."));
  redraw(box,
    el("header", {}, el("h2", {}, `${onlyCcd === null ? found.name : "Tests of the"} ${title(found.subject)} ${found.subject.short_name}`), word(plane.cells.get(id)?.outcome ?? found.outcome), el("a", { href: `/exposure/${exposure}?detector=${id}` }, "Open the exposure"), close),
    ...makeDetectorTests(found.tests),
    ...Object.entries(found.excluded).map(([amp, reason]) => el("p", { class: "dim" }, `${amp} is excluded: ${reason}`)));
}

function closeDetail() {
  if (onlyCcd !== null) return;
  detector = null;
  plane.picked = null;
  plane.paint();
  $("#detail").hidden = true;
  detailLoader.now();
  remember();
}

// ---- masters ---------------------------------------------------------------------------------------

let masters = [];
const opened = new Set();

function showMasters() {
  const kinds = [...new Set(masters.map((one) => one.kind))].sort();
  const select = $("#kind");
  setOptions(select, [el("option", { value: "" }, "all kinds"), ...kinds.map((kind) => el("option", { value: kind }, kind))]);
  const shown = masters.filter((one) => !select.value || one.kind === select.value);
  setText($("#n-masters"), String(shown.length));
  const counts = (table) => Object.entries(table).map(([name, n]) => `${onlyCcd === null ? `${n} ` : ""}${name.replace("_", " ")}`).join(", ");
  select.hidden = kinds.length < 2;
  redraw($("#masters"),
    el("thead", {}, el("tr", {}, ["Kind", "Filter", "Valid from (UTC)", "Valid until", "Version", "Built", "Exposures", onlyCcd === null ? "State of the CCDs" : "State", "Verification", ""].map((text) => (text ? el("th", { scope: "col" }, text) : el("td"))))),
    el("tbody", {}, shown.length ? shown.flatMap((one) => {
      const key = `${one.kind} ${one.physical_filter} ${one.valid_from} ${one.version}`;
      const open = opened.has(key);
      const line = el("tr", { "aria-selected": String(open) }, el("td", {}, one.kind), el("td", {}, one.physical_filter ?? DASH), el("td", {}, shownTai(one.valid_from)), el("td", {}, one.valid_to ? shownTai(one.valid_to) : "no end"), el("td", {}, String(one.version)),
        el("td", {}, shownTime(one.created_at)), el("td", {}, String(one.n_inputs)), el("td", {}, one.is_in_force ? el("b", {}, `${counts(one.statuses)}, current`) : counts(one.statuses)), el("td", {}, one.statuses.unconfirmed ? word("unconfirmed") : counts(one.outcomes)),
        el("td", {}, el("button", { type: "button", "aria-expanded": String(open), "aria-label": `CCDs of ${key}`, onclick: () => { if (open) opened.delete(key); else opened.add(key); showMasters(); } }, `${open ? "Hide" : "Show"} ${onlyCcd === null ? "CCDs" : "actions"}`)));
      return open ? [line, el("tr", { class: "detail", "data-key": key }, el("td", { colspan: 10 }, mastersOf(one)))] : [line];
    }) : el("tr", {}, el("td", { colspan: 10, class: "dim" }, "No calib has been built yet"))));
}

/** Validity is in the exposures' own time, TAI. */
const shownTai = (iso) => new Date(taiMs(iso)).toISOString().slice(0, 16).replace("T", " ");
const shownTime = (iso) => formatMinute(utcMs(iso));

function mastersOf(group) {
  const all = (action, title, which) => (which.length ? el("button", { type: "button", "aria-label": `${title} these ${group.kind} calibs`, onclick: () => orderAll(action, group, which) }, `${title} ${which.length === 1 ? "it" : `all ${which.length}`}…`) : null);
  const inForce = group.detectors.filter((one) => ["certified", "unconfirmed"].includes(one.state));
  const others = group.detectors.filter((one) => one.status !== "certified");
  return el("div", { class: "scroll", tabindex: 0 },
    el("p", { class: "buttons" }, all("verify", "Verify", group.detectors), all("certify", "Certify", others), all("reject", "Reject", inForce), all("withdraw", "Withdraw", inForce)),
    el("table", { class: "grid cards" }, el("thead", {}, el("tr", {}, ["CCD", "State", "Verification", "Failed tests", "Comparison", "Calib", ""].map((text) => (text ? el("th", { scope: "col" }, text) : el("td"))))),
    el("tbody", {}, group.detectors.map((one) => el("tr", {}, el("td", {}, one.name), el("td", {}, one.is_overridden ? `${one.state}, overridden` : one.status), el("td", {}, word(one.status === "unconfirmed" ? one.status : one.outcome)), el("td", { title: one.failures.join(", ") }, testTitle(one.failures.slice(0, 6).join(", "))), el("td", { class: "wrap" }, one.comparison), el("td", { class: "mono" }, one.calib_id),
      el("td", {}, el("button", { type: "button", "aria-label": `Verify ${one.calib_id}`, onclick: () => orderAll("verify", group, [one]) }, "Verify…"), makeChangeButton("Used by…", () => showAffected(one, group.kind), { "aria-label": `Results that used ${one.calib_id}` }),
        one.state === "certified" ? el("button", { type: "button", "aria-label": `Withdraw ${one.calib_id}`, onclick: () => setState(one, "withdrawn", `Withdraw ${one.calib_id}? It will no longer be used.`) }, "Withdraw…")
          : el("button", { type: "button", "aria-label": `Certify ${one.calib_id}`, onclick: () => setState(one, "certified", `Certify ${one.calib_id} although ${["pass", "warn"].includes(one.outcome) ? `it is ${one.status}` : "it did not pass its verification"}?`) }, "Certify…")))))));
}

const setState = (master, state, question) => askForReason(question, (reason) => change("POST", `/api/calibs/${encodeURIComponent(master.calib_id)}/state`, { state, reason, override: state === "certified" }).then(mastersLoader), { isRequired: true });

function orderAll(action, group, which) {
  const ids = which.map((one) => one.calib_id);
  const override = action === "certify" && which.some((one) => !["pass", "warn"].includes(one.outcome));
  askToChangeCalibs({ action, ids, override }, ids.length === 1 ? ids[0] : `${ids.length} ${group.kind} calibs`, mastersLoader.now);
}

async function showAffected(master, kind) {
  const found = await getJSON(`/api/calibs/${encodeURIComponent(master.calib_id)}/affected`);
  const others = masters.filter((one) => one.kind === kind).flatMap((one) => one.detectors)
    .filter((one) => one.detector === master.detector && one.calib_id !== master.calib_id && !["rejected", "withdrawn"].includes(one.status)).map((one) => one.calib_id);
  tellAffected(found, { calib: master.calib_id }, others);
}

const mastersLoader = loadPanel("the master calibs", async () => {
  masters = await getJSON("/api/calibrations/masters");
  showMasters();
});

// ---- left out --------------------------------------------------------------------------------------

let leftOut = new Set();

const leftOutLoader = loadPanel("the excluded exposures", loadLeftOut);

async function loadLeftOut() {
  const [exposures, rules] = await Promise.all([getJSON("/api/exposure-exclusions"), getJSON("/api/exclusion-rules")]);
  leftOut = new Set(listOf(exposures).filter((one) => !one.detector_name).map((one) => one.exposure));
  const lines = [...listOf(exposures).map((one) => ["exposure", el("span", {}, makeExposureLink(one.exposure, dayObs), one.detector_name ? ` ${one.detector_name}` : ""), one]), ...listOf(rules).map((one) => ["rule", el("span", { class: "mono" }, (one.rule ?? one).expression), one.rule ?? one])];
  $("#left-out").hidden = !lines.length;
  redraw($("#left-out"),
    el("thead", {}, el("tr", {}, ["Type", "Exposure or rule", "Reason", "Author", "Since (UTC)", ""].map((text) => (text ? el("th", { scope: "col" }, text) : el("td"))))),
    el("tbody", {}, lines.length ? lines.map(([what, which, one]) => el("tr", {}, el("td", {}, what), el("td", {}, which), el("td", { class: "wrap" }, one.reason), el("td", {}, namePerson(one.author)), el("td", {}, one.created_at ? shownTime(one.created_at) : DASH),
      el("td", {}, what === "exposure" ? makeChangeButton("Used by…", async () => tellAffected(await getJSON(`/api/exposures/${one.exposure}/affected`), { exposure: one.exposure }), { "aria-label": `Calibs built from ${one.exposure}` }) : null,
        el("button", { type: "button", "aria-label": `End ${what} ${one.id}`, onclick: () => askForReason(what === "rule" ? "End this rule?" : "Allow this exposure in calib builds again?",
          (reason) => change("DELETE", `/api/${what === "rule" ? "exclusion-rules" : "exposure-exclusions"}/${one.id}?reason=${encodeURIComponent(reason)}`).then(leftOutLoader)) }, what === "rule" ? "End…" : "Include…")))) : el("tr", {}, el("td", { colspan: 6, class: "dim" }, "No exposure is excluded"))));
}

/** The list in an answer, under any name. */
const listOf = (answer) => (Array.isArray(answer) ? answer : Object.values(answer).find(Array.isArray) ?? []);

// ---- together ----------------------------------------------------------------------------------------

async function load() {
  if (followsNow) dayObs = (await getJSON("/api/now")).day_obs;
  showDay(dayObs);
  night = dayObs ? await getJSON(`/api/calibrations/nights/${dayObs}`) : { subjects: [] };
  if (!night.subjects.some((one) => keyOf(one) === chosen)) chosen = night.subjects.length ? keyOf(night.subjects[0]) : null;
  showSubjects();
  await Promise.all([matrixLoader.now(), mastersLoader.now(), leftOutLoader.now()]);
}

$("#test").addEventListener("change", (event) => {
  plane.setTest(event.target.value);
  showLegend();
});
const zoom = () => {
  const on = $("#zoom").getAttribute("aria-pressed") !== "true";
  const place = data.camera.detectors.find((one) => one.id === (plane.cursor ?? detector ?? data.camera.witness_detector));
  $("#zoom").setAttribute("aria-pressed", String(on));
  plane.zoomTo(on ? place?.raft : null);
};
$("#zoom").addEventListener("click", zoom);
$("#kind").addEventListener("change", showMasters);
$("#build").addEventListener("click", () => askBuild({ dayObs, subjects: night.subjects.filter((one) => !leftOut.has(one.exposure_id)) }, data.sequences, $("#kind").value || "bias"));
$("#leave-out").addEventListener("click", () => askLeaveOut(dayObs, leftOutLoader.now));
$("#add-rule").addEventListener("click", () => askRule(dayObs, leftOutLoader.now));
document.addEventListener("themechange", () => plane.paint());
startTrends(data.camera, { detector: detector ?? data.camera.witness_detector });
const live = startLive({
  anew: load,
  keys: onlyCcd === null ? { z: zoom, Escape: closeDetail } : {},
  help: onlyCcd === null ? [["Z", "zoom to a raft, and back"]] : [],
});
showWho();
