// Loads a page's data again after changes in the stream: once for several changes, and never twice at a time.

import { $, below, boot, setText } from "./dom.js";
import { day } from "./format.js";
import { startShell } from "./shell.js";
import { LiveStream, showSources } from "./stream.js";

const BURST_MS = 400;
const RETRY_DELAYS_S = [1, 2, 5, 10, 30, 60, 120];

/**
 * Return a function that combines several calls of `load` into one, shortly later. Its method `now` does not wait.
 * If the server is slow or unavailable, `load` is retried, because a past night has no events that would cause another call.
 */
export function gently(load, onError = () => {}) {
  let due = null;
  let running = false;
  let again = false;
  let retry = null;
  let nFailures = 0;
  const run = async () => {
    clearTimeout(due);
    clearTimeout(retry);
    due = null;
    if (running) {
      again = true;
      return;
    }
    running = true;
    try {
      await load();
      nFailures = 0;
    } catch (error) {
      onError(error);
      if (error.isTemporary && nFailures < RETRY_DELAYS_S.length) retry = setTimeout(run, 1000 * RETRY_DELAYS_S[nFailures++]);
    }
    running = false;
    if (again) {
      again = false;
      later();
    }
  };
  const later = () => { due ??= setTimeout(run, BURST_MS); };
  return Object.assign(later, { now: run });
}

/** Name the shown night in the page's heading, and lead to it. */
export function showDay(dayObs) {
  setText($("#day"), day(dayObs));
  for (const link of [$("#day"), $("#nav-night")]) link.href = below(`/night/${dayObs ?? ""}`);
}

/**
 * Start a page with its shell, stream and event handlers.
 * @param on {exposures, log, cluster, ...}: functions given the message
 * @param anew called when everything may have changed: at start, after missed events, and at every heartbeat if `beats`
 */
export function startLive({ on = {}, anew, keys = {}, help = [], beats = null }) {
  const data = boot();
  const complain = (error) => {
    const box = $("#page-error");
    if (!box) return;
    box.hidden = !error;
    setText(box, error ? error.message : "");
  };
  const load = async () => {
    await anew();
    complain(null);
  };
  const later = gently(load, complain);
  const stream = new LiveStream({
    after: data.as_of,
    heartbeatS: data.heartbeat_s,
    handlers: {
      ...on,
      heartbeat: () => beats?.(),
      sources: (message) => showSources(message.sources),
      reset: later,
      returned: later,
    },
  });
  startShell({ offset: () => stream.offsetMs, keys, help });
  later.now();
  return { stream, later };
}
