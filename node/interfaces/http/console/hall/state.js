// What the parts of the editor share: the drawing with its history, the selection and the tool. Each change fires
// `change`.

/** @import { Drawing, Item } from "./drawing.js" */
/** @import { Seat } from "./layout.js" */
import { SEATS_MAX } from "./drawing.js";
import { layoutOf, resolve } from "./layout.js";
import { totals } from "./review.js";

const UNDO_MAX = 200;

export class State extends EventTarget {
  /** @type {Drawing[]} */
  past = [];
  /** @type {Drawing[]} */
  future = [];
  /** @type {Item[]} The selected items. */
  items = [];
  /** @type {Seat[]} The selected seats. */
  seats = [];
  /** @type {Seat | undefined} The seat that the keyboard acts on. */
  cursor;
  tool = "select";
  /** What a drag covers: "brush", "row" or "box". */
  reach = "brush";
  withCompanion = true;
  /** @type {unknown} */
  #gesture;

  /** @param {Drawing} drawing */
  constructor(drawing) {
    super();
    this.drawing = drawing;
    this.band = drawing.bands[0].id;
  }

  /**
   * @param {Partial<Pick<State, "items" | "seats" | "cursor" | "tool" | "reach" | "band" | "withCompanion">>} changes
   */
  set(changes) {
    Object.assign(this, changes);
    this.dispatchEvent(new Event("change"));
  }

  /** @param {string} tool */
  use(tool) {
    this.set({ tool, items: [], seats: [], reach: tool === "seats" ? "box" : "brush" });
  }

  /** @param {Item[]} items */
  select(items) {
    this.set({ tool: "select", items, seats: [] });
  }

  /**
   * Makes an edit, or fires `full` if it has too many seats.
   * @param {Drawing} drawing
   * @param {unknown} [gesture] Successive edits with the same gesture are undone together.
   */
  edit(drawing, gesture) {
    if (drawing === this.drawing) return;
    if (totals(drawing.items).seats > SEATS_MAX) {
      this.dispatchEvent(new Event("full"));
      return;
    }
    if (!gesture || gesture !== this.#gesture) this.past = [...this.past.slice(1 - UNDO_MAX), this.#retired(drawing)];
    this.future = [];
    this.#show(drawing, gesture);
  }

  /**
   * Takes back the edits of a gesture that was interrupted.
   * @param {unknown} gesture
   */
  cancel(gesture) {
    if (gesture === this.#gesture) this.#travel(this.past, []);
  }

  undo() {
    this.#travel(this.past, this.future);
  }

  redo() {
    this.#travel(this.future, this.past);
  }

  /**
   * Returns the drawing for the history. Items that are about to be replaced lose their cached seats, which are large.
   * @param {Drawing} next
   */
  #retired(next) {
    const staying = new Set(next.items);
    for (const item of this.drawing.items) if (!staying.has(item)) layoutOf.forget(item);
    return this.drawing;
  }

  /**
   * Restores the newest drawing of one history stack, and pushes the current drawing onto the other.
   * @param {Drawing[]} from
   * @param {Drawing[]} to
   */
  #travel(from, to) {
    const drawing = from.pop();
    if (!drawing) return;
    to.push(this.#retired(drawing));
    this.#show(drawing);
  }

  /**
   * Makes a drawing current. Edits replace objects, so the selection is looked up again in the new drawing.
   * @param {Drawing} drawing
   * @param {unknown} [gesture]
   */
  #show(drawing, gesture) {
    const selected = new Set(this.items.map(({ id }) => id));
    this.drawing = drawing;
    this.#gesture = gesture;
    this.set({
      items: drawing.items.filter(({ id }) => selected.has(id)),
      seats: resolve(drawing.items, this.seats).filter(({ removed }) => !removed),
      cursor: this.cursor && resolve(drawing.items, [this.cursor])[0],
      band: (drawing.bands.find(({ id }) => id === this.band) ?? drawing.bands[0]).id,
    });
  }
}
