// A browser drops a click if its target moves or is replaced between press and release, so new data waits for the release.

const MAX_WAIT_MS = 1000;

/** @type {?Array<() => void>} The actions that wait, or null if nothing is pressed. */
let waiting = null;
let timer = 0;

/**
 * Run an action at once, or when the click that is under way has ended. Actions keep their order.
 * @param {() => void} action
 */
export function runAfterClick(action) {
  if (waiting) waiting.push(action);
  else action();
}

function runWaiting() {
  // Each action is queued by itself, so that an error in one does not stop the others.
  for (const action of waiting ?? []) queueMicrotask(action);
  waiting = null;
}

/** @param {number} delayMs */
function runWaitingIn(delayMs) {
  clearTimeout(timer);
  timer = setTimeout(runWaiting, delayMs);
}

/** @param {PointerEvent} event */
function onPress({ button, target }) {
  // A canvas is never replaced, and needs its data during a drag.
  if (button !== 0 || target instanceof HTMLCanvasElement) return;
  waiting ??= [];
  runWaitingIn(MAX_WAIT_MS);
}

addEventListener("pointerdown", onPress, { capture: true });
for (const kind of ["click", "pointercancel"]) addEventListener(kind, () => runWaitingIn(0), { capture: true });
