// Exclusions: choose detectors on the focal plane, exclude them with a reason, list and end exclusions.

import { redraw } from "../shared/redraw.js";
import { change } from "../shared/access.js";
import { onSubmit } from "../shared/controls.js";
import { clearErrors, makeFieldError } from "../shared/form_errors.js";
import { askForChange } from "./change_dialog.js";
import { $, el, getJSON, setText } from "../shared/dom.js";
import { setOptions } from "../shared/options.js";
import { DASH } from "../shared/format.js";
import { loadPanel } from "../shared/panel_loader.js";
import { namePerson } from "../shared/people.js";
import { formatMinute } from "../shared/simulated_clock.js";

const minute = (iso) => (iso ? formatMinute(Date.parse(iso)) : DASH);

export class ExclusionPanel {
  /** @param onChange called when exclusions have changed */
  constructor(camera, plane, { onChange }) {
    Object.assign(this, { camera, plane, onChange, chosen: new Set(), list: [], shown: [], withHistory: false });
    this.places = new Map(camera.detectors.map((place) => [place.id, place]));
    this.build();
    $("#off-history").addEventListener("click", () => {
      this.withHistory = !this.withHistory;
      $("#off-history").setAttribute("aria-pressed", String(this.withHistory));
      this.load();
    });
  }

  build() {
    const root = $("#exclude-form");
    this.who = el("div", { class: "chosen", id: "chosen", "aria-live": "polite" });
    this.amp = el("select", { id: "x-amp" });
    this.reason = el("input", { id: "x-reason", maxlength: 500, placeholder: "reason, shown with the CCD", autocomplete: "off" });
    this.from = el("input", { id: "x-from", class: "date", placeholder: "next exposure", autocomplete: "off" });
    this.to = el("input", { id: "x-to", class: "date", placeholder: "no end", autocomplete: "off" });
    const field = (name, title, input) => el("div", { class: "field", "data-field": name }, el("label", { for: input.id }, title), input, el("p", { class: "error", role: "alert", hidden: true }));
    this.rest = el("p", { class: "error", id: "x-error", role: "alert", hidden: true });
    this.button = el("button", { class: "primary", id: "x-apply" }, "Exclude");
    root.replaceChildren(
      el("div", { "data-field": "targets" }, this.who, el("p", { class: "error", role: "alert", hidden: true })),
      el("div", { class: "fields" }, this.ampField = field("amp", "amplifier", this.amp), field("valid_from", "from (UTC or night)", this.from), field("valid_to", "to (UTC or night)", this.to)),
      field("reason", "reason", this.reason),
      el("div", { class: "buttons" }, this.button, el("button", { type: "button", onclick: () => this.choose([]) }, "Clear selection")), this.rest);
    onSubmit(root, () => this.switchOff());
    this.form = root;
  }

  show() {
    this.form.hidden = false;
    this.showChosen();
  }

  clear() {
    this.form.hidden = true;
    this.choose([]);
  }

  toggle(id) {
    const chosen = new Set(this.chosen);
    if (!chosen.delete(id)) chosen.add(id);
    this.choose(chosen);
    if (innerWidth >= 1100) this.form.scrollIntoView({ block: "nearest" });
  }

  choose(ids) {
    this.chosen = new Set(ids);
    this.plane.choose(this.chosen);
    clearErrors(this.form);
    this.showChosen();
  }

  showChosen() {
    const names = [...this.chosen].map((id) => this.places.get(id).name);
    const isChosen = (one) => one.is_active && this.chosen.has(one.detector);
    const off = this.list.filter(isChosen);
    this.who.replaceChildren(...(names.length
      ? [el("b", {}, names.slice(0, 12).join(" ") + (names.length > 12 ? ` and ${names.length - 12} more` : "")),
        ...this.shown.filter(({ members }) => members.some(isChosen)).map((one) => el("div", {}, el("span", { class: "state", "data-state": "excluded" }, `${nameOf(one)}: ${one.reason} (${namePerson(one.author)})`)))]
      : [el("span", { class: "dim" }, "Click CCDs to exclude them, or an excluded one to include it again.")]));
    const [first = [], ...others] = [...this.chosen].map((id) => this.camera.amps?.[id] ?? []);
    const amps = first.filter((name) => others.every((ofOther) => ofOther.includes(name)));
    // A chosen amplifier stays chosen, so that it never turns into whole CCDs.
    const offered = new Set([...amps, ...(names.length && this.amp.value ? [this.amp.value] : [])]);
    setOptions(this.amp, [el("option", { value: "" }, names.length > 1 ? `${names.length} whole CCDs` : "whole CCD"), ...[...offered].map((name) => el("option", { value: name }, `amplifier ${name}${names.length > 1 ? " of each" : ""}`))]);
    this.ampField.hidden = !offered.size;
    const whole = off.filter((one) => one.amp === null);
    this.button.disabled = !names.length || whole.length === names.length;
    this.button.title = this.button.disabled && names.length ? "It is already excluded" : "";
  }

