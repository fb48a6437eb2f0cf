// Short exposure numbers in forms: "20-24" means exposures 20 to 24 of the page's night.

const PER_NIGHT = 100_000;

/**
 * Replace sequence numbers by exposure ids. Everything else is left as it is, for the server to check.
 * @param {string} text Numbers and ranges, separated by commas, semicolons or spaces.
 * @param {?number} dayObs
 */
export function expandExposureNumbers(text, dayObs) {
  /** @param {string} digits */
  const expand = (digits) =>
    dayObs && digits.length <= 6 && Number(digits) < PER_NIGHT ? String(dayObs * PER_NIGHT + Number(digits)) : digits;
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
