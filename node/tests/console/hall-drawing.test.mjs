// The hall editor's geometry, numbering and conversions. These tests need neither a browser nor a node.

import assert from "node:assert/strict";
import { test } from "node:test";

import {
  SIDES,
  add,
  beside,
  duplicate,
  faced,
  linedUp,
  makeStage,
  mirror,
  moved,
  replace,
} from "../../interfaces/http/console/hall/arrange.js";
import { newArea, newRows, newTable } from "../../interfaces/http/console/hall/drawing.js";
import { fromPlan } from "../../interfaces/http/console/hall/from-plan.js";
import { distance } from "../../interfaces/http/console/hall/geometry.js";
import { handlesOf } from "../../interfaces/http/console/hall/handles.js";
import { layoutOf } from "../../interfaces/http/console/hall/layout.js";
import {
  extendRow,
  mark,
  paint,
  removeBand,
  shift,
  splitRows,
  toggleAisle,
  toggleWheelchair,
  withRowLength,
} from "../../interfaces/http/console/hall/marks.js";
import { NUMBERINGS, rowLabel, rowPosition } from "../../interfaces/http/console/hall/numbering.js";
import { review, totals } from "../../interfaces/http/console/hall/review.js";
import { State } from "../../interfaces/http/console/hall/state.js";
import { TEMPLATES } from "../../interfaces/http/console/hall/templates.js";
import { toPlan } from "../../interfaces/http/console/hall/to-plan.js";

const bands = ["Gold", "Silver"].map((name, at) => ({ id: at + 1, name, color: "#123456" }));
const hall = (...items) =>
  [...items, newArea("stage", { label: "Altar", y: -200 })].reduce(add, { format: 1, name: "Hall", bands, items: [] });
const rows = (given) => newRows({ section: "Stalls", rows: 1, seats: 6, ...given });
const seats = (drawing, item = 0) => layoutOf(drawing.items[item]).seats;
const saved = (drawing) => JSON.parse(JSON.stringify(toPlan(drawing)));
const reimported = (drawing) => fromPlan(saved(drawing), "Unnamed");
const findings = (drawing) => review(drawing).map(({ kind, seats }) => `${kind} ${seats.length}`);
const near = (actual, wanted, within = 0.05) =>
  assert.ok(Math.abs(actual - wanted) <= within, `${actual} is not ${wanted}`);

/** Spells a plan's rows, with | for an aisle, w for a wheelchair place and c for a companion seat. */
const spelled = (drawing) =>
  toPlan(drawing)
    .zones.flatMap((zone) => zone.rows)
    .map(
      (row) =>
        `${row.row_number}: ${row.seats.map((seat) => seat.seat_number + (/\[([wc])/.exec(seat.category)?.[1] ?? "") + (seat.aisle_after ? " |" : "")).join(" ")}`,
    )
    .join(", ");

test("rows are labelled with letters, numbers or Roman numerals", () => {
  for (const [lettering, position, label] of [
    ["letters", 9, "I"],
    ["letters", 28, "BB"],
    ["clear", 9, "J"],
    ["clear", 14, "P"],
    ["numbers", 12, "12"],
    ["roman", 49, "XLIX"],
  ]) {
    assert.equal(rowLabel(lettering, position), label);
    assert.equal(rowPosition(lettering, ` ${label.toLowerCase()}`), position);
  }
  assert.equal(rowPosition("clear", "I"), undefined);
  assert.equal(
    spelled(hall(rows({ rows: 3, seats: 1, firstRow: 3, fromBack: true, rowNames: { 0: "AA" } }))),
    "AA: 1, D: 1, C: 1",
  );
});

test("every numbering scheme gives its numbers", () => {
  assert.deepEqual(
    Object.fromEntries(
      Object.keys(NUMBERINGS).map((numbering) => [numbering, spelled(hall(rows({ seats: 5, numbering }))).slice(3)]),
    ),
    {
      all: "1 2 3 4 5",
      "all-reversed": "5 4 3 2 1",
      centre: "5 3 1 2 4",
      "centre-reversed": "4 2 1 3 5",
      sides: "1 3 5 4 2",
      "sides-reversed": "2 4 5 3 1",
      odd: "1 3 5 7 9",
      "odd-reversed": "9 7 5 3 1",
      even: "2 4 6 8 10",
      "even-reversed": "10 8 6 4 2",
    },
  );
  assert.equal(spelled(hall(rows({ seats: 4, numbering: "centre", firstSeat: 101 }))), "A: 103 101 102 104");
});

