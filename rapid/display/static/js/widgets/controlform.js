// The form of the control state: a draft, and its differences from the state in force.

import { makeChangeButton, onSubmit } from "../shared/controls.js";
import { clearErrors } from "../shared/form_errors.js";
import { redraw } from "../shared/redraw.js";
import { makePatch } from "../shared/merge_patch.js";
import { $, el, setText } from "../shared/dom.js";
import { DASH } from "../shared/format.js";
import { getCurrentNight } from "../shared/current_night.js";
import { findExposures } from "../shared/exposure_names.js";
import { imageTypeTitle, pipelineTitle } from "../shared/titles.js";

const BY_RULES = "";

/** Value at a dotted path, or undefined. */
const at = (tree, path) => path.split(".").reduce((value, key) => value?.[key], tree);

const same = (a, b) => JSON.stringify(a ?? null) === JSON.stringify(b ?? null);

const shown = (value) => (value === null || value === undefined || value === "" ? DASH : Array.isArray(value) ? value.join(", ") || "none" : value === true ? "yes" : value === false ? "no" : String(value));

const number = (text) => (text.trim() === "" ? null : Number.isFinite(Number(text)) ? Number(text) : text.trim());
const list = (text) => text.split(/[\n,;]+/).map((part) => part.trim()).filter(Boolean);
const idList = (text) => text.split(/[\s,;]+/).filter(Boolean).map((part) => (/^\d+$/.test(part) ? Number(part) : part));

export class ControlForm {
  /**
   * @param facts available image types, pipelines and modes
   * @param onPattern called with the pattern's text as it is typed; onApply with patch and reason, may throw
   */
  constructor(root, facts, { onPattern, onApply, onEdit }) {
    Object.assign(this, { root, facts, onPattern, onApply, onEdit, onForget: () => {}, fields: new Map(), state: null, patternError: "" });
    this.build();
    this.editedBeforeLoad = new Set();
    root.addEventListener("input", ({ target }) => {
      if (!this.state) this.editedBeforeLoad.add(target.closest("[data-field]")?.dataset.field);
      this.review();
    });
    root.addEventListener("change", () => this.review());
    onSubmit(root, () => this.apply());
  }

  // ---- the fields -----------------------------------------------------------------------------------

  /** One field: its path in the document, its widget, and the conversion between them. */
  add(path, title, input, { read = () => input.value, write = (value) => { input.value = value ?? ""; }, note = "" } = {}) {
    const id = `f-${path.replaceAll(".", "-")}`;
    const isGroup = input.getAttribute("role") === "radiogroup";
    if (!isGroup) input.id = id;
    this.fields.set(path, { title, read, write });
    return el("div", { class: "field", "data-field": path },
      isGroup ? el("span", { class: "label", id: `${id}-label` }, title) : el("label", { for: id }, title),
      input, note && el("span", { class: "dim" }, note), el("p", { class: "error", role: "alert", hidden: true }));
  }

  choice(path, title, values) {
    const name = `c-${path}`;
    const box = el("div", { class: "segments", role: "radiogroup", "aria-labelledby": `f-${path}-label` }, values.map((value) => el("label", {}, el("input", { type: "radio", name, value }), el("span", {}, value.replaceAll("_", " ")))));
    return this.add(path, title, box, {
      read: () => $("input:checked", box)?.value ?? null,
      write: (value) => { for (const input of box.querySelectorAll("input")) input.checked = input.value === value; },
    });
  }

  number(path, title, { placeholder = "", note = "" } = {}) {
    const input = el("input", { inputmode: "decimal", class: "short", placeholder, autocomplete: "off" });
    return this.add(path, title, input, { read: () => number(input.value), note });
  }

  text(path, title, { read, write, ...attributes }) {
    const input = el("input", { autocomplete: "off", spellcheck: "false", ...attributes });
    return this.add(path, title, input, { read: () => (read ? read(input.value) : input.value), write: (value) => { input.value = write ? write(value) : (value ?? ""); } });
  }

  pipeline(path, title, names) {
    const input = el("select", {}, el("option", { value: BY_RULES }, "automatic"), names.map((name) => el("option", { value: name }, pipelineTitle(name))));
    return this.add(path, title, input, {
      read: () => input.value || null,
      write: (value) => {
        if (value && !names.includes(value)) input.append(el("option", { value }, value));
        input.value = value ?? BY_RULES;
      },
    });
  }

