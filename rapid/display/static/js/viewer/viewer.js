// The picture viewer of an exposure. It holds the view's state, which only `set` changes, and draws a frame from it.

import { $, el, fit, paintable, setText } from "../shared/dom.js";
import { mosaicOf, productUrl } from "../widgets/picture.js";
import { Blink } from "./blink.js";
import { Card } from "./card.js";
import { Comparison } from "./comparison.js";
import { Cursor } from "./cursor.js";
import { ExposureData } from "./exposuredata.js";
import { apply, layOut } from "./geometry.js";
import { Gestures } from "./gestures.js";
import { listenToKeys } from "./keys.js";
import { Layer, STORED_SCALE } from "./layer.js";
import { Levels } from "./levels.js";
import { Marks } from "./marks.js";
import { drawOverlays } from "./overlays.js";
import { inPlane, loadSegments, shownPixel, trimmedSpot, withOverscans } from "./overscans.js";
import { chooseTiles, drawTiles, scaleFor } from "./painter.js";
import { Preview } from "./preview.js";
import { Regions } from "./regions.js";
import { warmUpSmoothing } from "./smoothing.js";
import { statusOf } from "./status.js";
import { TileCache } from "./tilecache.js";
import { Toolbar } from "./toolbar.js";
import { shownMaskBits } from "./mask_planes.js";
import { orient, spotAt, Viewport } from "./viewport.js";
import { readState, writeState } from "./viewstate.js";

const SETTLE_MS = 90; // pause after a frame, until levels and address follow
const RELOAD_MS = 1500; // least time between two questions for new CCDs
const N_ATTEMPTS = 20;
const MESSAGE_MS = 6000;
const STAR_ZOOM = 4;
const MAX_MASKED_CCDS = 9; // stored bins have no mask, so each visible CCD needs its full image
const LOADING_SEGMENTS = "loading the overscans…";

export class Viewer {
  /** @param onPick is called with a detector whose details are wanted, onPoint with the one below the pointer. */
  constructor(box, camera, row, { onPick, onPoint }) {
    Object.assign(this, { box, camera, row, onPick, onPoint, id: row.exposure_id, panel: box.closest("section"), state: readState() });
    Object.assign(this, { products: {}, exposure: null, layer: null, placed: [], visible: [], viewport: null, outlined: null, opened: null, segments: null });
    this.preview = new Preview(box, camera);
    this.canvas = box.appendChild(el("canvas", { class: "pixels", tabindex: 0, role: "img", "aria-label": "Image of the exposure; press ? for its keyboard shortcuts" }));
    this.empty = box.appendChild(el("div", { class: "empty" }));
    this.message = box.appendChild(el("div", { class: "message", role: "status" }));
    this.paint = paintable(this.canvas, () => this.draw());
    this.cache = new TileCache(this.paint);
    this.card = new Card(this);
    this.cursor = new Cursor(this);
    this.marks = new Marks(this);
    this.blink = new Blink(this);
    this.comparison = new Comparison(this);
    this.regions = new Regions(this);
    this.levels = new Levels(this);
    this.toolbar = new Toolbar(this);
    this.gestures = new Gestures(this);
    this.ready = new Promise((resolve) => { this.onReady = resolve; });
    this.ready.then(() => window.requestIdleCallback?.(warmUpSmoothing));
    this.ready.then(() => this.openLinkedStar());
    listenToKeys(this);
    addEventListener("hashchange", ({ newURL }) => {
      const state = readState(newURL);
      const hasOtherStar = String(state.star) !== String(this.state.star);
      if (hasOtherStar) this.card.close();
      this.set(state);
      if (hasOtherStar) this.openLinkedStar();
    });
    this.toolbar.update();
    this.cursor.takeOver();
  }

  // ---- the exposure ----------------------------------------------------------------------------------

