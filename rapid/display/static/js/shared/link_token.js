// Sign in with a link that ends in "#token=…", as the demo prints it. Browsers do not send the fragment to servers.

import { checkLinkedToken, showWho } from "./access.js";
import { keep } from "./dom.js";

/** Keep the link's token for this tab, and remove it from the address bar and the history. */
function takeToken() {
  const token = /^#token=([\w-]+)$/.exec(location.hash)?.[1];
  if (!token) return;
  keep("rapid.token", token);
  keep("rapid.from_link", "yes");
  history.replaceState(null, "", location.pathname + location.search);
  checkLinkedToken();
}

/** Take the token of the page's address, and of a link that is opened later in this tab, which loads no new page. */
export function takeTokenFromLink() {
  takeToken();
  addEventListener("hashchange", () => {
    takeToken();
    showWho();
  });
}