  build() {
    const { image_types: types, pipelines, visit_modes: visits, worker_modes: modes, waits } = this.facts;
    const pattern = el("input", { list: "pattern-names", autocomplete: "off", spellcheck: "false", class: "wide-input", maxlength: 4096 });
    pattern.addEventListener("input", () => this.onPattern(pattern.value));
    pattern.addEventListener("change", () => this.onPattern(pattern.value));
    const ladder = el("input", { autocomplete: "off", spellcheck: "false" });
    const enabled = el("input", { type: "checkbox" });
    const wait = (key) => ({ placeholder: waits?.[key] ? String(waits[key]) : "default", note: "s" });
    this.saved = el("div", { class: "saved", id: "saved" });
    this.diff = el("ul", { class: "diff", id: "diff", "aria-live": "polite" });
    this.reason = el("input", { id: "reason", maxlength: 1000, placeholder: "reason, for the audit log", "aria-label": "Reason", autocomplete: "off" });
    this.button = el("button", { class: "primary", id: "apply", disabled: true }, "Apply");
    this.discard = el("button", { type: "button", id: "discard", disabled: true, onclick: () => this.reset() }, "Discard");
    this.warning = el("p", { class: "explanation", hidden: true }, "This changes the running system from the next exposure on. The audit log can undo it.");
    this.note = el("p", { class: "note", id: "form-note", role: "status" });
    this.rest = el("p", { class: "error", id: "form-error", role: "alert", hidden: true });
    this.root.replaceChildren(
      this.add("pattern", "Pattern", pattern, { read: () => pattern.value.trim() }),
      el("datalist", { id: "pattern-names" }), el("div", { class: "saved", id: "common-patterns", role: "group", "aria-label": "Common patterns" }), this.saved,
      el("p", { class: "dim mosaic-only" }, "Click a pattern to preview it; its number is the count of CCDs. “all” means the science CCDs, and “everything” adds wavefront sensors and guiders."),
      this.choice("visit_mode", "Alternation", visits),
      el("p", { class: "dim mosaic-only" }, "A pattern marked 4/5 has two sets, of 4 and of 5 CCDs. Constant: always the first set. Alternating: switch after each exposure. By twos: after every second one."),
      this.choice("worker_mode", "Worker mode", modes),
      el("p", { class: "dim" }, "The backlog is unfinished work on older exposures. Waiting: it is not processed. Consuming: idle workers process it. Preempting: likewise, but a new exposure interrupts them."),
      el("details", {}, el("summary", {}, "Pipelines by image type"),
        el("p", { class: "dim" }, "A pipeline is the list of steps that is run on each CCD. “automatic” is the usual one for the image type."),
        el("div", { class: "fields" }, types.map((type) => this.pipeline(`pipelines.${type}`, imageTypeTitle(type), pipelines)), this.pipeline("wavefront_pipeline", "wavefront sensors", pipelines))),
      el("details", {}, el("summary", {}, "Timeouts"),
        el("p", { class: "dim" }, "The summary of an exposure is its verdict and mosaic. If CCDs are missing, a first summary and later an updated one are made at these times after the first CCD's result. At the deadline, which counts from the exposure's arrival, a summary is made even without any result."),
        el("div", { class: "fields" }, this.number("timeouts.gather_s", "first summary", wait("gather_s")), this.number("timeouts.regather_s", "updated summary", wait("regather_s")), this.number("timeouts.deadline_s", "summary deadline", wait("deadline_s")))),
      el("details", {}, el("summary", {}, "Load shedding: skip CCDs to keep up"),
        el("p", { class: "dim" }, "The predicted processing time of an exposure is compared with the cadence, the time between exposures. Above the first threshold, a smaller pattern is used. After some exposures below the second, the larger one returns."),
        el("div", { class: "fields" },
          this.add("shedding.enabled", "load shedding", enabled, { read: () => enabled.checked, write: (value) => { enabled.checked = Boolean(value); } }),
          this.number("shedding.cadence_s", "cadence", { placeholder: "measured", note: "s" }),
          this.number("shedding.step_down_at", "use fewer CCDs above", { note: "× cadence" }),
          this.number("shedding.step_up_at", "use more CCDs below", { note: "× cadence" }),
          this.number("shedding.calm_exposures", "fast exposures in a row")),
        this.add("shedding.ladder", "patterns to fall back to, in order", ladder, { read: () => list(ladder.value), write: (value) => { ladder.value = (value ?? []).join(", "); } })),
      el("details", {}, el("summary", {}, "Guaranteed exposures and the witness CCD"),
        el("p", { class: "dim" }, "Guaranteed exposures are processed on every CCD, regardless of the pattern. List them, or name a header keyword that marks them. The witness CCD is a sample CCD whose image is also published on its own."),
        this.text("guaranteed", "exposures", { read: idList, write: (value) => (value ?? []).join(" "), placeholder: "numbers, times, ids or ranges" }),
        el("div", { class: "fields" },
          this.text("guaranteed_header", "header keyword", { class: "short", maxlength: 8 }),
          this.number("witness_detector", "witness CCD", { placeholder: String(this.facts.camera.witness_detector) }))),
      el("div", { class: "review" }, this.diff, this.warning, el("div", { class: "buttons" }, this.reason, this.button, this.discard), this.rest, this.note));
  }

