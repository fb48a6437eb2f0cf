// The menu of trends: grouped by the images in which they are measured, sorted by title, and narrowed by a search.

import { el } from "../shared/dom.js";

/**
 * @typedef {object} Entry
 * @property {string} id
 * @property {string} metric
 * @property {string} group
 * @property {{title: string, unit: string, description: string}} quantity
 */

/**
 * Return the label of an entry. It has the metric's name if another one in its group has the same title.
 * @param {Entry} entry
 * @param {Entry[]} group
 */
function makeLabel({ metric, quantity: { title, unit } }, group) {
  const isAmbiguous = group.some((other) => other.metric !== metric && other.quantity.title === title);
  return `${title}${unit ? ` [${unit}]` : ""}${isAmbiguous ? ` (${metric})` : ""}`;
}

/**
 * Show the entries that have all words of a search, and the chosen one. Return the ids of the former.
 * @param {HTMLSelectElement} select
 * @param {Entry[]} entries
 * @param {string} search
 * @param {?string} chosen
 */
export function fillTrendMenu(select, entries, search, chosen) {
  const words = search.toLowerCase().split(/\s+/);
  /** @param {Entry} entry */
  const fits = ({ metric, group, quantity }) =>
    words.every((word) => `${quantity.title} ${metric} ${group}`.toLowerCase().includes(word));
  const sorted = [...entries].sort(
    (a, b) => a.group.localeCompare(b.group) || a.quantity.title.localeCompare(b.quantity.title),
  );
  const shown = sorted.filter((entry) => fits(entry) || entry.id === chosen);

  // Equal entries are not replaced, because that would disturb an open menu.
  if (String([...select.options].map(({ value }) => value)) !== String(shown.map(({ id }) => id))) {
    const groups = [...new Set(shown.map(({ group }) => group))].map((name) => {
      const all = sorted.filter(({ group }) => group === name);
      const options = shown
        .filter(({ group }) => group === name)
        .map((entry) =>
          el("option", { value: entry.id, title: entry.quantity.description }, `${makeLabel(entry, all)}, ${name}`),
        );
      return el("optgroup", { label: name[0].toUpperCase() + name.slice(1) }, options);
    });
    select.replaceChildren(...groups);
  }
  if (chosen && select.value !== chosen) select.value = chosen;
  return shown.filter(fits).map(({ id }) => id);
}
