// Editing by mouse, pen and finger.
//
// Pressing starts a *gesture*, chosen by the tool and by what is under the pointer. A drag calls its `move` and then
// its `drop`; a release without a drag calls its `click`. Points are in the hall's coordinates unless called pixels.

/** @import { Point } from "./drawing.js" */
/** @import { Box } from "./geometry.js" */
/** @import { View } from "./view.js" */
import { moved, replace } from "./arrange.js";
import { SEAT_SIZE } from "./drawing.js";
import { boxOf, centreOf, contains, distance, toLocal } from "./geometry.js";
import { itemAt, layoutOf, rowOf, seatAt, seatsAlong, seatsIn } from "./layout.js";
import { paintItems, shift } from "./marks.js";
import { TOOLS, stroke } from "./tools.js";

const GRID = 5;
/** In CSS pixels: how far a click may slip, and from how far an item snaps into line with another. */
const [SLIP, SNAP] = [4, 6];

/**
 * @typedef {{move?: (to: Point, event: PointerEvent) => void, drop?: () => void, click?: () => void, edits?:
 *   unknown}} Gesture `edits` identifies its step in the history.
 */

/**
 * @param {View} view
 * @param {Point} point
 * @param {number} pixels
 */
const handleAt = (view, point, pixels) => view.handles.find(({ at }) => distance(at, point) * view.scale < pixels);

/**
 * @param {View} view
 * @param {Point} from
 * @returns {Gesture}
 */
const panning = (view, from) => ({
  move: (to) => view.pan((to.x - from.x) * view.scale, (to.y - from.y) * view.scale),
});

/**
 * @param {View} view
 * @param {Point} from
 * @param {(box: Box) => void} take
 * @returns {Gesture}
 */
const boxing = (view, from, take) => ({
  move: (to) => (view.marquee = boxOf([from, to])),
  drop: () => view.marquee && take(view.marquee),
});

/**
 * @param {View} view
 * @param {Point} from
 * @param {Point} held The item that snaps.
 * @returns {Gesture}
 */
function moving(view, from, held) {
  const {
    state,
    state: { drawing, items },
  } = view;
  const others = drawing.items.filter((item) => !items.includes(item) && item.kind !== "picture");
  /** @type {Gesture["move"]} */
  const move = (to, { altKey }) => {
    // On each axis, snap to another item if one is nearly in line, or else to the grid. Alt turns snapping off.
    const [right, down] = /** @type {const} */ (["x", "y"]).map((axis) => {
      const wanted = held[axis] + to[axis] - from[axis];
      view.guides[axis] = altKey
        ? undefined
        : others.find((other) => Math.abs(other[axis] - wanted) * view.scale < SNAP)?.[axis];
      return (view.guides[axis] ?? (altKey ? wanted : Math.round(wanted / GRID) * GRID)) - held[axis];
    });
    state.edit(
      replace(
        drawing,
        items.map((item) => moved(item, right, down)),
      ),
      move,
    );
  };
  return { move, edits: move };
}

/**
 * Starts a gesture of the selection tool: dragging a handle, moving items or selecting them.
 * @param {View} view
 * @param {Point} from
 * @param {PointerEvent} event
 * @returns {Gesture}
 */
function onItems(view, from, event) {
  const {
    state,
    state: { drawing, items },
  } = view;
  const isTouch = event.pointerType === "touch";
  const handle = handleAt(view, from, isTouch ? 22 : 11);
  if (handle) return { move: (to) => state.edit(replace(drawing, [handle.drag(to)]), handle), edits: handle };
  // The picture stays still under whatever is traced from it, unless it is selected.
  const loose = drawing.items.filter(({ kind }) => kind !== "picture");
  const top = itemAt(loose, from);
  // Selected items win, so that they can be dragged from under others. The empty parts of their frames come last.
  const item = itemAt(items, from) ?? top ?? items.find((one) => contains(layoutOf(one).frame, toLocal(one, from)));
  // A modifier key extends the selection.
  const kept = event.shiftKey || event.ctrlKey || event.metaKey ? items : [];
  if (!item) {
    const take = (/** @type {Box} */ box) =>
      state.select(loose.filter((one) => kept.includes(one) || contains(box, centreOf(layoutOf(one).box))));
    return { ...(isTouch ? panning(view, from) : boxing(view, from, take)), click: () => state.select(kept) };
  }
  if (items.includes(item)) {
    return {
      ...moving(view, from, item),
      click: () => state.select(kept.length ? kept.filter((one) => one !== item) : [top ?? item]),
    };
  }
  // A finger moves only what is already selected, so that looking around changes nothing.
  if (isTouch) return { ...panning(view, from), click: () => state.select([item]) };
  state.select([...kept, item]);
  return moving(view, from, item);
}

/**
 * Returns the seat before the gap that is nearest to a point.
 * @param {View} view
 * @param {Point} point
 */
