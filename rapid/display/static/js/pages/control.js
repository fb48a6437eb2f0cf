// The control page: settings for the next exposure, the selected detectors, and exclusions.

import { redraw } from "../shared/redraw.js";
import { onSubmit } from "../shared/controls.js";
import { makeFieldError } from "../shared/form_errors.js";
import { mountControlHistory } from "../widgets/control_history.js";
import { change, showWho } from "../shared/access.js";
import { askForChange } from "../widgets/change_dialog.js";
import { ControlForm } from "../widgets/controlform.js";
import { $, boot, el, getJSON, setText } from "../shared/dom.js";
import { ExclusionPanel } from "../widgets/exclusions.js";
import { clock } from "../shared/format.js";
import { PaintPlane } from "../widgets/paintplane.js";
import { loadPanel, ON_DEMAND } from "../shared/panel_loader.js";
import { startShell } from "../shared/shell.js";
import { LiveStream, showSources } from "../shared/stream.js";
import { pluralize } from "../shared/titles.js";
import { toNightTime } from "../shared/simulated_clock.js";

const data = boot();
const camera = { ...data.camera, amps: data.amps };
let control = null; // the control state in force
let preview = { detectors: [], phases: 1, phase: 0 };
let drawn = null; // the drawn pattern; null before the first stroke
const drawing = () => [...(drawn ?? preview.detectors)];

const plane = new PaintPlane($("#plane"), camera, { onPaint: painted, onChoose: (id) => { setMode("exclude"); exclusions.toggle(id); } });
const exclusions = new ExclusionPanel(camera, plane, { onChange: () => describe() });
const form = new ControlForm($("#form"), data, { onPattern: (text) => showPattern(text), onApply: apply, onEdit: () => showPhases() });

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

let typed = { text: "", phase: 0 };

const previewLoader = loadPanel("the CCDs of the pattern", async (signal) => {
  const { text, phase } = typed;
  try {
    preview = { ...(await getJSON(`/api/patterns?expression=${encodeURIComponent(text)}&phase=${phase}`, { signal })), text };
    form.patternIsGood();
  } catch (error) {
    if (signal.aborted || error.isTemporary) throw error;
    preview = { detectors: [], phases: 1, phase: 0, text };
    form.patternIsBad(error.message.replace(/^expression: /, ""));
  }
  if (plane.mode !== "draw" || !drawn) plane.select(preview.detectors);
  if (plane.mode === "draw") showDrawing();
  showPhases();
  describe();
}, ON_DEMAND);

let wait = null;

function showPattern(text, phase = 0) {
  typed = { text, phase };
  clearTimeout(wait);
  wait = setTimeout(previewLoader.now, phase || !text ? 0 : 150); // One query is sent when typing pauses.
}

function showPhases() {
  const n = preview.phases ?? 1;
  const buttons = n > 1 ? [...Array(Math.min(n, 12)).keys()].map((phase) => el("button", {
    type: "button", "aria-pressed": String(phase === preview.phase), onclick: () => showPattern(preview.text, phase),
  }, String(phase))) : [];
  const label = n > 1 ? el("span", { class: "dim" }, "set of CCDs") : el("span", { class: "dim" }, "This pattern selects the same CCDs in every exposure.");
  const group = el("div", { class: "segments", role: "group", "aria-label": "Phase", id: "phases" }, buttons);
  const hint = n > 1 && form.value("visit_mode") === "constant" ? el("span", { class: "dim" }, "Only set 0 is used, because the alternation is “constant”.") : null;
  if (preview.text !== undefined) redraw($("#tools-preview"), label, ...(n > 1 ? [group] : []), ...(hint ? [hint] : []), el("span", { class: "dim" }, preview.shedding ?? ""));
  if (plane.mode !== "draw") setText($("#expression"), preview.expression ?? "");
}

// ---- drawing -------------------------------------------------------------------------------------

const drawingLoader = loadPanel("the drawn pattern", async (signal) => {
  const found = drawing().length ? await getJSON(`/api/patterns/drawn?detectors=${drawing().join(",")}`, { signal }) : null;
  if (plane.mode === "draw") setText($("#expression"), found?.expression ?? "click or drag over CCDs to draw");
}, ON_DEMAND);

