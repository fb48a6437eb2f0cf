// Requests about masters: build, verify, certify, reject, withdraw, and make results again that used a bad one.

import { change } from "../shared/access.js";
import { el, getJSON, go, RequestError, setText } from "../shared/dom.js";
import { findExposures, makeExposureName } from "../shared/exposure_names.js";
import { find } from "../shared/find.js";
import { makeFieldError } from "../shared/form_errors.js";
import { pluralize } from "../shared/titles.js";
import { askForChange, askForReason, STAY_OPEN, showNotice } from "./change_dialog.js";

/** @typedef {{exposure_id: number, short_name: string, kind: string, is_master: boolean, physical_filter: ?string, outcome: ?string}} Subject */

/** @type {Record<string, string[]>} Image types of the sequences that are not named after one. */
const IMAGE_TYPES = { ramp: ["flat"], darks_and_flats: ["dark", "flat"] };

const BUTTON_ID = "order-send";
const MAX_LABEL_LENGTH = 200;
const MAX_MATCHES_SHOWN = 8;
const NAMES_HINT = "files, times, numbers, ids or ranges";

/** @type {(name: string, attributes?: object) => HTMLInputElement} */
const makeInput = (name, attributes = {}) =>
  el("input", { id: `order-${name}`, name, autocomplete: "off", spellcheck: "false", ...attributes });
const makeReasonInput = () => makeInput("reason", { required: true, maxlength: 500 });

/** @param {string} label */
const relabelButton = (label) => setText(find(`#${BUTTON_ID}`), label);

/**
 * Submit a request, and open its page.
 * @param {object} spec
 */
async function submit(spec) {
  const { request } = await change("POST", "/api/requests", spec);
  go(`/requests?id=${encodeURIComponent(request.request_id)}`);
  return STAY_OPEN;
}

/**
 * Return the names of the exposures that suit a build, with ranges for those that follow each other.
 * @param {Subject[]} subjects
 * @param {string} sequence
 */
function suggestInputs(subjects, sequence) {
  const all = subjects.filter((one) => !one.is_master && (IMAGE_TYPES[sequence] ?? [sequence]).includes(one.kind));
  // A master flat is for one filter.
  const newestFlat = all.filter((one) => one.kind === "flat").sort((a, b) => b.exposure_id - a.exposure_id)[0];
  const ofType = all.filter((one) => one.kind !== "flat" || one.physical_filter === newestFlat.physical_filter);
  const sound = ofType.filter((one) => one.outcome !== "fail");
  // If all have failed, the camera has changed, and a new calib is the remedy.
  const inputs = (sound.length ? sound : ofType).toSorted((a, b) => a.exposure_id - b.exposure_id);

  /** @type {Subject[][]} */
  const runs = [];
  for (const input of inputs) {
    const run = runs.at(-1);
    if (run && input.exposure_id === run[run.length - 1].exposure_id + 1) run.push(input);
    else runs.push([input]);
  }
  /** @param {Subject} subject Several exposures can begin in one second. */
  const nameOf = ({ short_name: name, exposure_id: id }) =>
    subjects.some((other) => other.short_name === name && other.exposure_id !== id) ? String(id) : name;
  return runs
    .flatMap((run) => {
      const names = run.map(nameOf);
      const isRange = run.length > 1 && names.every((name, index) => name === run[index].short_name);
      return isRange ? `${names[0]}..${names.at(-1)}` : names;
    })
    .join(", ");
}

/**
 * Ask for the kind of master and its exposures.
 * @param {{dayObs: ?number, subjects: Subject[]}} night
 * @param {Record<string, string>} sequences The kind of sequence that each kind of calib needs.
 * @param {string} kind
 */
export function askBuild({ dayObs, subjects }, sequences, kind) {
  const options = Object.keys(sequences).map((name) => el("option", { value: name, selected: name === kind }, name));
  const select = el("select", { id: "order-kind", name: "combine" }, options);
  const exposures = makeInput("exposures", { placeholder: NAMES_HINT });
  const group = makeInput("group");
  const detectors = makeInput("detectors", { placeholder: "a pattern; default: all science CCDs" });
  const suggest = () => {
    exposures.value = suggestInputs(subjects, sequences[select.value]);
  };
  select.addEventListener("change", suggest);
  suggest();

  async function build() {
    const groupId = group.value.trim();
    if (!exposures.value.trim() === !groupId) throw makeFieldError("exposures", "Give either exposures or a GROUPID.");
    const { items } = await findExposures(exposures.value, dayObs, "exposures");
    return submit({
      select: groupId ? { group: { group_id: groupId } } : { exposures: items },
      combine: `build_${select.value}`,
      label: `build ${select.value}`,
      detectors: detectors.value.trim() || undefined,
    });
  }
  askForChange({
    title: "Build a calib",
    note: "If it passes its verification, new exposures use it. You can withdraw it later.",
    fields: [
      ["Kind", select],
      ["Exposures", exposures],
      ["or all exposures with this GROUPID", group],
      ["CCDs", detectors],
    ],
    actions: [["Build and verify", build]],
    buttonId: BUTTON_ID,
  });
}

/** @type {Record<string, (what: string) => string>} */
const QUESTIONS = {
  verify: (what) => `Verify ${what} again, with the current thresholds?`,
  certify: (what) => `Certify ${what}?`,
  reject: (what) => `Reject ${what}? It will no longer be used.`,
  withdraw: (what) => `Withdraw ${what}? It will no longer be used.`,
};

/**
 * Ask for a reason, and change the state of all given calibs or of none.
 * @param {{action: string, ids: string[], override: boolean}} order
 * @param {string} what
 * @param {() => void} onDone
 */
