// The form of a new campaign. It also shows its contents as JSON for scripts.

import { choosePipelineForSettings } from "../shared/pipeline_settings.js";
import { change } from "../shared/access.js";
import { el, setText } from "../shared/dom.js";
import { findExposures } from "../shared/exposure_names.js";
import { onSubmit } from "../shared/controls.js";
import { loadPanel, ON_DEMAND } from "../shared/panel_loader.js";
import { imageTypeTitle, pipelineTitle } from "../shared/titles.js";

/** Words between commas and blanks; numbers as numbers. */
const listOf = (text) => text.split(/[,;\s]+/).filter(Boolean).map((item) => (/^\d+$/.test(item) ? Number(item) : item));

export class CampaignForm {
  /** @param onSent called with the campaign as it was accepted */
  constructor(root, facts, { onSent }) {
    Object.assign(this, { root, facts, onSent, inputs: new Map() });
    this.build();
    choosePipelineForSettings(root);
    root.addEventListener("input", () => this.review());
    root.addEventListener("change", () => this.review());
    onSubmit(root, () => this.send());
    this.review();
  }

  field(path, title, input, note = "") {
    input.id ||= `c-${path}`;
    this.inputs.set(path, input);
    return el("div", { class: "field", "data-field": path }, el("label", { for: input.id }, title), input, note && el("span", { class: "dim" }, note), el("p", { class: "error", role: "alert", hidden: true }));
  }

  build() {
    const { image_types: types, pipelines, day_obs: dayObs } = this.facts;
    const text = (attributes) => el("input", { autocomplete: "off", spellcheck: "false", ...attributes });
    const options = (first, names, titleOf) => [el("option", { value: "" }, first), ...names.map((name) => el("option", { value: name }, titleOf(name)))];
    this.body = el("pre", { id: "body" });
    this.rest = el("p", { class: "error", id: "form-error", role: "alert", hidden: true });
    this.note = el("p", { class: "note", id: "form-note", role: "status" });
    this.root.replaceChildren(
      this.field("run", "name", text({ maxlength: 63, placeholder: "name for the new results, e.g. new_flats" })),
      this.field("nights", "nights", text({ placeholder: `${dayObs ?? 20261120}, or a range FIRST-LAST` })),
      this.field("where", "only exposures where", text({ maxlength: 1000, placeholder: "airmass < 1.5 and psf_fwhm_arcsec_median > 1.2" })),
      this.field("image_types", "image type", el("select", {}, options("any", types, imageTypeTitle))),
      this.field("holes", "only missing results", el("input", { type: "checkbox" }), "process only the CCDs that have no result yet"),
      this.field("pipeline", "pipeline", el("select", {}, options("automatic: by image type", pipelines, pipelineTitle))),
      el("details", {}, el("summary", {}, "More"),
        this.field("exposures", "only these exposures", text({ placeholder: "files, times, numbers, ids or ranges" })),
        this.field("exclude", "skip these exposures", el("textarea", { rows: 2, spellcheck: "false", placeholder: "files, times, numbers, ids or ranges" })),
        this.field("of", "select from the run", text({ placeholder: "prompt, or an earlier campaign" })),
        this.field("detectors", "CCDs", text({ placeholder: "all that have a raw, or e.g. R22_S11" })),
        this.field("config", "pipeline settings (JSON)", el("textarea", { rows: 2, spellcheck: "false", placeholder: '{"quality": {"n_max_stars": 100}}' })),
        this.field("label", "label", text({ maxlength: 200, placeholder: "a note, shown in the list" }))),
      el("div", { class: "buttons" }, el("button", { class: "primary", id: "begin" }, "Start")),
      this.rest, this.note,
      el("details", { id: "as-json" }, el("summary", {}, "This form as JSON, for scripts"), this.body));
  }

  /** The order in the form; throws an error with its field. */
  async order() {
    const value = (path) => this.inputs.get(path).value.trim();
    const order = { run: value("run"), nights: listOf(value("nights")) };
    for (const path of ["where", "pipeline", "of", "detectors", "label"]) if (value(path)) order[path] = value(path);
    for (const path of ["exposures", "exclude"]) if (value(path)) order[path] = (await findExposures(value(path), /^\d{4}-?\d\d-?\d\d$/.test(value("nights")) ? Number(value("nights").replaceAll("-", "")) : null, path)).items;
    if (value("image_types")) order.image_types = [value("image_types")];
    if (this.inputs.get("holes").checked) order.holes = true;
    if (value("config")) {
      try {
        order.config = JSON.parse(value("config"));
      } catch (error) {
        throw Object.assign(new Error(`is not JSON: ${error.message}`), { field: "config" });
      }
    }
    return order;
  }

  review = loadPanel("the names of the exposures", async () => setText(this.body, JSON.stringify(await this.order(), null, 2)), { ...ON_DEMAND, onError: (error) => setText(this.body, `${error.field ?? "form"}: ${error.message}`) });

  async send() {
    setText(this.note, "");
    const found = await change("POST", "/api/campaigns", await this.order());
    setText(this.note, found.state === "posted" ? "Submitted. It starts as soon as it has been checked." : `${found.run}: ${found.state}`);
    this.onSent(found);
  }
}
