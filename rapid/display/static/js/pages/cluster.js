// The page of the cluster: workers, queues, times, failures and orders. Orders need a token and are logged.

import { redraw } from "../shared/redraw.js";
import { change, showWho } from "../shared/access.js";
import { $, boot, el, getJSON, setText } from "../shared/dom.js";
import { setOptions } from "../shared/options.js";
import { clock, DASH, number, span, utcMs } from "../shared/format.js";
import { startLive } from "../shared/live.js";
import { loadPanel } from "../shared/panel_loader.js";
import { askForReason } from "../widgets/change_dialog.js";
import { latencyBar } from "../widgets/latency_bar.js";
import { CONDITIONS, WorkPlane } from "../widgets/workplane.js";
import { sourceTitle } from "../shared/stream.js";
import { pluralize, workerModeNote } from "../shared/titles.js";

const data = boot();
const plane = new WorkPlane($("#plane"), data.camera, { onPick: (id) => highlight(id) });
const detectorName = new Map(data.camera.detectors.map((place) => [place.id, place.name]));
const nameJob = ({ job_id: id, detector }) => (detectorName.has(detector) ? id.replace(/\.\d+$/, ` ${detectorName.get(detector)}`) : id);
let view = null;

const state = (name, word) => el("span", { class: "state", "data-state": name }, word ?? name);

function fill(selector, heads, lines, empty) {
  $(selector).toggleAttribute("data-empty", !lines.length);
  redraw($(selector),
    el("thead", {}, el("tr", {}, heads.map(([title, kind]) => (title ? el("th", { scope: "col", class: kind ?? "" }, title) : el("td"))))),
    el("tbody", {}, lines.length ? lines.map(({ cells, ...more }) => el("tr", more, cells.map((value, at) => el("td", { class: heads[at][1] ?? "", title: typeof value === "string" ? value : null }, value ?? DASH)))) : el("tr", {}, el("td", { colspan: heads.length, class: "dim" }, empty))));
}

const row = (...cells) => ({ cells });
const keyedRow = (key, ...cells) => ({ cells, "data-key": key });

// ---- orders -----------------------------------------------------------------------------------

const order = (body, question) => askForReason(question, (reason) => change("POST", "/api/cluster/orders", { ...body, reason }).then(() => { viewLater.now(); }));

function showOrders() {
  const pools = view.queues.map((queue) => queue.pool);
  setOptions($("#pool"), [el("option", { value: "" }, "all pools"), ...pools.map((pool) => el("option", { value: pool }, pool))]);
  $("#restart-pool").disabled = !view.workers.length;
  if (!$("#scaling").contains(document.activeElement)) showScaling();
  const words = { waiting: ["waiting", "waiting"], done: ["done", "done"], failed: ["failed", "failed"], expired: ["expired", "expired"] };
  const what = { restart_workers: "restart workers", restart_worker: "restart worker", retry: "retry", discard: "discard", scale: "scale" };
  fill("#orders", [["Time (UTC)"], ["Command"], ["State"], ["By"], ["Outcome", "wrap"]],
    view.orders.map((one) => row(clock(utcMs(one.created_at)), `${what[one.kind]} ${one.target || (one.kind === "restart_workers" ? "of all pools" : "")}${one.value ? ` to ${one.value}` : ""}`, state(...words[one.state]), one.author, [one.outcome, one.reason && `(${one.reason})`].filter(Boolean).join(" "))),
    "No commands yet");
}

