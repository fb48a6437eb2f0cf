// Basic functions for all pages.

import { runAfterClick } from "./clicks.js";
import { watchNumbers } from "../widgets/cutnumbers.js";

export const $ = (selector, root = document) => root.querySelector(selector);

const TIMEOUT_MS = 20_000;
const BASE = document.documentElement.dataset.base ?? "";

/** The full address for a path of this display, because a camera's pages may have its name as prefix. */
export function below(address) {
  const isOwn = typeof address === "string" && address.startsWith("/") && !address.startsWith("//");
  return isOwn && !(BASE && address.startsWith(`${BASE}/`)) ? BASE + address : address;
}

/** Open one of this display's pages. */
export const go = (address) => location.assign(below(address));

/** An address outside this camera's pages: the site's own pages, other cameras. */
export const elsewhere = (address) => (address.startsWith("/") ? location.origin + address : address);

const ADDRESSES = new Set(["href", "src", "data-href"]);

/** Make an element: el("td", {class: "num"}, "4.1"). Text is always text, never markup. */
export function el(tag, attributes = {}, ...children) {
  const node = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (value === null || value === undefined || value === false) continue;
    if (name.startsWith("on")) node.addEventListener(name.slice(2), value);
    else node.setAttribute(name, value === true ? "" : ADDRESSES.has(name) ? below(value) : value);
  }
  node.append(...children.flat().filter((child) => child !== null && child !== undefined));
  if (tag === "table") watchNumbers(node);
  return node;
}

/** The data that the server included in the page. */
export function boot() {
  return JSON.parse($("#boot").textContent);
}

export function setText(node, text) {
  if (node && node.textContent !== text) node.textContent = text;
}

/** Fit a canvas to its box at the screen's resolution; returns its context in CSS pixels. */
export function fit(canvas) {
  const ratio = Math.min(window.devicePixelRatio || 1, 3);
  const width = canvas.clientWidth;
  const height = canvas.clientHeight;
  const [w, h] = [Math.round(width * ratio), Math.round(height * ratio)];
  if (canvas.width !== w || canvas.height !== h) [canvas.width, canvas.height] = [w, h];
  const context = canvas.getContext("2d");
  context.setTransform(ratio, 0, 0, ratio, 0, 0);
  context.clearRect(0, 0, width, height);
  return { context, width, height };
}

/** Return a function that calls `draw` at most once per frame. Changes of the canvas size also call it. */
export function paintable(canvas, draw) {
  let asked = false;
  const ask = () => {
    if (asked) return;
    asked = true;
    requestAnimationFrame(() => {
      asked = false;
      if (canvas.clientWidth) draw();
    });
  };
  new ResizeObserver(ask).observe(canvas);
  document.addEventListener("themechange", ask);
  return ask;
}

/** A text that this tab keeps from page to page; "" if there is none, or if storage is forbidden. */
export function kept(key) {
  try {
    return sessionStorage.getItem(key) ?? "";
  } catch {
    return "";
  }
}

export function keep(key, value) {
  try {
    if (value) sessionStorage.setItem(key, value);
    else sessionStorage.removeItem(key);
  } catch {
    // see above
  }
}

/** Colours of the current theme, for canvases. */
export function theme() {
  const style = getComputedStyle(document.documentElement);
  const get = (name) => style.getPropertyValue(`--${name}`).trim();
  return {
    ground: get("ground"), panel: get("panel"), raised: get("raised"), line: get("line"), text: get("text"), dim: get("dim"),
    accent: get("accent"), good: get("good"), warn: get("warn"), bad: get("bad"), family: style.fontFamily,
  };
}

/** A request that has failed. Its status is null if there was no complete response. */
export class RequestError extends Error {
  constructor(status, answer) {
    // The hint on `force` is for scripts. A page offers a button instead.
    super(answer?.error?.message?.replace(/ \(to proceed anyway.*\)$/, "") ?? `the server returned HTTP status ${status}`);
    this.status = status;
    this.code = answer?.error?.code;
    this.field = answer?.error?.field;
    this.isTemporary = status === null || status === 429 || status >= 500;
  }
}

/** The number of panels that are loading because of a change. The server answers their requests once for all pages. */
export const following = { n: 0 };

async function get(url, type, read, timeoutMs, overtaken = null) {
  const signal = AbortSignal.any([AbortSignal.timeout(timeoutMs), ...(overtaken ? [overtaken] : [])]);
  try {
    // After the Back button, browsers would otherwise reuse an outdated response.
    const response = await fetch(below(url), { headers: { Accept: type, ...(following.n && { "Rapid-Follows": "1" }) }, cache: "no-cache", signal });
    if (!response.ok) throw new RequestError(response.status, await response.json().catch(() => null));
    const answer = await read(response);
    await new Promise(runAfterClick);
    overtaken?.throwIfAborted();
    return answer;
  } catch (error) {
    overtaken?.throwIfAborted();
    if (error instanceof RequestError || error instanceof SyntaxError) throw error;
    const message = signal.aborted ? `the server did not respond within ${timeoutMs / 1000} s` : "the server cannot be reached";
    throw new RequestError(null, { error: { message } });
  }
}

export const getJSON = (url, { timeoutMs = TIMEOUT_MS, signal = new AbortController().signal } = {}) => get(url, "application/json", (response) => response.json(), timeoutMs, signal);

export const getHTML = (url) => get(url, "text/html", (response) => response.text(), TIMEOUT_MS);

let tipNode = null;

/** Show a small panel beside the pointer; `content` is nodes. */
export function showTip(event, ...content) {
  tipNode ??= document.body.appendChild(el("div", { class: "tip", role: "tooltip" }));
  tipNode.hidden = false;
  tipNode.replaceChildren(...content);
  const box = tipNode.getBoundingClientRect();
  const x = event.clientX + 14 + box.width > innerWidth ? event.clientX - box.width - 10 : event.clientX + 14;
  const y = Math.min(event.clientY + 14, innerHeight - box.height - 8);
  tipNode.style.left = `${Math.max(4, x)}px`;
  tipNode.style.top = `${Math.max(4, y)}px`;
  return tipNode;
}

export function hideTip() {
  if (tipNode) tipNode.hidden = true;
}
