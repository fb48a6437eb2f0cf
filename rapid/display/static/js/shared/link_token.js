// Sign in with a link that ends in "#token=…", as the demo prints it. Browsers do not send the fragment to servers.

import { keep } from "./dom.js";

/** Keep the link's token for this tab, and remove it from the address bar and the history. */
export function takeTokenFromLink() {
  const token = /^#token=([\w-]+)$/.exec(location.hash)?.[1];
  if (!token) return;
  keep("rapid.token", token);
  keep("rapid.from_link", "yes");
  history.replaceState(null, "", location.pathname + location.search);
}