function showScaling() {
  // Drawing the forms again would reset a typed number.
  const shown = JSON.stringify(view.supervisors.map((one) => [one.name, one.host, one.n_workers, one.max_workers]));
  if ($("#scaling").dataset.shown === shown) return;
  $("#scaling").dataset.shown = shown;
  $("#scaling").replaceChildren(...(view.supervisors.length ? view.supervisors.map((one) => {
    const n = el("input", { type: "number", min: 1, max: one.max_workers, value: one.n_workers, required: true, "aria-label": `Workers of ${one.name}` });
    return el("form", { class: "scale-form", onsubmit: (event) => {
      event.preventDefault();
      order({ kind: "scale", target: one.name, value: Number(n.value) }, `Run ${n.value} instead of ${pluralize(one.n_workers, "worker")} on ${one.host}?`);
    } }, el("span", {}, `${one.name}: `), n, el("span", { class: "dim" }, `workers (maximum ${one.max_workers})`), el("button", {}, "Scale…"));
  }) : [el("p", { class: "dim" }, "The number of workers cannot be changed from here. It is set where they were started: in Kubernetes, or by hand.")]));
}

// ---- what is shown -------------------------------------------------------------------------------

function highlight(detector) {
  const work = view.detectors.find((one) => one.detector === detector);
  for (const line of document.querySelectorAll("#workers tr[data-worker]")) line.setAttribute("aria-selected", String(Boolean(work?.workers.includes(line.dataset.worker))));
  document.querySelector('#workers tr[aria-selected="true"]')?.scrollIntoView({ block: "nearest" });
}

function showCounts() {
  const total = (key) => view.queues.reduce((sum, queue) => sum + queue[key], 0);
  const count = (title, value, note, mood) => el("div", { "data-state": mood ?? null }, el("h2", {}, title), el("b", {}, String(value)), el("span", { class: "dim" }, note ?? ""));
  const by = (name) => view.workers.filter((worker) => worker.condition === name).length;
  redraw($("#counts"),
    count("Workers", view.workers.length, CONDITIONS.filter(by).map((name) => `${by(name)} ${name === "free" ? "idle" : name}`).join(", ") || "nothing will be processed", by("missing") || !view.workers.length ? "bad" : null),
    count("Running", view.running, "jobs"), count("Queued", total("current"), "jobs, newest exposure"), count("Backlog", total("backlog"), "jobs, older exposures"),
    count("To be retried", view.delayed, "jobs, after an error"), count("Summaries", view.gathers_running, `being made, ${view.gathers_due} waiting`), count("Failed", view.n_dead_letters, "jobs, after all retries", view.n_dead_letters ? "warn" : null),
    count("Worker mode", view.mode, workerModeNote(view.mode)), count("Head", view.leader ? "running" : "none", view.leader ? `process “${view.leader}”` : "new images are not processed", view.leader ? null : "bad"), count("Browser tabs", view.viewers, "connected"));
  setText($("#odd-processes"), view.odd_processes.join(" "));
  $("#odd-processes").hidden = !view.odd_processes.length;
  setText($("#as-of"), `as of ${clock(utcMs(view.as_of))} UTC`);
}

function showPlane() {
  const cells = view.detectors.map((one) => ({ ...one, state: one.condition, metrics: {} }));
  plane.setCells(cells);
  // Hide the focal plane if no worker has a detector.
  $("main").classList.toggle("no-plane", !cells.length);
  const counts = CONDITIONS.map((name) => [name, cells.filter((cell) => cell.state === name).length]).filter(([, n]) => n);
  $("#legend").replaceChildren(...counts.map(([name, n]) => el("span", {}, el("i", { "data-state": name }), `${name} ${n}`)), el("span", {}, el("i", { class: "nobody" }), "no worker is processing it"));
  const pinned = view.workers.filter((worker) => worker.pinned.length).length;
  setText($("#plane-note"), pinned ? `${pluralize(pinned, "worker")} assigned to fixed CCDs` : "any worker can process any CCD");
}

