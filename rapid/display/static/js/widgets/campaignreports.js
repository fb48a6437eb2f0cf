// Reports on a run: detectors without a result with the reasons, and differences from another run.

import { makeExposureLink } from "../shared/exposure_names.js";
import { redraw } from "../shared/redraw.js";
import { $, el, getJSON, setText } from "../shared/dom.js";
import { setOptions } from "../shared/options.js";
import { day, number } from "../shared/format.js";
import { quantityOf } from "../shared/quantities.js";
import { pluralize, runTitle } from "../shared/titles.js";

const PROMPT = "prompt";
/** A comparison reads every number of a night. */
const PATIENCE_MS = 330_000;
const MAX_LINES = 200;

export class Reports {
  constructor({ camera, day_obs: dayObs }) {
    this.camera = camera;
    this.dayObs = dayObs;
    this.wanted = null;
    this.searches = {};
    for (const [form, run] of [["#holes-form", () => this.lookForHoles()], ["#compare-form", () => this.compare()]]) {
      $(form).addEventListener("submit", (event) => {
        event.preventDefault();
        run();
      });
    }
    $("#holes-run").addEventListener("change", () => this.sayWhichNight());
  }

  /** Offer these runs and keep the user's choice. */
  offer(runs) {
    for (const [id, preferred] of [["holes-run", this.wanted], ["compare-before", PROMPT], ["compare-after", this.wanted ?? runs[0]]]) {
      const select = $(`#${id}`);
      setOptions(select, (id === "compare-after" ? runs : [PROMPT, ...runs]).map((name) => el("option", { value: name }, runTitle(name))), select.value || preferred);
    }
    this.sayWhichNight();
  }

  /** Select a campaign. */
  choose(run) {
    this.wanted = run;
    for (const id of ["holes-run", "compare-after"]) if ([...$(`#${id}`).options].some((option) => option.value === run)) $(`#${id}`).value = run;
    this.sayWhichNight();
  }

  sayWhichNight() {
    $("#holes-night").placeholder = $("#holes-run").value === PROMPT ? String(this.dayObs ?? "20261120") : "all nights";
  }

  holesOf(run) {
    this.choose(run);
    $("#holes-night").value = "";
    return this.lookForHoles();
  }

  compareWith(before, after) {
    this.choose(after);
    $("#compare-before").value = before;
    return this.compare();
  }

  async look(name, url, timeoutMs, show) {
    const [button, complaint, note] = [$(`#${name}-go`), $(`#${name}-error`), $(`#${name}-note`)];
    this.searches[name]?.abort();
    const { signal } = (this.searches[name] = new AbortController());
    complaint.hidden = true;
    delete note.dataset.state;
    setText(note, "searching…");
    button.disabled = true;
    try {
      show(await getJSON(url, { timeoutMs, signal }));
      note.closest(".panel").scrollIntoView({ block: "nearest" });
    } catch (error) {
      if (signal.aborted) return;
      setText(note, "");
      for (const table of note.closest(".panel").querySelectorAll("table")) table.replaceChildren();
      complaint.hidden = false;
      setText(complaint, error.message);
    } finally {
      button.disabled = false;
    }
  }

  // -- holes -----------------------------------------------------------------------------------------

  lookForHoles() {
    const run = $("#holes-run").value;
    const night = $("#holes-night").value.trim();
    const url = run === PROMPT ? `/api/holes/${encodeURIComponent(night || this.dayObs || "")}` : `/api/campaigns/${encodeURIComponent(run)}/holes${night ? `?night=${encodeURIComponent(night)}` : ""}`;
    return this.look("holes", url, PATIENCE_MS, (found) => this.showHoles([found].flat()));
  }

  showHoles(nights) {
    const sum = (name) => nights.reduce((total, night) => total + (night[name] ?? 0), 0);
    const note = $("#holes-note");
    const raws = nights.every((night) => night.n_raws !== null) ? pluralize(sum("n_raws"), "raw") : "raws were not checked";
    if (sum("n_missing")) note.dataset.state = "bad";
    setText(note, `${nights.length === 1 ? day(nights[0].day_obs) : `${nights.length} nights`}, ${nights[0]?.run ?? ""}: ${pluralize(sum("n_exposures"), "exposure")}, ${raws}, ${pluralize(sum("n_results"), "result")}, ${sum("n_missing")} missing${sum("n_excluded") ? `, ${sum("n_excluded")} excluded` : ""}`);
    const holes = nights.flatMap((night) => night.holes);
    redraw($("#holes"),
      el("thead", {}, el("tr", {}, ["Exposure", "Type", "Pipeline", "Missing", "Reason"].map((text) => el("th", { scope: "col" }, text)))),
      el("tbody", {}, holes.length ? holes.slice(0, MAX_LINES).map((hole) => el("tr", {},
        el("td", {}, makeExposureLink(hole.exposure_id)), el("td", {}, hole.image_type), el("td", {}, hole.pipeline),
        el("td", {}, `${Object.values(hole.reasons).flat().length} of ${hole.n_expected}`),
        el("td", { class: "wrap" }, Object.entries(hole.reasons).map(([why, names]) => el("div", { title: names.join(" ") }, el("b", {}, names.slice(0, 5).join(" ") + (names.length > 5 ? ` and ${names.length - 5} more` : "")), `: ${why}`))))) : el("tr", {}, el("td", { colspan: 5, class: "dim" }, sum("n_exposures") ? "Nothing is missing" : "There are no raws and no results")),
        holes.length > MAX_LINES ? el("tr", {}, el("td", { colspan: 5, class: "dim" }, `and ${holes.length - MAX_LINES} more`)) : null));
  }

