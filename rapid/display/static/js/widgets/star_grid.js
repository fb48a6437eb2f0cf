// One star of each exposure of a night, all at the same scale. A star is loaded when it comes into view.

import { el, getJSON, setText } from "../shared/dom.js";
import { errorMessage, find } from "../shared/find.js";
import { markOf } from "../shared/format.js";
import { isImported } from "../shared/imported.js";
import { formatSize } from "../shared/sizes.js";
import { fwhmOf } from "./review.js";
import { drawStamp } from "./star_stamps.js";

/** @import { ExposureRow } from "../shared/types.js" */
/** @import { Review } from "./review.js" */

/** Transparency below which a card gives the number. */
const MIN_CLEAR = 0.9;
/** Brightness of the faintest star, so that its shape can still be seen. */
const MIN_BRIGHTNESS = 0.3;

/**
 * Dim a star by the light that it has lost. Its cutout is scaled to its peak, and would look perfect through cloud.
 * @param {HTMLElement} button
 * @param {ExposureRow} row
 */
function showTransparency(button, row) {
  const transparency = Math.min(row.checks.transparency?.value ?? 1, 1);
  button.style.setProperty("--light", String(Math.max(transparency, MIN_BRIGHTNESS)));
  button.dataset.light = transparency < MIN_CLEAR ? `${Math.round(100 * transparency)} % light` : "";
}

export class StarGrid {
  /** @type {Map<number, HTMLElement>} */ cards = new Map();
  /** @type {Set<Element>} The cards in view that still lack their star. */ waiting = new Set();
  /** @type {?number} The FWHM that sets the size of all cutouts. */ fwhm = null;
  isLoading = false;

  /**
   * @param {HTMLElement} box
   * @param {Review} review
   */
  constructor(box, review) {
    this.box = box;
    this.review = review;
    this.observer = new IntersectionObserver(
      (entries) => {
        for (const { target, isIntersecting } of entries) this.waiting[isIntersecting ? "add" : "delete"](target);
        this.load();
      },
      { root: box, rootMargin: "200px" },
    );
  }

  get nColumns() {
    return getComputedStyle(this.box).gridTemplateColumns.split(" ").length;
  }

  /** @param {{rejected: Set<number>}} limits What the limit on trial would reject. */
  paint({ rejected }) {
    if (this.box.hidden) return;
    const { rows, selected, cursor } = this.review;
    const sizes = rows.flatMap((row) => fwhmOf(row) ?? []).sort((a, b) => a - b);
    this.fwhm ??= sizes[Math.floor(0.8 * sizes.length)] ?? null;
    const cards = rows.map((row) => {
      const card = this.cards.get(row.exposure_id) ?? this.makeCard(row);
      const { word, reason } = row.headline;
      const [button, caption] = [find("button", card), find(".mark", card)];
      card.title = [row.name, word, reason].filter(Boolean).join("\n");
      card.dataset.mark = caption.dataset.mark = markOf(row.headline);
      card.setAttribute("aria-current", String(row.exposure_id === cursor));
      card.toggleAttribute("data-rejected", rejected.has(row.exposure_id));
      button.setAttribute("aria-pressed", String(selected.has(row.exposure_id)));
      button.setAttribute("aria-label", `Select ${row.short_name}, ${word}`);
      setText(caption, row.is_sky ? formatSize(fwhmOf(row)) : "");
      showTransparency(button, row);
      if (row.is_sky && !isImported(row) && String(row.version) !== (card.dataset.version ?? "0")) {
        card.dataset.version = String(row.version);
        this.observer.observe(card);
      }
      return card;
    });
    const { children } = this.box;
    if (cards.length !== children.length || cards.some((card, index) => card !== children[index])) {
      this.box.replaceChildren(...cards);
    }
  }

  /** @param {ExposureRow} row */
  makeCard(row) {
    const id = row.exposure_id;
    const onclick = (/** @type {MouseEvent} */ event) => {
      this.review.pick(id, event.shiftKey);
      this.box.focus({ preventScroll: true }); // Enter then opens the exposure, as it does in the table.
    };
    const card = el(
      "div",
      { class: "star-card", "data-id": id },
      el(
        "button",
        { type: "button", tabindex: -1, onclick },
        isImported(row) ? "no pixels" : row.is_sky ? "…" : row.image_type,
      ),
      el("a", { href: `/exposure/${id}`, tabindex: -1 }, row.short_name),
      el("span", { class: "mark" }),
    );
    this.cards.set(id, card);
    return card;
  }

  /** Load one star at a time, because each costs the server a whole image. */
  async load() {
    if (this.isLoading) return;
    this.isLoading = true;
    for (const card of this.waiting) {
      this.waiting.delete(card);
      this.observer.unobserve(card);
      const query = `count=1${this.fwhm ? `&fwhm_arcsec=${this.fwhm}` : ""}`;
      const url = `/api/exposures/${card.getAttribute("data-id")}/evidence/stamps?${query}`;
      const { stamps, problems } = await getJSON(url, { timeoutMs: 120_000 }).catch((error) => {
        card.removeAttribute("data-version"); // It is tried again when the grid is next painted.
        return { stamps: [], problems: [errorMessage(error)] };
      });
      const button = find("button", card);
      button.replaceChildren(stamps.length ? drawStamp(stamps[0].pixels) : problems.length ? "no image" : "no star");
      if (problems.length) button.title = problems[0];
    }
    this.isLoading = false;
  }
}
