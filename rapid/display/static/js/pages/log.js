// The night log: every comment and flag of a night, live; a form to add one; the handover to the next observer.

import { redraw } from "../shared/redraw.js";
import { showWho } from "../shared/access.js";
import { listNotes, makeCommentForm, makeEntries } from "../widgets/comments.js";
import { $, below, boot, el, getHTML, getJSON, setText } from "../shared/dom.js";
import { day } from "../shared/format.js";
import { showDay, startLive } from "../shared/live.js";
import { loadPanel, ON_DEMAND } from "../shared/panel_loader.js";

const data = boot();
const followsNow = !/\d{4}-?\d\d-?\d\d/.test(location.pathname);
let dayObs = data.day_obs;
let withHistory = false;

/** Show the newest night, but stay at the former one while the user writes an entry for it. */
async function followNight() {
  const newest = (await getJSON("/api/now")).day_obs ?? dayObs;
  const stays = newest !== dayObs && [...form.elements].some((field) => field.value);
  setText(note, stays ? `The night ${day(newest)} has begun. This entry still goes to ${day(dayObs)}; after it, the page shows the new night.` : "");
  if (!stays) dayObs = newest;
}

/** The grades that have no note are folded, so that a review by key does not bury the notes. */
function listEntries(log) {
  const shown = makeEntries(log, { isShown: (entry) => entry.day_obs === dayObs, withExposure: true, onChange: () => live.later.now() }).reverse();
  const elementsOf = (items) => items.map(({ element }) => element);
  const grades = shown.filter(({ entry }) => !entry.text && !entry.flag);
  if (grades.length < 2) return shown.length ? elementsOf(shown) : [el("p", { class: "dim" }, "No entries for this night yet.")];
  const folded = el("details", { id: "grades" }, el("summary", {}, `${grades.length} grades without a note`), elementsOf(grades));
  return [...elementsOf(shown.filter((item) => !grades.includes(item))), folded];
}

async function load(signal) {
  if (followsNow) await followNight();
  showDay(dayObs);
  if (!dayObs) {
    redraw($("#entries"), el("p", { class: "dim" }, "There is no night yet."));
    return;
  }
  for (const [id, url] of [["csv", `/api/log/${dayObs}/csv`], ["json", `/api/log/${dayObs}`], ["report", `/night/${dayObs}/report`]]) $(`#${id}`).href = below(url);
  const { entries, notes, flags } = await getJSON(`/api/log/${dayObs}?history=${withHistory}`, { signal });
  const nFlags = Object.keys(flags).length;
  const nNotes = listNotes({ entries, notes }).size;
  setText($("#n-entries"), `${nNotes} ${nNotes === 1 ? "entry" : "entries"}${nFlags ? `, ${nFlags} flagged` : ""}`);
  redraw($("#entries"), ...listEntries({ entries, notes }));
  loadHandover.now();
}

/** The server renders the handover, as it does for the report. */
const loadHandover = loadPanel("the handover", async () => {
  if (!dayObs) return;
  const fresh = $("#handover", new DOMParser().parseFromString(await getHTML(`/handover/${dayObs}`), "text/html"));
  if ($("#handover").innerHTML !== fresh.innerHTML) {
    $("#handover").className = fresh.className;
    redraw($("#handover"), ...fresh.childNodes);
  }
}, { ...ON_DEMAND, onError: (error) => setText($("#handover"), error.message) });

$("#with-history").addEventListener("click", (event) => {
  withHistory = !withHistory;
  event.target.setAttribute("aria-pressed", String(withHistory));
  live.later.now();
});
const form = makeCommentForm(() => dayObs);
const note = el("p", { role: "status" });
$("#comment-form").append(form, note);
for (const kind of ["input", "reset"]) form.addEventListener(kind, () => note.textContent && live.later());
const live = startLive({ anew: load });
showWho();
