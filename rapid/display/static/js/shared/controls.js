// The buttons and forms that change something. Each acts once for a double click, and shows a failure where it is.

import { el } from "./dom.js";
import { errorMessage } from "./find.js";
import { clearErrors, showError } from "./form_errors.js";

const MARGIN_PX = 4;

// The second click of a double click may land on another control, because the first has removed a row or closed a dialog.
addEventListener(
  "click",
  (event) => {
    const button = event.target instanceof Element ? event.target.closest("button") : null;
    if (event.detail < 2 || !button?.closest("[data-sends]")) return;
    event.preventDefault();
    event.stopImmediatePropagation();
  },
  { capture: true },
);

/**
 * Show a failure beside a button until the next click or Escape. It floats, because the button's row may be drawn again.
 * @param {DOMRect} anchor
 * @param {unknown} error
 */
function showFailureAt(anchor, error) {
  const note = el("p", { class: "error failure", role: "alert", popover: "auto" }, errorMessage(error));
  note.addEventListener("toggle", () => note.matches(":popover-open") || note.remove());
  document.body.append(note);
  note.showPopover();
  const { width, height } = note.getBoundingClientRect();
  const isBelow = anchor.bottom + height + MARGIN_PX < innerHeight;
  note.style.left = `${Math.max(MARGIN_PX, Math.min(anchor.left, innerWidth - width - MARGIN_PX))}px`;
  note.style.top = `${Math.max(0, isBelow ? anchor.bottom + MARGIN_PX : anchor.top - height - MARGIN_PX)}px`;
}

/**
 * Do a control's work, unless it is under way. The control keeps the focus meanwhile.
 * @param {HTMLElement} control
 * @param {() => unknown} work
 * @param {(error: unknown) => void} [onFailure] By default, the failure is shown beside the control.
 */
export async function operate(control, work, onFailure) {
  if (control.hasAttribute("aria-disabled")) return;
  const pressedAt = control.getBoundingClientRect();
  control.setAttribute("aria-disabled", "true");
  try {
    await work();
  } catch (error) {
    if (onFailure) onFailure(error);
    else showFailureAt(control.checkVisibility() ? control.getBoundingClientRect() : pressedAt, error);
  } finally {
    control.removeAttribute("aria-disabled");
  }
}

/**
 * @param {string} label
 * @param {() => unknown} work
 * @param {Record<string, unknown>} attributes
 * @returns {HTMLButtonElement}
 */
export function makeChangeButton(label, work, attributes = {}) {
  const onclick = () => operate(button, work);
  const button = el("button", { type: "button", "data-sends": true, onclick, ...attributes }, label);
  return button;
}

/**
 * Let a form send a change. If that fails, the form keeps its input, and shows the error at its field.
 * @param {HTMLFormElement} form
 * @param {(submitter: HTMLButtonElement) => unknown} work
 * @param {(error: unknown) => void} onFailure
 */
export function onSubmit(form, work, onFailure = (error) => showError(form, error)) {
  form.toggleAttribute("data-sends", true);
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    if (form.querySelector("button[aria-disabled]")) return;
    const button = /** @type {HTMLButtonElement} */ (
      event.submitter ?? form.querySelector("button:not([type=button])")
    );
    clearErrors(form);
    operate(button, () => work(button), onFailure);
  });
}
