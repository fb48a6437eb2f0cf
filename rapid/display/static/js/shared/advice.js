// A verdict's actions are shown only while they should be carried out.

import { isAdviceCurrent } from "../widgets/imageage.js";

/** @import { Alert } from "./alerts.js" */
/** @import { Action, ExposureRow, Headline } from "./types.js" */

const SAME_VALUE_SIGMAS = 2; // as in payloads/verdict/actions.py

/** @type {Alert[]} */
let firingAlerts = [];

/**
 * Take over the firing alerts, and tell the page by the event "acknowledgements" to show its advice again.
 * @param {Alert[]} alerts
 */
export function learnAlerts(alerts) {
  firingAlerts = alerts;
  document.dispatchEvent(new Event("acknowledgements"));
}

/**
 * Whether somebody has acknowledged an action of an exposure in an alert.
 * @param {Action} action
 * @param {ExposureRow} row
 * @param {Alert} alert
 */
function isAcknowledged(action, row, { acknowledged_orders: orders, trouble }) {
  const isOnSameAmplifiers = action.names.length > 0 && action.names.every((name) => trouble.components.includes(name));
  if (isOnSameAmplifiers) return orders.length > 0;

  const order = orders.find(({ code }) => code === action.code);
  if (!order) return false;
  if (trouble.exposure_id === row.exposure_id) return !trouble.orders.some(({ code }) => code === action.code);
  if (trouble.is_recovering) return false;

  // The alert follows a verdict a moment later, and not at all if its rule is not met.
  const difference = Math.abs((action.value ?? 0) - (order.value ?? 0));
  const isSameValue = difference <= SAME_VALUE_SIGMAS * Math.hypot(action.error ?? 0, order.error ?? 0);
  return isSameValue && action.names.every((name) => order.names.includes(name));
}

/**
 * Return the sentences of an exposure's actions that somebody has acknowledged.
 * @param {?ExposureRow} row
 */
export function listAcknowledged(row) {
  if (!row) return [];
  return row.headline.actions
    .filter((action) => firingAlerts.some((alert) => isAcknowledged(action, row, alert)))
    .map(({ text }) => text);
}

/**
 * Whether an exposure's advice is history. Until it has a summary, the advice may be about the system itself.
 * @param {?ExposureRow} row
 */
export const isOutdated = (row) => Boolean(row?.version) && !isAdviceCurrent(row);

/**
 * Return an exposure's headline, without the actions that are outdated. Acknowledged ones become a note.
 * @param {ExposureRow} row
 * @returns {Headline}
 */
export function currentHeadline(row) {
  const { headline } = row;
  const acknowledged = isOutdated(row) ? [] : listAcknowledged(row);
  const past = isOutdated(row) ? [headline.advice, ...headline.further_advice] : acknowledged;

  /** @param {string} line */
  const dropAction = (line) => {
    const action = past.find((advice) => advice && line.endsWith(advice)) ?? "";
    return line.slice(0, line.length - action.length).trim();
  };
  const notes = acknowledged.map((advice) => `Already acknowledged: “${advice}”`);
  const advice = past.includes(headline.advice) ? "" : headline.advice;
  return { ...headline, advice, also: [...notes, ...headline.also.map(dropAction)] };
}
