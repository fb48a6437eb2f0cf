// Short exposure numbers in forms: "20-24" means exposures 20 to 24 of one night.

import { getJSON } from "./dom.js";
import { makeExposureId, N_SEQ_NUMS } from "./exposure_ids.js";
import { seq } from "./format.js";

/**
 * Replace sequence numbers by exposure ids. Everything else is left as it is, for the server to check.
 * @param {string} text Numbers and ranges, separated by commas, semicolons or spaces.
 * @param {?number} dayObs
 */
export function expandExposureNumbers(text, dayObs) {
  /** @param {string} digits */
  const expand = (digits) =>
    dayObs && digits.length <= 6 && Number(digits) < N_SEQ_NUMS
      ? String(makeExposureId(dayObs, Number(digits)))
      : digits;
  return text
    .replace(/(?<=\d)\s*(?:[-–−]|\.\.)\s*(?=\d)/g, "-")
    .split(/[,;\s]+/)
    .filter(Boolean)
    .map((item) => {
      const [, first, last] = /^(\d+)(?:-(\d+))?$/.exec(item) ?? [];
      if (!first) return item;
      // The end of "2026112000020-24" does not belong to the page's night.
      return last && expand(first) !== first ? `${expand(first)}-${expand(last)}` : last ? item : expand(first);
    })
    .join(" ");
}

/**
 * Replace the file names and times of a night's exposures, and ranges `FIRST..LAST` of them, by exposure ids.
 * @param {string} text
 * @param {?number} dayObs
 */
export async function replaceExposureNames(text, dayObs) {
  if (!dayObs || !/[a-z:]/i.test(text)) return text;
  /** @type {{exposures: {exposure_id: number, name: string, short_name: string}[]}} */
  const { exposures } = await getJSON(`/api/nights/${dayObs}`).catch(() => ({ exposures: [] }));
  const rows = [...exposures].sort((a, b) => a.exposure_id - b.exposure_id);
  /** @param {string} item */
  const replace = (item) => {
    const ends = item.split("..").map((name) => {
      const fitting = rows.filter((row) => [row.name, row.short_name].includes(name));
      const ids = fitting.map((row) => row.exposure_id).join(", ");
      if (fitting.length > 1)
        throw new Error(`${name} fits ${fitting.length} exposures. Give one of their ids: ${ids}`);
      return rows.indexOf(fitting[0]);
    });
    const named = ends.includes(-1) ? [] : rows.slice(ends[0], ends[ends.length - 1] + 1);
    return named.map((row) => row.exposure_id).join(" ");
  };
  return replace(text.trim()) || text.replace(/[^,;\s]+/g, (item) => replace(item) || item);
}

/**
 * Throw an error for a form's field if all short numbers are below those of the night. A request would wait for them in
 * vain. This happens with cameras whose numbers are the second of the day.
 * @param {string} text
 * @param {?number} dayObs
 * @param {string} field
 */
export async function checkExposureNumbers(text, dayObs, field) {
  const typed = (text.match(/\d+/g) ?? []).map(Number);
  if (!dayObs || !typed.length || typed.some((number) => number >= N_SEQ_NUMS)) return;
  /** @type {{exposures: {seq_num: number}[]}} */
  const { exposures } = await getJSON(`/api/nights/${dayObs}`).catch(() => ({ exposures: [] }));
  const numbers = exposures.map((row) => row.seq_num);
  const [first, last] = [Math.min(...numbers), Math.max(...numbers)];
  if (!numbers.length || Math.max(...typed) >= first) return;
  const message = `This night's exposures have the numbers ${seq(first)} to ${seq(last)}. Use those, or give full exposure ids.`;
  throw Object.assign(new Error(message), { field });
}
