// The control page: settings for the next exposure, the selected detectors, and exclusions.

import { change, clearErrors, showError, showWho } from "../shared/access.js";
import { ControlForm } from "../widgets/controlform.js";
import { $, boot, el, getJSON, setText } from "../shared/dom.js";
import { ExclusionPanel } from "../widgets/exclusions.js";
import { clock, DASH } from "../shared/format.js";
import { PaintPlane } from "../widgets/paintplane.js";
import { gently } from "../shared/live.js";
import { startShell } from "../shared/shell.js";
import { LiveStream, showSources } from "../shared/stream.js";
import { changeSourceTitle, pluralize } from "../shared/titles.js";
import { toNightTime } from "../shared/simulated_clock.js";

const data = boot();
const camera = { ...data.camera, amps: data.amps };
let control = null; // the control state in force
let preview = { detectors: [], phases: 1, phase: 0 };
let drawn = null; // the drawn pattern; null before the first stroke
const drawing = () => [...(drawn ?? preview.detectors)];

const plane = new PaintPlane($("#plane"), camera, { onPaint: painted, onChoose: (id) => { setMode("exclude"); exclusions.toggle(id); } });
const exclusions = new ExclusionPanel(camera, plane, { onChange: () => describe() });
const form = new ControlForm($("#form"), data, { onPattern: (text) => showPattern(text), onApply: apply });

// ---- modes of the focal plane ---------------------------------------------------------------------

function setMode(mode) {
  if (plane.mode === mode) return;
  plane.setMode(mode);
  $(".paint").dataset.mode = mode;
  for (const button of document.querySelectorAll("#modes button")) button.setAttribute("aria-pressed", String(button.dataset.mode === mode));
  $("#tools-draw").hidden = mode !== "draw";
  $("#tools-preview").hidden = mode !== "preview";
  $("#tools-exclude").hidden = mode !== "exclude";
  if (mode === "draw") {
    plane.select(drawing());
    showDrawing();
  } else {
    plane.select(preview.detectors);
    setText($("#expression"), preview.expression ?? "");
    describe();
  }
  if (mode !== "exclude") exclusions.clear();
  else exclusions.show();
}

/** Describe the focal plane in words. */
function describe() {
  const science = camera.detectors.filter((place) => place.purpose === "SCIENCE");
  const n = science.filter((place) => plane.selected.has(place.id)).length;
  const off = science.filter((place) => plane.selected.has(place.id) && plane.off.has(place.id)).length;
  const others = plane.selected.size - n;
  setText($("#plane-note"), [`${n} of ${pluralize(science.length, "science CCD")}`, others && pluralize(others, "other"), off && `${off} of them excluded`].filter(Boolean).join(", "));
}

// ---- the pattern, as the server understands it ---------------------------------------------------

let asked = 0;
let wait = null;

function showPattern(text, phase = 0) {
  clearTimeout(wait);
  // Send one query when typing pauses, and ignore outdated answers.
  wait = setTimeout(async () => {
    const mine = (asked += 1);
    try {
      const found = await getJSON(`/api/patterns?expression=${encodeURIComponent(text)}&phase=${phase}`);
      if (mine !== asked) return;
      preview = { ...found, text };
      form.patternIsGood(found);
    } catch (error) {
      if (mine !== asked) return;
      preview = { detectors: [], phases: 1, phase: 0, text };
      form.patternIsBad(error.message.replace(/^expression: /, ""));
    }
    if (plane.mode !== "draw" || !drawn) plane.select(preview.detectors);
    if (plane.mode === "draw") showDrawing();
    showPhases();
    describe();
  }, phase || !text ? 0 : 150);
}

