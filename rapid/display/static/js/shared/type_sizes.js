// The smallest size of text. The style sheet has the same rule, in `--tiny`.

const PHONE_WIDTH_PX = 760;
const SMALLEST_ON_PHONE_PX = 14;

/**
 * Return a size of text, or a larger one on a phone [px].
 * @param {number} sizePx
 */
export const smallest = (sizePx) => (innerWidth <= PHONE_WIDTH_PX ? Math.max(sizePx, SMALLEST_ON_PHONE_PX) : sizePx);
