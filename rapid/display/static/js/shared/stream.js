// The live connection: server-sent events, resumed after a loss, with its state shown on the page.

import { runAfterClick } from "./clicks.js";
import { updateCurrentNight } from "./current_night.js";
import { $, below, setText } from "./dom.js";
import { clock } from "./format.js";
import { announceChange, learnRevision } from "./revision.js";
import { learnLast } from "../widgets/imageage.js";

const KINDS = ["exposures", "sources", "reset", "heartbeat", "alert", "night", "control", "exclusions", "calibs", "requests", "log", "position", "cluster", "alerts", "settling", "revision"];

/** The stream that all tabs share, used like an EventSource. */
class CommonSource extends EventTarget {
  constructor(worker, request) {
    super();
    const { port1, port2 } = new MessageChannel();
    this.port = port1;
    port1.onmessage = ({ data: { kind, readyState, ...event } }) => {
      this.readyState = readyState;
      this.dispatchEvent(new MessageEvent(kind, event));
    };
    worker.port.postMessage(request, [port2]);
  }

  close() {
    this.port.postMessage("bye");
    this.port.close();
  }
}

export class LiveStream {
  /**
   * @param after id of the last event the page's data contains
   * @param handlers by kind of event: {exposures, sources, reset}
   */
  constructor({ after, heartbeatS, handlers }) {
    this.after = after;
    this.handlers = handlers;
    this.silenceMs = heartbeatS * 3000;
    this.lostSince = null;
    this.offsetMs = 0;
    try {
      this.worker = new SharedWorker(new URL("commonstream.js", import.meta.url));
      this.worker.onerror = () => {
        this.worker = null;
        this.reopen();
      };
    } catch {
      this.worker = null; // missing or forbidden: this page then has its own connection
    }
    this.open();
    addEventListener("online", () => this.reopen());
    addEventListener("pagehide", () => this.source?.close());
    addEventListener("pageshow", (event) => event.persisted && this.reopen());
    document.addEventListener("visibilitychange", () => {
      if (!document.hidden && performance.now() - this.heard > this.silenceMs) this.reopen();
    });
  }

  open() {
    const { after, silenceMs } = this;
    const address = below("/api/events");
    this.source = this.worker ? new CommonSource(this.worker, { address, after, silenceMs, kinds: KINDS }) : new EventSource(`${address}?after=${encodeURIComponent(after)}`);
    this.source.addEventListener("open", () => this.alive());
    this.source.addEventListener("error", () => this.lost());
    for (const kind of KINDS) {
      this.source.addEventListener(kind, (event) => {
        if (event.lastEventId) this.after = event.lastEventId;
        this.alive();
        const data = JSON.parse(event.data);
        if (kind === "heartbeat") this.offsetMs = Date.parse(data.server_time) - Date.now();
        if (kind === "sources") document.body.dataset.head = data.has_head ? "present" : "absent";
        learnLast(data.last);
        updateCurrentNight(data.last);
        if (data.revision) learnRevision(data.revision);
        if (kind === "exposures") document.dispatchEvent(new CustomEvent("verdicts", { detail: data.exposures.map(({ row }) => row) }));
        runAfterClick(() => this.handlers[kind]?.(data));
        if (kind === "heartbeat") document.dispatchEvent(new Event("heartbeat"));
      });
    }
    this.listen();
  }

  reopen() {
    this.source.close();
    clearTimeout(this.retry);
    this.open();
  }

  /** Continue from the last event id in newly loaded data. */
  resumeAfter(id) {
    this.after = id;
    this.reopen();
  }

  alive() {
    if (this.lostSince !== null) {
      this.handlers.returned?.();
      announceChange();
    }
    this.lostSince = null;
    show("live", null);
    this.listen();
  }

  listen() {
    this.heard = performance.now();
    clearTimeout(this.watch);
    this.watch = setTimeout(() => {
      this.lost();
      this.reopen();
    }, this.silenceMs);
  }

  lost() {
    this.lostSince ??= Date.now();
    show("lost", this.lostSince);
    // Browsers do not reconnect after an error from the server, so do it here.
    if (this.source.readyState === EventSource.CLOSED) {
      clearTimeout(this.retry);
      this.retry = setTimeout(() => this.reopen(), 2000);
    }
  }
}

function show(link, since) {
  document.body.dataset.link = link;
  const banner = $("#lost");
  banner.hidden = link !== "lost";
  if (since) setText(banner, `Connection lost since ${clock(since)} UTC. The data on this page is out of date. Trying to reconnect.`);
  const live = $("#live");
  if (!live) return;
  live.dataset.link = link === "live" && live.dataset.held ? "held" : link;
  setText(live, link === "lost" ? "offline" : live.dataset.held ? "not live" : "live");
  live.title = link === "lost" ? "The connection to the server is lost." : live.dataset.held ? "This page stays on an earlier exposure. Press L to follow the newest one." : "This page updates itself.";
}

/** Show whether the page follows the newest exposure or stays where the user stepped to. */
export function showHeld(held) {
  const live = $("#live");
  if (held) live.dataset.held = "yes";
  else delete live.dataset.held;
  if (document.body.dataset.link !== "lost") show("live", null);
}

/** Return the name of a source on the pages. The API and the metrics call the job queue "board". */
export const sourceTitle = ({ name }) => (name === "board" ? "job queue" : name);

const isReceiver = (name) => name.startsWith("alert receiver");

/** Name the unavailable sources, so that an outdated page does not look like a quiet night. */
export function showSources(sources) {
  const banner = $("#sources");
  const down = sources.filter((source) => !source.is_up);
  banner.hidden = !down.length;
  // Receivers of alerts are listed too, but the page's data do not come through them.
  document.body.dataset.sources = down.some(({ name }) => !isReceiver(name)) ? "down" : "up";
  setText(banner, down.map((source) => source.message ?? `${sourceTitle(source)} not reachable since ${clock(Date.parse(source.since))} UTC.`).join(" "));
}
