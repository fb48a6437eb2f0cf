// The line on Now that says what changed in the last hour.

import { el, getJSON } from "../shared/dom.js";
import { errorMessage } from "../shared/find.js";
import { loadPanel } from "../shared/panel_loader.js";

/**
 * Return a function that updates the line. A burst of calls makes one request.
 * @param {HTMLElement} line
 * @param {() => ?number} getDayObs
 */
export function mountLastHour(line, getDayObs) {
  /** @param {string} text */
  const show = (text) => {
    line.replaceChildren(...(text ? [el("b", {}, "Last hour"), `, ${text}`] : []));
    line.title = line.textContent ?? "";
  };
  const load = async () => {
    const dayObs = getDayObs();
    const hour = dayObs ? await getJSON(`/api/nights/${dayObs}/last-hour`) : null;
    show(hour?.text ?? "");
  };
  return loadPanel("the last hour", load, {
    onError: (/** @type {unknown} */ error = null) => show(`not known: ${errorMessage(error)}`),
  });
}
