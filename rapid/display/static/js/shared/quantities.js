// Titles and units of numbers, from the camera's table, with the same rules as in `rapid.metrics`.

const OF_MANY = /^(.+)_(median|mean|scatter|total|min|max|stdev|rms|spread|p10|p90)$/;
const ERROR = /^(.+)_error(_.+)?$/;
const COUNTED = "n_detectors_";
const found = new WeakMap(); // camera -> its quantities, by name

/** The basic quantity in a name, and the kind of statistic; no kind for the quantity itself. */
export function partsOf(key) {
  if (key.startsWith(COUNTED)) return [key.slice(COUNTED.length), "detectors"];
  const many = OF_MANY.exec(key);
  if (many) return [many[1], many[2]];
  const error = ERROR.exec(key);
  return error ? [`${error[1]}${error[2] ?? ""}`, "error"] : [key, ""];
}

/** Title, unit, decimals and colours of a number, whether or not it is listed. */
export function quantityOf(key, camera) {
  if (!found.has(camera)) found.set(camera, new Map(camera.quantities.map((quantity) => [quantity.key, quantity])));
  const known = found.get(camera);
  if (!known.has(key)) {
    const [base, word] = partsOf(key);
    known.set(key, word ? ofMany(key, quantityOf(base, camera), word) : read(key, camera));
  }
  return known.get(key);
}

function ofMany(key, quantity, word) {
  if (word === "median" || word === "mean") return { ...quantity, key };
  const { title, unit, decimals, description } = quantity;
  const plain = { key, title: `${title}, ${word}`, unit, decimals, description, scale: "sequential", nominal: null, range: null, better: "" };
  if (word === "detectors") return { ...plain, unit: "", decimals: 0 };
  return ["total", "min", "max"].includes(word) ? plain : { ...plain, decimals: decimals + 1 };
}

function read(key, camera) {
  const words = key.split("_");
  const endings = words.slice(1).map((_, at) => words.slice(at + 1).join("_").toLowerCase());
  const isCount = words.includes("n");
  const ending = isCount ? undefined : endings.find((one) => one in camera.units);
  const fitting = camera.quantities.find(({ key: pattern }) => {
    const [before, after] = pattern.split("*");
    return after !== undefined && key.length >= pattern.length && key.startsWith(before) && key.endsWith(after);
  });
  const unit = ending ? camera.units[ending] : "";
  if (fitting) {
    const [before, after] = fitting.key.split("*");
    const part = key.slice(before.length, key.length - after.length).replaceAll("_", " ");
    return { ...fitting, key, title: fitting.title.replace("*", part), unit: fitting.unit || unit };
  }
  const title = (unit ? key.slice(0, -ending.length - 1) : key).replace(/^n_/, "").replaceAll("_", " ");
  return {
    key, title: title.charAt(0).toUpperCase() + title.slice(1), unit, decimals: isCount ? 0 : 3, description: "", scale: "sequential", nominal: null, range: null,
  };
}
