// The bar on every page with the most urgent firing alert.

import { describeResponse, formatPeriod, isCalling, nameProblem, nameState } from "../shared/alerts.js";
import { boot, el, getJSON } from "../shared/dom.js";
import { redraw } from "../shared/redraw.js";
import { followChanges } from "../shared/revision.js";
import { makeAlertButtons, showRelatedAlerts } from "./alert_list.js";
import { notify, RANKS, sound } from "./alertsound.js";
import { showNightState } from "./night_state.js";

/** @import { Alert } from "../shared/alerts.js" */

const PHONE = "(max-width: 760px)"; // The bar then has three short lines.
const RELOAD_MS = 60_000; // in case an event was lost, or a silence has ended

/** @param {Alert} alert */
const rank = (alert) => RANKS.indexOf(alert.trouble.severity);

/** @param {Alert} alert */
const urgency = (alert) => (isCalling(alert) ? 20 : alert.trouble.is_recovering ? 0 : 10) + rank(alert);

/**
 * Whether the page itself tells the story of an alert, in its banner or in its list. The bar then only names it.
 * @param {Alert} alert
 */
function isToldByPage({ id, trouble }) {
  const { classList } = document.body;
  if (classList.contains("alerts-page") || location.pathname.endsWith(`/alerts/${id}`)) return true;
  const group = trouble.key.split(":")[0];
  if (classList.contains("exposure-page")) return trouble.exposures.includes(boot().view.row.exposure_id);
  const hasBanner = classList.contains("now-page") && !document.querySelector(".alone:not(.verdict)");
  return hasBanner && (group === "exposures" || group === "no_image");
}

/**
 * @param {HTMLElement} bar
 * @param {Alert[]} alerts
 */
function show(bar, alerts) {
  const [alert, ...others] = alerts.filter(({ silence }) => !silence);
  bar.hidden = !alert;
  bar.toggleAttribute("data-empty", !alert);
  bar.toggleAttribute("data-silenced", !alert && alerts.length > 0);
  if (!alert) return;
  const { trouble } = alert;
  // An alert about exposures tells the start of the problem itself, which is before it was raised.
  const period = trouble.exposure_id ? "" : formatPeriod(alert);
  bar.dataset.state = isCalling(alert) ? trouble.severity : "quiet";
  const isBrief = isToldByPage(alert);
  const nExposures = trouble.exposures.length > 1 ? `, ${trouble.exposures.length} exposures` : "";
  const isActionOnly = trouble.action && matchMedia(PHONE).matches;
  const story = isActionOnly ? `${nameProblem(trouble)}. ${trouble.action}` : trouble.text;
  const text = isBrief ? nameProblem(trouble) + nExposures : story;
  bar.toggleAttribute("data-brief", isBrief);
  redraw(
    bar,
    el("b", {}, nameState(alert)),
    // An action must not stand above a good verdict, where somebody would follow it again.
    el("span", { class: "text" }, trouble.is_recovering ? `${nameProblem(trouble)}: back to normal for now.` : text),
    el("span", { class: "period" }, [period, describeResponse(alert)].filter(Boolean).join(", ")),
    trouble.is_recovering ? "" : makeAlertButtons(alert),
    el("a", { href: `/alerts/${alert.id}` }, isBrief ? "Open" : "Details"),
    others.length ? el("a", { href: "/alerts" }, `${others.length} more`) : "",
  );
}

/**
 * Whether an alert is new or more severe. Like a receiver, the page is silent about a relapse unless it is serious.
 * @param {Alert} alert
 * @param {Alert[]} known
 */
function isNews(alert, known) {
  const wasKnown = known.some((old) => old.id === alert.id && !old.silence && rank(old) >= rank(alert));
  return isCalling(alert) && !wasKnown && !(alert.reopened_at && alert.trouble.severity === "warning");
}

/** Show the bar and the state of the night, and keep them up to date with the page's stream. */
export function startAlertBar() {
  const bar = document.querySelector("#alerts");
  if (!(bar instanceof HTMLElement)) return;
  /** @type {Alert[] | null} */
  let known = null;
  const load = async () => {
    /** @type {[{alerts: Alert[]}, void]} */
    const [{ alerts }] = await Promise.all([getJSON("/api/alerts"), showNightState()]);
    alerts.sort((a, b) => urgency(b) - urgency(a) || b.id - a.id);
    if (JSON.stringify(alerts) === JSON.stringify(known)) return;
    const news = alerts.filter((alert) => known && isNews(alert, known));
    known = alerts;
    show(bar, alerts);
    news.forEach(notify);
    if (news.length) sound(news[0]).then((isHeard) => bar.toggleAttribute("data-silent", !isHeard));
    await showRelatedAlerts();
  };
  // One load at a time, so that an old answer cannot follow a new one. The page itself reports an outage of the display.
  let loading = Promise.resolve();
  let isDue = false;
  const update = () => {
    if (isDue) return;
    isDue = true;
    loading = loading.then(() => {
      isDue = false;
      return load().catch(() => {});
    });
  };
  followChanges(update);
  document.addEventListener("click", () => bar.removeAttribute("data-silent"));
  setInterval(() => document.body.dataset.link === "live" && update(), RELOAD_MS);
  new ResizeObserver(() => document.body.style.setProperty("--alert-bar", `${bar.offsetHeight}px`)).observe(bar);
  update();
}
