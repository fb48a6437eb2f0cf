// The panel that shows the evidence for the main cause of a verdict. Its buttons choose another view.

import { el, getJSON } from "../shared/dom.js";
import { errorMessage, find } from "../shared/find.js";
import { isImported } from "../shared/imported.js";
import { toDelivered } from "../shared/limit_scale.js";
import { formatSizeLimit } from "../shared/sizes.js";
import { makeComponentMap } from "./component_map.js";
import { makeFieldMap } from "./field_map.js";
import { mosaicOf, productUrl } from "./picture.js";
import { makeStarStamps } from "./star_stamps.js";
import { checkedValue, limitOf } from "./verdict.js";
import { makeActions } from "./verdict_actions.js";

/** @import { Camera, Evidence, ExposureRow } from "../shared/types.js" */
/** @typedef {{row: ExposureRow, products: Record<string, string>}} Exposure */

/** @param {ExposureRow} row */
const hasStars = (row) => row.is_sky && !row.is_spectrum && !isImported(row);

/** @param {string} text */
const placeholder = (text) => el("p", { class: "placeholder" }, text);

/**
 * @param {Evidence} evidence
 * @param {ExposureRow} row
 */
function makeCheckTable({ checks, graded_causes: causes }, row) {
  if (!checks.length && !causes.length) return [placeholder("No limits apply to this exposure.")];
  const lines = checks.map((check) => {
    // The tiles have the FWHM as it was measured, and the goals. Conversions to the zenith are under Details.
    const isFwhm = check.requirement === "image_quality" && check.value !== null;
    const shown = isFwhm ? { ...check, title: "FWHM", value: toDelivered(Number(check.value), row) } : check;
    const limit = isFwhm ? `at most ${formatSizeLimit(toDelivered(check.limit, row))}` : limitOf(check);
    return el(
      "tr",
      { title: check.source },
      el("th", { scope: "row" }, el("span", { class: "mark", "data-mark": check.judgement }, shown.title)),
      el("td", { class: "num" }, checkedValue(shown), el("small", {}, limit)),
    );
  });
  const faults = causes.map(({ text, grade }) =>
    el("tr", {}, el("th", { scope: "row", colspan: 2 }, el("span", { class: "mark", "data-mark": grade }, text))),
  );
  return [el("div", { class: "scroll", tabindex: 0 }, el("table", { class: "checks" }, faults, lines))];
}

/** Fills a box with the result of the latest request only, whatever the order of the responses. */
class LatestContent {
  nRequests = 0;

  /** @param {HTMLElement} box */
  constructor(box) {
    this.box = box;
  }

  /** Remove content that would contradict the page while the next is loaded. */
  clear() {
    this.box.replaceChildren(placeholder("Loading…"));
  }

  /** @param {() => HTMLElement[] | Promise<HTMLElement[]>} make */
  async fill(make) {
    const request = ++this.nRequests;
    this.box.setAttribute("aria-busy", "true");
    // An earlier picture stays until the new one is there, but an earlier message would be wrong.
    this.box.querySelector(":scope > .placeholder")?.replaceWith(placeholder("Loading…"));
    const content = await Promise.resolve(make()).catch((error) => [placeholder(errorMessage(error))]);
    if (request !== this.nRequests) return;
    this.box.replaceChildren(...content);
    this.box.setAttribute("aria-busy", "false");
  }
}

export class EvidencePanel {
  /** @type {?Exposure} */ exposure = null;
  /** @type {?Evidence} */ evidence = null;
  /** @type {?string} The view that the user has chosen; it lasts until the cause changes. */ chosen = null;
  lastKind = "";
  shownKind = "";
  key = "";
  actionsKey = "";

  /** @param {Camera} camera */
  constructor(camera) {
    this.camera = camera;
    this.actions = find("#verdict-actions");
    this.content = new LatestContent(find("#evidence-view"));
    this.buttons = [...find("#evidence-kinds").querySelectorAll("button")];
    for (const button of this.buttons) {
      button.addEventListener("click", () => {
        this.chosen = button.value;
        this.showView();
      });
    }
  }

  /** Show the buttons, unless the same ones are there: one may have the focus, or tell an outcome. */
  showActions() {
    const { evidence, exposure } = this;
    if (!evidence || !exposure) return;
    const key = JSON.stringify([
      exposure.row.current.is_outdated,
      exposure.row.current.actions.map(({ state }) => state),
    ]);
    if (key !== this.actionsKey) this.actions.replaceChildren(...makeActions(evidence, exposure.row));
    this.actionsKey = key;
  }

  /** @param {?Exposure} exposure */
  async show(exposure) {
    const row = exposure?.row;
    // Hindsight changes a verdict without a new version.
    const key = JSON.stringify([row?.exposure_id, row?.version, row?.headline.word, row?.checks]);
    if (key === this.key) {
      this.exposure = exposure && { ...exposure };
      this.showActions();
      return;
    }
    if (row?.headline.mark !== this.exposure?.row.headline.mark) this.content.clear();
    Object.assign(this, { key, exposure: exposure && { ...exposure }, evidence: null, actionsKey: "" });
    this.actions.replaceChildren();
    if (!row?.version) {
      const text = row ? "Waiting for the verdict." : "No exposure yet.";
      this.content.fill(() => [placeholder(text)]);
      return;
    }
    await this.content.fill(async () => {
      /** @type {Evidence} */
      const evidence = await getJSON(`/api/exposures/${row.exposure_id}/evidence`);
      if (key !== this.key) return [];
      if (evidence.kind !== this.lastKind) this.chosen = null;
      Object.assign(this, { evidence, lastKind: evidence.kind });
      this.showActions();
      return this.makeView();
    });
  }

  showView() {
    if (this.evidence) this.content.fill(() => this.makeView());
  }

  async makeView() {
    const { evidence, exposure } = this;
    if (!evidence || !exposure) return [];
    const { row } = exposure;
    const isAvailable = (/** @type {string} */ kind) =>
      kind === "checks" || (kind === "components" ? evidence.components.length > 0 : hasStars(row));
    // The tiles already have the numbers of a good exposure. The stars of a single CCD cost no further image.
    const isGood = row.headline.mark === "good" && typeof row.metrics.psf_fwhm_arcsec_median === "number";
    const usual = evidence.kind === "checks" && isGood && this.camera.detectors.length === 1 ? "fwhm" : evidence.kind;
    let kind = [this.chosen, usual].find((name) => name && isAvailable(name)) ?? "checks";

    // A map that nobody has asked for appears only if it has a pattern.
    const request = this.content.nRequests;
    let map = null;
    if (kind === "transparency" || kind === "fwhm") map = await makeFieldMap(row, kind, { needsPattern: !this.chosen });
    if (request !== this.content.nRequests) return [];
    if (map?.length === 0) kind = "stars";

    if (kind !== this.shownKind) this.content.clear();
    this.shownKind = kind;
    for (const button of this.buttons) {
      button.hidden = !isAvailable(button.value);
      button.setAttribute("aria-pressed", String(button.value === kind));
    }
    if (kind === "stars") return makeStarStamps(exposure.row.exposure_id);
    if (map) return map;
    if (kind === "checks") return makeCheckTable(evidence, row);
    const mosaic = mosaicOf(exposure.products);
    return makeComponentMap(evidence, this.camera, mosaic ? productUrl(exposure.products[mosaic]) : null);
  }
}
