// The night's movie of mosaics, with the number of the shown exposure.

import { $, below, el, getJSON, setText } from "../shared/dom.js";
import { nameOf } from "../shared/exposure_names.js";
import { day } from "../shared/format.js";
import { loadPanel } from "../shared/panel_loader.js";

export class MoviePlayer {
  constructor(panel, button, dayObs) {
    Object.assign(this, { panel, button, dayObs, movie: null });
    this.video = el("video", { controls: true, loop: true, playsinline: true, preload: "metadata", "aria-label": `Mosaics of ${day(dayObs)}` });
    this.link = el("a", { href: "#" });
    this.note = el("span", { class: "dim" });
    const step = (by) => () => this.step(by);
    panel.append(el("header", {}, el("h2", {}, "The night's movie"), this.link, this.note,
      el("button", { class: "push", onclick: step(-1), "aria-label": "Previous frame" }, "◂"), el("button", { onclick: step(1), "aria-label": "Next frame" }, "▸"),
      el("a", { download: true, class: "download" }, "MP4"), el("button", { onclick: () => this.close(), "aria-label": "Close" }, "✕")), this.video);
    for (const kind of ["timeupdate", "seeked", "loadedmetadata"]) this.video.addEventListener(kind, () => this.caption());
    const eachFrame = (_, { mediaTime }) => {
      this.caption(mediaTime);
      this.video.requestVideoFrameCallback(eachFrame);
    };
    this.video.requestVideoFrameCallback?.(eachFrame);
    this.video.addEventListener("error", () => this.video.getAttribute("src") && setText(this.note, "this browser cannot play the movie; download it instead"));
    button.addEventListener("click", () => (panel.hidden ? this.open() : this.close()));
    this.look = loadPanel("the movie", () => this.find()).now;
  }

  /** Check for a movie or a newer one. */
  async find() {
    if (this.panel.hidden) return; // asking for the movie has it made
    try {
      this.movie = await getJSON(`/api/nights/${this.dayObs}/movie`);
    } catch (error) {
      if (error.isTemporary) throw error;
      this.movie = null; // none yet; an event will announce it
    }
    if (!this.movie) setText(this.note, "this night has no movie");
    else if (!this.panel.hidden && this.video.paused) this.load();
    if (this.movie && this.isOpening) this.video.play().catch(() => {}); // a browser may want a click on the picture first
    this.isOpening = false;
  }

  load() {
    const { exposures } = this.movie;
    const url = below(this.movie.url);
    // The address is the same but the contents changed: add the number of frames, so that the browser loads it again.
    const address = `${url}?frames=${exposures.length}`;
    if (this.video.getAttribute("src") !== address) this.video.src = address;
    $(".download", this.panel).href = url;
    this.caption();
  }

  open() {
    this.panel.hidden = false;
    this.isOpening = true;
    setText(this.note, "making the movie…");
    this.look();
  }

  close() {
    this.video.pause();
    this.isOpening = false;
    this.panel.hidden = true;
  }

  step(by) {
    if (!this.movie) return;
    this.video.pause();
    const rate = this.movie.frames_per_s;
    const at = Math.floor(this.video.currentTime * rate + 1e-6) + by;
    this.video.currentTime = (Math.min(Math.max(at, 0), this.movie.exposures.length - 1) + 0.5) / rate;
  }

  caption(time = this.video.currentTime) {
    if (!this.movie) return;
    const { exposures, frames_per_s: rate } = this.movie;
    const at = Math.min(Math.floor(time * rate + 1e-3), exposures.length - 1);
    const id = exposures[at];
    setText(this.link, nameOf(id));
    this.link.href = below(`/exposure/${id}`);
    setText(this.note, `frame ${at + 1} of ${exposures.length}`);
  }
}
