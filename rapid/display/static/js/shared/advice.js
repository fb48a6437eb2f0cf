// A verdict's actions are shown only while they should be carried out.

import { isAdviceCurrent } from "../widgets/imageage.js";
import { getJSON } from "./dom.js";

/** @import { Alert } from "./alerts.js" */
/** @import { Action, ExposureRow, Headline } from "./types.js" */

/** @type {Alert[]} */
let firingAlerts = [];

/**
 * The sentences of the acknowledged actions, by the actions of an exposure. Only the server decides this.
 * @type {Map<string, { texts: ?string[], alerts: Alert[] }>}
 */
const answers = new Map();

const announce = () => document.dispatchEvent(new Event("acknowledgements"));

/**
 * Take over the firing alerts, and tell the page by the event "acknowledgements" to show its advice again.
 * @param {Alert[]} alerts
 */
export function learnAlerts(alerts) {
  firingAlerts = alerts;
  announce();
}

/**
 * Return the sentences of an exposure's acknowledged actions; null until the server has said which they are.
 * @param {ExposureRow} row
 */
function findAcknowledged(row) {
  if (!row.headline.actions.length || !firingAlerts.some((alert) => alert.acknowledged_orders.length)) {
    if (!firingAlerts.length) answers.clear();
    return [];
  }

  const key = [row.exposure_id, ...row.headline.actions.map(({ text }) => text)].join(" ");
  const earlier = answers.get(key);
  if (earlier?.alerts !== firingAlerts) {
    const answer = { texts: earlier?.texts ?? null, alerts: firingAlerts };
    answers.set(key, answer);
    getJSON(`/api/exposures/${row.exposure_id}/acknowledged`).then(
      (/** @type {Action[]} */ actions) => {
        answer.texts = actions.map(({ text }) => text);
        announce();
      },
      () => answers.delete(key),
    );
  }
  return earlier?.texts ?? null;
}

/**
 * Return the sentences of an exposure's actions that must not be offered. While that is unknown, none may be.
 * @param {?ExposureRow} row
 */
export const listAcknowledged = (row) =>
  row ? (findAcknowledged(row) ?? row.headline.actions.map(({ text }) => text)) : [];

/**
 * Whether an exposure's advice is history. Until it has a summary, the advice may be about the system itself.
 * @param {?ExposureRow} row
 */
export const isOutdated = (row) => Boolean(row?.version) && !isAdviceCurrent(row);

/**
 * Return an action as it was acknowledged. A later exposure gives another number for the same move.
 * @param {string} text
 * @param {Headline} headline
 */
function quoteAcknowledged(text, { actions }) {
  const action = actions.find((one) => one.text === text);
  const orders = firingAlerts.flatMap((alert) => alert.acknowledged_orders);
  const moves = orders.filter((order) => order.value !== null && order.code === action?.code);
  return moves.at(-1)?.text ?? text;
}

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
  const texts = findAcknowledged(row) ? acknowledged : [];
  const notes = texts.map((text) => `Already acknowledged: “${quoteAcknowledged(text, headline)}”`);
  const advice = past.includes(headline.advice) ? "" : headline.advice;
  return { ...headline, advice, also: [...notes, ...headline.also.map(dropAction)] };
}
