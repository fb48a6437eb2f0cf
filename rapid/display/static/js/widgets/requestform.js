// The form of a new request. It also shows its contents as JSON for scripts.

import { choosePipelineForSettings } from "../shared/pipeline_settings.js";
import { change } from "../shared/access.js";
import { getCurrentNight } from "../shared/current_night.js";
import { $, el, setText } from "../shared/dom.js";
import { findExposures } from "../shared/exposure_names.js";
import { onSubmit } from "../shared/controls.js";
import { loadPanel, ON_DEMAND } from "../shared/panel_loader.js";
import { combinationTitle, imageTypeTitle, pipelineTitle, priorityTitle } from "../shared/titles.js";

const WAYS = [["exposures", "names"], ["group", "GROUPID"], ["next", "next exposures"], ["sequence", "whole sequence"], ["time", "time range"]];
const OF_ANY_REQUEST = /^(select|analysis|label|deadline_s|client_key|config)/;

export class RequestForm {
  /** @param onSent called with the request as it was accepted */
  constructor(root, facts, { onSent }) {
    Object.assign(this, { root, facts, onSent });
    this.build();
    choosePipelineForSettings(root);
    root.addEventListener("input", () => this.review());
    root.addEventListener("change", () => this.review());
    onSubmit(root, () => this.send());
    this.review();
  }

  field(path, title, input, note = "") {
    input.id ||= `q-${path.replaceAll(".", "-")}`;
    this.inputs.set(path, input);
    return el("div", { class: "field", "data-field": path }, el("label", { for: input.id }, title), input, note && el("span", { class: "dim" }, note), el("p", { class: "error", role: "alert", hidden: true }));
  }

  options(first, names, titleOf = (name) => name.replaceAll("_", " ")) {
    return [el("option", { value: "" }, first), ...names.map((name) => el("option", { value: name }, titleOf(name)))];
  }

  build() {
    this.inputs = new Map();
    const { image_types: types, pipelines, combines, priorities, analyses } = this.facts;
    const text = (attributes) => el("input", { autocomplete: "off", spellcheck: "false", ...attributes });
    const way = el("div", { class: "segments", role: "radiogroup", "aria-label": "Which exposures" }, WAYS.map(([value, title], at) => el("label", {}, el("input", { type: "radio", name: "way", value, checked: !at }), el("span", {}, title))));
    this.ways = {
      exposures: this.field("select.exposures", "exposures", text({ placeholder: "files, times, numbers, ids or ranges" })),
      group: el("div", {}, this.field("select.group.group_id", "GROUPID", text({})), this.field("select.group.n", "how many", text({ class: "short", inputmode: "numeric" }), "default: MAXINDEX of the header")),
      next: el("div", {}, this.field("select.next.n", "how many", text({ class: "short", inputmode: "numeric", value: "1" })), this.field("select.next.image_type", "image type", el("select", {}, this.options("any", types, imageTypeTitle)))),
      sequence: this.field("select.sequence.of", "any exposure in the sequence", text({})),
      time: el("div", {},
        this.field("analysis", "analysis to run", el("select", {}, this.options("", analyses).slice(1))),
        this.field("select.time.0", "from", text({ value: "30m" }), "an age, or UTC: 2026-11-21 03:00"),
        this.field("select.time.1", "to", text({ value: "now" }))),
    };
    this.body = el("pre", { id: "body" });
    this.rest = el("p", { class: "error", id: "form-error", role: "alert", hidden: true });
    this.note = el("p", { class: "note", id: "form-note", role: "status" });
    this.root.replaceChildren(
      el("div", { class: "field", "data-field": "select" }, el("span", { class: "label" }, "select exposures by"), way, el("p", { class: "error", role: "alert", hidden: true })),
      ...Object.values(this.ways),
      this.field("combine", "combine into", el("select", {}, this.options("nothing: process each one", combines, combinationTitle))),
      this.field("pipeline", "pipeline", el("select", {}, this.options("automatic: by image type", pipelines, pipelineTitle))),
      this.field("detectors", "CCDs", text({ placeholder: "all science CCDs, or e.g. R22_S11" })),
      this.field("label", "label", text({ maxlength: 200, placeholder: "a note, shown in the list" })),
      el("details", {}, el("summary", {}, "More"),
        this.field("priority", "priority", el("select", {}, priorities.map((name) => el("option", { value: name, selected: name === "normal" }, priorityTitle(name))))),
        this.field("deadline_s", "give up after", text({ class: "short", inputmode: "decimal", placeholder: "3600" }), "s"),
        this.field("when_whole", "wait until complete", el("input", { type: "checkbox" }), "start only after all raws have arrived"),
        this.field("arrival_s", "wait for raws at most", text({ class: "short", inputmode: "decimal", placeholder: "no limit" }), "s"),
        this.field("on_missing", "if raws are still missing", el("select", {}, [["answer", "stop, and report them"], ["process", "process the others"]].map(([value, title]) => el("option", { value }, title)))),
        this.field("guaranteed", "every CCD", el("input", { type: "checkbox" }), "ignore the pattern set on the Control page"),
        this.field("reuse", "reuse results", el("input", { type: "checkbox", checked: true }), "skip CCDs that are already processed"),
        this.field("client_key", "unique key", text({ maxlength: 128, placeholder: "optional; prevents a duplicate request" })),
        this.field("requirements", "own limits for the verdict", text({ placeholder: "image_quality=0.8 ellipticity=0.1", title: "image_quality is the maximum FWHM at the zenith, in arcsec. Others: ellipticity, transparency, sky, usable." })),
        this.field("config", "pipeline settings (JSON)", el("textarea", { rows: 2, spellcheck: "false", placeholder: '{"isr": {"flat": false}}' }), "")),
      el("div", { class: "buttons" }, el("button", { class: "primary", id: "send" }, "Submit")),
      this.rest, this.note,
      el("details", { id: "as-json" }, el("summary", {}, "This form as JSON, for scripts"), this.body));
  }