test("odd and even numbers meet at the central aisle, however the rows widen", () => {
  assert.equal(
    spelled(hall(rows({ rows: 2, numbering: "centre", aisles: [2], growLeft: 1 }))),
    "A: 3 1 | 2 4 6 8, B: 5 3 1 | 2 4 6 8",
  );
});

test("an erased seat separates its neighbours, and may keep its number", () => {
  const marks = { 0: { 2: { removed: true }, 5: { removed: true } } };
  assert.equal(spelled(hall(rows({ marks }))), "A: 1 2 | 3 4");
  assert.equal(spelled(hall(rows({ marks, countsRemoved: true }))), "A: 1 2 | 4 5");
});

test("curved rows are concentric, face the stage and keep their spacing", () => {
  for (const curve of [10, 90, 180, 330]) {
    const radius = (30 * 25) / ((curve * Math.PI) / 180);
    layoutOf(rows({ rows: 4, seats: 30, curve, growLeft: 1 })).rows.forEach(({ seats }, row) =>
      seats.slice(1).forEach((seat, at) => {
        near(distance(seat, { x: 0, y: -radius }), radius + row * 30);
        near(distance(seat, seats[at]), 25);
      }),
    );
  }
});

test("tables of every shape and size have no overlap and no aisle", () => {
  for (const shape of ["round", "long", "ends"]) {
    for (let count = 1; count <= 60; count++) {
      const drawing = hall(newTable({ shape, seats: count }));
      assert.deepEqual([findings(drawing), seats(drawing).length, spelled(drawing).includes("|")], [[], count, false]);
    }
  }
});

test("a wheelchair place does not split the other seats of its table", () => {
  const drawing = hall(newTable({ seats: 6 }));
  assert.equal(spelled(toggleWheelchair(drawing, seats(drawing)[2])), "1: 3w 4c 5 6 1 2");
});

test("a companion sits on the same side of an aisle and in the same band", () => {
  let drawing = hall(rows({ aisles: [3], marks: { 0: { 2: { band: 2 } } } }));
  drawing = toggleWheelchair(drawing, seats(drawing)[2]);
  assert.equal(spelled(drawing), "A: 1 2c 3w | 4 5 6");
  assert.deepEqual(findings(drawing), []);
  assert.deepEqual(findings(paint(drawing, [seats(drawing)[1]], 1)), ["companion 1"]);
});

test("removing a wheelchair place leaves its neighbour's companion", () => {
  const toggled = (...columns) =>
    spelled(columns.reduce((drawing, at) => toggleWheelchair(drawing, seats(drawing)[at]), hall(rows())));
  assert.equal(toggled(0, 2, 2), "A: 1w 2c 3 4 5 6");
  assert.equal(toggled(0, 2, 0), "A: 1 2 3w 4c 5 6");
});

test("the mirror image of an odd block completes its rows with even numbers", () => {
  const drawing = hall(
    rows({
      x: -120,
      angle: 10,
      rows: 2,
      seats: 3,
      growLeft: 1,
      aisles: [1],
      numbering: "odd-reversed",
      marks: { 0: { 0: { type: "wheelchair" } } },
    }),
  );
  const both = mirror(drawing, [drawing.items[0]]);
  assert.equal(spelled(both), "A: 5w | 3 1 | 2 4 | 6w, B: 7 5 | 3 1 | 2 4 | 6 8");
  for (const { x, y } of seats(both)) assert.ok(seats(both, 2).some((image) => distance(image, { x: -x, y }) < 0.05));
});

test("blocks that touch continue each other's rows, in whichever order they were drawn", () => {
  assert.equal(
    spelled(
      hall(
        rows({ seats: 2, x: 200, firstSeat: 5 }),
        rows({ seats: 2 }),
        rows({ seats: 2, x: 50, firstSeat: 3, section: "stalls" }),
      ),
    ),
    "A: 1 2 3 4 | 5 6",
  );
});

test("copies get their own names and seat IDs", () => {
  const drawn = hall(
    rows(),
    newTable({ section: "Tables", y: 200 }),
    newArea("standing", { label: "Pit", capacity: 9, band: 1, y: 400 }),
  );
  for (const drawing of [drawn, reimported(drawn)]) {
    const twice = duplicate(drawing, drawing.items);
    assert.deepEqual(findings(twice), []);
    assert.equal(
      new Set(
        toPlan(twice)
          .zones.flatMap((zone) => zone.rows)
          .flatMap((row) => row.seats.map((seat) => seat.seat_guid)),
      ).size,
      28,
    );
  }
});

