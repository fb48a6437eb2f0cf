// JSON merge patches, in which the control state is changed.

/**
 * Return a merge patch with some values.
 * @param {Iterable<[string, unknown]>} valuesByPath
 */
export function makePatch(valuesByPath) {
  /** @type {Record<string, any>} */
  const patch = {};
  for (const [path, value] of valuesByPath) {
    const names = path.split(".");
    let node = patch;
    for (const name of names.slice(0, -1)) {
      node[name] ??= {};
      node = node[name];
    }
    node[names[names.length - 1]] = value;
  }
  return patch;
}
