// The page Alerts: the state of the night, its alerts, the silences, and how this computer announces an alert.

import { showWho } from "../shared/access.js";
import { formatTime, isCalling, nameProblem } from "../shared/alerts.js";
import { boot, el, getJSON, setText } from "../shared/dom.js";
import { find } from "../shared/find.js";
import { startLive } from "../shared/live.js";
import { namePerson } from "../shared/people.js";
import { redraw } from "../shared/redraw.js";
import { makeAlertChangeButton, makeAlertList } from "../widgets/alert_list.js";
import { makeAlertTimeline } from "../widgets/alert_timeline.js";
import { chooseSound, chosenSound } from "../widgets/alertsound.js";
import { describeNightState, STATE_NAMES } from "../widgets/night_state.js";

/** @import { Alert, NightState, Silence } from "../shared/alerts.js" */

const data = boot();

/** @param {string} text */
const makeNote = (text) => el("p", { class: "dim" }, text);

/**
 * @param {string | number} value
 * @param {string} label
 * @param {string | null} state
 */
const makeCount = (value, label, state = null) =>
  el("div", { "data-state": state }, el("b", {}, String(value)), el("span", { class: "dim" }, label));

/** @param {NightState} night */
const makeNightCount = (night) =>
  data.is_imported
    ? makeCount("Imported", "imported visits raise no alerts")
    : makeCount(STATE_NAMES[night.state], describeNightState(night) || "state of the night");

/**
 * @param {Alert[]} alerts
 * @param {NightState} night
 */
function showAlerts(alerts, night) {
  const firing = alerts.filter((alert) => !alert.over_at);
  const resolved = alerts.filter((alert) => alert.over_at);
  const nCalling = firing.filter(isCalling).length;
  find("#counts").replaceChildren(
    data.is_present ? makeNightCount(night) : "",
    makeCount(firing.length, "firing"),
    makeCount(nCalling, "not yet acknowledged", nCalling ? "bad" : null),
    makeCount(resolved.length, "resolved"),
  );
  redraw(find("#timeline"), alerts.length ? makeAlertTimeline(alerts) : "");
  redraw(find("#list"), firing.length ? makeAlertList(firing) : makeNote("No alert is firing."));
  find("#resolved").toggleAttribute("data-empty", !resolved.length);
  redraw(
    find("#resolved"),
    resolved.length ? makeAlertList(resolved) : makeNote("No alert has been resolved this night."),
  );
}

/** @param {Silence} silence */
function makeSilenceRow({ id, matches, by, reason, ends_at: end }) {
  const details = el("p", { class: "dim" }, `${namePerson(by)}, until ${formatTime(end)} UTC`);
  const text = el("div", { class: "text" }, el("b", {}, nameProblem({ key: matches })), el("p", {}, reason), details);
  return el("li", {}, text, makeAlertChangeButton("End silence", "DELETE", `/api/silences/${id}`));
}

async function load() {
  const sources = [data.is_present && "/api/alerts", data.day_obs && `/api/nights/${data.day_obs}/alerts`].filter(
    Boolean,
  );
  const [night, { silences }, ...lists] = await Promise.all(
    ["/api/night-state", "/api/silences", ...sources].map((path) => getJSON(path)),
  );
  /** @type {Alert[]} */
  const listed = lists.flatMap((list) => list.alerts);
  showAlerts(
    [...new Map(listed.map((alert) => [alert.id, alert])).values()].sort((a, b) => b.id - a.id),
    night,
  );
  const rows = el("ul", { class: "alert-list" }, silences.map(makeSilenceRow));
  find("#silences").toggleAttribute("data-empty", !silences.length);
  redraw(find("#silences"), silences.length ? rows : makeNote("Nothing is silenced."));
}

function showPermission() {
  const place = find("#notifications");
  const permission = isSecureContext ? globalThis.Notification?.permission : undefined;
  if (permission === "default") {
    const onclick = () => Notification.requestPermission().then(showPermission);
    place.replaceChildren(el("button", { type: "button", onclick }, "Allow notifications"));
  } else if (permission === "granted")
    setText(place, "The browser notifies you while this window is in the background.");
  else if (permission === "denied") setText(place, "Notifications are blocked in the browser's settings.");
  else setText(place, "Notifications need a desktop browser, and HTTPS or localhost.");
}

const soundMenu = /** @type {HTMLSelectElement} */ (find("#sound"));
soundMenu.value = chosenSound();
soundMenu.addEventListener("change", () => chooseSound(soundMenu.value));
startLive({ anew: load });
showPermission();
showWho();
