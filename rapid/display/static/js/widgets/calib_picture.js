// The image of a calibration exposure or of a master calib, for a camera with one CCD.

import { el } from "../shared/dom.js";

/**
 * @param {HTMLElement} panel
 * @param {{exposure_id: number, pipeline: string, is_master: boolean}} subject
 * @param {number} detector
 * @param {string} title
 */
export function showCalibPicture(panel, { exposure_id: id, pipeline, is_master: isMaster }, detector, title) {
  const file = isMaster ? `master.jpg?pipeline=${encodeURIComponent(pipeline)}` : "preview.jpg";
  const src = `/api/exposures/${id}/detectors/${detector}/${file}`;
  panel.hidden = false;
  if (panel.dataset.source === src) return;
  panel.dataset.source = src;
  const note = el("p", { class: "empty" }, "Loading the image…");
  const image = el("img", { src, alt: title, hidden: true });
  image.addEventListener("load", () => {
    image.hidden = false;
    note.remove();
  });
  image.addEventListener("error", () => {
    note.textContent = "There is no image of this calibration.";
  });
  const link = isMaster ? null : el("a", { class: "button push", href: `/exposure/${id}` }, "Viewer ⤢");
  panel.replaceChildren(el("header", {}, el("h2", {}, title), link), el("div", { class: "fill" }, image, note));
}