  /** Follow the processing of the exposure: each CCD shows as soon as it has a result. */
  show(products, row) {
    Object.assign(this, { products: products ?? {}, row, isStale: true });
    const key = this.products[mosaicOf(this.products)];
    Object.assign($("#mosaic-open"), { hidden: !key, href: key ? productUrl(key) : "#" });
    this.showPreview();
    this.loading ??= this.load();
  }

  async load() {
    for (let nFailed = 0; this.isStale && nFailed < N_ATTEMPTS;) {
      this.isStale = false;
      try {
        const exposure = await ExposureData.load(this.id, this.paint);
        if (JSON.stringify(exposure.picture) !== JSON.stringify(this.exposure?.picture)) this.exposure = exposure;
        this.arrange();
        this.showPreview();
        this.isStale ||= exposure.picture.is_searching;
      } catch (error) {
        nFailed += 1;
        this.isStale = true;
        setText($("#zoom-note"), `▲ The image could not be loaded: ${error.message}`);
      }
      await new Promise((resolve) => { setTimeout(resolve, RELOAD_MS * (1 + nFailed)); });
    }
    this.loading = null;
  }

  showPreview() {
    const { products, row, state, exposure, placed } = this;
    const hasNoPixels = exposure && !exposure.ccds.length;
    const fits = !this.hasDrawn && !state.view && !state.levels && state.sensors === "all";
    const key = products[hasNoPixels ? mosaicOf(products) : fits && { post_isr: "mosaic", calibrated: "mosaic_calibrated" }[state.correction]];
    this.preview.show(key && productUrl(key));
    this.empty.hidden = !hasNoPixels || Boolean(key);
    setText(this.empty, row.version ? "There is no image of this exposure" : "The image appears when the CCDs are processed");
    const nShown = placed.length ? row.n_finished : key && row.n_summarised;
    setText($("#mosaic-note"), nShown && nShown < row.n_expected ? `partial, ${nShown} of ${row.n_expected} CCDs` : "");
  }

  /** The chosen kind of sensors as they are shown; all, if the exposure has none of that kind. */
  chosenAmong(ccds) {
    const ofKind = ccds.filter((ccd) => ccd.purpose.toLowerCase() === this.state.sensors);
    const chosen = ofKind.length ? ofKind : ccds;
    return this.layer.correction === "untrimmed" ? withOverscans(chosen, this.segments) : chosen;
  }

  /** Whether the segments of all CCDs are known. Otherwise they are requested, and the CCDs are placed again. */
  hasSegments() {
    const { exposure } = this;
    if (exposure.ccds.every((ccd) => this.segments?.[ccd.physical_type])) return true;
    this.askingSegments ??= loadSegments(exposure).then((segments) => {
      Object.assign(this, { segments, askingSegments: null });
      this.arrange();
      this.showPreview();
    }, (error) => {
      this.askingSegments = null;
      this.tell(`No overscans: ${error.message}`);
      if (this.state.correction === "untrimmed") this.set({ correction: "raw" });
    });
    return false;
  }

  /** Place the CCDs. A correction that this exposure lacks stays in the state, for the next one. */
  arrange() {
    const { exposure, state, card } = this;
    if (state.correction === "untrimmed" && !this.hasSegments()) {
      setText($("#zoom-note"), LOADING_SEGMENTS);
      return;
    }
    const middle = this.keepsPlace && this.viewport && spotAt(this.visible, this.viewport.middle);
    const isLacking = { calibrated: !exposure.picture.has_calibrated, template: !exposure.picture.has_template }[state.correction];
    const layer = new Layer(exposure, isLacking ? "post_isr" : state.correction, this.cache);
    const isOther = layer.correction !== this.layer?.correction;
    const isResized = isOther && [layer, this.layer].some((one) => one?.correction === "untrimmed");
    this.layer = layer;
    const ccds = this.chosenAmong(exposure.ccds);
    this.isPacked = state.sensors === "wavefront" && ccds.every((ccd) => ccd.purpose === "WAVEFRONT");
    this.placed = layOut(ccds, this).map((one) => ({ ...one, layer }));
    this.orientation = orient(this.placed, state);
    if (isResized) card.close();
    if (isResized && middle && state.view) this.centreOn(middle);
    this.blink.follow(state);
    this.comparison.follow();
    this.toolbar.update();
    this.updateViewport();
    if (isOther) this.levels.automatic = null;
    if (isOther && card.isOpen) card.open(card.kind, { ...card.spot, layer });
    if (ccds.length) this.onReady();
    this.paint();
  }

