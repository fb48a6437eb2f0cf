// The handover page. The server renders its content, which is loaded again whenever a part of it changes.

import { showWho } from "../shared/access.js";
import { boot, getHTML } from "../shared/dom.js";
import { find } from "../shared/find.js";
import { startLive } from "../shared/live.js";
import { commentForm } from "../widgets/comments.js";

let dayObs = boot().day_obs;

async function reload() {
  const page = new DOMParser().parseFromString(await getHTML(location.pathname), "text/html");
  dayObs = JSON.parse(find("#boot", page).textContent).day_obs;
  for (const selector of ["#handover", ".crumbs"]) {
    const [old, fresh] = [find(selector), find(selector, page)];
    if (old.innerHTML !== fresh.innerHTML) old.replaceWith(fresh);
  }
}

const later = () => live.later();
/** @param {{exposures: {products: ?object}[]}} message */
const onExposures = ({ exposures }) => exposures.some((update) => update.products) && later();
const live = startLive({
  anew: reload,
  on: { log: later, alerts: later, control: later, exclusions: later, exposures: onExposures },
});
document.querySelector("#comment-form")?.append(commentForm({ about: null, dayObs: () => dayObs }));
showWho();
