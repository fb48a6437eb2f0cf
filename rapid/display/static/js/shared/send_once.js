// A change is made once, however often its button is pressed, and also if its reply is lost.

import { RequestError } from "./dom.js";

/** Time after a reply for which the same change counts as part of a double click [ms]. */
const DOUBLE_CLICK_MS = 500;

/** Time for which the server recognises a change that is sent again [ms]. It remembers them for twice as long. */
const REMEMBERED_MS = 300_000;

const RETRY_DELAYS_MS = [300, 1500];
const NO_REPLY = "The server did not reply, so it is unknown whether this change was made. It is safe to try again.";

/**
 * @typedef {object} SentChange
 * @property {string} description What makes two changes the same.
 * @property {string} key The server makes only one change with this key.
 * @property {?Promise<unknown>} reply Null if the reply was lost.
 * @property {number} untilMs The time up to which an equal change is this one.
 */

/** @type {?SentChange} */
let last = null;

/** `crypto.randomUUID` is missing on pages without HTTPS. */
const makeKey = () => crypto.getRandomValues(new Uint32Array(4)).join("-");

/**
 * Whether the server may have made a change without saying so. A proxy answers with an error that has no code.
 * @param {unknown} error
 */
const isUnanswered = (error) =>
  error instanceof RequestError && (error.code === "under_way" || (error.isTemporary && !error.code));

/**
 * @template Reply
 * @param {() => Promise<Reply>} send
 */
async function sendWithRetries(send) {
  for (let nFailures = 0; ; nFailures += 1) {
    try {
      return await send();
    } catch (error) {
      if (!isUnanswered(error) || nFailures === RETRY_DELAYS_MS.length) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, RETRY_DELAYS_MS[nFailures]));
  }
}

/**
 * Send a change, unless it repeats the last one, which is on its way or has just succeeded. Both then get one reply.
 * @template Reply
 * @param {string} description
 * @param {(key: string) => Promise<Reply>} send Gets the value for the header `Idempotency-Key`.
 * @returns {Promise<Reply>}
 */
export function sendOnce(description, send) {
  const same = last?.description === description && performance.now() < last.untilMs ? last : null;
  if (same?.reply) return /** @type {Promise<Reply>} */ (same.reply);

  /** @type {SentChange} */
  const sent = { description, key: same?.key ?? makeKey(), reply: null, untilMs: Number.POSITIVE_INFINITY };
  const reply = sendWithRetries(() => send(sent.key)).then(
    (answer) => {
      sent.untilMs = performance.now() + DOUBLE_CLICK_MS;
      return answer;
    },
    (error) => {
      sent.reply = null;
      sent.untilMs = isUnanswered(error) ? performance.now() + REMEMBERED_MS : 0;
      throw isUnanswered(error) && !error.code ? new Error(NO_REPLY) : error;
    },
  );
  sent.reply = reply;
  last = sent;
  return reply;
}
