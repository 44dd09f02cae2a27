// Moves a seat map and picks its seats, by keyboard and by pointer.

/** @typedef {import("./painter.js").Painter} Painter */

/**
 * Returns the action of each key, for buttons that do the same.
 * @param {Painter} painter
 * @param {(seat: number) => void} pick
 * @param {(seat: number) => void} moved
 * @param {() => Promise<void>} [loadLabels] Needed if the hall has no rows yet.
 */
export function followKeys(painter, pick, moved, loadLabels) {
  /** @type {Record<string, () => void>} */
  const keys = {
    "+": () => painter.zoom(1.4),
    "=": () => painter.zoom(1.4),
    "-": () => painter.zoom(1 / 1.4),
    0: () => painter.fit(),
    Enter: () => pick(painter.cursor),
    " ": () => pick(painter.cursor),
  };
  painter.canvas.onkeydown = async (event) => {
    const isMove = /^(Arrow|Page)/.test(event.key);
    if (!(isMove || event.key in keys) || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    if (!isMove) return keys[event.key]();
    await loadLabels?.();
    walk(painter, event.key);
    moved(painter.cursor);
  };
  return keys;
}

/**
 * Moves the cursor to the next seat, row or section.
 * @param {Painter} painter
 * @param {string} key
 */
function walk(painter, key) {
  const {
    canvas,
    hall,
    hall: { rows },
    cursor: seat,
  } = painter;
  const direction = ["ArrowLeft", "ArrowUp", "PageUp"].includes(key) ? -1 : 1;
  const at = rows.findLastIndex(({ first }) => first <= seat);
  let next = 0;
  if (at >= 0 && key.startsWith("Page")) {
    const { section } = hall.locate(seat);
    next =
      direction > 0
        ? (hall.first.find((first) => first > seat && first < hall.size) ?? seat)
        : (hall.first.findLast((first) => first < hall.first[section]) ?? 0);
  } else if (at >= 0 && (key === "ArrowUp" || key === "ArrowDown")) {
    const row = rows[at + direction] ?? rows[at];
    next = hall.nearest(hall.x[seat], hall.y[seat], row.first, row.first + row.seats.length, Infinity);
  } else if (at >= 0) {
    const first = rows[at].first;
    const last = rows[at].first + rows[at].seats.length - 1;
    next = Math.max(first, Math.min(last, seat + (hall.x[last] < hall.x[first] ? -direction : direction)));
  }
  // Retired seats are skipped.
  while (next in hall.x && isNaN(hall.x[next])) next += next < seat ? -1 : 1;
  if (!(next in hall.x)) return;
  painter.cursor = next;
  const [x, y] = painter.at(next);
  const isSeen = Math.min(x, y, canvas.width - x, canvas.height - y) > (painter.isZoomed ? 64 * devicePixelRatio : 0);
  painter.move(isSeen ? 0 : canvas.width / 2 - x, isSeen ? 0 : canvas.height / 2 - y);
}

/**
 * One pointer drags or picks, two pinch, the wheel zooms.
 * @param {Painter} painter
 * @param {(seat: number, point: number[]) => void} pick
 * @param {(seat: number) => void} hover
 */
export function followPointers(painter, pick, hover) {
  const { canvas, hall } = painter;
  /** @type {Map<number, number[]>} */
  const down = new Map();
  let travelled = 0;
  /** @param {MouseEvent} event */
  const place = (event) => [event.offsetX * devicePixelRatio, event.offsetY * devicePixelRatio];
  /** @param {number[]} at */
  const seatAt = ([x, y]) =>
    hall.nearest((x - painter.view.x) / painter.view.scale, (y - painter.view.y) / painter.view.scale);
  canvas.onpointerdown = (event) => {
    canvas.setPointerCapture(event.pointerId);
    travelled = down.size ? Infinity : 0;
    down.set(event.pointerId, place(event));
  };
  canvas.onpointermove = (event) => {
    const before = down.get(event.pointerId);
    const [x, y] = place(event);
    if (!before) return hover(seatAt([x, y]));
    const other = [...down].find(([id]) => id !== event.pointerId)?.[1];
    down.set(event.pointerId, [x, y]);
    travelled += Math.hypot(x - before[0], y - before[1]);
    if (!other) return painter.move(x - before[0], y - before[1]);
    painter.zoom(
      Math.hypot(x - other[0], y - other[1]) / (Math.hypot(before[0] - other[0], before[1] - other[1]) || 1),
      other[0],
      other[1],
    );
  };
  canvas.onpointerup = (event) => {
    if (down.delete(event.pointerId) && travelled < 12 * devicePixelRatio) pick(seatAt(place(event)), place(event));
  };
  canvas.onpointercancel = (event) => down.delete(event.pointerId);
  canvas.addEventListener(
    "wheel",
    (event) => {
      if (!painter.isZoomed && event.deltaY > 0 && !event.ctrlKey) return;
      event.preventDefault();
      const [x, y] = place(event);
      painter.zoom(Math.exp(-event.deltaY * 0.0015), x, y);
    },
    { passive: false },
  );
}
