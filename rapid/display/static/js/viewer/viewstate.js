// All that defines a view, kept in the page's address after the #. Invalid values are named at the top of the page and ignored.

import { tellUnknown } from "../shared/addressvalues.js";

export const MAX_MARKS = 50;

/** Settings with a fixed list of values, and their titles. The first value is the default. */
export const CHOICES = {
  correction: { post_isr: "corrected", untrimmed: "raw with overscans", raw: "raw", overscan: "after overscan and gain", bias: "after bias", dark: "after dark", calibrated: "sky-subtracted", template: "template (reference image)" },
  curve: { auto: "automatic", zscale: "zscale", linear: "linear", sqrt: "square root", asinh: "asinh", log: "log" },
  colours: { grey: "grey", inverted: "inverted", viridis: "viridis", cividis: "cividis", diverging: "blue to red" },
  smooth: { 0: "none", 1: "σ = 1", 2: "σ = 2", 4: "σ = 4" },
  align: { sky: "on the sky", pixel: "by pixel" },
  sensors: { all: "all", science: "science CCDs", wavefront: "wavefront sensors" },
};

function numbersOf(text, n, isValid = () => true) {
  const numbers = text.split(",").map((part) => (part ? Number(part) : NaN));
  return numbers.length === n && numbers.every((one) => Math.abs(one) < 1e30) && isValid(numbers) ? numbers : undefined;
}

const flag = { initial: false, read: (text) => (text === "1" || text === "0" ? text === "1" : undefined) };
const choice = (titles) => ({ initial: Object.keys(titles)[0], read: (text) => (Object.hasOwn(titles, text) ? text : undefined) });

/** The default of each setting, and its reader, which returns undefined for an invalid text. */
const SETTINGS = {
  view: { initial: null, read: (text) => numbersOf(text, 3, ([, , zoom]) => zoom > 0) }, // x and y in the plane, zoom; null shows all
  window: { initial: null, read: (text) => numbersOf(text, 2, (sizes) => Math.min(...sizes) > 0) }, // width and height that the zoom refers to
  levels: { initial: null, read: (text) => numbersOf(text, 2, ([low, high]) => low < high) }, // null follows the visible pixels
  turn: { initial: 0, read: (text) => numbersOf(text, 1)?.[0] },
  blink: { initial: "previous", read: (text) => /^(previous|next|good|template|\d{1,15})$/.exec(text)?.[0] },
  marks: { initial: null, read: (text) => text.split(";").map((one) => numbersOf(one, 3)).filter(Boolean).slice(-MAX_MARKS) }, // detector, x, y
  star: { initial: null, read: (text) => numbersOf(text, 3) }, // detector, x, y of the star whose card is open
  hide: { initial: null, read: (text) => (/^\w+(,\w+)*$/.test(text) ? text.split(",") : undefined) }, // mask planes that are not drawn
  split: flag, north: flag, grid: flag, mask: flag, stars: flag, large: flag, blinking: flag, unprocessed: flag,
  ...Object.fromEntries(Object.entries(CHOICES).map(([name, titles]) => [name, choice(titles)])),
};

export function readState(address = location.href) {
  const state = Object.fromEntries(Object.entries(SETTINGS).map(([name, { initial }]) => [name, initial]));
  for (const [name, text] of new URLSearchParams(new URL(address).hash.slice(1))) {
    if (!text) continue; // an anchor in the page
    const isKnown = Object.hasOwn(SETTINGS, name);
    const value = isKnown ? SETTINGS[name].read(text) : undefined;
    if (value !== undefined) state[name] = value;
    else if (isKnown) tellUnknown(name, text, Object.keys(CHOICES[name] ?? {}));
    else tellUnknown("picture", name, Object.keys(SETTINGS));
  }
  return state;
}

function textOf(value) {
  if (Array.isArray(value)) return value.map(textOf).join(Array.isArray(value[0]) ? ";" : ",");
  return typeof value === "string" ? value : String(Number(Number(value).toPrecision(7)));
}

export function writeState(state) {
  const parts = Object.entries(state).filter(([name, value]) => value !== SETTINGS[name].initial).map(([name, value]) => `${name}=${textOf(value)}`);
  const hash = parts.length ? `#${parts.join("&")}` : "";
  if (hash !== location.hash) history.replaceState(null, "", `${location.pathname}${location.search}${hash}`);
}
