// The button that acknowledges an ordered move. The alert bar has its own for a move that an alert orders.

import { change } from "../shared/access.js";
import { operate } from "../shared/controls.js";
import { find } from "../shared/find.js";

/** @param {?number} exposureId The exposure whose move is open; null hides the button. */
export function offerAcknowledgement(exposureId) {
  const button = find("#acknowledge-move");
  button.hidden = exposureId === null;
  button.toggleAttribute("data-sends", true);
  button.onclick = () => operate(button, () => change("POST", `/api/exposures/${exposureId}/acknowledged`));
}
