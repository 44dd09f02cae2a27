// Adds a row to an imported block, which has positions instead of a grid.

/** @import { Imported, ImportedRow } from "./drawing.js" */
import { distance, rounded } from "./geometry.js";
import { layoutOf } from "./layout.js";
import { rowLabel, rowPosition } from "./numbering.js";

const ROW_GAP = 30;

/** @param {ImportedRow} line */
function middle({ seats }) {
  const [left, right] = [seats[(seats.length - 1) >> 1], seats[seats.length >> 1]];
  return { x: (left.x + right.x) / 2, y: (left.y + right.y) / 2 };
}

/**
 * Returns the first unused label after the last row's.
 * @param {string[]} labels
 * @param {string} last
 */
function nextLabel(labels, last) {
  const letters = labels.includes("J") && !labels.includes("I") ? "clear" : "letters";
  const fits = (/** @type {string} */ lettering) => labels.every((label) => rowPosition(lettering, label));
  const lettering = ["roman", letters].find(fits) ?? "numbers";
  let position = rowPosition(lettering, last) ?? labels.length + 1;
  while (labels.includes(rowLabel(lettering, position))) position++;
  return rowLabel(lettering, position);
}

/**
 * Repeats the back row behind itself, with its price bands and aisles.
 * @param {Imported} block
 * @returns {Imported}
 */
export function withBackRow(block) {
  const lines = block.lines.filter(({ seats }) => seats.length);
  const depth = (/** @type {ImportedRow} */ line) => distance(middle(line), middle(lines[0]));
  const [back, before] = lines.toSorted((a, b) => depth(b) - depth(a));
  const [dx, dy] = before ? [middle(back).x - middle(before).x, middle(back).y - middle(before).y] : [0, ROW_GAP];
  const row = block.lines.indexOf(back);
  const labels = layoutOf(block).rows.map(({ label }) => label);
  const seats = back.seats.map(({ x, y, number }) => ({ x: rounded(x + dx), y: rounded(y + dy), number }));
  const marks = Object.entries(block.marks[row] ?? {}).map(([column, { band, aisle }]) => [column, { band, aisle }]);
  return {
    ...block,
    lines: [...block.lines, { label: nextLabel(labels, labels[row]), seats }],
    marks: { ...block.marks, [block.lines.length]: Object.fromEntries(marks) },
  };
}
