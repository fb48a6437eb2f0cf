// Read DS9 region files: https://ds9.si.edu/doc/ref/region.html

/**
 * @typedef {object} Region
 * @property {"pixel" | "sky"} frame Pixels count from 0, unlike in the file; sky positions are in degrees.
 * @property {string} shape
 * @property {[number, number][]} points The centre, or the vertices of a line or polygon.
 * @property {{value: number, unit: "px" | "arcsec"}[]} sizes Radii, or width and height.
 * @property {number} angle In degrees, counter-clockwise from +x, or from west to north on the sky.
 * @property {string} colour
 * @property {string} text
 */

const PIXEL_FRAMES = new Set(["image", "physical"]);
const SKY_FRAMES = new Set(["fk5", "j2000", "icrs"]);
const OTHER_FRAMES = /^(fk4|b1950|galactic|ecliptic|linear|amplifier|detector|wcs[a-z]?)$/;
/** @type {Record<string, number>} Number of sizes after the centre. */
const N_SIZES = { circle: 1, ellipse: 2, box: 2, annulus: 2, point: 0, text: 0 };
/** @type {Record<string, number>} */
const ARCSEC_PER_UNIT = { '"': 1, "'": 60, d: 3600, r: (3600 * 180) / Math.PI };
const NUMBER = /^([-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?)(["'drpi]?)$/i;
const SEXAGESIMAL = /^([-+]?)(\d+)([:hd])(\d+)[:m](\d+\.?\d*)s?$/i;

/** @param {string} token */
function readNumber(token) {
  const [, digits, unit] = NUMBER.exec(token) ?? [];
  if (!digits || !Number.isFinite(Number(digits))) throw new Error(`${token.slice(0, 30)} is not a number`);
  return { value: Number(digits), unit: unit.toLowerCase() };
}

/**
 * @param {string} token
 * @param {Region["frame"]} frame
 * @param {boolean} isFirstAxis A sexagesimal right ascension is in hours.
 */
function readCoordinate(token, frame, isFirstAxis) {
  const [, sign, whole, separator, minutes, seconds] = (frame === "sky" && SEXAGESIMAL.exec(token)) || [];
  if (whole) {
    const isHours = separator.toLowerCase() === "h" || (separator === ":" && isFirstAxis);
    return (
      (sign === "-" ? -1 : 1) * (isHours ? 15 : 1) * (Number(whole) + Number(minutes) / 60 + Number(seconds) / 3600)
    );
  }
  const { value, unit } = readNumber(token);
  const allowed = frame === "pixel" ? ["", "i", "p"] : ["", "d", "r"];
  if (!allowed.includes(unit)) throw new Error(`the unit of ${token} does not belong to the coordinate system`);
  return frame === "pixel" ? value - 1 : (value * ARCSEC_PER_UNIT[unit || "d"]) / 3600;
}

/**
 * @param {string} token
 * @param {Region["frame"]} frame
 * @returns {Region["sizes"][number]}
 */
function readSize(token, frame) {
  const { value, unit } = readNumber(token);
  const arcsec = ARCSEC_PER_UNIT[unit || (frame === "sky" ? "d" : "p")];
  return arcsec ? { value: value * arcsec, unit: "arcsec" } : { value, unit: "px" };
}

/**
 * @param {string} shape
 * @param {string[]} tokens
 * @param {Region["frame"]} frame
 */
function readGeometry(shape, tokens, frame) {
  const hasVertices = shape === "line" || shape === "polygon";
  if (!hasVertices && !Object.hasOwn(N_SIZES, shape)) {
    throw new Error(
      `${shape.slice(0, 30)} is not a supported shape (${Object.keys(N_SIZES).join(", ")}, line, polygon)`,
    );
  }
  const nCoordinates = hasVertices ? Math.max(tokens.length + (tokens.length % 2), 4) : 2;
  const nSizes = shape === "annulus" ? Math.max(tokens.length - 2, 2) : (N_SIZES[shape] ?? 0);
  const nNeeded = nCoordinates + nSizes;
  const hasAngle = (shape === "box" || shape === "ellipse") && tokens.length === nNeeded + 1;
  if (tokens.length !== nNeeded && !hasAngle)
    throw new Error(`${shape} needs ${nNeeded} numbers, not ${tokens.length}`);
  const coordinates = tokens
    .slice(0, nCoordinates)
    .map((token, index) => readCoordinate(token, frame, index % 2 === 0));
  /** @type {Region["points"]} */
  const points = Array.from({ length: nCoordinates / 2 }, (_, index) => [
    coordinates[2 * index],
    coordinates[2 * index + 1],
  ]);
  const sizes = tokens.slice(nCoordinates, nNeeded).map((token) => readSize(token, frame));
  return { points, sizes, angle: hasAngle ? readNumber(tokens[nNeeded]).value : 0 };
}

/**
 * @param {string} properties
 * @param {string} name
 */
function readProperty(properties, name) {
  const pairs = properties.matchAll(/(\w+)\s*=\s*(?:\{([^}]*)\}|"([^"]*)"|'([^']*)'|(\S+))/g);
  return [...pairs]
    .find((pair) => pair[1].toLowerCase() === name)
    ?.slice(2)
    .find((value) => value !== undefined);
}

/**
 * Return the regions of a file, and a sentence for each line that cannot be used.
 * @param {string} content
 */
export function parseRegions(content) {
  /** @type {Region[]} */
  const regions = [];
  /** @type {string[]} */
  const problems = [];
  let [system, defaultColour] = ["physical", "green"];
  content.split(/\r\n|\r|\n/).forEach((wholeLine, index) => {
    // DS9 writes text regions as comments.
    const line = wholeLine.trim().replace(/^#\s*(text\s*\([^)]*\))/i, "$1 #");
    if (/^global\b/i.test(line)) {
      defaultColour = readProperty(line, "color") ?? defaultColour;
      return;
    }
    const [, code, properties] = /^([^#]*)#?(.*)$/s.exec(line) ?? ["", "", ""];
    const inlineText = /\{([^}]*)\}/.exec(code)?.[1];
    for (const statement of code
      .replace(/\{[^}]*\}/, "")
      .replaceAll("−", "-")
      .replace(/[″”“]/g, '"')
      .replace(/[′’‘]/g, "'")
      .split(";")) {
      const [first, ...tokens] = statement.split(/[\s(),|]+/).filter(Boolean);
      const word = first?.toLowerCase().replace(/^[-+]/, "");
      if (!word) continue;
      if (PIXEL_FRAMES.has(word) || SKY_FRAMES.has(word) || OTHER_FRAMES.test(word)) {
        system = word;
        continue;
      }
      try {
        if (OTHER_FRAMES.test(system))
          throw new Error(`${system} coordinates are not supported (image, physical, fk5, icrs)`);
        const frame = SKY_FRAMES.has(system) ? "sky" : "pixel";
        const [colour, text] = [readProperty(properties, "color"), readProperty(properties, "text") ?? inlineText];
        regions.push({
          frame,
          shape: word,
          ...readGeometry(word, tokens, frame),
          colour: colour ?? defaultColour,
          text: text ?? "",
        });
      } catch (error) {
        problems.push(`Line ${index + 1}: ${error instanceof Error ? error.message : error}.`);
      }
    }
  });
  return { regions, problems };
}

/**
 * Return the text of a file in UTF-8, in UTF-16 with a byte order mark, or else in Windows-1252.
 * @param {Uint8Array} bytes
 */
export function decodeText(bytes) {
  const encoding = { "255,254": "utf-16le", "254,255": "utf-16be" }[String(bytes.subarray(0, 2))] ?? "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    return new TextDecoder("windows-1252").decode(bytes);
  }
}
