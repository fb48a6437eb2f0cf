// The page of campaigns: list, progress and outcome; resume, cancel and start campaigns.

import { makeChangeButton } from "../shared/controls.js";
import { makeExposureLink } from "../shared/exposure_names.js";
import { followJobWaits } from "../shared/job_waits.js";
import { loadPanel } from "../shared/panel_loader.js";
import { redraw } from "../shared/redraw.js";
import { change, showWho } from "../shared/access.js";
import { tellUnknown } from "../shared/addressvalues.js";
import { CampaignForm } from "../widgets/campaignform.js";
import { Reports } from "../widgets/campaignreports.js";
import { $, boot, el, getJSON, setText } from "../shared/dom.js";
import { clock, DASH, day, span } from "../shared/format.js";
import { startLive } from "../shared/live.js";
import { makeCard, makeStateCards } from "../widgets/cards.js";
import { pluralize } from "../shared/titles.js";

const data = boot();
const FINAL = ["done", "failed", "cancelled", "expired", "refused"];
/** The sign before each state, as on the other pages. */
const SIGN = { posted: "waiting", accepted: "waiting", waiting: "waiting", running: "running", done: "complete", failed: "failed", cancelled: "superseded", expired: "partial" };

let campaigns = [];
let chosen = new URLSearchParams(location.search).get("run");
let detail = null; // the chosen campaign, with the missing detectors of its exposures
const reports = new Reports(data);
const makeWaitNote = followJobWaits(() => campaigns.some(({ state }) => state === "running"), show);
const counted = (n) => `${n} ${n === 1 ? "CCD" : "CCDs"}`;
const isOver = (one) => FINAL.includes(one.state);
const range = ({ first, last }, shown = String) => (first === last ? shown(first) : `${shown(first)} – ${shown(last)}`);

/** The selection of a campaign, in words. */
function words({ selection: select, pipeline, detectors }) {
  const parts = [select.nights.slice(0, 6).map((one) => range(one, day)).join(", ") + (select.nights.length > 6 ? ` and ${select.nights.length - 6} more` : "")];
  if (select.exposures.length) parts.push(`only ${select.exposures.slice(0, 3).map((one) => range(one)).join(", ")}${select.exposures.length > 3 ? " …" : ""}`);
  if (select.image_types.length) parts.push(select.image_types.join(", "));
  if (select.where) parts.push(`where ${select.where}`);
  if (select.exclude.length) parts.push(`${select.exclude.length} excluded`);
  if (select.holes) parts.push(`missing results of ${select.of}`);
  if (pipeline) parts.push(pipeline);
  if (detectors) parts.push(`on ${Array.isArray(detectors) ? detectors.join(" ") : detectors}`);
  return parts.join(" · ");
}

function bar({ progress, state }) {
  const { exposures_done: done, exposures_of: of } = progress;
  const width = of ? (100 * done) / of : 0;
  return [
    el("span", { class: "bar", role: "progressbar", "aria-valuemin": 0, "aria-valuemax": of ?? 0, "aria-valuenow": done, "aria-label": "exposures" }, el("i", { style: `width:${width}%`, class: FINAL.includes(state) && state !== "done" ? "failed" : null })),
    el("span", {}, of === null ? DASH : `${done}/${of}`), " ", el("span", { class: "dim" }, `${progress.done}/${counted(progress.of)}`),
  ];
}

function outcome({ error, answer, state }) {
  if (error) return error.message;
  if (!answer) return state === "running" ? makeWaitNote() : "";
  return `${answer.n_done} of ${pluralize(answer.n_exposures, "exposure")} complete, ${pluralize(answer.n_results, "result")}${answer.n_failed ? `, ${counted(answer.n_failed)} without a result` : ""}`;
}

const HEADS = ["State", "Campaign", "Exposures", "Outcome", "Author", "Started (UTC)"];

function show() {
  const open = campaigns.filter((one) => !isOver(one));
  setText($("#summary"), `${open.length} open`);
  $("#state-cards").replaceChildren(...makeStateCards(campaigns));
  redraw($("#campaigns"),
    el("thead", {}, el("tr", {}, HEADS.map((title) => el("th", { scope: "col" }, title)))),
    el("tbody", {}, campaigns.length ? campaigns.map((one) => el("tr", { "data-run": one.run, "aria-selected": String(one.run === chosen) },
      el("td", {}, el("button", { type: "button", class: "plain", "aria-label": `Show ${one.run}`, onclick: () => choose(one.run === chosen ? null : one.run) }, el("span", { class: "state", "data-state": SIGN[one.state] }, one.state))),
      el("td", { class: "wrap" }, el("b", {}, one.run), one.label && one.label !== `campaign ${one.run}` ? ` ${one.label}` : "", el("div", { class: "dim" }, words(one))),
      el("td", {}, bar(one)), el("td", { class: "wrap" }, outcome(one)),
      el("td", { class: "author" }, one.asked_by || DASH), el("td", {}, begun(one)))) : el("tr", {}, el("td", { colspan: HEADS.length, class: "dim" }, "No campaigns yet."))));
  reports.offer(campaigns.map((one) => one.run));
  showChosen();
}

