// Line charts, each with a table of its values for screen readers.

import { fill, h, svg } from "./dom.js";
import { table } from "./table.js";
import { number, t } from "./text.js";

/** @typedef {{name: string, points: number[][]}} Series Points are x and y, ordered by x. */

const POINTS_MAX = 300;

/**
 * @param {number[][]} points
 * @param {number} limit
 */
function downsample(points, limit) {
  const step = Math.ceil(points.length / limit);
  return points.filter((_, index) => index % step === 0 || index === points.length - 1);
}

/**
 * Returns a round number at or above this one, whose half is round, too.
 * @param {number} value
 */
function ceiling(value) {
  const unit = 10 ** Math.floor(Math.log10(value));
  return unit * ([1, 2, 4, 6, 8].find((times) => times * unit >= value) ?? 10);
}

/**
 * @param {string} title
 * @param {{x: (x: number) => string, y?: (y: number) => string, least?: number}} axes The y axis reaches at least
 *   `least`.
 */
export function lineChart(title, { x, y = number, least = 2 }) {
  const plot = h("div");
  const numbers = h("div");
  const details = h("details", { ontoggle: () => updateTable() }, h("summary", {}, t("curve.table")), numbers);
  /** @type {Series[]} */
  let shown = [];

  function updateTable() {
    const rows = shown.flatMap(({ name, points }) =>
      downsample(points, 30).map((point) => [name, x(point[0]), y(point[1])]),
    );
    fill(numbers, details.open && table(title, [t("curve.series"), t("curve.at"), `#${t("curve.value")}`], rows));
  }

  /** @param {Series[]} series */
  function show(series) {
    shown = series.map(({ name, points }) => ({ name, points: downsample(points, POINTS_MAX) }));
    const all = shown.flatMap(({ points }) => points);
    if (!all.length) {
      fill(plot, h("p", { class: "quiet" }, t("curve.empty")));
      return;
    }
    const left = Math.min(...all.map(([at]) => at));
    const right = Math.max(...all.map(([at]) => at));
    const top = ceiling(Math.max(least, ...all.map(([, value]) => value)));
    const lowest = Math.min(...all.map(([, value]) => value));
    const bottom = lowest < 0 ? -ceiling(-lowest) : 0;
    const plotY = (/** @type {number} */ value) => ((top - value) / (top - bottom)) * 100;
    const lines = shown.map(({ points }, index) => {
      const drawn = points.map(
        (point) => `${right > left ? ((point[0] - left) / (right - left)) * 100 : 50},${plotY(point[1])}`,
      );
      return [
        shown.length === 1 &&
          drawn.length > 1 &&
          svg("polygon", { class: "under", points: `0,${plotY(0)} ${drawn.join(" ")} 100,${plotY(0)}` }),
        svg("polyline", { class: `series-${index % 6}`, points: drawn.join(" ") }),
        drawn.length > 0 &&
          svg("polyline", { class: `series-${index % 6} end`, points: `${drawn.at(-1)} ${drawn.at(-1)}` }),
      ];
    });
    fill(
      plot,
      h(
        "div",
        { class: "plot", role: "img", "aria-label": title },
        h(
          "div",
          { class: "y" },
          [top, (top + bottom) / 2, bottom].map((value) => h("span", {}, y(value))),
        ),
        svg(
          "svg",
          { viewBox: "0 0 100 100", preserveAspectRatio: "none" },
          svg("path", { class: "grid", d: "M0 0H100M0 50H100M0 100H100" }),
          lines,
        ),
        h("div", { class: "x" }, h("span", {}, x(left)), right > left && h("span", {}, x(right))),
      ),
      shown.length > 1 &&
        h(
          "ul",
          { class: "legend" },
          shown.map(({ name }, index) =>
            h(
              "li",
              {},
              svg(
                "svg",
                { class: "stroke", viewBox: "0 0 24 4" },
                svg("polyline", { class: `series-${index % 6}`, points: "0,2 24,2" }),
              ),
              name,
            ),
          ),
        ),
    );
    if (!numbers.contains(document.activeElement)) updateTable();
  }
  return { element: h("div", { class: "curve" }, plot, details), show };
}
