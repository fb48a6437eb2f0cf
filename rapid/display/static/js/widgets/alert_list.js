// Alerts as a list of cards, and the buttons that acknowledge and silence one.

import { change } from "../shared/access.js";
import { describeResponse, formatPeriod, nameProblem, nameState } from "../shared/alerts.js";
import { makeChangeButton } from "../shared/controls.js";
import { el, getJSON } from "../shared/dom.js";
import { redraw } from "../shared/redraw.js";
import { announceChange } from "../shared/revision.js";
import { askForChange } from "./change_dialog.js";

/** @import { Alert } from "../shared/alerts.js" */

const DURATIONS_S = { "30 minutes": 1800, "2 hours": 7200, "12 hours": 43_200, "1 day": 86_400, "1 week": 604_800 };

/**
 * Return a button that changes an alert or a silence.
 * @param {string} label
 * @param {string} method
 * @param {string} path
 */
export const makeAlertChangeButton = (label, method, path) =>
  makeChangeButton(label, () => change(method, path).then(announceChange), { "data-key": `${method} ${path}` });

/** @param {Alert} alert */
function askToSilence({ id, trouble }) {
  const options = Object.entries(DURATIONS_S).map(([label, value]) => el("option", { value }, label));
  const duration = el("select", { id: "silence-duration" }, options);
  const reason = el("input", { id: "silence-reason", name: "reason", maxlength: 500, required: true });
  const send = () =>
    change("POST", `/api/alerts/${id}/silence`, { duration_s: Number(duration.value), reason: reason.value });
  askForChange({
    title: `Silence: ${nameProblem(trouble)}`,
    note: "Nobody is notified of this problem until the silence ends. Your name and the reason are recorded.",
    fields: [
      ["Duration", duration],
      ["Reason", reason],
    ],
    actions: [["Silence", () => send().then(announceChange)]],
  });
}

/**
 * Return the buttons that an alert still needs.
 * @param {Alert} alert
 */
export function makeAlertButtons(alert) {
  if (alert.over_at || alert.trouble.severity === "none") return "";
  return el(
    "span",
    { class: "alert-buttons" },
    alert.seen_by && !alert.trouble.action
      ? ""
      : makeAlertChangeButton("Acknowledge", "POST", `/api/alerts/${alert.id}/acknowledge`),
    alert.silence ? "" : el("button", { type: "button", onclick: () => askToSilence(alert) }, "Silence…"),
  );
}

/** @param {Alert} alert */
function makeCard(alert) {
  const { trouble } = alert;
  const facts = [
    formatPeriod(alert),
    trouble.exposures.length > 1 && `${trouble.exposures.length} exposures`,
    describeResponse(alert),
  ];
  return el(
    "li",
    { "data-id": alert.id, "data-severity": trouble.severity, "data-resolved": Boolean(alert.over_at) },
    el("b", { class: "alert-state" }, nameState(alert)),
    el(
      "div",
      { class: "text" },
      el("a", { href: `/alerts/${alert.id}` }, nameProblem(trouble)),
      el("p", {}, trouble.text),
      el("p", { class: "dim" }, facts.filter(Boolean).join(" · ")),
    ),
    makeAlertButtons(alert),
  );
}

/** @param {Alert[]} alerts */
export const makeAlertList = (alerts) => el("ul", { class: "alert-list" }, alerts.map(makeCard));

/** Fill the panel with the alerts of the page's exposure or night, if the page has one. */
export async function showRelatedAlerts() {
  const panel = document.querySelector("#related-alerts");
  if (!(panel instanceof HTMLElement)) return;
  const { alerts } = await getJSON(panel.dataset.source);
  panel.hidden = !alerts.length;
  redraw(panel, el("header", {}, el("h2", {}, "Alerts")), makeAlertList(alerts));
}
