// Common parts of all pages: theme, clock, help, and keys.

import { tellUnknown } from "./addressvalues.js";
import { startAlertBar } from "../widgets/alert_bar.js";
import { $, el, go, setText } from "./dom.js";
import { clock, localClock } from "./format.js";
import { showAge } from "../widgets/imageage.js";
import { takeTokenFromLink } from "./link_token.js";
import { closeMenusOnDemand } from "../widgets/menus.js";
import { isClockSimulated } from "./simulated_clock.js";

takeTokenFromLink();

const KEYS = [
  ["←  →", "previous or next exposure"],
  ["L", "Now page: follow the newest exposure"],
  ["M", "next metric on the focal plane (Shift: previous)"],
  ["D", "select a CCD on the focal plane with the arrow keys; Enter opens it"],
  ["E", "open this exposure"],
  ["N", "Night page: the table of exposures"],
  ["F", "Focus page"],
  ["V", "Calibrations page"],
  ["S", "Cluster page: the state of the processing"],
  ["C", "Control page: which CCDs are processed, and how", "#nav-control"],
  ["R", "Requests page: extra processing", "#nav-requests"],
  ["T", "dark or light theme"],
  ["/", "search or filter"],
  ["?", "this help; Esc closes it"],
];

/** One panel alone fills the screen if the address asks for it: ?panel=mosaic, by its id, class or heading. */
function fillScreen() {
  const wanted = new URLSearchParams(location.search).get("panel");
  if (!wanted) return;
  const named = (box) => [box.id, ...box.classList, $("h2", box)?.textContent.trim().toLowerCase().replaceAll(" ", "-")];
  const boxes = [...document.querySelectorAll("main section")];
  const box = boxes.find((one) => named(one).includes(wanted));
  box?.classList.add("alone");
  document.body.classList.toggle("has-panel", Boolean(box));
  tellUnknown("panel", wanted, boxes.flatMap(named).filter(Boolean));
}

/** Whether the focused element itself works with a key. */
function needs(target, key) {
  if (key === "Enter") return target.matches("a, button, summary, [role=button]");
  if (key !== "ArrowLeft" && key !== "ArrowRight") return false;
  const box = target.closest(".scroll[tabindex='0']");
  return Boolean(box) && box.scrollWidth > box.clientWidth;
}

export function startShell({ keys = {}, offset = () => 0, help: more = [], pictureHelp = null } = {}) {
  fillScreen();
  closeMenusOnDemand();
  startAlertBar();
  const help = () => showHelp([...more, ...KEYS.filter(([, , link]) => !link || $(link))], pictureHelp);
  $("#theme")?.addEventListener("click", toggleTheme);
  $("#red-light")?.addEventListener("click", () => saveTheme("rapid.red", document.documentElement.toggleAttribute("data-red")));
  $("#help")?.addEventListener("click", help);
  const all = {
    n: () => follow("#nav-night"),
    f: () => follow("#nav-focus"),
    v: () => follow("#nav-calibrations"),
    s: () => follow("#nav-cluster"),
    c: () => go("/control"),
    r: () => go("/requests"),
    l: () => follow("#nav-now"),
    t: toggleTheme,
    "?": help,
    ...keys,
  };
  addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey || event.defaultPrevented) return;
    if (/^(INPUT|SELECT|TEXTAREA)$/.test(event.target.tagName) || $("dialog[open], :popover-open") || needs(event.target, event.key)) return;
    const act = all[event.key] ?? all[event.key.toLowerCase()];
    if (!act) return;
    event.preventDefault();
    act(event);
  });
  const tick = () => {
    const now = Date.now() + offset();
    setText($("#utc"), clock(now));
    $("#utc").parentElement.title = isClockSimulated() ? "The times on this page are those of the simulated night." : `${localClock(now)} local time`;
    setText($("#clock-name"), isClockSimulated() ? "simulated" : "UTC");
    showAge(now);
    // Update at the start of each second, so that the clock runs evenly.
    setTimeout(tick, 1000 - (now % 1000));
  };
  tick();
}

function follow(selector) {
  const link = $(selector);
  if (link) location.assign(link.href);
}

function toggleTheme() {
  const root = document.documentElement;
  root.dataset.theme = root.dataset.theme === "light" ? "dark" : "light";
  saveTheme("rapid.theme", root.dataset.theme);
}

function saveTheme(key, value) {
  try {
    localStorage.setItem(key, value);
  } catch {
    // storage may be forbidden; the theme then lasts as long as the page
  }
  document.dispatchEvent(new Event("themechange"));
}

function showHelp(keys, pictureKeys) {
  const table = (rows) => el("table", {}, rows.map(([key, what]) => el("tr", {}, el("td", {}, el("kbd", {}, key)), el("td", {}, what))));
  const titled = (title, rows) => el("div", {}, el("h2", {}, title), table(rows));
  const dialog = el("dialog", { "aria-label": "Keyboard shortcuts" },
    el("h1", {}, "Keyboard shortcuts"),
    pictureKeys ? el("div", { class: "key-lists" }, titled("In the image viewer", pictureKeys), titled("Elsewhere", keys)) : table(keys),
    el("p", { class: "dim" }, "Verdicts: ● good, ◎ good with a note or an unchecked limit, ▲ usable, ✕ bad, ○ cannot tell. To share a view, copy its URL from the browser."),
    el("form", { method: "dialog" }, el("button", {}, "Close")));
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
}
