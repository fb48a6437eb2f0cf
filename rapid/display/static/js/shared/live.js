// Start a page whose data follow the stream of events.

import { $, below, boot, setText } from "./dom.js";
import { day } from "./format.js";
import { loadPanel } from "./panel_loader.js";
import { startShell } from "./shell.js";
import { LiveStream, showSources } from "./stream.js";

/** Name the shown night in the page's heading, and lead to it. */
export function showDay(dayObs) {
  document.title = document.title.replace(` ${$("#day").textContent} · `, ` ${day(dayObs)} · `);
  setText($("#day"), day(dayObs));
  for (const link of [$("#day"), $("#nav-night")]) link.href = below(`/night/${dayObs ?? ""}`);
}

/**
 * Start a page with its shell, stream and event handlers.
 * @param on {exposures}: a function that is given the progress of the jobs
 * @param anew called when everything may have changed: at start, and after any change
 */
export function startLive({ on = {}, anew, keys = {}, help = [], beats = null }) {
  const data = boot();
  const complain = (error) => {
    const box = $("#page-error");
    if (!box) return;
    box.hidden = !error;
    setText(box, error ? error.message : "");
  };
  const load = async (signal) => {
    await anew(signal);
    complain(null);
  };
  const later = loadPanel("this page", load, { onError: $("#page-error") ? complain : undefined });
  const stream = new LiveStream({
    after: data.as_of,
    heartbeatS: data.heartbeat_s,
    handlers: {
      ...on,
      heartbeat: () => beats?.(),
      sources: (message) => showSources(message.sources),
      reset: later,
    },
  });
  startShell({ offset: () => stream.offsetMs, keys, help });
  later.now();
  return { stream, later };
}
