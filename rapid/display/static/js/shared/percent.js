// Observers read the transparency in percent, as in the verdict. The data have it as a fraction.

import { number } from "./format.js";

/** @typedef {{unit: string, decimals: number, key?: string, id?: string, requirement?: string}} Quantity */

const FRACTIONS = /^(transparency(_(median|mean|min|max))?|usable|effective_time)$/;

/**
 * Whether a metric, a tile or a check is shown in percent.
 * @param {Partial<Quantity>} quantity
 */
export const isPercent = ({ key, id, requirement }) => FRACTIONS.test(key ?? id ?? requirement ?? "");

/** @param {Partial<Quantity>} quantity */
export const shownUnit = (quantity) => (isPercent(quantity) ? "%" : (quantity.unit ?? ""));

/**
 * Format a value for `shownUnit`.
 * @param {?number | undefined} value
 * @param {Partial<Quantity>} quantity
 * @param {number | undefined} decimals
 */
export const shownNumber = (value, quantity, decimals = quantity.decimals) =>
  isPercent(quantity) && typeof value === "number" ? number(100 * value, 0) : number(value, decimals);

/**
 * @param {?number | undefined} value
 * @param {Quantity} quantity
 */
export const shownValue = (value, quantity) => `${shownNumber(value, quantity)} ${shownUnit(quantity)}`.trim();
