// The state of the night in the header of every page, with the button that pauses, ends or resumes it.

import { change } from "../shared/access.js";
import { formatTime } from "../shared/alerts.js";
import { el, getJSON } from "../shared/dom.js";
import { namePerson } from "../shared/people.js";
import { announceChange } from "../shared/revision.js";
import { askForChange } from "./change_dialog.js";

/** @import { NightState } from "../shared/alerts.js" */

export const STATE_NAMES = { observing: "Observing", paused: "Night paused", ended: "Night ended" };
const ACTIONS = { paused: "Pause night", ended: "End night", observing: "Resume" };

/** @param {NightState} night */
export function describeNightState({ reason, by, at }) {
  return [at && `Since ${formatTime(at)} UTC${by ? `, set by ${namePerson(by)}` : ""}.`, reason]
    .filter(Boolean)
    .join(" ");
}

/** @param {NightState} night */
function askForState(night) {
  const reason = el("input", {
    id: "night-reason",
    name: "reason",
    maxlength: 500,
    placeholder: "For example: high humidity",
  });
  /** @param {string} state */
  const send = (state) => change("PUT", "/api/night-state", { state, reason: reason.value }).then(announceChange);
  const others = Object.entries(ACTIONS).filter(([state]) => state !== night.state);
  askForChange({
    title: night.state === "observing" ? "Pause or end the night" : STATE_NAMES[night.state],
    note: `${night.state === "observing" ? "" : describeNightState(night)} While the night is paused or ended, missing images raise no alert. The next on-sky exposure resumes it.`,
    fields: [["Reason (optional)", reason]],
    actions: others.map(([state, label]) => [label, () => send(state)]),
  });
}

/** @param {NightState} night */
export function makeNightButton(night) {
  const label = night.state === "observing" ? "Pause / End night" : `${STATE_NAMES[night.state]} · Resume…`;
  const attributes = { type: "button", "data-night": night.state, title: describeNightState(night) || null };
  return el("button", { ...attributes, onclick: () => askForState(night) }, label);
}

let shown = "";

/** Load the state, show it in the header, and put it into `document.body.dataset.nightState` for other widgets. */
export async function showNightState() {
  /** @type {NightState} */
  const night = await getJSON("/api/night-state");
  if (JSON.stringify(night) === shown) return;
  shown = JSON.stringify(night);
  document.body.dataset.nightState = night.state;
  document.querySelector("#night-state")?.replaceChildren(makeNightButton(night));
}
