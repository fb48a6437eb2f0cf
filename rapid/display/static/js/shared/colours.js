// The colours of maps. They avoid green, amber and red, which mean grades. The viewer also offers the usual colour maps.

const MAPS = {
  magnitude: "24396b 3a4c94 5f5fb0 8a76c2 b595d4",
  limited: "16264d 1f3a73 29509a 3a6ab8 4f82cc 9a48b4 b65cc6 d075d2 e598df f6c2ee",
  beyond: "7a2c92 a548b8 cb69cd e598df fbd6f4",
  signed: "62b4dc 3f7fae 2b3f63 7a62ac c08fd4",
  level: "62b4dc 4a7f9f 4a4f57 86689f c08fd4",
  viridis:
    "440154 470d60 48186a 482374 472d7b 453781 424086 3e4989 3b528b 375b8d 33638d 2f6b8e 2c728e 297a8e 26828e 23898e 21918c " +
    "1f988b 1fa088 22a785 28ae80 32b67a 3fbc73 4ec36b 5ec962 70cf57 84d44b 98d83e addc30 c2df23 d8e219 ece51b fde725",
  cividis:
    "00224e 00285b 002e6a 053371 1a386f 273e6e 32436d 3b496c 434e6c 4b546c 535a6d 5a5f6e 61656f 686a71 6f7073 767676 7d7c78 " +
    "848279 8c8878 938e78 9b9476 a39a74 aba072 b4a76f bcae6c c4b468 cdbb63 d5c25e dec958 e7d150 f0d846 f9e03a fee838",
  diverging:
    "053061 0e4179 175290 1f63a8 2a71b2 3480b9 3f8ec0 529dc8 6bacd1 84bcd9 9bc9e0 aed3e6 c2ddec d4e6f1 e0ecf3 ecf2f5 f7f6f6 " +
    "f9eee7 fbe5d8 fddcc9 fbccb4 f8bb9e f5aa89 ee9677 e48066 db6b55 d05548 c53e3d ba2832 ab162a 930e26 7c0722 67001f",
};
const STOPS = Object.fromEntries(
  Object.entries(MAPS).map(([name, text]) => [
    name,
    text.split(" ").map((hex) => [0, 2, 4].map((at) => Number.parseInt(hex.slice(at, at + 2), 16))),
  ]),
);

export function rgb(map, fraction) {
  const stops = STOPS[map];
  const place = Math.min(Math.max(fraction, 0), 1) * (stops.length - 1);
  const low = Math.min(Math.floor(place), stops.length - 2);
  return stops[low].map((value, at) => Math.round(value + (stops[low + 1][at] - value) * (place - low)));
}

const REACH = 0.5; // least range on either side of a limit, as a fraction of it
const LEAST_SPAN = 0.4; // least range as a fraction of the median, for numbers without a usual range

/** The range of the values without a few outliers, and its colours. */
export class ColourScale {
  constructor(values, { scale = "sequential", nominal = null, range = null, map = "magnitude", better = "", fits = false, limit = 0 } = {}) {
    const sorted = values.filter(Number.isFinite).sort((a, b) => a - b);
    this.values = sorted;
    this.low = 0;
    this.high = 1;
    this.map = scale === "diverging" ? "signed" : map;
    this.better = better; // The lighter colour is the worse one, whichever way a number gets worse.
    if (!sorted.length) return;
    const at = (fraction) => sorted[Math.round(fraction * (sorted.length - 1))];
    const trim = sorted.length >= 30 ? 0.02 : 0;
    let [low, high] = [at(trim), at(1 - trim)];
    if (limit > 0 && !fits && scale !== "diverging") {
      if (better === "larger" ? sorted.at(-1) >= limit : sorted[0] <= limit) {
        // The hue changes at the limit, which is in the middle.
        Object.assign(this, { limit, map: "limited", low: Math.min(low, (1 - REACH) * limit), high: Math.max(high, (1 + REACH) * limit) });
        return;
      }
      // All values are beyond the limit, so the pink shades have the whole range to themselves.
      [this.map, range] = ["beyond", null];
    }
    if (scale === "diverging") {
      const reach = Math.max(Math.abs(low - nominal), Math.abs(high - nominal)) || 1e-3;
      [low, high] = [nominal - reach, nominal + reach];
    }
    if (!fits) {
      // Noise must not use the whole palette, so that a uniform field looks uniform.
      // A usual range that this camera or night lies outside would give every value the last colour.
      if (range && (scale === "diverging" || (at(0.5) >= range[0] && at(0.5) <= range[1]))) [low, high] = range;
      else if (scale !== "diverging") {
        const [middle, least] = [(low + high) / 2, LEAST_SPAN * Math.abs(at(0.5))];
        if (high - low < least) [low, high] = [middle - least / 2, middle + least / 2];
      }
    }
    if (high - low <= Math.abs(high) * 1e-6) {
      const pad = Math.abs(high) * 0.01 || 0.5;
      [low, high] = [low - pad, high + pad];
    }
    [this.low, this.high] = [low, high];
  }

  fraction(value) {
    if (this.limit) return 0.5 + (value - this.limit) / (2 * (value < this.limit ? this.limit - this.low : this.high - this.limit));
    return (value - this.low) / (this.high - this.low);
  }

  /** Red, green and blue at a fraction of the range. */
  at(fraction) {
    return rgb(this.map, this.better === "larger" ? 1 - fraction : fraction);
  }

  colour(value) {
    return `rgb(${this.at(this.fraction(value)).join(" ")})`;
  }

  /** Black or white, for readable text on the value's colour. */
  ink(value) {
    const [r, g, b] = this.at(this.fraction(value));
    return 0.299 * r + 0.587 * g + 0.114 * b > 140 ? "#0b0e12" : "#ffffff";
  }

  gradient(context, x0, x1) {
    const gradient = context.createLinearGradient(x0, 0, x1, 0);
    for (let stop = 0; stop <= 32; stop += 1) gradient.addColorStop(stop / 32, `rgb(${this.at(stop / 32).join(" ")})`);
    return gradient;
  }
}