  async switchOff() {
    const amp = this.amp.value;
    const targets = [...this.chosen].filter((id) => amp || !this.plane.off.has(id)).map((id) => (amp ? `${id}/${amp}` : id));
    const body = { targets, reason: this.reason.value };
    if (this.from.value.trim()) body.valid_from = this.from.value.trim();
    if (this.to.value.trim()) body.valid_to = this.to.value.trim();
    if (!body.reason.trim()) throw makeFieldError("reason", "give a reason; it is shown with the CCD");
    const exclude = async () => {
      await change("POST", "/api/exclusions", body);
      this.reason.value = this.from.value = this.to.value = "";
      this.choose([]);
      await this.load();
    };
    const period = new URLSearchParams(Object.entries(body).filter(([name]) => name.startsWith("valid_")));
    const note = body.valid_from && await getJSON(`/api/exclusions/reach?${period}`);
    if (note) askForChange({ title: "Exclude from a past time on?", note, fields: [], actions: [["Exclude", exclude]] });
    else await exclude();
  }

  /** Ask for a reason, then end an exclusion. */
  switchOn(one) {
    const reason = el("input", { id: "end-reason", name: "reason", maxlength: 500, autocomplete: "off" });
    const part = el("select", { id: "end-part" }, el("option", { value: "" }, `all ${one.members.length}`), one.members.map((member) => el("option", { value: member.id }, nameOf(member))));
    const undo = el("input", { type: "checkbox", id: "end-undo" });
    const include = () => change("DELETE", `/api/exclusions/${part.value || one.id}?group=${!part.value}&undo=${undo.checked}&reason=${encodeURIComponent(reason.value)}`).then(() => { this.load(); });
    askForChange({
      title: `Include ${nameOf(one)} again?`, note: `${one.reason} (${namePerson(one.author)}, since ${minute(one.valid_from)} UTC)`,
      fields: [...(one.members.length > 1 ? [["CCDs or amplifiers", part]] : []), ["Reason (for the history)", reason], ["it was a mistake: undo it for all exposures", undo]],
      actions: [["Include", include]],
    });
  }

  load = loadPanel("the exclusions", () => this.read(), { onError: (error) => {
    setText($("#off-error"), `Exclusions cannot be read: ${error.message}`);
    $("#off-error").hidden = false;
  } }).now;

  async read() {
    const [found, history] = await Promise.all([getJSON("/api/exclusions"), this.withHistory ? getJSON("/api/exclusions?history=true&limit=500") : null]);
    this.list = found.exclusions;
    const { exclusions, groups } = history ?? found;
    this.shown = groups.map(({ name, ids }) => {
      const members = exclusions.filter((one) => ids.includes(one.id));
      return { ...members[0], name, members };
    });
    $("#off-error").hidden = true;
    this.plane.setExclusions(this.list);
    if (!this.form.hidden) this.showChosen();
    this.table();
    this.onChange();
  }

  table() {
    const active = this.list.filter((one) => one.is_active).length;
    setText($("#n-off"), active ? String(active) : "");
    const heads = ["CCD or amplifier", "Reason", "Author", "From (UTC)", "To (UTC)", ""];
    const body = this.shown.map((one) => el("tr", { class: one.is_active ? "" : "dim", "data-id": one.id },
      el("td", { class: "wrap" }, el("span", one.is_active ? { class: "state", "data-state": "excluded" } : {}, nameOf(one))),
      el("td", { title: one.reason, class: "wrap" }, one.reason, one.end_reason ? el("div", { class: "dim" }, `ended: ${one.end_reason}`) : null),
      el("td", { class: "author" }, namePerson(one.author), one.ended_by ? el("div", { class: "dim" }, `${one.valid_to <= one.valid_from ? "undone" : "ended"} by ${namePerson(one.ended_by)}`) : null),
      el("td", {}, minute(one.valid_from)), el("td", {}, one.valid_to ? minute(one.valid_to) : "no end"),
      el("td", {}, one.ended_by || (!one.is_active && Date.parse(one.valid_to) < Date.now()) ? "" : el("button", { type: "button", onclick: () => this.switchOn(one) }, one.is_active ? "Include" : "Cancel"))));
    redraw($("#off"), el("thead", {}, el("tr", {}, heads.map((title) => (title ? el("th", { scope: "col" }, title) : el("td"))))),
      el("tbody", {}, body.length ? body : el("tr", {}, el("td", { colspan: heads.length, class: "dim" }, this.withHistory ? "Nothing was ever excluded." : "Nothing is excluded."))));
  }
}

function nameOf(one) {
  return one.name ?? (one.amp === null ? one.detector_name : `${one.detector_name}/${one.amp}`);
}
