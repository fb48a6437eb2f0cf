// Try a limit, accept a suggested one, or remove one. The server says what a limit would reject.

import { change } from "../shared/access.js";
import { makeChangeButton, onSubmit } from "../shared/controls.js";
import { el, getJSON, setText } from "../shared/dom.js";
import { errorMessage, find } from "../shared/find.js";
import { day } from "../shared/format.js";
import { loadPanel, ON_DEMAND } from "../shared/panel_loader.js";
import { namePerson } from "../shared/people.js";
import { isPercent } from "../shared/percent.js";
import { redraw } from "../shared/redraw.js";
import { sizeUnit } from "../shared/sizes.js";
import { pluralize } from "../shared/titles.js";
import { askForChange } from "./change_dialog.js";

/** @typedef {{requirement: string, limit: number}} Limit */
/** @typedef {Limit & {n_judged: number, rejected: number[], n_kept: number, changes: Change[], n_bad: number[]}} Trial */
/** @typedef {{before: string, after: string}} Change */

/** @param {string} requirement */
const scaleOf = (requirement) => (isPercent({ requirement }) ? 100 : 1);
/** @param {Limit} limit */
const shownLimit = ({ requirement, limit }) => String(Number((scaleOf(requirement) * limit).toPrecision(6)));
/** @param {string} requirement */
const unitOf = (requirement) =>
  ({ image_quality: sizeUnit(), transparency: "%", sky: "× dark sky" })[requirement] ?? "";

/** @param {Trial} trial */
function describeEffect({ changes, n_bad: [nBadBefore, nBadAfter], n_judged: nJudged, n_kept: nKept }) {
  const counts = ["bad", "usable", "good"].flatMap((grade) => {
    const count = changes.filter(({ after }) => after === grade).length;
    return count ? [`${count} ${grade[0].toUpperCase()}${grade.slice(1)}`] : [];
  });
  const kept = nKept ? `; your grade keeps ${nKept} beyond it` : "";
  const total = `${nBadAfter} of ${pluralize(nJudged, "exposure")} would be Bad, ${nBadBefore} now`;
  return `would ${counts.length ? `make ${counts.join(" and ")}` : "change no grade"}: ${total}${kept}`;
}

export class LimitBar {
  /** @type {?Limit} The limit on trial. */ trial = null;
  /** @type {Set<number>} The exposures that it would reject. */ rejected = new Set();
  /** The suggestion that the user has declined, as text. */ declined = "";

  /**
   * @param {number} dayObs
   * @param {{findLimit: (requirement: string) => number, onTrial: () => void}} page
   */
  constructor(dayObs, { findLimit, onTrial }) {
    this.url = `/api/nights/${dayObs}/limits`;
    this.onTrial = onTrial;
    this.form = find("#limit-trial");
    this.notes = find("#limit-notes");
    this.quantity = /** @type {HTMLSelectElement} */ (find("select", this.form));
    this.input = /** @type {HTMLInputElement} */ (find("input", this.form));
    this.apply = /** @type {HTMLButtonElement} */ (find(".primary", this.form));
    this.effect = find("output", this.form);
    this.count = loadPanel("the effect of the limit", () => this.countRejects(), {
      ...ON_DEMAND,
      onError: (error = null) => setText(this.effect, errorMessage(error)),
    });
    this.reload = loadPanel("the limits", () => this.load(), {
      onError: (error = null) => setText(this.notes, `The limits could not be read: ${errorMessage(error)}`),
    });
    const start = () => this.try({ requirement: this.quantity.value, limit: findLimit(this.quantity.value) });
    find("#limit-open").addEventListener("click", start);
    this.quantity.addEventListener("change", start);
    this.input.addEventListener("input", () => {
      const requirement = this.quantity.value;
      this.try({ requirement, limit: this.input.valueAsNumber / scaleOf(requirement) }, { isTyped: true });
    });
    this.form.addEventListener("reset", (event) => {
      event.preventDefault();
      this.try(null);
    });
    onSubmit(/** @type {HTMLFormElement} */ (this.form), () => this.trial && this.send("POST", this.url, this.trial));
  }

  /** @param {?Limit} trial Null ends the trial. */
  try(trial, { isTyped = false } = {}) {
    this.trial = trial;
    this.form.hidden = !trial;
    this.apply.disabled = true; // until the count is that of this limit
    if (trial) {
      this.quantity.value = trial.requirement;
      if (!isTyped) this.input.value = shownLimit(trial);
      setText(find("span", this.form), unitOf(trial.requirement));
      this.count.now();
    } else this.rejected = new Set();
    this.onTrial();
  }

  async countRejects() {
    while (this.trial) {
      const asked = this.trial;
      if (!(asked.limit > 0) || (scaleOf(asked.requirement) > 1 && asked.limit > 1)) {
        return setText(this.effect, `Give a number above 0${scaleOf(asked.requirement) > 1 ? ", up to 100" : ""}.`);
      }
      /** @type {Trial} */
      const trial = await getJSON(`${this.url}/trial?requirement=${asked.requirement}&limit=${asked.limit}`, {
        timeoutMs: 120_000,
      });
      if (!this.trial) return;
      this.rejected = new Set(trial.rejected);
      setText(this.effect, describeEffect(trial));
      this.onTrial();
      this.apply.disabled = asked !== this.trial;
      if (asked === this.trial) return;
    }
  }

  /**
   * Set or remove a limit. Ask first if that changes other nights.
   * @param {string} method
   * @param {string} url
   * @param {Limit} [limit]
   */
  async send(method, url, limit) {
    const body = limit && { requirement: limit.requirement, limit: limit.limit };
    const query = body ? `?requirement=${body.requirement}&limit=${body.limit}` : "";
    const { other_nights: note } = await getJSON(`${url}/reach${query}`, { timeoutMs: 120_000 });
    const apply = async () => {
      await change(method, url, body);
      this.try(null);
      this.reload.now();
    };
    const verb = limit ? "Apply" : "Remove";
    if (note) askForChange({ title: `${verb} this limit?`, note, fields: [], actions: [[verb, apply]] });
    else await apply();
  }

  /** @param {Limit} limit */
  describe(limit) {
    const title = find(`[value=${limit.requirement}]`, this.quantity).textContent;
    return `${title} ${shownLimit(limit)} ${unitOf(limit.requirement)}`.trim().replace(" ″", "″");
  }

  async load() {
    /** @type {{accepted: {id: number, requirement: string, value: number, author: string, day_obs: number}[], suggestion: ?Trial}} */
    const { accepted, suggestion } = await getJSON(this.url, { timeoutMs: 120_000 });
    /** @type {(label: string, onclick: () => void) => HTMLElement} */
    const button = (label, onclick) => el("button", { type: "button", onclick }, label);
    const lines = accepted.map(({ id, requirement, value: limit, author, day_obs: dayObs }) =>
      el(
        "p",
        {},
        `Limit of ${namePerson(author)}: ${this.describe({ requirement, limit })}, since ${day(dayObs)}`,
        makeChangeButton("Remove", () => this.send("DELETE", `${this.url}/${id}`), { "data-id": id }),
      ),
    );
    if (suggestion && this.describe(suggestion) !== this.declined) {
      const decline = () => {
        this.declined = this.describe(suggestion);
        this.reload.now();
      };
      const text = `A limit explains your grades: ${this.describe(suggestion)} ${describeEffect(suggestion)}.`;
      const review = button("Try it…", () => this.try(suggestion));
      lines.push(el("p", { id: "limit-suggestion" }, text, review, button("No, thanks", decline)));
    }
    redraw(this.notes, ...lines);
    if (this.trial) this.count.now();
  }
}