function showWorkers() {
  setText($("#n-workers"), String(view.workers.length));
  const busy = (worker) => worker.jobs.map((job) => job.job_id).join(" ") || DASH;
  fill("#workers", [["Worker"], ["State"], ["Job"], ["Running for", "num"], ["Assigned CCDs"], ["Pools"], ["Host"], ["Memory [MB]", "num"], ["Last heartbeat", "num"], [""]],
    view.workers.map((worker) => ({
      "data-worker": worker.worker_id,
      cells: [worker.worker_id, state(worker.condition, worker.condition === "free" ? "idle" : worker.condition), busy(worker), worker.since_s === null ? DASH : `${number(worker.since_s, 1)} s`,
        worker.pinned.map((id) => detectorName.get(id) ?? id).join(" ") || "any", worker.pools.join(", "), worker.host, number(worker.memory_mb, 0), `${span(worker.heartbeat_age_s * 1000)} ago`,
        el("button", { type: "button", onclick: () => order({ kind: "restart_worker", target: worker.worker_id }, `Restart ${worker.worker_id}?`), "aria-label": `Restart ${worker.worker_id}` }, "Restart…")],
    })), "No worker is running: nothing will be processed");
}

function showLetters() {
  setText($("#n-letters"), view.n_dead_letters > view.dead_letters.length ? `${view.dead_letters.length} of ${view.n_dead_letters}` : String(view.n_dead_letters));
  fill("#letters", [["Time (UTC)"], ["Job"], ["Reason", "wrap"], ["Attempts", "num"], [""]],
    view.dead_letters.map((letter) => keyedRow(letter.job_id, clock(utcMs(letter.at)),
      el("a", { href: `/exposure/${letter.exposure_id}${letter.detector === null ? "" : `?detector=${letter.detector}`}` }, nameJob(letter)), `${letter.message} (${letter.code})`, String(letter.attempts),
      el("span", {}, el("button", { type: "button", "aria-label": `Retry ${letter.job_id}`, onclick: () => order({ kind: "retry", target: letter.job_id }, `Queue ${letter.job_id} again?`) }, "Retry…"),
        el("button", { type: "button", "aria-label": `Discard ${letter.job_id}`, onclick: () => order({ kind: "discard", target: letter.job_id }, `Discard ${letter.job_id} permanently?`) }, "Discard…")))), "No job has failed");
}

function showRest() {
  fill("#queues", [["Pool"], ["Newest exposure", "num"], ["Backlog", "num"], ["Idle workers", "num"]], view.queues.map((queue) => row(queue.pool, String(queue.current), String(queue.backlog), String(queue.free_workers))), "No queue yet");
  const step = { wait: "waiting for a worker", run: "processing one CCD", total: "from arrival to summary" };
  fill("#latencies", [["Pipeline"], ["Step"], ["Samples", "num"], ["Median [s]", "num"], ["99th percentile [s]", "num"], ["Maximum [s]", "num"], ["Median, 99 %"]], view.latencies.map((one) => row(one.name, step[one.step], String(one.n), number(one.p50_s, 2), number(one.p99_s, 2), number(one.max_s, 2), latencyBar(one, view.latencies))), "No job yet");
}

function showPublish() {
  const told = view.publish;
  const status = told?.status;
  const late = told && told.age_s > 30 ? `, last report ${span(told.age_s * 1000)} ago` : "";
  setText($("#publish-note"), status ? [`${status.name}${late}`, status.behind_s === null ? "" : `delivery lag ${number(status.behind_s, 1)} s`].filter(Boolean).join(" · ") : "");
  fill("#publish", [["Destination"], ["State"], ["Waiting", "num"], ["Longest wait", "num"], ["Sent", "num"], ["Failed", "num"], ["Last sent (UTC)"], ["Remarks", "wrap"]],
    (status?.destinations ?? []).map((one) => row(one.name, state(one.is_up ? "up" : "down", one.is_up ? "up" : `down since ${clock(utcMs(one.down_since))}`), String(one.n_waiting), one.n_waiting ? span(one.oldest_s * 1000) : DASH,
      String(one.n_sent), String(one.n_dead), clock(utcMs(one.last_sent)), [one.is_up ? "" : one.error, one.is_incomplete ? "the outbox was full; the rest will be sent later" : "", ...one.notes].filter(Boolean).join("; "))),
    status ? "No destination is configured" : "Nothing is being sent: no publishing process is running");
  const dead = (status?.destinations ?? []).flatMap((one) => one.dead.map((letter) => [one.name, letter]));
  const troubles = status?.troubles ?? [];
  const lines = [...dead.map(([name, letter]) => el("p", {}, el("span", { class: "state", "data-state": "failed" }, `${name} failed`), ` ${letter.key}: ${letter.error} `, el("span", { class: "dim" }, `${pluralize(letter.failures, "attempt")}, ${clock(utcMs(letter.at))} UTC`))),
    ...troubles.map((text) => el("p", {}, el("span", { class: "state", "data-state": "warn" }, text)))];
  if (lines.length) $("#publish").removeAttribute("data-empty");
  const text = JSON.stringify([dead, troubles]);
  if ($("#publish-dead").dataset.text === text) return;
  $("#publish-dead").dataset.text = text;
  redraw($("#publish-dead"), ...(lines.length ? [el("details", {}, el("summary", {}, `${dead.length} failed, ${troubles.length} error${troubles.length === 1 ? "" : "s"}`), ...lines)] : []));
}

