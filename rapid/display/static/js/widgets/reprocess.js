// Process an exposure again with a request, and show its progress.

import { onSubmit } from "../shared/controls.js";
import { change } from "../shared/access.js";
import { el, setText } from "../shared/dom.js";

export function startReprocess(button, panel, { id, pipeline, names, opened }) {
  const note = el("p", { role: "status" });
  const what = el("span", {});
  const reuse = el("input", { type: "checkbox" });
  const label = el("input", { type: "text", maxlength: 200, placeholder: "reason, shown in the list of requests", "aria-label": "Reason" });
  const go = el("button", { type: "submit", id: "reprocess-go" }, "Reprocess");
  const form = el("form", { class: "inline" }, what, label, el("label", {}, reuse, " reuse existing results"), go, el("button", { type: "button", onclick: () => { panel.hidden = true; } }, "Cancel"));
  panel.append(el("header", {}, el("h2", {}, "Reprocess")), form, note);

  button.addEventListener("click", () => {
    panel.hidden = !panel.hidden;
    const one = opened();
    setText(what, one === null ? `all CCDs, ${pipeline()}` : `only ${names(one)}, ${pipeline()}`);
    if (!panel.hidden) label.focus();
  });
  form.append(el("p", { class: "error", role: "alert", hidden: true }));
  onSubmit(form, async () => {
    setText(note, "");
    const one = opened();
    const body = {
      select: { exposures: [id] }, pipeline: pipeline(), reuse: reuse.checked,
      ...(one === null ? {} : { detectors: names(one) }), ...(label.value.trim() ? { label: label.value.trim() } : {}),
    };
    const { request } = await change("POST", "/api/requests", body);
    note.replaceChildren("Accepted: ", el("a", { href: `/requests?id=${encodeURIComponent(request.request_id)}` }, `request ${request.request_id}`),
      ". Its results are kept beside the night's own.");
  });
}
