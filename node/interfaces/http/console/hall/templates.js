// The halls that a new drawing can start from.
//
// A *band* is a price category. Seats are normally 25 units apart.

/** @import { Drawing, Item, Rows } from "./drawing.js" */
/** @typedef {(name: string) => string} Words Translates the name of a section or band. */
import { COLOURS, FORMAT, newArea, newRows, newTable } from "./drawing.js";
import { placing, rounded } from "./geometry.js";
import { layoutOf } from "./layout.js";
import { paint, toggleWheelchair } from "./marks.js";

const PREMIUM = 1;
const STANDARD = 2;
const ECONOMY = 3;

/**
 * @param {Words} word
 * @param {Item[]} items
 * @returns {Drawing}
 */
const newDrawing = (word, items, bands = ["premium", "standard", "economy"]) => ({
  format: FORMAT,
  name: "",
  bands: bands.map((name, index) => ({
    id: index + 1,
    name: word(name),
    color: COLOURS[name === "standard" ? 1 : index],
  })),
  items: items.map((item, index) => ({ ...item, id: index + 1 })),
});

/**
 * Puts a wheelchair place at both ends of some rows.
 * @param {Drawing} drawing
 * @param {number} item The index of the block of rows in `drawing.items`.
 * @param {number[]} rows
 */
function withWheelchairPlaces(drawing, item, rows) {
  return rows
    .flatMap((row) => [
      [row, 0],
      [row, 1],
    ])
    .reduce((next, [row, end]) => {
      const { seats } = layoutOf(next.items[item]).rows[row];
      return toggleWheelchair(next, seats[end * (seats.length - 1)]);
    }, drawing);
}

/**
 * Returns rows that face a centre from a distance.
 * @param {number} angle
 * @param {number} x
 * @param {number} y
 * @param {Partial<Rows>} overrides
 */
function rowsFacingCentre(angle, x, y, overrides) {
  const at = placing({ x: 0, y: 0, angle })({ x, y });
  return newRows({ x: rounded(at.x), y: rounded(at.y), angle, ...overrides });
}

/** @type {Record<string, (word: Words) => Drawing>} */
export const TEMPLATES = {
  theatre(word) {
    const drawing = newDrawing(word, [
      newArea("stage", { label: word("stage"), width: 460, height: 90 }),
      newRows({
        section: word("stalls"),
        band: STANDARD,
        y: 150,
        rows: 17,
        seats: 22,
        growLeft: 0.25,
        growRight: 0.25,
        curve: 24,
        aisles: [4, 18],
        lettering: "clear",
      }),
      newRows({
        section: word("balcony"),
        band: ECONOMY,
        y: 770,
        rows: 5,
        seats: 34,
        curve: 25,
        aisles: [10, 24],
        lettering: "clear",
      }),
    ]);
    const best = layoutOf(drawing.items[1]).seats.filter(({ row, column }) => row < 10 && column >= 4 && column < 18);
    return withWheelchairPlaces(paint(drawing, best, PREMIUM), 1, [0, 16]);
  },
  studio: (word) =>
    withWheelchairPlaces(
      newDrawing(
        word,
        [
          newArea("stage", { label: word("stage"), height: 70 }),
          newRows({ section: word("stalls"), y: 110, rows: 10, seats: 16, aisles: [8] }),
        ],
        ["standard"],
      ),
      1,
      [0],
    ),
  round: (word) =>
    withWheelchairPlaces(
      newDrawing(
        word,
        [
          newArea("stage", { label: word("stage"), shape: "ellipse", width: 200, height: 200 }),
          ...["south", "west", "north", "east"].map((name, index) =>
            rowsFacingCentre([0, 90, 180, -90][index], 0, 190, {
              section: word(name),
              rows: 7,
              seats: 8,
              growLeft: 0.75,
              growRight: 0.75,
              curve: 55,
            }),
          ),
        ],
        ["standard"],
      ),
      1,
      [0],
    ),
  cabaret: (word) =>
    newDrawing(
      word,
      [
        newArea("stage", { label: word("stage"), height: 80 }),
        ...Array.from({ length: 15 }, (_, index) =>
          newTable({
            section: word("tables"),
            label: String(index + 1),
            band: index < 5 ? PREMIUM : STANDARD,
            x: ((index % 5) - 2) * 125,
            y: 150 + Math.floor(index / 5) * 125,
            marks: index === 0 || index === 4 ? { 0: { 0: { type: "wheelchair" }, 1: { type: "companion" } } } : {},
          }),
        ),
      ],
      ["premium", "standard"],
    ),
  club: (word) =>
    withWheelchairPlaces(
      newDrawing(
        word,
        [
          newArea("stage", { label: word("stage"), width: 400, height: 90 }),
          newRows({ section: word("balcony"), y: 430, rows: 4, seats: 24, aisles: [12] }),
          newArea("standing", { label: word("floor"), band: 2, capacity: 800, y: 215, width: 620, height: 280 }),
        ],
        ["seated", "standing"],
      ),
      1,
      [0],
    ),
  arena(word) {
    // Each side has 3 or 5 straight stands, 770 units apart, and a curved corner stand. `depth` is half the length of
    // the adjacent sides. The stands are 300 units further out, which is 212 along each axis at a corner.
    const stands = [0, 90, 180, -90].flatMap((angle, side) => {
      const [count, depth] = side % 2 ? [3, 1925] : [5, 1155];
      const stand = { rows: 34, lettering: "numbers" };
      const straight = Array.from({ length: count }, (_, index) =>
        rowsFacingCentre(angle, ((count - 1) / 2 - index) * 770, depth + 300, {
          ...stand,
          seats: 28,
          band: side % 2 ? STANDARD : PREMIUM,
        }),
      );
      const corner = {
        ...stand,
        seats: 12,
        growLeft: 0.75,
        growRight: 0.75,
        curve: 57,
        band: ECONOMY,
        angle: angle === 180 ? -135 : angle + 45,
      };
      return [...straight, rowsFacingCentre(angle, -count * 385 - 212, depth + 212, corner)];
    });
    return withWheelchairPlaces(
      newDrawing(word, [
        newArea("stage", { label: word("pitch"), width: 3600, height: 2200 }),
        ...stands.map((stand, index) => ({ ...stand, section: `${word("block")} ${index + 1}` })),
      ]),
      3,
      [0, 33],
    );
  },
  empty: (word) => newDrawing(word, [newArea("stage", { label: word("stage"), height: 80 })], ["standard"]),
};
