// Menus whose entries come from live data.

/** @param {Iterable<HTMLOptionElement>} options */
const describe = (options) => JSON.stringify([...options].map(({ value, text }) => [value, text]));

/**
 * Set the entries of a menu, and keep the user's choice as long as it is among them.
 * Equal entries are not replaced, because that would disturb an open menu.
 * @param {HTMLSelectElement} select
 * @param {HTMLOptionElement[]} options
 * @param {string} choice The value to select. If no entry has it, the first one is selected.
 */
export function setOptions(select, options, choice = select.value) {
  if (describe(select.options) !== describe(options)) select.replaceChildren(...options);
  const index = Math.max(
    0,
    options.findIndex(({ value }) => value === choice),
  );
  if (select.selectedIndex !== index) select.selectedIndex = index;
}
