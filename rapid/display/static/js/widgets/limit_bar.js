// Try a limit, accept a suggested one, or remove one. The server says what a limit would reject.

import { change } from "../shared/access.js";
import { el, getJSON, setText } from "../shared/dom.js";
import { errorMessage, find } from "../shared/find.js";
import { gently } from "../shared/live.js";
import { namePerson } from "../shared/people.js";
import { isPercent } from "../shared/percent.js";
import { sizeUnit } from "../shared/sizes.js";
import { pluralize } from "../shared/titles.js";

/** @typedef {{requirement: string, limit: number}} Limit */
/** @typedef {Limit & {n_checked: number, rejected: number[], n_kept: number}} Trial */

/** @param {string} requirement */
const scaleOf = (requirement) => (isPercent({ requirement }) ? 100 : 1);
/** @param {Limit} limit */
const shownLimit = ({ requirement, limit }) => String(Number((scaleOf(requirement) * limit).toPrecision(6)));
/** @param {string} requirement */
const unitOf = (requirement) =>
  ({ image_quality: sizeUnit(), transparency: "%", sky: "× dark sky" })[requirement] ?? "";

/** @param {Trial} trial */
function describeEffect({ rejected, n_checked: nChecked, n_kept: nKept }) {
  const kept = nKept ? `; your grade keeps ${nKept} more` : "";
  return `would reject ${rejected.length} of ${pluralize(nChecked, "exposure")}${kept}`;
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
    this.count = gently(
      () => this.countRejects(),
      (error = null) => setText(this.effect, errorMessage(error)),
    );
    this.reload = gently(
      () => this.load(),
      (error = null) => setText(this.notes, `The limits could not be read: ${errorMessage(error)}`),
    );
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
    this.form.addEventListener("submit", (event) => {
      event.preventDefault();
      if (this.trial) this.send("POST", this.url, this.trial);
    });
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
   * @param {string} method
   * @param {string} url
   * @param {Limit} [limit]
   */
  async send(method, url, limit) {
    try {
      await change(method, url, limit && { requirement: limit.requirement, limit: limit.limit });
      this.try(null);
      this.reload.now();
    } catch (error) {
      this.notes.append(el("p", { class: "error", role: "alert" }, errorMessage(error)));
    }
  }

  /** @param {Limit} limit */
  describe(limit) {
    const title = find(`[value=${limit.requirement}]`, this.quantity).textContent;
    return `${title} ${shownLimit(limit)} ${unitOf(limit.requirement)}`.trim().replace(" ″", "″");
  }

  async load() {
    /** @type {{accepted: {id: number, requirement: string, value: number, author: string}[], suggestion: ?Trial}} */
    const { accepted, suggestion } = await getJSON(this.url, { timeoutMs: 120_000 });
    /** @type {(label: string, onclick: () => void) => HTMLElement} */
    const button = (label, onclick) => el("button", { type: "button", onclick }, label);
    const lines = accepted.map(({ id, requirement, value: limit, author }) =>
      el(
        "p",
        {},
        `Limit of ${namePerson(author)}: ${this.describe({ requirement, limit })}`,
        button("Remove", () => this.send("DELETE", `${this.url}/${id}`)),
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
    this.notes.replaceChildren(...lines);
    if (this.trial) this.count.now();
  }
}
