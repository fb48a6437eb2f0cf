// The night's table: live, sortable, with filters and colours, fast with a thousand rows.

import { ColumnChooser } from "../widgets/column_chooser.js";
import { findMetricCheck } from "../shared/checks.js";
import { tellUnknown } from "../shared/addressvalues.js";
import { $, boot, el, elsewhere, getJSON, go, setText } from "../shared/dom.js";
import { showSeasonIn } from "../widgets/season.js";
import { ColourScale } from "../shared/colours.js";
import { ALSO_IN_FILE, columnsOf, inFile } from "../shared/columns.js";
import { chooseColumns, describeCommonSetup, PHONE_PX } from "../shared/default_columns.js";
import { isImported } from "../shared/imported.js";
import { learnName } from "../shared/exposure_names.js";
import { matcher } from "../shared/filters.js";
import { clock, DASH, markOf, taiMs } from "../shared/format.js";
import { partsOf, quantityOf } from "../shared/quantities.js";
import { loadPanel } from "../shared/panel_loader.js";
import { LimitBar } from "../widgets/limit_bar.js";
import { Review, REVIEW_KEYS } from "../widgets/review.js";
import { StarGrid } from "../widgets/star_grid.js";
import { MoviePlayer } from "../widgets/movie.js";
import { asShown } from "../shared/current.js";
import { TargetKeys } from "../shared/target_keys.js";
import { NightTimeline } from "../widgets/night_timeline.js";
import { startShell } from "../shared/shell.js";
import { showStory } from "../widgets/story.js";
import { LiveStream, showSources } from "../shared/stream.js";
import { describeMetric } from "../shared/titles.js";

const IS_PHONE = innerWidth <= PHONE_PX;
const ROW_PX = IS_PHONE ? 51 : 35; // room for three or two lines of the reason
const MARGIN = 12;
const NIGHT_TIMEOUT_MS = 120_000; // a busy server reads a thousand exposures slowly
const NOT_GOOD = "notes|usable|bad|cannot tell|not processed";
const data = boot();
const query = new URLSearchParams(location.search);
const memory = `rapid.columns.${data.camera.name}`;
let atFirst = chooseColumns(data.camera, []);
$("#table").style.setProperty("--row", `${ROW_PX}px`);

const timeline = new NightTimeline($("#night-timeline"), data.camera, (id) => go(`/exposure/${id}`));
const LIMITED_BY = { psf_fwhm_arcsec_median: "image_quality", psf_e_median: "ellipticity", transparency_median: "transparency", sky_level_e_median: "sky" };

let rows = new Map();
const targetKeys = new TargetKeys(() => arrange());
let columns = [];
let shown = []; // rows after filters, in order
let sort = { key: query.get("sort")?.replace(/^-/, "") ?? "seq_num", down: !query.has("sort") || query.get("sort").startsWith("-") };
let filters = new Map([...query].filter(([name]) => name.startsWith("f.")).map(([name, text]) => [name.slice(2), text]));
let coloured = new Set(query.get("colour")?.split(",").filter(Boolean) ?? []);
let scales = new Map(); // colour scales of the coloured columns, over the rows that are shown
let chosen = query.get("columns")?.split(",") ?? remembered() ?? atFirst;

const review = new Review(data.day_obs, { onSelect: paint, onMove: showCursor, onGrade: () => reloadFlags.now() });
review.cursor = Number(query.get("exposure")) || null;
const grid = new StarGrid($("#stars"), review);
const limits = new LimitBar(data.day_obs, {
  findLimit,
  onTrial: () => {
    timeline.showTrial(limits.trial && { ...limits.trial, rejected: limits.rejected });
    paint();
  },
});
timeline.editor = {
  onLimit: (limit) => limits.try(limit),
  onPeriod: (period) => review.select(shown.filter((row) => period.some((one) => one.exposure_id === row.exposure_id))),
};

/** A trial starts among the night's worse values, so that its line is in view. */
function findLimit(requirement) {
  const values = [...rows.values()].flatMap((row) => row.checks[requirement]?.value ?? []).sort((a, b) => a - b);
  const isFloor = requirement === "transparency";
  const value = values[Math.floor((isFloor ? 0.1 : 0.9) * values.length)] || 1;
  return Number((isFloor ? Math.min(value, 1) : value).toPrecision(3));
}

function remembered() {
  try {
    return JSON.parse(localStorage.getItem(memory));
  } catch {
    return null;
  }
}

// ---- address and memory ---------------------------------------------------------------------------