function showSourceTable(sources) {
  fill("#source-table", [["Database"], ["State"], ["Since (UTC)"], ["Error"]], sources.map((source) => row(sourceTitle(source), state(source.is_up ? "up" : "down"), clock(utcMs(source.since)), source.reason)), "Not checked yet");
}

async function load() {
  view = await getJSON("/api/cluster");
  showCounts();
  showPlane();
  showRest();
  showPublish();
  showWorkers();
  showLetters();
  showOrders();
}

async function loadFailures() {
  const { failures } = await getJSON("/api/failures");
  setText($("#n-failures"), String(failures.length));
  $("#failures").toggleAttribute("data-empty", !failures.length);
  redraw($("#failures"), ...(failures.length ? failures.map((failure) => el("details", { "data-key": failure.job_id },
    el("summary", {}, el("span", { class: "state", "data-state": "failed" }, nameJob(failure)), ` ${failure.message} `, el("span", { class: "dim" }, failure.code)),
    failure.exposure_id ? el("a", { href: `/exposure/${failure.exposure_id}${failure.detector === null ? "" : `?detector=${failure.detector}`}` }, "Open the exposure") : "",
    el("pre", { tabindex: 0 }, failure.traceback ?? "no traceback was kept"))) : [el("p", { class: "dim" }, "No job has failed.")]));
}

async function loadQuarantine() {
  const { records } = await getJSON("/api/quarantine");
  setText($("#n-quarantine"), String(records.length));
  fill("#quarantine", [["Time (UTC)"], ["Reason", "wrap"], ["Error code"], ["Size", "num"], ["File"]],
    records.map((record) => keyedRow(record.uri, clock(utcMs(record.quarantined_at)), record.reason, record.code, record.size_bytes === null ? DASH : `${record.size_bytes} B`, el("span", { class: "mono" }, record.uri))), "No raws are quarantined.");
}

$("#restart-pool").addEventListener("click", () => {
  const pool = $("#pool").value;
  order({ kind: "restart_workers", target: pool }, pool ? `Restart every worker of ${pool}?` : "Restart every worker?");
});
const failuresLater = loadPanel("the failed jobs", loadFailures);
const quarantineLater = loadPanel("the quarantined raws", loadQuarantine);
const viewLater = loadPanel("the workers", load);
let isFirstLoad = true;
const live = startLive({
  anew: async () => {
    await Promise.all([viewLater.now(), failuresLater.now(), quarantineLater.now()]);
    const { sources } = await getJSON("/api/status");
    showSourceTable(sources);
    // The tables above a linked panel have grown since the browser scrolled to it.
    if (isFirstLoad) document.getElementById(location.hash.slice(1))?.scrollIntoView();
    isFirstLoad = false;
  },
  on: { exposures: viewLater },
  beats: () => viewLater(),
});
live.stream.handlers.sources = ((shown) => (message) => {
  shown(message);
  showSourceTable(message.sources);
})(live.stream.handlers.sources);
document.addEventListener("themechange", () => view && showPlane());
showWho();