function begun({ created_ms: at, finished_ms: end }) {
  return [at ? `${new Date(at).toISOString().slice(5, 10)} ${clock(at)}` : DASH, end ? el("div", { class: "dim" }, `took ${span(end - at)}`) : ""];
}

// ---- the chosen one --------------------------------------------------------------------------------

function showChosen() {
  const box = $("#chosen");
  const one = campaigns.find(({ run }) => run === chosen);
  box.hidden = !one;
  if (!one) return;
  const missing = Object.entries((detail?.request_id === one.request_id ? detail.answer?.not_done : null) ?? {});
  const line = (name, value) => el("tr", {}, el("td", {}, name), el("td", {}, value));
  redraw(box,
    el("header", {}, el("h2", { class: "subhead" }, one.run), el("span", { class: "state", "data-state": SIGN[one.state] }, one.state), el("span", { class: "dim" }, words(one)),
      el("span", { class: "push buttons" },
        isOver(one) ? makeChangeButton("Resume", () => act("POST", `/api/campaigns/${one.run}/resume`), { id: "resume", title: "Keep the results and retry the failed jobs" })
          : makeChangeButton("Cancel", () => act("DELETE", `/api/campaigns/${one.run}`), { id: "cancel", title: "Start no more jobs. You can resume the campaign later." }),
        el("button", { type: "button", id: "show-holes", onclick: () => reports.holesOf(one.run) }, "Missing results"),
        el("button", { type: "button", id: "show-compare", onclick: () => reports.compareWith(one.selection.of, one.run) }, "Compare"))),
    el("div", { class: "counts" },
      makeCard("Exposures", `${one.progress.exposures_done} of ${one.progress.exposures_of ?? "?"}`, "finished"),
      makeCard("CCDs", `${one.progress.done} of ${one.progress.of}`, one.answer?.n_before ? "since it was resumed" : isOver(one) ? "" : "so far"),
      one.answer ? makeCard("Results", one.answer.n_results, one.answer.n_before ? `already processed before: ${one.answer.n_before}` : "") : "",
      one.answer ? makeCard("Without a result", counted(one.answer.n_failed), "", one.answer.n_failed ? "warn" : null) : ""),
    el("div", { class: "columns" },
      el("table", { class: "facts" },
        one.deadline_ms && !isOver(one) ? line("until", `${new Date(one.deadline_ms).toISOString().slice(0, 16).replace("T", " ")} UTC`) : "",
        Object.keys(one.config).length ? line("settings", JSON.stringify(one.config)) : "",
        line("request", el("a", { href: `/requests?id=${one.request_id}` }, one.request_id))),
      missing.length ? el("div", { class: "span" }, el("h2", {}, "Not processed"), el("div", { class: "scroll short", tabindex: 0 }, el("table", { class: "facts", id: "not-done" }, missing.map(([where, why]) => line(placed(where), why))))) : ""));
}

/** "2026112000012 quicklook", with a link to the exposure's page. */
function placed(where) {
  const [id, ...rest] = where.split(" ");
  return el("span", {}, makeExposureLink(Number(id)), ` ${rest.join(" ")}`);
}

async function choose(run) {
  chosen = run;
  detail = null;
  history.replaceState(null, "", run ? `?run=${encodeURIComponent(run)}` : location.pathname);
  show();
  if (run) reports.choose(run);
  await detailLoader.now();
  if (run) $("#chosen").scrollIntoView({ block: "nearest" });
}

const detailLoader = loadPanel("the campaign", loadDetail);

async function loadDetail(signal) {
  const run = chosen;
  const one = campaigns.find((each) => each.run === run);
  if (!one?.answer || detail?.request_id === one.request_id) return;
  detail = await getJSON(`/api/campaigns/${encodeURIComponent(run)}`, { signal });
  showChosen();
}

const act = async (method, url) => put(await change(method, url));

function put(one) {
  campaigns = [one, ...campaigns.filter(({ run }) => run !== one.run)];
  show();
}

async function load() {
  campaigns = (await getJSON("/api/campaigns")).campaigns;
  tellUnknown("run", new URLSearchParams(location.search).get("run"), campaigns.map(({ run }) => run));
  show();
  await detailLoader.now();
}

new CampaignForm($("#form"), data, {
  onSent: (one) => {
    put(one);
    choose(one.run);
  },
});
const live = startLive({ anew: load, keys: { Escape: () => choose(null) } });
if (chosen) reports.choose(chosen);
showWho();
