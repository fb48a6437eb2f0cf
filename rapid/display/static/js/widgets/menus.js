// Drop-down menus made of <details class="dropdown"> close on a click outside and on Escape.

export function closeMenusOnDemand() {
  /** @param {?EventTarget} except */
  const close = (except) => {
    for (const menu of document.querySelectorAll("details.dropdown[open]")) {
      if (!(except instanceof Node && menu.contains(except))) menu.removeAttribute("open");
    }
  };
  addEventListener("pointerdown", (event) => close(event.target));
  addEventListener("keydown", (event) => event.key === "Escape" && close(null));
}