function remember() {
  const next = new URLSearchParams();
  if (sort.key !== "seq_num" || !sort.down) next.set("sort", (sort.down ? "-" : "") + sort.key);
  if (chosen.join() !== atFirst.join()) next.set("columns", chosen.join(","));
  if (coloured.size) next.set("colour", [...coloured].join(","));
  for (const [key, text] of filters) if (text) next.set(`f.${key}`, text);
  if (review.cursor) next.set("exposure", review.cursor);
  if (!$("#stars").hidden) next.set("view", "stars");
  if (query.get("panel")) next.set("panel", query.get("panel"));
  history.replaceState(null, "", `${location.pathname}${next.size ? `?${next}` : ""}`);
}

// ---- table ----------------------------------------------------------------------------------------

function visible() {
  return chosen.map((key) => columns.find((column) => column.key === key)).filter(Boolean);
}

function drawHead() {
  const cells = visible();
  const heads = cells.map((column) => el("th", {
    class: column.isNumber && column.key !== "seq_num" ? "num" : "", scope: "col", title: describeMetric(column),
    "aria-sort": sort.key === column.key ? (sort.down ? "descending" : "ascending") : null,
  }, el("button", { onclick: () => sortBy(column) }, column.unit ? `${column.title} [${column.unit}]` : column.title),
    !column.isNumber ? null : el("button", { class: "tint", "aria-pressed": String(coloured.has(column.key)), title: "Colour by value", "aria-label": `Colour ${column.title} by value`, onclick: () => tint(column) }, "◧")));
  const inputs = cells.map((column) => {
    const input = el("input", {
      type: "search", "aria-label": `Filter ${column.title}`, placeholder: "filter", value: filters.get(column.key) ?? "",
      title: column.isNumber ? "Filter by a range (0.5..0.9), a bound (>0.8, <=1) or a number. Type - for missing values." : "Filter by text, or by a range FIRST..LAST. Use | between alternatives, and ! to negate.",
    });
    input.addEventListener("input", () => {
      filters.set(column.key, input.value);
      if (!input.value) filters.delete(column.key);
      input.setAttribute("aria-invalid", String(matcher(column, input.value) === null));
      arrange();
    });
    input.addEventListener("keydown", (event) => {
      if (event.key === "Escape" || event.key === "Enter" || event.key === "ArrowDown") {
        event.preventDefault();
        input.blur();
        $("#scroll").focus();
      }
    });
    return el("th", {}, input);
  });
  $("#table thead").replaceChildren(el("tr", {}, heads), el("tr", { class: "filters" }, inputs));
}

function sortBy(column) {
  sort = { key: column.key, down: sort.key === column.key ? !sort.down : column.isNumber };
  drawHead();
  arrange();
}

function tint(column) {
  if (!coloured.delete(column.key)) coloured.add(column.key);
  drawHead();
  arrange();
}

/** Filter, sort and paint again. Unchanged lines are reused unless their colours depend on other rows. */
function arrange({ keep = false } = {}) {
  const tests = [...filters].map(([key, text]) => [columns.find((column) => column.key === key), text]).filter(([column]) => column)
    .map(([column, text]) => [column, matcher(column, text)]).filter(([, test]) => test);
  const by = columns.find((column) => column.key === sort.key) ?? columns[0];
  const passes = tests.map(([column, test]) => targetKeys.select(column.key, filters.get(column.key), [...rows.values()]) ?? ((row) => test((column.found ?? column.value)(row))));
  shown = [...rows.values()].filter((row) => passes.every((pass) => pass(row)));
  scales = new Map([...coloured].map((key) => {
    const column = columns.find((one) => one.key === key);
    const values = column ? shown.map((row) => column.value(row)).filter((value) => typeof value === "number") : [];
    return [key, values.length ? new ColourScale(values, quantityOf(key, data.camera)) : null];
  }));
  const sign = sort.down ? -1 : 1;
  shown.sort((a, b) => (by.rank ? sign * (by.rank(a) - by.rank(b)) : 0) || compare(by.value(a), by.value(b), sign) || b.seq_num - a.seq_num);
  $("#clear").hidden = !filters.size;
  $("#not-good").setAttribute("aria-pressed", String(filters.get("verdict") === NOT_GOOD));
  const empty = $("#empty");
  empty.hidden = shown.length > 0;
  setText(empty, rows.size ? "No exposure matches the filters" : "No exposure was taken this night");
  remember();
  if (!keep || coloured.size) drawn = new Map();
  review.show(shown);
}

/** Missing values are last in both sorting directions. */
function compare(a, b, sign) {
  const [noA, noB] = [a === null || a === undefined, b === null || b === undefined];
  if (noA || noB) return noA - noB;
  return sign * (typeof a === "number" && typeof b === "number" ? a - b : String(a).localeCompare(String(b), "en", { numeric: true }));
}

