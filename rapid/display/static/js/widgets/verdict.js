// The verdict on an exposure: word, reason and advice. A click shows the evidence.

import { isPast } from "../shared/current.js";
import { $, el, elsewhere, getJSON, setText } from "../shared/dom.js";
import { markOf, number } from "../shared/format.js";
import { isPercent, shownValue } from "../shared/percent.js";
import { offerAcknowledgement } from "./acknowledge.js";
import { showStaleness, STALE_WORDS } from "./currency.js";

export const JUDGED = new Set(["good", "usable", "bad", "cannot_tell"]);

const SIGNS = { good: "●", good_but: "◎", usable: "▲", bad: "✕", late: "▲", in_work: "◐" };
const PAGE_TITLE = document.title;
let titleOfVerdict = "";
const isNow = () => document.body.classList.contains("now-page");

/** Without a connection, the grade in the tab's title may be out of date. */
function showTitle() {
  if (titleOfVerdict) document.title = document.body.dataset.link === "lost" ? `○ Offline · ${PAGE_TITLE}` : titleOfVerdict;
}
new MutationObserver(showTitle).observe(document.body, { attributeFilter: ["data-link"] });

/** The qualifier stands below the grade, small: "Good (provisional)". */
function showWord(node, { word, grade, qualifier }) {
  if (node.dataset.word === word) return;
  node.dataset.word = word;
  node.replaceChildren(grade, ...(qualifier ? [el("small", {}, ` (${qualifier})`)] : []));
}

/** The headline for an exposure that was the last one for too long. */
export function insteadOf(said, row, { mark, word }) {
  const reason = `The last exposure, ${row.short_name}, ${JUDGED.has(said.mark) ? "was" : "is"} ${said.word.toLowerCase()}.`;
  const advice = mark === "late" ? "Check whether the camera is exposing; if so, find out why its files do not arrive." : "";
  return { ...said, mark, word, grade: word, qualifier: "", reason, advice, so_far: null, also: [], unchecked: [], missing: [] };
}

/** Paint the banner and the tab's title. `problem` is the reason why the next image would not be processed. */
export function showVerdict(headline, problem = null, row = null, staleness = null) {
  const box = $("#verdict");
  if (!box || !headline) return;
  box.dataset.mark = headline.mark;
  box.dataset.soFar = headline.so_far ?? "";
  showWord($(".word", box), headline);
  showStaleness(staleness);
  box.toggleAttribute("data-outdated", Boolean(row?.current.is_outdated));
  const hasMove = row?.current.actions.some(({ state, value, is_in_alert }) => state === "open" && value !== null && !is_in_alert);
  offerAcknowledgement(hasMove ? row.exposure_id : null);
  const newest = staleness?.newest ?? headline;
  const tab = staleness?.kind === "history" && !staleness.newest ? "○ Earlier" : STALE_WORDS[staleness?.kind] ? `◐ ${STALE_WORDS[staleness.kind]}` : `${SIGNS[markOf(newest)] ?? "○"} ${newest.word}`;
  titleOfVerdict = [tab, !staleness && isNow() && row?.short_name, PAGE_TITLE].filter(Boolean).join(" · ");
  showTitle();
  box.dataset.plain = String(headline.is_plain);
  const ifGood = Object.values(row?.checks ?? {}).some(({ value }) => value !== null) ? "All checks passed." : "No fault was found.";
  setText($(".reason", box), headline.reason || (headline.mark === "good" && !headline.unchecked.length ? ifGood : ""));
  setText($(".advice", box), headline.advice);
  const news = problem && !(headline.reason && problem.startsWith(headline.reason)) ? [problem] : [];
  const lines = [...news, ...headline.also, ...headline.unchecked, ...headline.missing];
  if ($("#verdict-missing").textContent !== lines.join("")) $("#verdict-missing").replaceChildren(...lines.map((line) => el("li", {}, line)));
  fit(box);
}

const SMALLEST = 0.5;

/** Make the text of the banner as small as needed: its height stays, unless even the smallest readable text needs more. */
function fit(box) {
  box.removeAttribute("data-overfull");
  shrink($(".say", box), (say) => $(".word", say).getBoundingClientRect().height <= Math.min(box.clientHeight, say.clientHeight + 1) && say.scrollWidth <= say.clientWidth + 1);
  box.toggleAttribute("data-overfull", !shrink($(".because", box), (text) => text.scrollHeight <= text.clientHeight + 1));
}

function shrink(node, doesFit) {
  for (let size = 1; size >= SMALLEST; size -= 0.1) {
    node.style.setProperty("--fit", size.toFixed(1));
    if (doesFit(node)) return true;
  }
  return false;
}

for (const part of document.querySelectorAll("#verdict, #verdict-actions")) new ResizeObserver(() => requestAnimationFrame(() => fit($("#verdict")))).observe(part);

const digitsOf = (value) => (Math.abs(value) >= 100 || Number.isInteger(value) ? 0 : Math.abs(value) >= 10 ? 1 : Math.max(2, -Math.floor(Math.log10(Math.abs(value)))));
/** The decimals for an error with one significant digit, or with two from 1.1 to 1.9. */
const digitsOfError = (error) => Math.max(0, (/^1\.[1-9]/.test(error.toExponential(1)) ? 1 : 0) - Math.floor(Math.log10(error)));

function measured({ value, error, unit }) {
  if (typeof value !== "number") return value;
  const digits = error ? digitsOfError(error) : digitsOf(value);
  return [number(value, digits), ...(error ? ["±", number(error, digits)] : []), unit].filter(Boolean).join("\u00a0");
}