  // ---- what is in force, and the draft ---------------------------------------------------------------

  /** Show another document and keep the changes in the draft. */
  show(document_) {
    if (this.state && !same(this.state, document_.state)) this.say("");
    const edited = this.state ? this.edits() : this.editedBeforeLoad;
    this.state = document_.state;
    for (const [path, field] of this.fields) if (!edited.has(path)) field.write(at(this.state, path));
    if (!edited.has("pattern")) this.onPattern(this.state.pattern);
    this.showSaved();
    this.review();
  }

  reset() {
    if (!this.state) return;
    for (const [path, field] of this.fields) field.write(at(this.state, path));
    this.reason.value = "";
    this.onPattern(this.state.pattern);
    clearErrors(this.root);
    this.review();
  }

  /** The label of a setting in the form, or else its path. */
  titleOf(path) {
    const title = this.fields.get(path)?.title.toLowerCase().replace("ccd", "CCD");
    return title && path.includes("pipeline") ? `pipeline for ${title}` : (title ?? path);
  }

  value(path) {
    return this.fields.get(path).read();
  }

  edits() {
    const found = new Map();
    for (const [path, field] of this.fields) if (!same(field.read(), at(this.state, path))) found.set(path, field.read());
    return found;
  }

  review() {
    if (!this.state) return;
    const edits = this.edits();
    this.diff.replaceChildren(...[...edits].map(([path, value]) => el("li", {}, el("span", { class: "dim", title: path }, `${this.titleOf(path)} `), `${shown(at(this.state, path))} → `, el("b", {}, shown(value)))));
    this.button.disabled = !edits.size || Boolean(this.patternError && edits.has("pattern"));
    this.discard.disabled = !edits.size;
    this.warning.hidden = !edits.size;
    this.onEdit();
  }

  async apply() {
    const edits = this.edits();
    if (edits.has("guaranteed")) edits.set("guaranteed", (await findExposures($("#f-guaranteed").value, getCurrentNight(), "guaranteed")).exposure_ids);
    this.say("");
    try {
      await this.onApply(makePatch(edits), this.reason.value.trim());
    } catch (error) {
      throw error.status === 412 ? new Error("Another user has changed the settings. The form shows the new values; check them before you apply.") : error;
    }
    this.say("Applied. It takes effect with the next exposure.");
  }

  say(text) {
    setText(this.note, text);
  }

  // ---- patterns ---------------------------------------------------------------------------------------

  offerPatterns(patterns) {
    this.patterns = patterns;
    $("#pattern-names").replaceChildren(...patterns.filter((one) => !one.needs_arguments && one.sizes)
      .map((one) => el("option", { value: one.name }, `${one.description}, ${one.sizes.join(" or ")} CCDs`)),
      ...patterns.filter((one) => one.needs_arguments).map((one) => el("option", { value: one.usage }, one.description)));
    redraw($("#common-patterns"), ...patterns.filter((one) => !one.needs_arguments && !one.same_as && one.sizes?.some(Boolean)).map((one) => el("span", { class: "chip" },
      el("button", { type: "button", title: one.description, onclick: () => this.usePattern(one.name) }, one.name, el("span", { class: "dim" }, ` ${one.sizes.join("/")}`)))));
  }

  usePattern(name) {
    this.fields.get("pattern").write(name);
    this.onPattern(name);
    this.review();
  }

  showSaved() {
    const names = Object.keys(this.state.patterns ?? {});
    this.saved.hidden = !names.length;
    redraw(this.saved, el("span", { class: "dim" }, "saved"), ...names.map((name) => el("span", { class: "chip" },
      el("button", { type: "button", title: this.state.patterns[name], onclick: () => this.usePattern(name) }, name),
      makeChangeButton("✕", () => this.onForget(name), { "aria-label": `Delete ${name}`, title: `Delete ${name}` }))));
  }

  patternIsGood() {
    if (this.patternError) clearErrors(this.root.querySelector('[data-field="pattern"]'));
    this.patternError = "";
    this.review();
  }

  patternIsBad(message) {
    this.patternError = message;
    const box = this.root.querySelector('[data-field="pattern"]');
    const place = $(".error", box);
    setText(place, message);
    place.hidden = false;
    $("input", box).setAttribute("aria-invalid", "true");
    this.review();
  }
}