let loadError = null;
let painting = false;
let drawn = new Map(); // existing lines by exposure id, reused if they are still valid

function paint() {
  if (painting) return;
  painting = true;
  requestAnimationFrame(() => {
    painting = false;
    grid.paint(limits);
    const box = $("#scroll");
    const first = Math.max(0, Math.floor(box.scrollTop / ROW_PX) - MARGIN);
    const last = Math.min(shown.length, Math.ceil((box.scrollTop + box.clientHeight) / ROW_PX) + MARGIN);
    const cells = visible();
    const kept = new Map();
    for (const row of shown.slice(first, last)) {
      const line = drawn.get(row.exposure_id) ?? el("tr", { "data-href": `/exposure/${row.exposure_id}`, "data-id": row.exposure_id }, cells.map((column) => cellOf(column, row)));
      line.setAttribute("aria-selected", String(row.exposure_id === review.cursor));
      line.toggleAttribute("data-picked", review.selected.has(row.exposure_id));
      line.toggleAttribute("data-rejected", limits.rejected.has(row.exposure_id));
      kept.set(row.exposure_id, line);
    }
    drawn = kept;
    put($("#table tbody"), [...gap(above, first, cells.length), ...kept.values(), ...gap(below, shown.length - last, cells.length)]);
    $("#table").setAttribute("aria-rowcount", String(shown.length));
    // With the lines that it counts, not a moment before.
    setText($("#count"), loadError ?? (shown.length === rows.size ? `${rows.size}` : `${shown.length} of ${rows.size}`));
  });
}

/** Address of an exposure in the site's own image viewer. */
function viewerAddress(row) {
  const known = { ...row, camera: data.camera.name };
  return elsewhere(data.camera.image_viewer.replace(/\{(\w+)\}/g, (_, name) => encodeURIComponent(known[name])));
}

const [above, below] = [0, 1].map(() => el("tr", { "aria-hidden": "true" }, el("td", { style: "border:0" })));

/** The placeholder for a number of lines outside the view. */
function gap(line, count, nColumns) {
  if (count <= 0) return [];
  line.firstChild.colSpan = nColumns;
  line.firstChild.style.height = `${count * ROW_PX}px`;
  return [line];
}

/** Set the lines of a table body. Only new and removed lines are changed, which avoids layout work. */
function put(body, lines) {
  const wanted = new Set(lines);
  for (const line of [...body.children]) if (!wanted.has(line)) line.remove();
  let next = body.firstChild;
  for (const line of lines) {
    if (line === next) next = next.nextSibling;
    else body.insertBefore(line, next);
  }
}

/** A phone has no room for a column of times, so the time stands below the name, unless it is the name. */
function nameCell(row, name) {
  const time = IS_PHONE && row.begin ? clock(taiMs(row.begin)) : name;
  return el("td", { class: "file-name", title: row.file_name }, el("a", { href: `/exposure/${row.exposure_id}` }, el("bdi", { dir: "ltr" }, name)), time === name ? null : el("small", {}, time));
}

function cellOf(column, row) {
  const value = column.value(row);
  const text = column.text(value, row);
  if (column.key === "reason") return el("td", { title: value }, el("div", { class: "reason" }, value));
  if (column.key === "verdict") {
    const { word, grade, qualifier, reason } = row.headline;
    return el("td", { class: "grade", title: [word, reason].filter(Boolean).join("\n") }, el("span", { class: "mark", "data-mark": markOf(row.headline) }, grade, qualifier ? el("small", {}, ` (${qualifier})`) : null));
  }
  if (column.key === "seq_num" || column.key === "name") return nameCell(row, column.key === "name" && IS_PHONE ? row.short_name : text);
  if (column.key === "file_name" && row.is_single_file) return el("td", { class: "file-name", title: text }, el("bdi", { dir: "ltr" }, text));
  if (column.key === "viewer") return el("td", {}, el("a", { href: viewerAddress(row), target: "_blank", rel: "noopener" }, "open ↗"));
  if (column.key === "state") {
    const why = row.missing.map((one) => `${one.name}: ${one.state}${one.reason ? `, ${one.reason}` : ""}`).join("\n");
    return el("td", { title: why }, el("span", { class: "state", "data-state": row.state }, text));
  }
  if (column.key === "observed" && value) return el("td", {}, el("span", { class: "mark", "data-mark": value }, text));
  if (column.key === "flag" && value) return el("td", {}, el("span", { class: "flag", "data-flag": value }, text));
  const scale = scales.get(column.key);
  const style = scale && typeof value === "number" ? `background:${scale.colour(value)};color:${scale.ink(value)}` : null;
  const dim = text === DASH || (row.is_provisional && column.isMetric);
  return el("td", { class: `${column.isNumber ? "num" : ""} ${dim ? "dim" : ""}`, "data-judgement": scale ? null : (row.checks[LIMITED_BY[column.key]] ?? findMetricCheck(row.checks, [column.key]))?.judgement, style, title: typeof value === "number" ? String(value) : text }, text);
}