/** The value of a check, with its unit. */
export const checkedValue = ({ value, unit, requirement, decimals = null }) => (value === null ? "not measured" : isPercent({ requirement }) ? shownValue(value, { requirement }) : `${number(value, decimals ?? Math.max(digitsOf(value), Math.abs(value) < 10 ? 2 : 0))}\u00a0${unit}`.trim());
/** A requirement in words: "at most 1.1 ″". */
export const limitOf = (check) => `${check.is_upper ? "at most" : "at least"} ${levelOf(check.limit, check)}`;
/** A limit or a goal in the unit of its check. */
export const levelOf = (level, { requirement, unit, decimals = null }) => shownValue(level, { requirement, unit, decimals: decimals ?? digitsOf(level) });
const table = (rows, head) => el("table", { class: "evidence" }, head && el("tr", {}, head.map((word) => el("th", { scope: "col" }, word))), rows.map((row) => el("tr", {}, row.map((cell) => el("td", {}, cell)))));

function causeOf(cause, meaning, isHistory) {
  const advice = meaning?.todo && (cause.advice || meaning.todo); // only for a missed requirement
  return el("section", {},
    el("h2", { class: "subhead" }, meaning?.is_minor ? `${cause.text} (usual for this camera and filter)` : cause.text),
    meaning && el("p", {}, meaning.meaning),
    advice && (isHistory ? el("p", { class: "dim" }, `The advice at the time was “${advice}”`) : el("p", { class: "todo" }, advice)),
    table(cause.evidence.map((one) => [one.what, measured(one)])),
    meaning?.link && el("p", {}, el("a", { href: elsewhere(meaning.link), target: "_blank", rel: "noopener" }, `${meaning.title}: troubleshooting page`)));
}

/** The evidence of a verdict, as the body of a dialog or a panel. A panel above pictures folds the requirements, if there are causes to show. */
export function evidence({ headline, verdict, explanations }, { row = null, isFolded = false, goals = {} } = {}) {
  const meaning = new Map(explanations.map((one) => [one.kind, one]));
  if (!verdict) return [el("p", {}, headline.reason || "There is no verdict yet."), headline.advice && el("p", { class: "todo" }, headline.advice)].filter(Boolean);
  const checks = verdict.checks.map((check) => [
    el("span", { class: "mark", "data-mark": check.judgement, title: meaning.get(check.requirement)?.meaning }, check.title.replace(/ at the zenith$/, "$& and 500 nm")),
    checkedValue(check), limitOf(check), check.source,
  ]);
  const aims = verdict.checks.filter((check) => goals[check.requirement]).map((check) => [check.title, levelOf(goals[check.requirement].value, check), goals[check.requirement].source]);
  const section = (title, lines, body) => (lines.length ? [el("section", {}, el("h2", { class: "subhead" }, title), body)] : []);
  const limits = [
    ...section("Requirements", checks, table(checks, ["Check", "Measured", "Limit", "Reason for the limit"])),
    ...section("Goals, which do not affect the grade", aims, table(aims)),
    ...section("Not measured", verdict.not_measured, table(verdict.not_measured.map((one) => [one.what, one.why]))),
  ];
  const meaningOf = (cause) => meaning.get(cause.kind === "site_limit" ? cause.variant : cause.kind);
  const causes = (isMinor) => verdict.causes.filter((cause) => Boolean(meaningOf(cause)?.is_minor) === isMinor).map((cause) => causeOf(cause, meaningOf(cause), isPast(row, cause)));
  const [reported, minor] = [causes(false), causes(true)];
  return [
    ...reported,
    ...(minor.length ? [el("details", { class: "minor" }, el("summary", {}, "Small or usual effects"), minor)] : []),
    ...section("Missing", headline.missing, headline.missing.map((line) => el("p", {}, line))),
    ...(isFolded && limits.length ? [el("details", { open: !reported.length }, el("summary", {}, "All checks and their limits"), limits)] : limits),
  ];
}

/** Open the evidence of an exposure's verdict over the page. */
export async function explainVerdict(row, headline, goals) {
  const { word, reason } = headline;
  const body = el("div", {}, el("p", { class: "dim" }, "loading…"));
  const title = row ? `${row.name}: ${word}` : word;
  const dialog = el("dialog", { class: "why", "aria-label": title },
    el("h1", { class: "mark", "data-mark": headline.mark }, title), reason && el("p", { class: "reason" }, reason), body,
    el("form", { method: "dialog" }, row && el("a", { href: `/exposure/${row.exposure_id}` }, "Open this exposure"), " ", el("button", {}, "Close")));
  dialog.addEventListener("close", () => dialog.remove());
  dialog.addEventListener("click", (event) => event.target === dialog && dialog.close());
  document.body.append(dialog);
  dialog.showModal();
  if (!row) return body.replaceChildren(el("p", { class: "todo" }, headline.advice));
  try {
    const found = await getJSON(`/api/exposures/${row.exposure_id}/verdict`);
    const show = (latest) => body.replaceChildren(...evidence(found, { row: latest, goals }));
    const retire = ({ detail: rows }) => rows.filter((one) => one.exposure_id === row.exposure_id && $(".todo", body)).forEach(show);
    show({ ...row, current: found.current });
    document.addEventListener("verdicts", retire);
    dialog.addEventListener("close", () => document.removeEventListener("verdicts", retire));
  } catch (error) {
    body.replaceChildren(el("p", { class: "error" }, error.message));
  }
  return null;
}
