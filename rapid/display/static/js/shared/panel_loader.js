// Load the data of a panel: again after any change, once for a burst of changes, never twice at a time, and again after a failure.

import { el, following, RequestError, setText } from "./dom.js";
import { errorMessage } from "./find.js";
import { followChanges } from "./revision.js";

const BURST_MS = 400;
/** After a change, a panel waits this many times as long as its last load took, so that slow ones do not keep the server busy. */
const PAUSE_FACTOR = 3;
const MAX_PAUSE_MS = 5000;
const PATIENCE_MS = 2000;
const RETRY_DELAYS_S = [1, 2, 5, 10, 30, 60, 120];

/** The option of a panel that only depends on what the user types, or that the stream itself keeps up to date. */
export const ON_DEMAND = { follows: () => false };

/** @type {Map<object, string>} Why each panel is not up to date. */
const waits = new Map();
const waitNote = document.body.appendChild(el("p", { id: "waiting", role: "status", hidden: true }));

/**
 * @param {object} panel
 * @param {?string} reason
 */
function showWait(panel, reason) {
  if (reason) waits.set(panel, reason);
  else waits.delete(panel);
  waitNote.hidden = !waits.size;
  setText(waitNote, [...waits.values()][0] ?? "");
}

/**
 * @typedef {object} LoaderOptions
 * @property {() => boolean} [follows] Whether it is loaded again after a change. By default it is, once it has been loaded.
 * @property {boolean} [isLoaded] Whether its first data have come with the page.
 * @property {(error: unknown) => void} [onError] Shows a failure in the panel. By default, the page's corner shows it.
 */

/**
 * Return a function that loads a panel shortly. Its method `now` loads it at once, and resolves when that has ended.
 *
 * A user's choice overtakes the load that is under way, so `now` aborts the signal that `load` has got. A load that passes
 * the signal to `getJSON` then draws nothing. An event aborts nothing, or a busy night would never be drawn.
 * @param {string} subject What the panel shows, as in "the exclusions".
 * @param {(signal: AbortSignal) => unknown} load
 * @param {LoaderOptions} options
 */
export function loadPanel(subject, load, { follows = () => true, isLoaded = false, onError } = {}) {
  let [due, retry, nFailures] = [0, 0, 0];
  /** @type {?number} Null until it has been loaded. */
  let tookMs = isLoaded ? 0 : null;
  let isFollowing = false;
  /** @type {?{controller: AbortController, ended: Promise<void>}} */
  let running = null;
  /** @type {?Promise<void>} */
  let next = null;

  /** @param {AbortSignal} signal */
  function start(signal) {
    const step = Number(isFollowing);
    isFollowing = false;
    following.n += step;
    try {
      return load(signal);
    } finally {
      following.n -= step;
    }
  }

  /** @param {AbortSignal} signal */
  async function attempt(signal) {
    const patience = setTimeout(showWait, PATIENCE_MS, later, `Waiting for the server to send ${subject}…`);
    const begunMs = performance.now();
    let problem = null;
    tookMs ??= 0;
    try {
      await start(signal);
      tookMs = performance.now() - begunMs;
      nFailures = 0;
    } catch (error) {
      if (error === signal.reason) return;
      if (onError) onError(error);
      else problem = `Cannot read ${subject}: ${errorMessage(error)}`;
      // A past night has no events that would cause another attempt.
      const delayS = error instanceof RequestError && error.isTemporary && RETRY_DELAYS_S[nFailures++];
      if (delayS) retry = setTimeout(run, 1000 * delayS);
    } finally {
      clearTimeout(patience);
      showWait(later, problem);
    }
  }

  /** @returns {Promise<void>} */
  function run() {
    clearTimeout(due);
    clearTimeout(retry);
    due = 0;
    if (running) {
      next ??= running.ended.then(() => {
        next = null;
        return run();
      });
      return next;
    }
    const controller = new AbortController();
    const ended = attempt(controller.signal).finally(() => {
      running = null;
    });
    running = { controller, ended };
    return ended;
  }

  function later() {
    due ||= setTimeout(run, BURST_MS);
  }

  function now() {
    isFollowing = false;
    running?.controller.abort();
    return run();
  }

  followChanges(() => {
    if (due || tookMs === null || !follows()) return;
    isFollowing = true;
    due = setTimeout(run, Math.min(BURST_MS + PAUSE_FACTOR * tookMs, MAX_PAUSE_MS));
  });
  return Object.assign(later, { now });
}