  /** Overscans move all pixels; bring a spot of the picture before back to the middle. */
  centreOn(before) {
    const [found, spot] = [this.placed.find(({ ccd }) => ccd.id === before.ccd.id), trimmedSpot(before)];
    if (!found) return;
    const [x, y] = spot ? inPlane(found, spot.x, spot.y) : apply(found.matrix, (before.x * found.ccd.width) / before.ccd.width, (before.y * found.ccd.height) / before.ccd.height);
    this.state.view = [x, y, this.state.view[2]];
  }

  // ---- the view --------------------------------------------------------------------------------------

  /** Change settings of the view, and reset those that lose their meaning by it. */
  set(changes) {
    const isNew = (name) => name in changes && changes[name] !== this.state[name];
    if (isNew("sensors")) this.card.close();
    if (isNew("correction")) this.keepsPlace = !("view" in changes);
    if (isNew("curve") || isNew("smooth")) this.levels.automatic = null;
    this.state = { ...this.state, ...(isNew("correction") && { levels: null }), ...(isNew("sensors") && { view: null }), ...changes };
    const isDrag = Object.keys(changes).every((name) => name === "view" || name === "levels");
    if (!isDrag) writeState(this.state); // browsers limit how often an address may change
    if (!isDrag && this.exposure) this.arrange();
    if (!isDrag || "levels" in changes) {
      this.showPreview();
      this.levels.paint();
    }
    this.updateViewport();
    this.paint();
  }

  updateViewport() {
    // A window of another size shows the same field.
    const { view, window: before } = this.state;
    const size = [this.canvas.clientWidth, this.canvas.clientHeight];
    if (this.placed.length && size.every(Boolean)) {
      if (view && before && !this.viewport) this.state.view = [view[0], view[1], view[2] * Math.min(size[0] / before[0], size[1] / before[1])];
      this.state.window = view && size;
    }
    this.viewport = this.placed.length ? new Viewport(this.orientation, this.state.view, this.canvas.clientWidth, this.canvas.clientHeight) : null;
  }

  get look() {
    const { levels, curve, colours, smooth } = this.state;
    return { levels: levels ?? this.levels.automatic, curve: curve === "auto" ? (this.row.is_sky && !this.layer?.isRaw ? "asinh" : "linear") : curve, colours, maskBits: shownMaskBits(this.state, this.exposure?.picture.mask_planes ?? []), sigma: Number(smooth) };
  }

  /** The CCD in the centre of the view; undefined before there is one. */
  get centralCcd() {
    return (this.visible[0] ?? this.placed[0])?.ccd;
  }

  /** Open the card of the star in the page's address. */
  openLinkedStar() {
    const [detector, x, y] = this.state.star ?? [];
    const found = this.placed.find(({ ccd }) => ccd.id === detector);
    if (!found) return;
    const [u, v] = shownPixel(found.ccd, x, y);
    if (this.state.view) this.card.open("star", { ...found, x: u, y: v });
    else this.goTo(detector, { x, y });
  }

  /** The address of this view. */
  link() {
    writeState(this.state);
    return location.href;
  }

  zoom(factor, point) {
    this.isZooming = true;
    this.set({ view: this.viewport.zoomed(factor, point) });
  }