export function askToChangeCalibs(order, what, onDone) {
  /** @param {string} reason */
  async function send(reason) {
    const label = `${order.action} ${what}`.slice(0, MAX_LABEL_LENGTH);
    let { request } = await change("POST", "/api/requests", { select: { calibs: { ...order, reason } }, label });
    const address = `/requests?id=${encodeURIComponent(request.request_id)}`;
    if (!request.finished_ms) {
      const ended = getJSON(`/api/requests/${encodeURIComponent(request.request_id)}?wait_s=15`);
      ({ request } = await ended.catch(() => ({ request })));
    }
    if (request.error) throw makeFieldError(request.error.field ?? "", request.error.message);
    if (!request.finished_ms) showNotice("The request is accepted", el("a", { href: address }, "Follow its progress"));
    onDone();
  }
  askForReason(QUESTIONS[order.action](what), send, { isRequired: order.action !== "verify" });
}

/**
 * Show the results that used a calib or an exposure, and offer to make them again.
 * @param {{built: unknown[], n_results: number, n_exposures: number}} found
 * @param {{calib: string} | {exposure: number}} source
 * @param {string[]} replacements
 */
export function tellAffected({ built, n_results: nResults, n_exposures: nExposures }, source, replacements = []) {
  const title = `${pluralize(nResults, "result")} of ${pluralize(nExposures, "exposure")} used it`;
  const others = built.length ? pluralize(built.length, "other calib") : "No other calib";
  const sentence = `${others} ${built.length > 1 ? "were" : "was"} built with it.`;
  if (!nResults && !built.length) return showNotice(title, el("p", {}, sentence));

  const options = ["", ...replacements].map((id) =>
    el("option", { value: id }, id || "the calib that was valid at the time"),
  );
  const instead = el("select", { id: "order-instead", name: "replacement" }, options);
  const reprocess = () =>
    submit({
      select: { affected: { ...source, replacement: instead.value || undefined } },
      priority: "backlog",
      label: `redo ${Object.values(source)[0]}`.slice(0, MAX_LABEL_LENGTH),
    });
  askForChange({
    title,
    note: `${sentence} New results replace the old ones. First withdraw the bad calib or exclude the bad exposure.`,
    fields: replacements.length ? [["Replacement", instead]] : [],
    actions: [[`Reprocess ${pluralize(nResults, "result")}`, reprocess]],
    buttonId: BUTTON_ID,
  });
}

/**
 * Ask for exposures to exclude from builds.
 * @param {?number} dayObs
 * @param {() => void} onDone
 */
export function askLeaveOut(dayObs, onDone) {
  const exposures = makeInput("exposures", { required: true, placeholder: NAMES_HINT });
  const detectors = makeInput("detectors", { placeholder: "R22_S11 94; default: all" });
  const reason = makeReasonInput();
  let refusedNames = "";

  async function exclude() {
    const { items } = await findExposures(exposures.value, dayObs, "exposures");
    const ccds = (detectors.value.match(/[^,;\s]+/g) ?? []).map((name) => (/^\d+$/.test(name) ? Number(name) : name));
    const body = { exposures: items.map(String), detectors: ccds, reason: reason.value.trim() };
    try {
      await change("POST", "/api/exposure-exclusions", { ...body, force: exposures.value === refusedNames });
    } catch (error) {
      if (error instanceof RequestError && error.code === "unknown_exposure") {
        refusedNames = exposures.value;
        relabelButton("Exclude anyway");
      }
      throw error;
    }
    onDone();
  }
  exposures.addEventListener("input", () => relabelButton("Exclude"));
  askForChange({
    title: "Exclude exposures from calibs",
    note: "No build uses them from now on. You can include them again.",
    fields: [
      ["Exposures", exposures],
      ["CCDs", detectors],
      ["Reason", reason],
    ],
    actions: [["Exclude", exclude]],
    buttonId: BUTTON_ID,
  });
}

/**
 * Ask for a rule on metrics, and show its matches before it is made.
 * @param {?number} dayObs
 * @param {() => void} onDone
 */
export function askRule(dayObs, onDone) {
  const expression = makeInput("expression", { required: true, placeholder: "bias_mean_e > 5 and detector in R22" });
  const firstDay = makeInput("first_day", { id: "order-first", required: true, value: dayObs ?? "" });
  const reason = makeReasonInput();
  const matches = el("div", { role: "status" });
  let isPreviewed = false;

  async function previewOrAdd() {
    const first = firstDay.value.trim();
    const rule = { expression: expression.value.trim(), first_day: /^\d+$/.test(first) ? Number(first) : first };
    if (isPreviewed) return change("POST", "/api/exclusion-rules", { ...rule, reason: reason.value }).then(onDone);

    /** @type {{n_found: number, found: {exposure: number, detector_name: string, found: string}[]}} */
    const { n_found: nFound, found } = await change("POST", "/api/exclusion-rules/preview", rule);
    const lines = found
      .slice(0, MAX_MATCHES_SHOWN)
      .map((one) => el("li", {}, makeExposureName(one.exposure, dayObs), ` ${one.detector_name} ${one.found}`));
    const count = nFound ? `Matches: ${nFound}` : "It matches nothing so far. New exposures are checked, too.";
    matches.replaceChildren(el("p", {}, count), el("ul", {}, lines));
    isPreviewed = true;
    relabelButton("Add rule");
    return STAY_OPEN;
  }
  for (const input of [expression, firstDay]) {
    input.addEventListener("input", () => {
      isPreviewed = false;
      relabelButton("Preview");
    });
  }
  askForChange({
    title: "Exclude by a rule",
    fields: [
      ["Rule", expression],
      ["From observing day", firstDay],
      ["Reason", reason],
    ],
    details: [matches],
    actions: [["Preview", previewOrAdd]],
    buttonId: BUTTON_ID,
  });
}
