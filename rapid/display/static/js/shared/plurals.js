// Write counts with their nouns.

/**
 * Return a count with its noun in the singular or the plural.
 * @param {number} count
 * @param {string} noun Its plural must end in a plain "s".
 */
export const pluralize = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;