  /** Bring a detector into view, or one of its stars, {x, y}, with its card. */
  async goTo(detector, star = null) {
    await this.ready;
    const find = () => this.placed.find(({ ccd }) => ccd.id === detector);
    if (!find()) this.set({ sensors: "all" });
    if (!find()) {
      this.tell("This CCD has no image: its raw has not arrived, cannot be read, or was deleted.");
      return;
    }
    this.set({ view: star ? [...inPlane(find(), star.x, star.y), Math.max(this.viewport.zoom, STAR_ZOOM)] : this.viewport.showing(find()) });
    this.panel.scrollIntoView({ block: "nearest" });
    if (!star) return;
    const [x, y] = shownPixel(find().ccd, star.x, star.y);
    this.card.open("star", { ...find(), x, y });
  }

  /** Set the `outlined` detector, or the `opened` one, whose stars get rings. */
  highlight(detectors) {
    Object.assign(this, detectors);
    this.paint();
  }

  /** Show a sentence over the picture for a moment. */
  tell(text) {
    setText(this.message, text);
    clearTimeout(this.telling);
    this.telling = setTimeout(() => setText(this.message, ""), MESSAGE_MS);
  }

  // ---- a frame ---------------------------------------------------------------------------------------

  draw() {
    const { context } = fit(this.canvas);
    this.updateViewport();
    const { viewport, blink, cache, preview } = this;
    if (!viewport) return;
    this.visible = viewport.visible((blink.isOn && blink.place()) || this.placed);
    const needsMask = this.state.mask && this.visible.length <= MAX_MASKED_CCDS;
    const scale = Math.min(scaleFor(viewport.zoom), needsMask ? STORED_SCALE / 2 : Infinity);
    const { parts, standIns, missing, skipped } = chooseTiles(this.visible, scale, this.state.unprocessed);
    const missingBeside = this.comparison.draw(scale);
    cache.want(this.isZooming || this.askingSegments ? [] : [...missing, ...missingBeside]); // nothing for a picture that is only passed
    const best = parts.length ? parts : standIns;
    if (preview.isShown && !(best.length && (scale < STORED_SCALE || !(cache.nWaiting || this.isZooming)))) preview.follow(viewport, this.placed[0].ccd.pixel_mm);
    else if (best.length) this.drawPixels(context, [...standIns, ...parts], best);
    drawOverlays(context, this);
    this.regions.draw(context);
    this.card.follow(viewport);
    this.cursor.update();
    setText($("#zoom-note"), this.askingSegments ? LOADING_SEGMENTS : statusOf(this, scale, { missing, skipped }));
    this.box.setAttribute("aria-busy", "true");
    clearTimeout(this.settling);
    const wasLoading = this.isLoading; // What arrives during the pause still has to be drawn.
    this.settling = setTimeout(() => this.settle(best, wasLoading), SETTLE_MS);
  }

  get isLoading() {
    return this.cache.nWaiting > 0 || Boolean(this.askingSegments) || this.exposure?.nLoading > 0 || this.blink.isLoading;
  }

  /** @param best those of the tiles that the levels follow; at once if their scale, and with it the noise, has changed */
  drawPixels(context, tiles, best) {
    if (!this.levels.automatic || (best[0].scale !== this.levelledScale && !this.blink.isOn)) {
      this.levels.measure(best);
      this.levelledScale = best[0].scale;
    }
    if (this.look.levels) drawTiles(context, tiles, best[0].shown.layer === this.layer ? this.look : this.comparison.matchSky(best), this.viewport.zoom);
    this.hasDrawn = true;
    this.preview.show(null);
  }

  settle(tiles, wasLoading) {
    if (this.gestures.press?.isDrag && !this.isZooming) return;
    writeState(this.state);
    $("#zoom-note").title = $("#zoom-note").textContent;
    const hasNewLevels = !this.blink.isOn && this.levels.measure(tiles);
    if (hasNewLevels || this.isZooming) this.paint();
    else this.box.setAttribute("aria-busy", String(wasLoading || this.isLoading));
    this.isZooming = false;
  }
}
