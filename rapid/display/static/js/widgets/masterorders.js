// Requests about masters: build, verify, certify, reject, withdraw, and make results again that used a bad one.

import { change } from "../shared/access.js";
import { el, getJSON, go, setText } from "../shared/dom.js";
import { ask } from "../shared/orders.js";
import { getCurrentNight } from "../shared/current_night.js";
import { expandExposureNumbers, replaceExposureNames } from "../shared/exposure_numbers.js";

/** Image types of the sequences that are not named after one. */
const TYPES = { ramp: ["flat"], darks_and_flats: ["dark", "flat"] };
const follow = (answer) => go(`/requests?id=${encodeURIComponent(answer.request.request_id)}`);
const shownNight = () => Number(new URLSearchParams(location.search).get("day")) || getCurrentNight();
const withIds = async (text) => expandExposureNumbers(await replaceExposureNames(text, shownNight()), shownNight());
const items = (text) => text.split(/[,;\s]+/).filter(Boolean).map((item) => (/^\d+$/.test(item) ? Number(item) : item));

/** Show a form in a dialog. `send` gets the fields' texts by name, and the dialog shows its errors. */
function form(title, fields, verb, send) {
  const complaint = el("p", { class: "error", role: "alert", hidden: true });
  const note = el("div", { role: "status" });
  const go = el("button", { class: "primary", id: "order-send" }, verb);
  const dialog = el("dialog", { class: "form", "aria-label": title }, el("h1", {}, title),
    el("form", { onsubmit: async (event) => {
      event.preventDefault();
      complaint.hidden = true;
      go.disabled = true;
      try {
        await send(Object.fromEntries(fields.map(([name, , input]) => [name, input.value.trim()])), note);
      } catch (error) {
        complaint.hidden = false;
        setText(complaint, error.message);
      }
      go.disabled = false;
    } },
      ...fields.flatMap(([name, text, input]) => {
        input.id = `order-${name}`;
        return [el("label", { for: input.id }, text), input];
      }), note, complaint,
      el("div", { class: "buttons" }, go, el("button", { type: "button", onclick: () => dialog.close() }, "Cancel"))));
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

const text = (attributes = {}) => el("input", { autocomplete: "off", spellcheck: "false", ...attributes });

/** Ask for the kind of master and its exposures. Suggests the night's exposures of its type. */
export function askBuild(subjects, sequences, kind = "bias") {
  const select = el("select", {}, Object.keys(sequences).map((name) => el("option", { value: name, selected: name === kind }, name)));
  const exposures = text({ placeholder: "1-20, or 2026112000001" });
  const suggest = () => {
    const sequence = sequences[select.value];
    const ids = subjects.filter((one) => !one.is_master && (TYPES[sequence] ?? [sequence]).includes(one.kind)).map((one) => one.exposure_id).sort((a, b) => a - b);
    const ranges = [];
    for (const id of ids) {
      if (ranges.length && id === ranges.at(-1)[1] + 1) ranges.at(-1)[1] = id;
      else ranges.push([id, id]);
    }
    exposures.value = ranges.map(([first, last]) => (first === last ? `${first}` : `${first}-${last}`)).join(", ");
  };
  select.addEventListener("change", suggest);
  suggest();
  form("Build a calib", [
    ["kind", "Kind", select], ["exposures", "Exposures: names, ids and ranges", exposures], ["group", "or all exposures with this GROUPID", text()],
    ["detectors", "CCDs", text({ placeholder: "a pattern; default: all science CCDs" })],
  ], "Build and verify", async (given) => {
    if (!given.exposures === !given.group) throw new Error("Give either exposures or a GROUPID.");
    const spec = { select: given.group ? { group: { group_id: given.group } } : { exposures: items(await withIds(given.exposures)) }, combine: `build_${given.kind}`, label: `build ${given.kind}` };
    if (given.detectors) spec.detectors = given.detectors;
    follow(await change("POST", "/api/requests", spec));
  });
}

const QUESTION = {
  verify: (what) => `Verify ${what} again, with the current thresholds?`,
  certify: (what) => `Certify ${what}?`,
  reject: (what) => `Reject ${what}? It will no longer be used.`,
  withdraw: (what) => `Withdraw ${what}? It will no longer be used.`,
};

/** Change the state of all given calibs or none; throws the reason if it fails. */
export async function order(action, ids, what, { override = false } = {}) {
  const reason = await ask(QUESTION[action](what), { needed: action !== "verify" });
  if (reason === null) return false;
  const { request } = await change("POST", "/api/requests", { select: { calibs: { ids, action, reason, override } }, label: `${action} ${what}`.slice(0, 200) });
  const done = request.finished_ms ? request : (await getJSON(`/api/requests/${encodeURIComponent(request.request_id)}?wait_s=15`)).request;
  if (done.error) throw new Error(done.error.message);
  if (!done.finished_ms) throw new Error("Accepted. See the Requests page for its progress.");
  return true;
}

/** Show the results that used a calib or an exposure, and offer to make them again. */
export function tellAffected(found, source, { others = [] } = {}) {
  const calibs = found.built.length;
  const isNone = !found.n_results && !calibs;
  const instead = el("select", {}, el("option", { value: "" }, "the calib that was valid at the time"), ...others.map((one) => el("option", { value: one }, one)));
  form(`${found.n_results} result${found.n_results === 1 ? "" : "s"} of ${found.n_exposures} exposure${found.n_exposures === 1 ? "" : "s"} used it`, others.length && !isNone ? [["instead", "Replacement", instead]] : [], isNone ? "Close" : `Reprocess ${found.n_results} result${found.n_results === 1 ? "" : "s"}`, async (given) => {
    if (isNone) {
      document.querySelector("dialog[open]")?.close();
      return;
    }
    const affected = given.instead ? { ...source, replacement: given.instead } : source;
    follow(await change("POST", "/api/requests", { select: { affected }, priority: "backlog", label: `redo ${Object.values(source)[0]}`.slice(0, 200) }));
  }).querySelector("h1").after(
    el("p", {}, calibs ? `${calibs} other calib${calibs === 1 ? " was" : "s were"} built with it.` : "No other calib was built with it."),
    el("p", { class: "dim" }, "New results replace the old ones. First withdraw the bad calib or exclude the bad exposure."));
}

/** Ask for exposures to exclude from builds. */
export function askLeaveOut(done) {
  let refused = "";
  const dialog = form("Exclude exposures from calibs", [
    ["exposures", "Exposures: names, ids and ranges", text({ required: true, placeholder: "12-15, or 2026112000012" })],
    ["detectors", "CCDs", text({ placeholder: "R22_S11 94; default: all" })], ["reason", "Reason", text({ required: true, maxlength: 500 })],
  ], "Exclude", async (given) => {
    const body = { exposures: (await withIds(given.exposures)).split(/[,;\s]+/).filter(Boolean), detectors: items(given.detectors), reason: given.reason };
    const key = JSON.stringify(body);
    try {
      await change("POST", "/api/exposure-exclusions", { ...body, force: key === refused });
    } catch (error) {
      if (error.code !== "unknown_exposure") throw error;
      refused = key;
      setText(dialog.querySelector("#order-send"), "Exclude anyway");
      throw error;
    }
    document.querySelector("dialog[open]")?.close();
    await done();
  });
}

/** Ask for a rule on metrics, and show its matches before it is made. */
export function askRule(dayObs, done) {
  let tried = "";
  const dialog = form("Exclude by a rule", [
    ["expression", "Rule", text({ required: true, placeholder: "bias_mean_e > 5 and detector in R22" })],
    ["first", "From observing day", text({ required: true, inputmode: "numeric", value: dayObs ?? "" })], ["reason", "Reason", text({ required: true, maxlength: 500 })],
  ], "Preview", async (given, note) => {
    const rule = { expression: given.expression, first_day: /^\d+$/.test(given.first) ? Number(given.first) : given.first };
    const key = JSON.stringify(rule);
    if (tried !== key) {
      const { n_found: n, found } = await change("POST", "/api/exclusion-rules/preview", rule);
      note.replaceChildren(el("p", {}, n ? `Matches: ${n}` : "It matches nothing so far. New exposures are checked, too."),
        el("ul", {}, found.slice(0, 8).map((one) => el("li", {}, `${one.exposure} ${one.detector_name} ${one.found}`))));
      tried = key;
      setText(dialog.querySelector("#order-send"), "Add rule");
      return;
    }
    await change("POST", "/api/exclusion-rules", { ...rule, reason: given.reason });
    dialog.close();
    await done();
  });
  dialog.addEventListener("input", () => {
    if (tried) setText(dialog.querySelector("#order-send"), "Preview");
    tried = "";
  });
}