function showPhases() {
  const n = preview.phases ?? 1;
  const buttons = n > 1 ? [...Array(Math.min(n, 12)).keys()].map((phase) => el("button", {
    type: "button", "aria-pressed": String(phase === preview.phase), onclick: () => showPattern(preview.text, phase),
  }, String(phase))) : [];
  const label = n > 1 ? el("span", { class: "dim" }, "set of CCDs") : el("span", { class: "dim" }, "This pattern selects the same CCDs in every exposure.");
  const group = el("div", { class: "segments", role: "group", "aria-label": "Phase", id: "phases" }, buttons);
  const hint = n > 1 && form.value("visit_mode") === "constant" ? el("span", { class: "dim" }, "Only set 0 is used, because the alternation is “constant”.") : null;
  $("#tools-preview").replaceChildren(label, ...(n > 1 ? [group] : []), ...(hint ? [hint] : []));
  if (plane.mode !== "draw") setText($("#expression"), preview.expression ?? "");
}

// ---- drawing -------------------------------------------------------------------------------------

let inWords = null;

function painted() {
  drawn = plane.selected;
  showDrawing();
}

function showDrawing() {
  describe();
  for (const button of [$("#save"), $("#save-use")]) button.disabled = !drawing().length;
  clearTimeout(inWords);
  if (!drawing().length) {
    setText($("#expression"), "click or drag over CCDs to draw");
    return;
  }
  inWords = setTimeout(async () => {
    try {
      const found = await getJSON(`/api/patterns/drawn?detectors=${drawing().join(",")}`);
      if (plane.mode === "draw") setText($("#expression"), found.expression);
    } catch (error) {
      setText($("#expression"), error.message);
    }
  }, 120);
}

async function save(use) {
  const box = $("#save-form");
  clearErrors(box);
  const name = $("#save-name").value.trim();
  const complain = (message, field = "name") => showError(box, { message, field }, $("#save-error"));
  if (!name) return complain("a name is needed");
  try {
    const { expression } = await getJSON(`/api/patterns/drawn?detectors=${drawing().join(",")}`);
    // Send one change, so that the saved pattern and the pattern in force are the same.
    const patch = { patterns: { [name]: expression }, ...(use ? { pattern: name } : {}) };
    showControl(await change("PATCH", `/api/control?reason=${encodeURIComponent("drawn on the focal plane")}`, patch));
    form.say(use ? `${name} is now active` : `${name} is saved`);
    await showLog();
    if (use) {
      setMode("preview");
      form.reset();
    }
  } catch (error) {
    // For an invalid name the message is enough; a position in it would refer to the field above.
    complain(error.message.replace(/^patterns(\.[^:]*)?: /, "").replace(/, at column \d+[^]*$/, ""));
  }
}

function paintAll(ids) {
  plane.select(ids);
  painted();
}

// ---- the control state ---------------------------------------------------------------------------

function showControl(document_) {
  control = document_;
  const { version, changed_by: by, changed_ms: ms, reason } = control;
  const when = ms ? `${new Date(toNightTime(ms)).toISOString().slice(0, 10)} ${clock(ms)} UTC` : "";
  $("#in-force").replaceChildren(...(version ? [el("b", {}, `version ${version}`), ` set by ${by}, ${when}`, reason ? ` “${reason}”` : ""] : [el("b", {}, "defaults"), " never changed"]));
  form.show(control);
}

async function apply(patch, reason) {
  const document_ = await change("PATCH", `/api/control?reason=${encodeURIComponent(reason)}`, patch, { "If-Match": `"${control.version}"` });
  form.reset();
  showControl(document_);
  await showLog();
}

const load = gently(async () => {
  const [document_, patterns] = await Promise.all([getJSON("/api/control"), getJSON("/api/patterns")]);
  form.offerPatterns(patterns);
  showControl(document_);
  $("#load-error").hidden = true;
  await showLog();
}, (error) => {
  setText($("#load-error"), `The settings cannot be read: ${error.message}`);
  $("#load-error").hidden = false;
}).now;

async function forget(name) {
  try {
    showControl(await change("DELETE", `/api/control/patterns/${encodeURIComponent(name)}`));
    form.say(`${name} is deleted`);
    form.offerPatterns(await getJSON("/api/patterns"));
    await showLog();
  } catch (error) {
    form.say(error.message, true);
  }
}
form.onForget = forget;

const word = (value) => (value === null || value === undefined ? DASH : typeof value === "object" ? JSON.stringify(value) : String(value));