test("blocks around the stage face it and do not overlap", () => {
  let drawing = hall();
  for (const [section, side] of [...Object.entries(SIDES), ["balcony", 0]]) {
    drawing = add(drawing, beside(drawing, rows({ section, rows: 4, seats: 20 }), side));
  }
  const [stage, ...blocks] = drawing.items;
  assert.deepEqual(findings(drawing), []);
  assert.ok(blocks[1].x < stage.x && blocks[4].y > blocks[0].y);
  for (const block of blocks) assert.equal(faced(block, stage).angle, block.angle);
  assert.deepEqual(
    linedUp([newTable({}), newTable({ x: 300, y: 9 }), newTable({ x: 20, y: 40 })], "x").map(({ x, y }) => [x, y]),
    [
      [0, 0],
      [150, 0],
      [300, 0],
    ],
  );
});

test("handles change nothing until they move, and resizing keeps the first seat in place", () => {
  const block = rows({ angle: 90, rows: 3 });
  for (const item of [
    block,
    rows({ curve: 40 }),
    newArea("stage", { angle: 30 }),
    newArea("shape", { shape: "polygon" }),
  ]) {
    for (const { at, drag } of handlesOf(item, 20)) {
      for (const edge of ["left", "top", "right", "bottom"]) {
        near(layoutOf(drag(at)).box[edge], layoutOf(item).box[edge]);
      }
    }
  }
  const [{ at, drag }] = handlesOf(block, 20);
  const larger = drag({ x: at.x - 60, y: at.y + 75 });
  assert.deepEqual([larger.rows, larger.seats], [5, 9]);
  near(distance(layoutOf(larger).seats[0], layoutOf(block).seats[0]), 0);
});

test("the review finds repeated names, overlaps and a missing stage", () => {
  assert.deepEqual(findings(hall(rows(), rows({ y: 100, firstSeat: 5 }))), ["duplicate 2"]);
  for (let y = -70; y < 70; y += 3.3) {
    assert.deepEqual(findings(hall(rows({ x: y, y }), rows({ section: "Other", x: y + 9, y: y - 9 }))), ["overlap 6"]);
  }
  assert.deepEqual(findings(hall(rows(), newArea("standing", { label: "STALLS" }))), ["name 0"]);
  assert.deepEqual(findings({ bands, items: [rows()] }), ["stage 0"]);
});

test("a plan has only the bands in use, and a deleted band leaves no trace", () => {
  const drawing = hall(rows({ marks: { 0: { 9: { band: 1 } } } }));
  assert.deepEqual(
    toPlan(drawing).categories.map(({ name }) => name),
    ["Gold"],
  );
  const [block] = removeBand(drawing, 1).items;
  assert.deepEqual([...totals([{ ...block, seats: 12 }]).bands], [[2, 12]]);
});

test("every template is free of mistakes and survives export and import", () => {
  const essence = ({ categories, zones }) =>
    JSON.stringify([categories, zones], (name, value) => (name === "position" ? undefined : value));
  for (const [name, make] of Object.entries(TEMPLATES)) {
    const drawing = make(String);
    assert.deepEqual(findings(drawing), [], name);
    assert.equal(essence(toPlan(reimported(drawing))), essence(toPlan(drawing)), name);
  }
  assert.equal(totals(TEMPLATES.theatre(String).items).seats, 600);
  assert.ok(totals(TEMPLATES.arena(String).items).seats >= 20_000);
});

test("rotated shapes keep their place through export and import", () => {
  const corners = [
    { x: 0, y: 0 },
    { x: 1, y: 0.2 },
    { x: 0.3, y: 2 },
  ];
  const drawing = hall(
    rows(),
    ...["rectangle", "ellipse", "polygon"].map((shape) =>
      newArea("shape", { shape, corners, x: 70, y: 300, angle: 25 }),
    ),
  );
  const offsets = (one) =>
    one.items
      .flatMap((item) => layoutOf(item).outline)
      .flatMap(({ x, y }) => [x - seats(one)[0].x, y - seats(one)[0].y]);
  const after = offsets(reimported(drawing));
  offsets(drawing).forEach((value, at) => near(after[at], value));
});

