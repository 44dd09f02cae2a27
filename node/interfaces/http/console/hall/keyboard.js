// Editing by keyboard, while the canvas has the focus.
//
// The `cursor` is the seat that keys act on. `stroke` returns a function that applies the current tool to seats.
// Successive calls of `state.edit` with the same second argument are undone as one step.

/** @import { Point } from "./drawing.js" */
/** @import { State } from "./state.js" */
/** @import { View } from "./view.js" */
import { duplicate, moved, replace, turned } from "./arrange.js";
import { PITCH } from "./drawing.js";
import { boxOf } from "./geometry.js";
import { boxAround, layoutOf, nearest } from "./layout.js";
import { shift } from "./marks.js";
import { TOOLS, append, deleteSelection, stroke, wholeRows } from "./tools.js";

/** @type {Record<string, Point>} */
const ARROWS = {
  ArrowLeft: { x: -1, y: 0 },
  ArrowRight: { x: 1, y: 0 },
  ArrowUp: { x: 0, y: -1 },
  ArrowDown: { x: 0, y: 1 },
};
/** @type {Record<string, number>} */
const PAGE_KEY_STEPS = { PageUp: -1, PageDown: 1 };

/**
 * Returns the seat that a key leads to: along the row, in the next row, or in the next block.
 * @param {State} state
 * @param {string} key
 */
function nextSeat({ drawing, cursor, tool }, key) {
  // Removed seats are skipped, except with the eraser, which can restore them.
  const reachable = (/** @type {import("./layout.js").Seat} */ seat) =>
    !seat.removed || tool === "erase" || seat === cursor;
  const rows = drawing.items
    .flatMap((item) => layoutOf(item).rows.map(({ places }) => places.filter(reachable)))
    .filter((row) => row.length);
  const at = rows.findIndex(([first]) => first.item === cursor?.item && first.row === cursor.row);
  if (!cursor || at < 0) return rows[0]?.[0];
  const row = rows[at];
  if (key === "Home" || key === "End") return row.at(key === "Home" ? 0 : -1);
  if (key in PAGE_KEY_STEPS) {
    const firsts = rows.map(([first]) => first).filter((first, index, all) => first.item !== all[index - 1]?.item);
    return firsts.at((firsts.findIndex(({ item }) => item === cursor.item) + PAGE_KEY_STEPS[key]) % firsts.length);
  }
  const { x, y } = ARROWS[key];
  return y ? nearest(rows[at + y] ?? row, cursor) : (row[row.indexOf(cursor) + x] ?? cursor);
}

/**
 * Returns whether the key had a meaning.
 * @param {View} view
 * @param {KeyboardEvent} event
 */
function handleSeatKey(view, { key, shiftKey, altKey }) {
  const {
    state,
    state: { cursor, tool },
  } = view;
  const actsOnSeveral = shiftKey && TOOLS[tool].sweeps;
  if (key in ARROWS && altKey) {
    state.edit(
      shift(state.drawing, state.seats, { x: ARROWS[key].x * 5, y: ARROWS[key].y * 5 }),
      `shift ${state.seats.map(({ item, row, column }) => [item, row, column])}`,
    );
  } else if (key in ARROWS || key in PAGE_KEY_STEPS || key === "Home" || key === "End") {
    const next = nextSeat(state, key);
    state.set({ cursor: next });
    if (next) view.reveal(boxOf([next], PITCH));
    if (next && actsOnSeveral) stroke(state)([cursor ?? next, next]);
  } else if (key === "Enter" || key === " ") {
    if (cursor) stroke(state, cursor)(actsOnSeveral ? wholeRows(state, [cursor]) : [cursor]);
  } else return false;
  return true;
}

/**
 * Returns whether the key had a meaning.
 * @param {View} view
 * @param {KeyboardEvent} event
 */
function handleItemKey(view, { key, shiftKey }) {
  const {
    state,
    state: { drawing, items },
  } = view;
  const arrow = ARROWS[key];
  const step = shiftKey ? PITCH : 5;
  const ids = items.map(({ id }) => id);
  if (arrow && !items.length) view.pan(arrow.x * -60, arrow.y * -60);
  else if (arrow) {
    state.edit(
      replace(
        drawing,
        items.map((item) => moved(item, arrow.x * step, arrow.y * step)),
      ),
      `move ${ids}`,
    );
  } else if (key.toLowerCase() === "r") state.edit(replace(drawing, turned(items, shiftKey ? -15 : 15)), `turn ${ids}`);
  else if (key in PAGE_KEY_STEPS) {
    const next = drawing.items.at(
      (items.length ? drawing.items.indexOf(items[items.length - 1]) + PAGE_KEY_STEPS[key] : 0) % drawing.items.length,
    );
    if (next) state.select([...items.filter((item) => shiftKey && item !== next), next]);
  } else return false;
  if (state.items.length) view.reveal(boxAround(state.items));
  return true;
}

/** @param {View} view */
export function followKeyboard(view) {
  const { canvas, state } = view;
  /** @type {Partial<Record<string, () => void>>} */
  const commands = {
    ...Object.fromEntries(Object.entries(TOOLS).map(([tool, { key }]) => [key, () => state.use(tool)])),
    "+": () => view.zoom(1.4),
    "=": () => view.zoom(1.4),
    "-": () => view.zoom(1 / 1.4),
    0: () => view.fit(),
    Delete: () => deleteSelection(state),
    Backspace: () => deleteSelection(state),
    Escape: () => (state.seats.length ? state.set({ seats: [] }) : state.select([])),
    "Control+d"() {
      append(state, duplicate(state.drawing, state.items));
      if (state.items.length) view.reveal(boxAround(state.items));
    },
    "Control+a"() {
      if (state.tool === "seats") state.set({ seats: state.drawing.items.flatMap((item) => layoutOf(item).seats) });
      else state.select(state.drawing.items.filter(({ kind }) => kind !== "picture"));
    },
  };
  canvas.addEventListener("keydown", (event) => {
    const hasControl = event.ctrlKey || event.metaKey;
    const command = commands[hasControl ? `Control+${event.key.toLowerCase()}` : event.key];
    command?.();
    if (
      command ||
      (!hasControl && (["select", "pan"].includes(state.tool) ? handleItemKey : handleSeatKey)(view, event))
    ) {
      event.preventDefault();
    }
  });
}