// ---- columns --------------------------------------------------------------------------------------

const chooser = new ColumnChooser({
  isChosen: (key) => chosen.includes(key),
  onToggle: (key, isChosen) => {
    chosen = isChosen ? [...chosen, key] : chosen.filter((other) => other !== key);
    if (!isChosen) filters.delete(key);
    try {
      localStorage.setItem(memory, JSON.stringify(chosen));
    } catch {
      // storage may be forbidden: the address still has the columns
    }
    drawHead();
    arrange();
  },
});

function download() {
  const quote = (text) => (/[",\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text);
  const plain = (value) => {
    if (value === null || value === undefined) return "";
    return typeof value === "string" && /^[=+\-@\t\r]/.test(value) ? `'${value}` : String(value); // no formula from a header
  };
  const hidden = columns.filter((column) => [...ALSO_IN_FILE, ...data.camera.columns].includes(column.key) && !chosen.includes(column.key));
  const cells = [...visible(), ...hidden].flatMap(inFile);
  const lines = [["exposure_id", ...cells.map((column) => column.key)], ...shown.map((row) => [row.exposure_id, ...cells.map((column) => plain(column.value(row)))])];
  const file = new Blob([lines.map((line) => line.map((text) => quote(String(text))).join(",")).join("\n"), "\n"], { type: "text/csv" });
  const link = el("a", { href: URL.createObjectURL(file), download: `${data.camera.name}_${data.day_obs}.csv` });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10_000);
}

// ---- keyboard -------------------------------------------------------------------------------------

function showView(view) {
  $("#stars").hidden = view !== "stars";
  $("#scroll").hidden = view === "stars";
  for (const button of $("#views").children) button.setAttribute("aria-pressed", String((button.value === "stars") === (view === "stars")));
  paint();
}

/** Keys move by lines; a line of the grid has several exposures. */
const move = (lines, event) => review.move(lines * ($("#stars").hidden ? 1 : grid.nColumns), event?.shiftKey);

function showCursor() {
  const next = review.position;
  grid.cards.get(review.cursor)?.scrollIntoView({ block: "nearest" });
  const box = $("#scroll");
  const [top, head] = [next * ROW_PX, $("#table thead").offsetHeight];
  if (top < box.scrollTop) box.scrollTop = top;
  else if (top + ROW_PX + head > box.scrollTop + box.clientHeight) box.scrollTop = top + ROW_PX + head - box.clientHeight;
  remember();
}

const page = () => Math.max(2, Math.floor($("#scroll").clientHeight / ROW_PX) - 3);

// ---- data -----------------------------------------------------------------------------------------

function learn(list) {
  for (const row of list) {
    learnName(row);
    const { flag, grade, source } = row.current;
    rows.set(row.exposure_id, { ...asShown(row), flag, observed: source === "computed" ? null : grade });
    drawn.delete(row.exposure_id);
  }
  const all = [...rows.values()];
  const wanted = chooseColumns(data.camera, all);
  // The columns stay while somebody types into a filter.
  if (wanted.join() !== atFirst.join() && !document.activeElement.matches("#table thead input")) {
    if (chosen === atFirst) chosen = wanted;
    atFirst = wanted;
    columns = [];
  }
  setText($("#common"), describeCommonSetup(all));
  $("#imported").hidden = !all.some(isImported);
  const found = columnsOf(rows.values(), (key) => quantityOf(key, data.camera), data.camera);
  const keep = found.map((column) => column.key).join() === columns.map((column) => column.key).join();
  if (!keep) {
    columns = found;
    chooser.offer(columns);
    if (!document.activeElement.matches("#table thead input")) drawHead();
  }
  arrange({ keep });
  timeline.show([...rows.values()]);
}

async function loadFlags() {
  const log = await getJSON(`/api/log/${data.day_obs}`);
  setText($("#flags-note"), "");
  timeline.annotate({ notes: log.entries });
  limits.reload();
}

let isLive = false;

async function load(parameters = "") {
  const night = await getJSON(`/api/nights/${data.day_obs}${parameters}`, { timeoutMs: NIGHT_TIMEOUT_MS });
  isLive = night.is_live;
  $("#renewing").hidden = !night.is_renewing;
  loadError = null;
  rows = new Map();
  learn(night.exposures);
  timeline.annotate({ twilight: night.twilight });
  if (stream) stream.resumeAfter(night.as_of);
  reloadFlags.now();
  story();
}

showSeasonIn($("#nights"), $("#season"), data.day_obs);

const story = loadPanel("the story of the night", () => timeline.loadStory(() => showStory($("#story"), data.day_obs, (first, last) => {
  filters = new Map([["seq_num", `${first}..${last}`]]);
  drawHead();
  arrange();
})), { isLoaded: true, onError: (error) => setText($("#story"), error.message) });
let stream = null;
const reloadFlags = loadPanel("the night log", loadFlags, { isLoaded: true, onError: (error) => setText($("#flags-note"), `The observers' flags could not be read: ${error.message}`) });

startShell({
  offset: () => stream?.offsetMs ?? 0,
  help: REVIEW_KEYS,
  keys: {
    ...review.keys,
    i: () => $("#views [aria-pressed=false]").click(),
    ArrowRight: (event) => review.move(1, event.shiftKey), ArrowLeft: (event) => review.move(-1, event.shiftKey),
    ArrowDown: (event) => move(1, event), j: (event) => move(1, event), ArrowUp: (event) => move(-1, event), k: (event) => move(-1, event),
    PageDown: () => move(page()), PageUp: () => move(-page()), Home: () => move(-1e9), End: () => move(1e9),
    Enter: () => review.cursor && review.sending.then(() => go(`/exposure/${review.cursor}`)),
    "/": () => $("#table thead input")?.focus(),
  },
});
$("#scroll").addEventListener("scroll", paint, { passive: true });
new ResizeObserver(paint).observe($("#scroll"));
$("#table tbody").addEventListener("click", (event) => {
  const row = event.target.closest("tr[data-href]");
  if (!row || event.target.closest("a")) return;
  if (event.shiftKey || event.ctrlKey || event.metaKey) {
    getSelection().empty();
    review.pick(Number(row.dataset.id), event.shiftKey);
  } else if (!getSelection().toString()) go(row.dataset.href);
});
for (const button of $("#views").children) button.addEventListener("click", () => {
  showView(button.value);
  remember();
});
showView(query.get("view"));
$("#csv").addEventListener("click", () => review.sending.then(() => load("?wait=true")).then(download, (error) => setText($("#flags-note"), `No CSV: ${error.message}`)));
$("#not-good").addEventListener("click", () => {
  if (filters.get("verdict") === NOT_GOOD) filters.delete("verdict");
  else filters.set("verdict", NOT_GOOD);
  drawHead();
  arrange();
});
$("#clear").addEventListener("click", () => {
  filters = new Map();
  drawHead();
  arrange();
});

const movie = new MoviePlayer($("#movie"), $("#movie-open"), data.day_obs);

/** Name the columns in the address that neither this night nor the camera has. */
function checkColumns() {
  if (!rows.size) return;
  const known = [...columns.map((column) => column.key), ...atFirst];
  const quantities = new Set(data.camera.quantities.map((quantity) => quantity.key));
  const check = (name, key) => quantities.has(partsOf(key)[0]) || tellUnknown(name, key, known);
  check("sort", sort.key);
  for (const name of ["columns", "colour"]) for (const key of query.get(name)?.split(",") ?? []) check(name, key);
  for (const key of filters.keys()) check("f.", key);
}

let isFirstLoad = true;
const reload = loadPanel("the night", async () => {
  await load();
  if (!isFirstLoad) return;
  isFirstLoad = false;
  checkColumns();
  if (query.get("focus") === "filter") $("#table thead input")?.focus();
}, { follows: () => !isLive, onError: (error) => { // The changed rows of the newest night are sent.
  loadError = error.message;
  paint();
} });
reload.now();
stream = new LiveStream({
  after: data.as_of,
  heartbeatS: data.heartbeat_s,
  handlers: {
    exposures: (message) => {
      const ours = message.exposures.map((update) => update.row).filter((row) => row.day_obs === data.day_obs);
      if (ours.length) learn(ours);
      else if (message.exposures.length) isLive = false; // The next night has begun.
    },
    sources: (message) => showSources(message.sources),
    settling: ({ due }) => {
      $("#renewing").hidden = !due.includes(data.day_obs);
    },
    returned: () => reload(),
    reset: reload.now,
  },
});
