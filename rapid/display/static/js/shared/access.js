// Changes over HTTP: the user's name, the token, and errors. Reading needs none of this.

import { $, below, el, getJSON, keep, kept, RequestError } from "./dom.js";
import { namePerson } from "./people.js";
import { makeChangeButton } from "./controls.js";
import { attachReceipt, getReceipt, showOutcome, undoAddress } from "./receipt.js";
import { sendOnce } from "./send_once.js";
import { askForChange } from "../widgets/change_dialog.js";

const TOKEN = "rapid.token";
const NAME = "rapid.name";

function headersWith(token, name) {
  const headers = { Accept: "application/json", "X-Rapid-Door": "display" };
  if (token) headers.Authorization = `Bearer ${token}`;
  // Headers can only contain Latin letters, so the name is encoded as in RFC 8187. Half a character cannot be encoded.
  if (name) headers["X-Rapid-User"] = `UTF-8''${encodeURIComponent(name.replace(/\p{Surrogate}/gu, ""))}`;
  return headers;
}

async function ask(method, url, body, more = {}) {
  const headers = { ...headersWith(kept(TOKEN), kept(NAME)), ...more };
  if (body !== undefined) headers["Content-Type"] = "application/json";
  const lost = () => { throw new RequestError(null, { error: { message: "the server cannot be reached" } }); };
  const response = await fetch(below(url), { method, headers, body: body === undefined ? undefined : JSON.stringify(body), signal: AbortSignal.timeout(20_000) }).catch(lost);
  const answer = response.status === 204 ? null : await response.json().catch(response.ok ? lost : () => null);
  if (!response.ok) throw new RequestError(response.status, answer);
  return attachReceipt(answer, response.headers);
}

/** Whether a link has signed the user in, who has not given a name yet. */
export const lacksName = () => Boolean(kept("rapid.from_link") && kept(TOKEN) && !kept(NAME));

/** Send a change, after asking for a missing name, and show what it has done. */
export async function change(method, url, body, headers = {}) {
  if (lacksName()) await askForName();
  if (lacksName()) throw new RequestError(401, { error: { code: "unauthorized", message: "Nothing was changed, because no name was given." } });
  const reply = await changeAtOnce(method, url, body, headers);
  const { changeId, outcome } = getReceipt(reply);
  const undo = () => change("POST", undoAddress(changeId));
  if (outcome) showOutcome(outcome, changeId && makeChangeButton("Take back", undo));
  return reply;
}

/**
 * Send a change even without a name. Keys that are pressed in a row need this, or a dialog would take them for the name.
 * Asks for the token if there is none or it was refused.
 */
export function changeAtOnce(method, url, body, headers = {}) {
  return sendOnce(JSON.stringify([method, url, body]), (key) => sendWithToken(method, url, body, { ...headers, "Idempotency-Key": key }));
}

async function sendWithToken(method, url, body, headers) {
  for (;;) {
    const hadToken = Boolean(kept(TOKEN));
    try {
      const answer = await ask(method, url, body, headers);
      showWho();
      return answer;
    } catch (error) {
      if (error.status !== 401) throw error;
      keep(TOKEN, "");
      if (await askForToken(hadToken ? error.message : "")) continue;
      showWho();
      throw new RequestError(401, { error: { code: "unauthorized", message: "Nothing was changed, because changes require a token." } });
    }
  }
}

/** Ask for the name that later changes are recorded with. */
export async function askForName() {
  const name = el("input", { id: "token-name", autocomplete: "name", maxlength: 64, required: true, pattern: ".*\\S.*" });
  const save = async () => keep(NAME, name.value.trim());
  await askForChange({ title: "Your name", note: "It is recorded with your changes, for the next observer.", fields: [["Name", name]], actions: [["Continue", save]] });
}

/** Ask the user for name and token; resolves to whether a token was given. */
export function askForToken(complaint = "") {
  return new Promise((resolve) => {
    const token = el("input", { id: "token", type: "password", autocomplete: "off", required: true, "aria-describedby": "token-error" });
    const name = el("input", { id: "token-name", autocomplete: "name", maxlength: 64, value: kept(NAME), placeholder: "your name, for the log" });
    const dialog = el("dialog", { "aria-label": "Token", class: "form" },
      el("h1", {}, "Sign in"),
      el("p", { class: "dim" }, "Changes need this installation's token. It is kept until this tab is closed. The link that “rapid up” prints also signs you in."),
      el("form", { method: "dialog", onsubmit: () => { dialog.dataset.given = "yes"; } },
        el("label", { for: "token-name" }, "Name"), name,
        el("label", { for: "token" }, "Token"), token,
        el("p", { class: "error", id: "token-error", role: "alert", hidden: !complaint }, complaint),
        el("div", { class: "buttons" }, el("button", { class: "primary" }, "Continue"), el("button", { type: "button", onclick: () => dialog.close() }, "Cancel"))));
    dialog.addEventListener("close", () => {
      const given = dialog.dataset.given === "yes" && token.value.trim();
      if (given) {
        keep(TOKEN, token.value.trim());
        keep(NAME, name.value.trim());
      }
      dialog.remove();
      resolve(Boolean(given));
    });
    document.body.append(dialog);
    dialog.showModal();
    (name.value ? token : name).focus();
  });
}

async function signIn(complaint = "") {
  for (; await askForToken(complaint); complaint = "This is not a token of this installation.") {
    await checkToken();
    await showWho();
    if (kept(TOKEN)) return;
  }
}

const checkToken = () => ask("GET", "/api/access").catch((error) => error.status === 401 && keep(TOKEN, ""));

/** Ask for another token if that of a link is refused. */
export async function checkLinkedToken() {
  await checkToken();
  if (!kept(TOKEN)) await signIn("The token in this link is not one of this installation.");
}

/** Show the user's name for changes in the page's `#who`. */
export async function showWho() {
  const box = $("#who");
  if (!box) return;
  const known = kept(TOKEN);
  let facts;
  try {
    facts = await ask("GET", "/api/access");
  } catch (error) {
    if (error.status !== 401) return;
    keep(TOKEN, "");
    facts = await getJSON("/api/access").catch(() => null);
  }
  if (!facts) return;
  const enter = el("button", { type: "button", id: "enter-token", onclick: () => signIn() }, "Sign in");
  if (facts.may_change) {
    const forget = el("button", { type: "button", onclick: () => { keep(TOKEN, ""); keep(NAME, ""); showWho(); } }, "Sign out");
    const name = facts.principal === "token" ? [] : [" as ", el("b", {}, namePerson(facts.principal))]; // a token need not have an owner
    box.replaceChildren(el("span", {}, "signed in", ...name), known ? forget : "");
  } else if (facts.ways.includes("token")) {
    box.replaceChildren(el("span", { class: "dim" }, "read only"), enter);
  } else {
    box.replaceChildren(el("span", { class: "dim" }, facts.ways.length ? "read only" : "read only: this display has no token"));
  }
}