function painted() {
  drawn = plane.selected;
  showDrawing();
}

function showDrawing() {
  describe();
  for (const button of [$("#save"), $("#save-use")]) button.disabled = !drawing().length;
  drawingLoader();
}

/** The saved patterns that the settings use, also through other saved patterns. */
function listPatternsInUse() {
  const { pattern, patterns = {}, shedding } = control.state;
  const wordsOf = (text) => text.toLowerCase().split(/\W+/).filter((word) => Object.hasOwn(patterns, word));
  const names = new Set([pattern, ...(shedding?.ladder ?? [])].flatMap(wordsOf));
  for (const name of names) for (const other of wordsOf(patterns[name])) names.add(other);
  return names;
}

function refuseOnlyExcluded(detectors, field) {
  if (detectors.length && detectors.every((id) => plane.off.has(id))) throw makeFieldError(field, "All of these CCDs are excluded, so nothing would be processed.");
}

async function save(use) {
  const name = $("#save-name").value.trim();
  if (!name) throw makeFieldError("name", "A name is needed.");
  const isInUse = listPatternsInUse().has(name);
  if (use || isInUse) refuseOnlyExcluded(drawing(), "name");
  const { expression } = await getJSON(`/api/patterns/drawn?detectors=${drawing().join(",")}`);
  const send = async () => {
    // Send one change, so that the saved pattern and the pattern in force are the same.
    const patch = { patterns: { [name]: expression }, ...(use ? { pattern: name } : {}) };
    // For an invalid name the message is enough; a position in it would refer to the field above.
    const refuse = (error) => Promise.reject(makeFieldError("name", error.message.replace(/^patterns(\.[^:]*)?: /, "").replace(/, at column \d+[^]*$/, "")));
    showControl(await change("PATCH", `/api/control?reason=${encodeURIComponent("drawn on the focal plane")}`, patch).catch(refuse));
    form.say(use ? `${name} is now active` : `${name} is saved`);
    if (!use) return;
    setMode("preview");
    form.usePattern(name);
  };
  const saved = control.state.patterns ?? {};
  if (!Object.hasOwn(saved, name) || saved[name] === expression) return send();
  const note = `It is now ${saved[name]}.${isInUse ? " It is in use, so the next exposure is processed by the new drawing." : ""} The audit log can undo this.`;
  askForChange({ title: `Replace the pattern ${name}?`, note, fields: [], actions: [["Replace", send]] });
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
  const chosen = patch.pattern && await getJSON(`/api/patterns?expression=${encodeURIComponent(patch.pattern)}`).catch(() => null);
  if (chosen?.phases === 1) refuseOnlyExcluded(chosen.detectors, "pattern");
  const document_ = await change("PATCH", `/api/control?reason=${encodeURIComponent(reason)}`, patch, { "If-Match": `"${control.version}"` });
  form.reset();
  showControl(document_);
}

const load = loadPanel("the settings", async () => {
  const [document_, patterns] = await Promise.all([getJSON("/api/control"), getJSON("/api/patterns")]);
  form.offerPatterns(patterns);
  showControl(document_);
  $("#load-error").hidden = true;
}, { onError: (error) => {
  setText($("#load-error"), `The settings cannot be read: ${error.message}`);
  $("#load-error").hidden = false;
} }).now;

form.onForget = async (name) => {
  showControl(await change("DELETE", `/api/control/patterns/${encodeURIComponent(name)}`));
  form.say(`${name} is deleted. The audit log can undo this.`);
  load();
};
mountControlHistory((path) => form.titleOf(path));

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
onSubmit($("#save-form"), (button) => save(button.value === "use"));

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
    exposures: (message) => {
      for (const { row } of message.exposures) showFaults(row);
    },
    sources: (message) => showSources(message.sources),
    reset: loadPanel("the settings", async () => {
      const now = await getJSON("/api/now");
      await refresh();
      stream.resumeAfter(now.as_of);
    }, ON_DEMAND).now,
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