function seatBeforeGap(
  {
    state: {
      drawing: { items },
    },
  },
  point,
) {
  const seat = seatAt(items, point, 2 * SEAT_SIZE);
  if (!seat) return undefined;
  const seats = rowOf(items, seat)?.seats ?? [];
  const before = seats[seats.indexOf(seat) - 1];
  return before && distance(before, point) < distance(before, seat) ? before : seat;
}

/**
 * Starts a gesture of a tool that works on seats.
 * @param {View} view
 * @param {Point} from
 * @param {PointerEvent} event
 * @returns {Gesture}
 */
function onSeats(view, from, event) {
  const {
    state,
    state: { drawing, tool, seats },
  } = view;
  const seat = tool === "aisle" ? seatBeforeGap(view, from) : seatAt(drawing.items, from, SEAT_SIZE * 0.8);
  if (tool === "seats" && !(event.shiftKey || event.ctrlKey || event.metaKey)) {
    const move = (/** @type {Point} */ to) =>
      state.edit(shift(drawing, seats, { x: to.x - from.x, y: to.y - from.y }), move);
    if (seat && seats.includes(seat)) return { move, edits: move, click: () => state.set({ seats: [seat] }) };
    state.set({ seats: [] });
  }
  const apply = stroke(state, seat);
  function click() {
    const area = tool === "paint" && itemAt(drawing.items, from);
    if (seat) apply([seat]);
    else if (area) {
      state.edit(paintItems(drawing, area.kind === "standing" || area.kind === "table" ? [area] : [], state.band));
    }
  }
  // A tool that `sweeps` applies to all seats in a dragged box or along the pointer's path. With others, a drag pans.
  if (!TOOLS[tool].sweeps) return { ...panning(view, from), click };
  if (state.reach === "box") return { ...boxing(view, from, (box) => apply(seatsIn(drawing.items, box))), click };
  let last = from;
  /** @param {Point} to */
  function move(to) {
    apply(seatsAlong(state.drawing.items, last, to, Math.max(SEAT_SIZE * 0.7, 5 / view.scale)));
    last = to;
  }
  return { move, click, edits: apply };
}

/**
 * @param {View} view
 * @param {(seat: import("./layout.js").Seat | undefined) => void} hover
 */
export function followPointer(view, hover) {
  const { canvas, state } = view;
  /** @type {Map<number, Point>} */
  const pointers = new Map();
  /** @type {Gesture} */
  let gesture = {};
  let isDrag = false;
  const pixelOf = (/** @type {MouseEvent} */ event) => ({ x: event.offsetX, y: event.offsetY });

  /** @param {boolean} isCancelled */
  function finish(isCancelled) {
    if (!isCancelled) gesture[isDrag ? "drop" : "click"]?.();
    else if (gesture.edits) state.cancel(gesture.edits);
    gesture = {};
    view.marquee = undefined;
    view.guides = {};
    view.repaint();
  }

  canvas.onpointerdown = (event) => {
    canvas.focus({ preventScroll: true });
    canvas.setPointerCapture(event.pointerId);
    pointers.set(event.pointerId, pixelOf(event));
    // A second finger cancels the gesture and starts a pinch.
    if (pointers.size > 1) return finish(true);
    const begin = event.button || state.tool === "pan" ? panning : state.tool === "select" ? onItems : onSeats;
    state.cursor = undefined;
    gesture = begin(view, view.toHall(pixelOf(event)), event);
    isDrag = false;
  };
  canvas.onpointermove = (event) => {
    const before = pointers.get(event.pointerId);
    const pixel = pixelOf(event);
    const point = view.toHall(pixel);
    if (!before) {
      canvas.style.cursor = handleAt(view, point, 11) ? "grab" : "";
      return hover(seatAt(state.drawing.items, point));
    }
    isDrag ||= distance(before, pixel) > SLIP * (event.pointerType === "touch" ? 2 : 1);
    if (!isDrag) return;
    pointers.set(event.pointerId, pixel);
    const other = [...pointers].find(([id]) => id !== event.pointerId)?.[1];
    if (other) {
      view.pan((pixel.x - before.x) / 2, (pixel.y - before.y) / 2);
      view.zoom(distance(pixel, other) / (distance(before, other) || 1), centreOf(boxOf([pixel, other])));
    }
    gesture.move?.(point, event);
    view.repaint();
  };
  canvas.onpointerup = (event) => pointers.delete(event.pointerId) && finish(false);
  canvas.onpointercancel = (event) => pointers.delete(event.pointerId) && finish(true);
  canvas.oncontextmenu = (event) => event.preventDefault();
  // During a drag, Escape cancels it, and no other key may change the drawing under it.
  canvas.addEventListener("keydown", (event) => {
    if (!pointers.size) return;
    event.stopImmediatePropagation();
    if (event.key === "Escape") finish(true);
  });
  canvas.addEventListener(
    "wheel",
    (event) => {
      event.preventDefault();
      // A touchpad sends a pinch as small steps with the control key.
      view.zoom(
        Math.exp(-event.deltaY * (event.ctrlKey && Math.abs(event.deltaY) < 50 ? 0.01 : 0.0015)),
        pixelOf(event),
      );
    },
    { passive: false },
  );
}
