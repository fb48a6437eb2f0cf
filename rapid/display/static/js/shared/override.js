// An observer's override takes the place of the computed grade on all pages.

/** @import { Headline } from "./types.js" */

/** @type {Record<string, string>} */
const GRADES = { good: "Good", usable: "Usable", bad: "Bad" };

/**
 * Return the headline to show.
 * @param {Headline} headline
 * @param {?string | undefined} judgement The observers' grade, from the night log.
 * @returns {Headline}
 */
export function withOverride(headline, judgement) {
  const grade = judgement && GRADES[judgement];
  if (!grade || judgement === headline.mark) return headline;
  return {
    ...headline,
    mark: judgement,
    grade,
    qualifier: "observer override",
    word: `${grade} (observer override)`,
    reason: `Computed verdict: ${headline.word}. ${headline.reason}`.trim(),
    advice: judgement === "good" ? "" : headline.advice,
    is_plain: judgement === "good",
  };
}