async function showLog() {
  let entries;
  try {
    entries = await getJSON("/api/control/history?limit=200");
  } catch {
    return; // the error about the control state is shown already
  }
  setText($("#n-log"), entries.length ? `${entries.length} ${entries.length === 1 ? "change" : "changes"}` : "");
  $("#log").replaceChildren(
    el("thead", {}, el("tr", {}, ["Version", "Time (UTC)", "Author", "Source", "Change", "Reason"].map((title, at) => el("th", { class: at ? "" : "num" }, title)))),
    el("tbody", {}, entries.length ? entries.map((entry) => el("tr", {},
      el("td", { class: "num" }, String(entry.version)),
      el("td", {}, `${new Date(toNightTime(entry.changed_ms)).toISOString().slice(0, 10)} ${clock(entry.changed_ms)}`),
      el("td", {}, entry.changed_by), el("td", {}, changeSourceTitle(entry.door)),
      el("td", { class: "changes" }, Object.keys({ ...entry.before, ...entry.after }).map((field) => el("div", {}, el("span", { class: "dim", title: field }, `${form.titleOf(field)} `), `${word(entry.before[field])} → `, el("b", {}, word(entry.after[field]))))),
      el("td", {}, entry.reason))) : el("tr", {}, el("td", { colspan: 6, class: "dim" }, "Nothing has been changed yet: the defaults apply."))));
}

// ---- wiring --------------------------------------------------------------------------------------

for (const button of document.querySelectorAll("#modes button")) button.addEventListener("click", () => setMode(button.dataset.mode));
for (const [id, byRaft] of [["#by-detector", false], ["#by-raft", true]]) {
  $(id).addEventListener("click", () => {
    plane.byRaft = byRaft;
    $("#by-detector").setAttribute("aria-pressed", String(!byRaft));
    $("#by-raft").setAttribute("aria-pressed", String(byRaft));
  });
}
const ids = (keep) => camera.detectors.filter((place) => place.purpose === "SCIENCE" && keep(place.id)).map((place) => place.id);
$("#draw-all").addEventListener("click", () => paintAll(ids(() => true)));
$("#draw-none").addEventListener("click", () => paintAll([]));
$("#draw-invert").addEventListener("click", () => paintAll(ids((id) => !plane.selected.has(id))));
$("#save-form").addEventListener("submit", (event) => {
  event.preventDefault();
  save(event.submitter?.value === "use");
});

/** Mark the CCDs that are faulty in the newest exposure with a verdict. */
let faultsOf = 0;
function showFaults(row) {
  if (!row?.version || row.exposure_id < faultsOf) return;
  faultsOf = row.exposure_id;
  plane.faults = row.faults;
  $("#legend-faulty").hidden = !Object.keys(row.faults).length;
  plane.paint();
}

let stream = null;
async function refresh() {
  getJSON("/api/now").then((now) => showFaults(now.exposure?.row), () => {}); // the settings work without the marks
  await Promise.all([load(), exclusions.load()]);
  describe();
}

stream = new LiveStream({
  after: data.as_of,
  heartbeatS: data.heartbeat_s,
  handlers: {
    control: () => load(),
    exclusions: () => exclusions.load().then(describe),
    exposures: (message) => {
      for (const { row } of message.exposures) showFaults(row);
      if (message.exposures.some((one) => one.is_new)) exclusions.load().then(describe);
    },
    sources: (message) => showSources(message.sources),
    reset: gently(async () => {
      const now = await getJSON("/api/now");
      await refresh();
      stream.resumeAfter(now.as_of);
    }).now,
    returned: refresh,
  },
});
startShell({
  offset: () => stream.offsetMs,
  keys: {
    p: () => setMode("preview"),
    d: () => { setMode("draw"); plane.canvas.focus(); },
    x: () => { setMode("exclude"); plane.canvas.focus(); },
  },
  help: [["P  D  X", "preview, draw, exclude"], ["arrows", "move over the focal plane; Space draws or selects (Shift: the whole raft)"]],
});
showWho();
refresh();
