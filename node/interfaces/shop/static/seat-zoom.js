// Shows buyers where they are once the map is zoomed in: a thumbnail of the hall, and row labels at the edge.

import { CLOSE_UP, write } from "./labels.js";
import { element } from "./seats.js";

/** @typedef {import("./painter.js").Painter} Painter */

/** @param {Painter} painter */
export function addGuides(painter) {
  const markView = overview(painter);
  painter.onpaint = () => {
    markView();
    paintRuler(painter);
  };
  painter.repaint();
}

/**
 * Adds a thumbnail of the hall, and returns the function that marks the visible part on it.
 * @param {Painter} painter
 */
function overview(painter) {
  const { hall, canvas } = painter;
  const [left, top, right, bottom] = hall.box;
  const scale = 128 / Math.max(right - left, bottom - top);
  const picture = element("canvas", { width: (right - left) * scale, height: (bottom - top) * scale });
  const frame = element("i", {});
  const box = element("div", { className: "overview", hidden: true }, picture, frame);
  const pen = /** @type {CanvasRenderingContext2D} */ (picture.getContext("2d"));
  pen.setTransform(scale, 0, 0, scale, -left * scale, -top * scale);
  pen.fillStyle = "#8888";
  if (hall.stage?.outline.length) pen.fill(new Path2D(`M${hall.stage.outline}`));
  const side = Math.max(hall.pitch, 2 / scale);
  const step = Math.ceil(hall.size / 4000);
  for (let seat = 0; seat < hall.size; seat += step) {
    pen.fillStyle = hall.categories[hall.category[seat]].color;
    pen.fillRect(hall.x[seat] - side / 2, hall.y[seat] - side / 2, side, side);
  }
  picture.style.width = `${picture.width / 2}px`;
  canvas.after(box);
  return () => {
    const { view } = painter;
    const pixels = (/** @type {number} */ length, from = 0) => `${((length / view.scale - from) * scale) / 2}px`;
    box.hidden = view.scale < painter.scaleMin * 1.5;
    Object.assign(frame.style, {
      left: pixels(-view.x, left),
      top: pixels(-view.y, top),
      width: pixels(canvas.width),
      height: pixels(canvas.height),
    });
  };
}

/**
 * Labels the rows that leave the canvas at its left or top edge.
 * @param {Painter} painter
 */
function paintRuler(painter) {
  const { pen, hall, view, theme, canvas, spacing } = painter;
  if (spacing < CLOSE_UP || !painter.isZoomed) return;
  const edge = 22 * devicePixelRatio;
  const rulers = [
    [hall.x, hall.y],
    [hall.y, hall.x],
  ].map(([along, across], axis) => {
    const line = (edge - (axis ? view.y : view.x)) / view.scale;
    return hall.rows.flatMap(({ label, first, seats }) => {
      const seat =
        first +
        seats.findIndex((_, index) => index > 0 && along[first + index] < line !== along[first + index - 1] < line);
      if (seat < first) return [];
      const slope = (across[seat] - across[seat - 1]) / (along[seat] - along[seat - 1]);
      const at = (across[seat] + slope * (line - along[seat])) * view.scale + (axis ? view.x : view.y);
      return Math.abs(slope) < 1.5 && at > 0 && at < (axis ? canvas.width : canvas.height) ? [{ label, at }] : [];
    });
  });
  const isTop = rulers[1].length > rulers[0].length;
  const marks = rulers[Number(isTop)];
  if (marks.length < 3) return;
  for (const [extra, colour] of /** @type {const} */ ([
    [1, theme.quiet],
    [0, theme.panel],
  ])) {
    pen.fillStyle = colour;
    pen.fillRect(0, 0, isTop ? canvas.width : edge + extra, isTop ? edge + extra : canvas.height);
  }
  for (const { label, at } of marks) {
    write(pen, label, isTop ? at : edge / 2, isTop ? edge / 2 : at, edge * 0.55, theme.quiet, edge * 0.9);
  }
}