  way() {
    return $("input[name=way]:checked", this.root).value;
  }

  number(path, value = this.inputs.get(path).value.trim()) {
    return value === "" ? undefined : /^-?\d+(\.\d+)?$/.test(value) ? Number(value) : value;
  }

  /** The request in the form; throws an error with its field. */
  async spec() {
    const value = (path) => this.inputs.get(path).value.trim();
    const way = this.way();
    const find = (path) => findExposures(value(path), getCurrentNight(), path);
    const select = await {
      exposures: async () => ({ exposures: (await find("select.exposures")).items }),
      group: () => ({ group: { group_id: value("select.group.group_id"), n: this.number("select.group.n") } }),
      next: () => ({ next: { n: this.number("select.next.n"), image_type: value("select.next.image_type") || undefined } }),
      sequence: async () => ({ sequence: { of: (await find("select.sequence.of")).exposure_ids[0] } }),
      time: () => ({ time: [value("select.time.0"), value("select.time.1")] }),
    }[way]();
    const spec = { version: 1, select };
    for (const path of ["combine", "pipeline", "detectors", "label", "client_key"]) if (value(path)) spec[path] = value(path);
    if (value("priority") !== "normal") spec.priority = value("priority");
    const deadline = this.number("deadline_s");
    if (deadline !== undefined) spec.deadline_s = deadline;
    const arrival = this.number("arrival_s");
    if (arrival !== undefined) spec.arrival_s = arrival;
    if (value("on_missing") !== "answer") spec.on_missing = value("on_missing");
    if (this.inputs.get("when_whole").checked) spec.when_whole = true;
    if (this.inputs.get("guaranteed").checked) spec.guaranteed = true;
    if (!this.inputs.get("reuse").checked) spec.reuse = false;
    if (value("requirements")) {
      const limits = value("requirements").split(/[,;\s]+/).map((item) => item.split("="));
      spec.requirements = Object.fromEntries(limits.map(([name, limit]) => [name, limit && Number.isFinite(Number(limit)) ? Number(limit) : (limit ?? "")]));
    }
    if (value("config")) {
      try {
        spec.config = JSON.parse(value("config"));
      } catch (error) {
        throw Object.assign(new Error(`is not JSON: ${error.message}`), { field: "config" });
      }
    }
    if (way !== "time") return spec;
    return { analysis: value("analysis"), ...Object.fromEntries(Object.entries(spec).filter(([name]) => OF_ANY_REQUEST.test(name))) };
  }

  review() {
    const way = this.way();
    for (const [name, box] of Object.entries(this.ways)) box.hidden = name !== way;
    for (const [path, input] of this.inputs) if (!OF_ANY_REQUEST.test(path)) input.parentElement.hidden = way === "time";
    this.showSpec();
  }

  showSpec = loadPanel("the names of the exposures", async () => setText(this.body, JSON.stringify(await this.spec(), null, 2)), { ...ON_DEMAND, onError: (error) => setText(this.body, `${error.field ?? "form"}: ${error.message}`) });

  async send() {
    setText(this.note, "");
    const { request } = await change("POST", "/api/requests", await this.spec());
    setText(this.note, request.state === "posted" ? "Submitted. It starts as soon as it has been checked." : `The request is ${request.state}. Its progress is in the list.`);
    this.onSent(request);
  }
}
