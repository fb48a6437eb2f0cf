// The main numbers of an exposure as tiles: the number, its limit, and on a click who set the limit and why.

import { findMetricCheck } from "../shared/checks.js";
import { $, el, getJSON, setText, showTip } from "../shared/dom.js";
import { firstOf, number } from "../shared/format.js";
import { isPercent, shownNumber, shownUnit, shownValue } from "../shared/percent.js";
import { toDelivered } from "../shared/limit_scale.js";
import { formatSizeLimit } from "../shared/sizes.js";
import { levelOf, limitOf } from "./verdict.js";

/** Requirement of a verdict that limits a tile's number. */
const REQUIREMENTS = { seeing: "image_quality", ellipticity: "ellipticity", transparency: "transparency", sky: "sky" };
const isLimitOf = (tile, { requirement }) => requirement === REQUIREMENTS[tile.id] || findMetricCheck({ [requirement]: true }, tile.keys);
const SIGNS = { usable: "▲", bad: "✕" };

/** What is wrong with a number, in the colour of the banner; null if nothing is. */
export function stateOf(tile, value, row) {
  if (value === null) return null;
  const { headline } = row;
  const grade = headline.so_far ?? headline.mark;
  const inGrade = (text) => (SIGNS[grade] ? { state: grade, text: `${SIGNS[grade]} ${text}` } : { state: "missed", text });
  const missed = headline.missed.find((one) => isLimitOf(tile, one));
  if (missed?.requirement === "image_quality" && row.checks.image_quality) return inGrade(`limit ${formatSizeLimit(toDelivered(row.checks.image_quality.limit, row))}`);
  if (missed) return inGrade(isPercent(tile) ? missed.text.replace(/[\d.]+/, (limit) => shownValue(Number(limit), tile)) : missed.text);
  if ((tile.low !== null && value < tile.low) || (tile.high !== null && value > tile.high)) return inGrade("out of tolerance");
  return tile.id === headline.cause && SIGNS[grade] ? inGrade("main cause") : null;
}

export function showTile(box, tile, row, goals) {
  const value = firstOf(row?.metrics, tile.keys);
  const text = shownNumber(value, tile, Math.abs(value) < 10_000 ? tile.decimals : 0); // a tile has room for six characters
  setText($(".value span", box), text);
  const unit = $(".value small", box);
  setText(unit, value === null ? "" : shownUnit(tile));
  unit.dataset.unit = tile.unit;
  const note = $(".note", box);
  const notes = tile.notes.filter((quantity) => typeof row?.metrics?.[quantity.key] === "number" && (row.n_expected > 1 || !quantity.key.endsWith("_scatter")))
    .map((quantity) => `${quantity.title} ${number(row.metrics[quantity.key], quantity.decimals)}${/^[″°]?$/.test(quantity.unit) ? "" : " "}${quantity.unit}`);
  box.toggleAttribute("data-empty", value === null);
  const goal = goals[REQUIREMENTS[tile.id]];
  if (goal && value !== null && tile.id !== "sky") notes.splice(0, notes.length, `goal ${shownValue(tile.id === "seeing" ? toDelivered(goal.value, row) : goal.value, tile).replace(" ″", "″")}`);
  const judged = stateOf(tile, value, row);
  for (const node of [note, box]) {
    if (judged) node.dataset.state = judged.state;
    else delete node.dataset.state;
  }
  if (judged && tile.id === "mount") notes.unshift(judged.text);
  else if (judged) notes.splice(0, notes.length, judged.text);
  if (value === null) notes.unshift(!row ? "no exposure yet" : !(row.version || row.n_finished) ? "not processed yet" : row.headline.mark === "in_work" ? "not measured yet" : tile.needs && !row.is_spectrum && row.headline.mark !== "bad" ? `needs ${tile.needs}` : "not measured");
  if (value !== null && row.checks[REQUIREMENTS[tile.id]]?.value === null) notes.unshift("not checked");
  if (value !== null && row.is_provisional) notes.push(`from ${row.n_finished} CCD${row.n_finished === 1 ? "" : "s"} so far`);
  setText(note, notes.join(" · "));
  note.title = note.textContent;
}

/** The verdict's limit for a tile, with its reason. */
async function requirementOf(tile, row, goals) {
  if (!row?.version || !(REQUIREMENTS[tile.id] || findMetricCheck(row.checks, tile.keys))) return [];
  const { verdict } = await getJSON(`/api/exposures/${row.exposure_id}/verdict`);
  const check = verdict?.checks.find((one) => isLimitOf(tile, one));
  if (!check) return [el("div", { class: "dim" }, "No limit applies to this exposure.")];
  const goal = goals[check.requirement];
  return [el("div", {}, `${check.title}: ${limitOf(check)}`), el("div", { class: "dim" }, check.source),
    ...(goal ? [el("div", {}, `Goal, which does not affect the grade: ${levelOf(goal.value, check)}`), el("div", { class: "dim" }, goal.source)] : [])];
}

/** Show the limit of a number, with its author and reason. */
export async function explainTile(tile, row, box, event, goals) {
  if (!tile) return;
  const value = firstOf(row?.metrics, tile.keys);
  const bound = (limit) => shownValue(limit, tile);
  const band = [tile.low !== null && `from ${bound(tile.low)}`, tile.high !== null && `up to ${bound(tile.high)}`].filter(Boolean).join(" ");
  const author = [tile.set_by && `set by ${tile.set_by}`, tile.since && `since ${tile.since}`].filter(Boolean).join(", ");
  const key = tile.keys.find((name) => typeof row?.metrics?.[name] === "number") ?? tile.keys[0];
  const bounds = box.getBoundingClientRect();
  const at = event.clientX ? { clientX: event.clientX, clientY: event.clientY } : { clientX: bounds.left, clientY: bounds.bottom };
  const head = el("div", {}, el("b", {}, tile.title), ` ${value === null ? "not measured" : bound(value)}`);
  const own = [band && el("div", {}, `tolerance: ${band}`), tile.why && el("div", {}, tile.why), author && el("div", { class: "dim" }, author)].filter(Boolean);
  const tip = showTip(at, head, ...own, el("div", { class: "mono dim" }, key));
  const required = await requirementOf(tile, row, goals).catch(() => []);
  if (required.length && !tip.hidden && head.isConnected) showTip(at, head, ...own, ...required, el("div", { class: "mono dim" }, key));
}