test("an imported plan in metres is scaled, and keeps its IDs and labels", () => {
  const position = { x: 1, y: 1 };
  const listed = ["Box [north]", "Box [north] [Companion, blocked]"].map((category, at) => ({
    seat_guid: `g${at}`,
    uuid: `u${at}`,
    seat_number: `${at}`,
    position: { x: at / 2, y: 0 },
    category,
  }));
  const drawing = fromPlan(
    {
      name: "",
      categories: [],
      zones: [
        { name: "Z", position, areas: [], rows: [{ row_number: "1", row_label: "Loge %s", position, seats: listed }] },
      ],
    },
    "",
  );
  near(distance(...seats(drawing)), 25);
  const [
    {
      row_label,
      seats: [, { seat_guid, uuid, category }],
    },
  ] = toPlan(drawing).zones[0].rows;
  assert.deepEqual(
    [drawing.bands.length, row_label, seat_guid, uuid, category],
    [1, "Loge %s", "g1", "u1", "Box [north] [companion, blocked]"],
  );
});

test("imported rows can be extended, divided, moved and renumbered", () => {
  const drawing = reimported(hall(rows({ numbering: "centre", aisles: [3] })));
  const all = seats(drawing);
  assert.equal(spelled(extendRow(extendRow(drawing, all[5]), all[0])), "A: 7 5 3 1 | 2 4 6 8");
  assert.equal(spelled(toggleAisle(toggleAisle(drawing, all[2]), all[0])), "A: 5 | 3 1 2 4 6");
  assert.equal(spelled(shift(drawing, all.slice(4), { x: 40, y: 0 })), "A: 5 3 1 | 2 | 4 6");
  assert.equal(
    spelled(
      mark(replace(drawing, [{ ...drawing.items[0], numbering: "all", lettering: "roman" }]), [all[5]], {
        number: "5a",
      }),
    ),
    "I: 1 2 3 | 4 5 5a",
  );
});

test("an imported zone with repeated rows is split into sections", () => {
  const drawing = reimported(hall(rows({ seats: 2 }), rows({ seats: 2, y: 100, aisles: [1] })));
  const split = splitRows(drawing, [seats(drawing)[3]]);
  assert.deepEqual(
    [findings(drawing), findings(split), spelled(split), split.items[2].section],
    [["duplicate 2"], [], "A: 1 2, A: 1 | 2", "Stalls 2"],
  );
});

test("a shape takes the place of the stage", () => {
  const { areas } = toPlan(makeStage(hall(newArea("shape", {})), 1, "Pitch")).zones[0];
  assert.deepEqual(
    areas.filter(({ stage }) => stage).map(({ text }) => text.text),
    ["Pitch"],
  );
});

test("one gesture is one step to undo, and the selection follows", () => {
  const start = hall(rows());
  const state = new State(start);
  const move = (gesture) => state.edit(replace(state.drawing, [moved(state.items[0], 10, 0)]), gesture);
  state.select([start.items[0]]);
  ["first", "first", "second", "third"].forEach(move);
  state.cancel("third");
  state.undo();
  assert.equal(state.items[0].x, 20);
  state.undo();
  assert.equal(state.drawing, start);
  state.redo();
  move("first");
  assert.deepEqual([state.items[0].x, state.past.length, state.future.length], [30, 2, 0]);
});

test("a block with symmetrical aisles grows and shrinks in the middle", () => {
  const block = rows({
    seats: 7,
    aisles: [2, 5],
    marks: { 0: { 3: { band: 2 }, 5: { type: "companion" }, 6: { type: "wheelchair" } } },
  });
  assert.equal(spelled(hall(withRowLength(block, 9))), "A: 1 2 | 3 4 5 6 7 | 8c 9w");
  assert.equal(
    seats(hall(withRowLength(block, 9)))
      .map(({ band }) => band)
      .join(""),
    "111222111",
  );
  assert.equal(spelled(hall(withRowLength(block, 6))), "A: 1 2 | 3 4 | 5c 6w");
  assert.equal(spelled(hall(withRowLength(rows({ aisles: [3] }), 8))), "A: 1 2 3 4 | 5 6 7 8");
  assert.equal(spelled(hall(withRowLength(rows({ aisles: [1] }), 4))), "A: 1 | 2 3 4");
});
