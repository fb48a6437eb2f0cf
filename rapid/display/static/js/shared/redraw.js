// Replace the content of a panel, and keep the focus, the selection, the scroll positions and what is unfolded.

/** The attributes that say which row or control an element is, wherever it stands. */
const KEYS = ["id", "data-key", "data-id", "data-run", "data-worker", "data-detector", "aria-label"];

/**
 * Return a function that finds the successor of a node, once the content of `root` has been replaced.
 * @param {Element} root
 * @param {Node} node
 * @returns {() => ?Node}
 */
function track(root, node) {
  if (node === root || !root.contains(node)) return () => node;
  if (node instanceof Element) {
    const key = KEYS.find((name) => node.hasAttribute(name));
    const selector = key && `${node.localName}[${key}="${CSS.escape(node.getAttribute(key) ?? "")}"]`;
    if (selector && root.querySelectorAll(selector).length === 1) return () => root.querySelector(selector);
  }
  const parent = /** @type {Node} */ (node.parentNode);
  const [findParent, index] = [track(root, parent), [...parent.childNodes].findIndex((child) => child === node)];
  return () => {
    const successor = findParent()?.childNodes[index];
    return successor?.nodeName === node.nodeName ? successor : null;
  };
}

/** @param {Element} root */
function keepFocus(root) {
  const focused = document.activeElement;
  if (!focused || focused === root || !root.contains(focused)) return () => {};
  const findSuccessor = track(root, focused);
  return () => {
    const successor = findSuccessor() ?? root.closest("[tabindex]");
    if (successor instanceof HTMLElement) successor.focus({ preventScroll: true });
  };
}

/** @param {Element} root */
function keepSelection(root) {
  const selection = getSelection();
  const { anchorNode, anchorOffset, focusNode, focusOffset, isCollapsed } = selection ?? {};
  if (!anchorNode || !focusNode || isCollapsed || !(root.contains(anchorNode) || root.contains(focusNode))) {
    return () => {};
  }
  const [findAnchor, findFocus] = [track(root, anchorNode), track(root, focusNode)];
  /** @type {(node: Node, offset?: number) => number} */
  const fitOffset = (node, offset = 0) => Math.min(offset, node instanceof Text ? node.length : node.childNodes.length);
  return () => {
    const [anchor, focus] = [findAnchor(), findFocus()];
    if (!anchor || !focus) return;
    selection?.setBaseAndExtent(anchor, fitOffset(anchor, anchorOffset), focus, fitOffset(focus, focusOffset));
  };
}

/** @param {Element} root */
function keepFolds(root) {
  const folds = [...root.querySelectorAll("details")].map((old) => ({ old, findSuccessor: track(root, old) }));
  return () => {
    for (const { old, findSuccessor } of folds) {
      const successor = findSuccessor();
      if (successor instanceof HTMLDetailsElement) successor.open = old.open;
    }
  };
}

/** @param {Element} root */
function keepScrolling(root) {
  const scrolled = [...root.querySelectorAll(".scroll, pre")]
    .filter((box) => box.scrollLeft || box.scrollTop)
    .map((box) => ({ left: box.scrollLeft, top: box.scrollTop, findSuccessor: track(root, box) }));
  return () => {
    for (const { left, top, findSuccessor } of scrolled) {
      const successor = findSuccessor();
      if (successor instanceof Element) successor.scrollTo(left, top);
    }
  };
}

/**
 * Give each cell the heading of its column, which a narrow panel shows beside it.
 * @param {HTMLTableElement} table
 */
function labelCells(table) {
  const headings = [...(table.tHead?.rows[0]?.cells ?? [])].map((cell) => cell.textContent);
  for (const row of table.tBodies[0]?.rows ?? []) {
    if (row.cells.length !== headings.length) continue;
    for (const cell of row.cells) if (headings[cell.cellIndex]) cell.dataset.label = headings[cell.cellIndex];
  }
}

/**
 * @param {Element} root
 * @param {(Node | string)[]} children
 */
export function redraw(root, ...children) {
  const restorers = [keepFolds(root), keepScrolling(root), keepFocus(root), keepSelection(root)];
  root.replaceChildren(...children);
  for (const table of [root, ...root.querySelectorAll("table")]) {
    if (table instanceof HTMLTableElement && table.classList.contains("cards")) labelCells(table);
  }
  for (const restore of restorers) restore();
}
