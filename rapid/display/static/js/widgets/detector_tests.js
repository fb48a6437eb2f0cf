// The tests of one CCD in a calibration: first those that have not passed, and the whole matrix on request.

import { el } from "../shared/dom.js";
import { DASH, number } from "../shared/format.js";
import { testTitle } from "../shared/titles.js";
import { SIGNS, wordOf } from "./verdictplane.js";

/**
 * The model `rapid.display.api.calibrations.models.AmpTestView`.
 * @typedef {{amp: ?string, test: string, value: ?number, uncertainty: ?number, unit: string,
 *   outcome: keyof typeof SIGNS, warn: ?string, error: ?string, reason: string, note: string}} Test
 */

/** @param {number} value */
function formatValue(value) {
  const size = Math.abs(value);
  const decimals = [1000, 100, 1, 0.01].findIndex((limit) => size >= limit);
  return number(value, decimals >= 0 ? decimals : size ? 5 : 3);
}

/** @param {Test} test */
const describeLimit = ({ error, warn }) =>
  error && warn && error !== warn ? `${error}; warns unless ${warn}` : (error ?? warn ?? "");

/** @param {Test} test */
const titleWithUnit = ({ test, unit }) => (unit ? `${testTitle(test)} [${unit}]` : testTitle(test));

/** @param {Test} [test] */
function makeCell(test) {
  if (!test) return el("td", { class: "num" });
  const { value, uncertainty, outcome, error, warn, reason, note } = test;
  const measured = value === null ? DASH : formatValue(value);
  const withError = value !== null && uncertainty ? `${measured} ± ${formatValue(uncertainty)}` : "";
  const details = [wordOf(outcome), withError, error && `fails unless ${error}`, warn && `warns unless ${warn}`];
  const title = [...details, reason, note].filter(Boolean).join("; ");
  const sign = outcome === "pass" ? "" : `${SIGNS[outcome]} `;
  return el("td", { class: "num cell", "data-outcome": outcome, title }, sign + ((note && withError) || measured));
}

/** @param {Test[]} tests Failures come first, and so do their amplifiers in the matrix. */
function makeMatrix(tests) {
  const amps = [...new Set(tests.flatMap((test) => test.amp || []))];
  const headings = ["CCD", ...amps].map((name) => el("th", { scope: "col", class: "num" }, name));
  const rows = [...Map.groupBy(tests, (test) => test.test)].map(([name, ofName]) =>
    el(
      "tr",
      {},
      el("th", { scope: "row", title: `${name} in a file of thresholds` }, titleWithUnit(ofName[0])),
      el("td", { class: "dim", title: ofName[0].reason }, describeLimit(ofName[0])),
      [null, ...amps].map((amp) => makeCell(ofName.find((test) => (test.amp || null) === amp))),
    ),
  );
  const head = el("tr", {}, el("th", { scope: "col" }, "Test"), el("th", { scope: "col" }, "Limit"), headings);
  const table = el("table", { class: "grid tests" }, el("thead", {}, head), el("tbody", {}, rows));
  return el("div", { class: "scroll", tabindex: 0 }, table);
}

/** @param {Test[]} tests One test, on the amplifiers where it has one outcome. */
function makeProblem(tests) {
  const [first] = tests;
  const values = tests.map(({ amp, value }) => `${amp || "CCD"}${value === null ? "" : ` ${formatValue(value)}`}`);
  const limit = first.outcome === "fail" ? first.error : first.warn;
  return el(
    "li",
    {},
    el("b", { class: "outcome", "data-outcome": first.outcome }, titleWithUnit(first)),
    `: ${values.join(", ")} `,
    limit ? el("span", { class: "dim" }, `(allowed: ${limit})`) : null,
  );
}

/**
 * @param {Test[]} tests
 * @returns {HTMLElement[]}
 */
export function makeDetectorTests(tests) {
  if (!tests.length) return [el("p", { class: "dim" }, "This CCD was not verified.")];
  const problems = ["fail", "warn"].flatMap((outcome) => tests.filter((test) => test.outcome === outcome));
  const groups = Map.groupBy(problems, ({ outcome, test }) => `${outcome} ${test}`);
  const matrix = makeMatrix([...new Set([...problems, ...tests])]);
  return [
    problems.length
      ? el("ul", { class: "problems" }, [...groups.values()].map(makeProblem))
      : el("p", {}, "No test has failed."),
    el("details", {}, el("summary", {}, "Values and limits of all tests"), matrix),
  ];
}
