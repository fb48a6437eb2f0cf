// The syntax of a column's filter.

/** A test for a column's values; null for invalid text, which filters nothing. */
export function matcher(column, text) {
  const wanted = text.trim();
  if (!wanted) return () => true;
  if (wanted === "-" || wanted === "—") return (value) => value === null || value === undefined;
  if (column.isNumber) return numeric(wanted);
  const [, first, last] = /^(.*?)\s*\.\.\s*(.*)$/.exec(wanted) ?? [];
  if (!first && !last) return textual(wanted);
  return ["begin", "local_time"].includes(column.key) ? period(first, last) : between(first, last);
}

/** Times of the day, which may lie on both sides of midnight. The end includes its whole minute. */
function period(first, last) {
  if (![first, last].every((end) => /^(\d?\d:\d\d(:\d\d)?)?$/.test(end))) return null;
  const [from, to] = [first, last].map((end) => end.replace(/^\d:/, "0$&"));
  return (value) => {
    const time = /\d\d:\d\d:\d\d/.exec(value ?? "")?.[0];
    const [isAfter, isBefore] = [time >= from, time?.slice(0, to.length) <= to];
    return from && to && from.slice(0, to.length) > to ? isAfter || isBefore : isAfter && isBefore;
  };
}

/** Names in the order in which people count: light_9 comes before light_10. */
function between(first, last) {
  const order = (value, end) => String(value).replace(/\.(fits?|fts|xisf).*$/i, "").localeCompare(end.replace(/\.(fits?|fts|xisf).*$/i, ""), "en", { numeric: true, sensitivity: "base" });
  return (value) => value !== null && value !== undefined && (!first || order(value, first) >= 0) && (!last || order(value, last) <= 0);
}

function numeric(text) {
  const range = text.match(/^(-?[\d.]*)\s*\.\.\s*(-?[\d.]*)$/);
  if (range && (range[1] || range[2])) {
    const [low, high] = [range[1] ? Number(range[1]) : -Infinity, range[2] ? Number(range[2]) : Infinity];
    return Number.isNaN(low + high) && !(low === -Infinity && high === Infinity) ? null : (value) => typeof value === "number" && value >= low && value <= high;
  }
  const bound = text.match(/^(<=|>=|<|>|=|!=)?\s*(-?\d*\.?\d+(?:e-?\d+)?)$/i);
  if (!bound) return null;
  const limit = Number(bound[2]);
  const tests = {
    "<": (v) => v < limit, "<=": (v) => v <= limit, ">": (v) => v > limit, ">=": (v) => v >= limit, "!=": (v) => v !== limit, "=": (v) => v === limit,
  };
  // A single number matches values that round to it: 0.8 matches 0.8012, but not 0.81 or 0.84.
  const decimals = (bound[2].split(".")[1] ?? "").length;
  const test = tests[bound[1]] ?? ((v) => Math.abs(v - limit) <= 0.5 * 10 ** -decimals);
  return (value) => typeof value === "number" && test(value);
}

function textual(text) {
  const not = text.startsWith("!");
  const parts = (not ? text.slice(1) : text).toLowerCase().split("|").map((part) => part.trim()).filter(Boolean);
  if (!parts.length) return null;
  return (value) => parts.some((part) => String(value ?? "").toLowerCase().includes(part)) !== not;
}
