// The editor's tools and commands. Pointer, keyboard and buttons all use these.

/** @import { Drawing } from "./drawing.js" */
/** @import { Seat } from "./layout.js" */
/** @import { State } from "./state.js" */
import { remove } from "./arrange.js";
import { resolve, rowOf } from "./layout.js";
import { mark, paint, toggleAisle, toggleWheelchair } from "./marks.js";

/**
 * Tools that sweep act on all seats under a drag.
 * @type {Record<string, {icon: string, key: string, sweeps?: boolean}>}
 */
export const TOOLS = {
  select: { icon: "pointer", key: "1" },
  seats: { icon: "seat", key: "2", sweeps: true },
  paint: { icon: "brush", key: "3", sweeps: true },
  wheelchair: { icon: "wheelchair", key: "4" },
  aisle: { icon: "aisle", key: "5" },
  erase: { icon: "M9 20l-5.5-5.5L14 4l7 7-9 9M8.5 9.5l7 7M9 20h11", key: "6", sweeps: true },
  pan: { icon: "hand", key: "7" },
};

/**
 * @param {State} state
 * @param {Seat[]} seats
 */
export const wholeRows = ({ drawing }, seats) =>
  [...new Set(seats.map((seat) => rowOf(drawing.items, seat)))].flatMap((row) => row?.places ?? []);

/**
 * Starts one use of the current tool, which is one step to undo. Returns the function that applies it to seats.
 * @param {State} state
 * @param {Seat} [first] Starting on a removed seat restores seats, and on a selected one deselects them.
 */
export function stroke(state, first) {
  const isInverse = Boolean(first && (state.tool === "erase" ? first.removed : state.seats.includes(first)));
  /** @param {Seat[]} given */
  return function apply(given) {
    // `apply` passes itself to `state.edit` as the token that groups these edits into one undo step.
    const { drawing, tool } = state;
    const places = state.reach === "row" ? wholeRows(state, given) : resolve(drawing.items, given);
    const seats = places.filter(({ removed }) => !removed);
    if (tool === "erase") {
      state.edit(
        mark(
          drawing,
          places.filter(({ removed }) => removed === isInverse),
          { removed: !isInverse },
        ),
        apply,
      );
    }
    if (!seats.length) return;
    if (tool === "paint") state.edit(paint(drawing, seats, state.band), apply);
    if (tool === "wheelchair") state.edit(toggleWheelchair(drawing, seats[0], state.withCompanion));
    if (tool === "aisle") state.edit(toggleAisle(drawing, seats[0]));
    if (tool === "seats") {
      const selected = new Set(state.seats);
      for (const seat of seats) selected[isInverse ? "delete" : "add"](seat);
      state.set({ seats: [...selected] });
    }
  };
}

/**
 * Makes an edit that appends items, and selects them.
 * @param {State} state
 * @param {Drawing} drawing
 */
export function append(state, drawing) {
  const count = state.drawing.items.length;
  state.edit(drawing);
  if (state.drawing.items.length > count) state.select(state.drawing.items.slice(count));
}

/** @param {State} state */
export function deleteSelection(state) {
  state.edit(
    state.items.length ? remove(state.drawing, state.items) : mark(state.drawing, state.seats, { removed: true }),
  );
}