  // -- compare ---------------------------------------------------------------------------------------

  compareUrl(page) {
    const percent = Number($("#compare-rel").value.trim() || "0.1");
    const query = new URLSearchParams({ before: $("#compare-before").value, rel: Number.isFinite(percent) ? String(percent / 100) : $("#compare-rel").value });
    if (page) query.set("page", "true");
    return `/api/campaigns/${encodeURIComponent($("#compare-after").value)}/compare?${query}`;
  }

  compare() {
    const page = this.compareUrl(true);
    return this.look("compare", this.compareUrl(false), PATIENCE_MS, (found) => this.showChanges(found, page));
  }

  showChanges(found, page) {
    const counts = Object.entries(found.counts).map(([kind, n]) => `${n} ${kind}`).join(", ");
    const note = $("#compare-note");
    const regraded = found.other_verdicts;
    if (!found.is_good || regraded.length) note.dataset.state = "bad";
    note.replaceChildren(`${found.before} and ${found.after}: ${found.n_verdicts ? `${regraded.length} of ${pluralize(found.n_verdicts, "grade")} changed; ` : ""}${pluralize(found.n_exposures, "exposure")}, ${pluralize(found.n_values, "value")}, ${found.is_good ? "all differences are within the tolerance" : counts} `, el("a", { href: page, target: "_blank", rel: "noopener" }, "with plots"));
    const more = (total) => (total > MAX_LINES ? el("tr", {}, el("td", { colspan: 3, class: "dim" }, `and ${total - MAX_LINES} more`)) : null);
    redraw($("#changed-grades"), ...(regraded.length ? [
      el("thead", {}, el("tr", {}, ["Exposure", found.before, found.after].map((title) => el("th", { scope: "col" }, title)))),
      el("tbody", {}, regraded.slice(0, MAX_LINES).map((one) => el("tr", {}, el("td", {}, makeExposureLink(one.exposure_id)), el("td", { class: "wrap" }, one.before), el("td", { class: "wrap" }, one.after))), more(regraded.length)),
    ] : []));
    const text = (value, key) => number(value, Math.max(quantityOf(key, this.camera).decimals, 3));
    redraw($("#changes"),
      el("thead", {}, el("tr", {}, ["Metric", found.before, found.after, "Change", "Outside tolerance", "Largest difference / tolerance"].map((title, at) => el("th", { scope: "col", class: at ? "num" : null }, title)))),
      el("tbody", {}, found.metrics.slice(0, MAX_LINES).map((one) => el("tr", {}, el("td", { title: one.metric }, el("span", { class: "state", "data-state": one.n_outside ? "partial" : "complete" }, quantityOf(one.metric, this.camera).title), el("div", { class: "dim mono" }, one.metric)),
        [text(one.median_before, one.metric), text(one.median_after, one.metric), text(one.median_change, one.metric), `${one.n_outside} of ${one.n}`, one.worst === null ? "no tolerance" : one.worst > 1000 ? "> 1000" : number(one.worst, 2)].map((cell) => el("td", { class: "num" }, cell)))),
        more(found.metrics.length), found.metrics.length ? null : el("tr", {}, el("td", { colspan: 6, class: "dim" }, "No metrics to compare"))));
    const findings = found.findings.slice(0, MAX_LINES);
    redraw($("#findings"), ...(findings.length ? [
      el("thead", {}, el("tr", {}, ["Finding", "Where", "Details"].map((title) => el("th", { scope: "col" }, title)))),
      el("tbody", {}, findings.map((one) => el("tr", {}, el("td", {}, one.kind), el("td", {}, one.where), el("td", { class: "wrap" }, one.message))), more(Object.values(found.counts).reduce((total, n) => total + n, 0))),
    ] : []));
  }
}
