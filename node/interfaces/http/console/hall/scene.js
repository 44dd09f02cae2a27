// Paints a drawing while it is edited, with its picture, removed seats, selection and handles.
//
// Positions are in hall units unless they are called pixels. `view.scale` is CSS pixels per hall unit, and `PITCH` is
// the usual distance between seats. A *band* is a price category, and a *block* is an item that has seats.

/** @import { Area, Block, Item, Point } from "./drawing.js" */
/** @import { Seat } from "./layout.js" */
import { inkOn } from "../labels.js";
import { number } from "../text.js";
import { PITCH, SEAT_SIZE, isBlock } from "./drawing.js";
import { DEGREE, centreOf, clamp, contains, cornersOf, distance, overlap, placing } from "./geometry.js";
import { boxAround, layoutOf } from "./layout.js";
import { Stamps, packed, ring } from "./stamps.js";
import { sectionsOf } from "./to-plan.js";

/**
 * Signs that are 24 units wide.
 * @type {Record<string, Path2D>}
 */
const SIGNS = {
  wheelchair: new Path2D("M-1.5-7.5v.5M-1.5-4v5h5l2.5 5M-1.5-2h4M-4.5-1a4.3 4.3 0 1 0 6.5 5.5"),
  companion: new Path2D("M2.5-4a2.5 2.5 0 1 1-5 0 2.5 2.5 0 1 1 5 0M-5 6q1-4 5-4t5 4"),
  blocked: new Path2D("M-5-5l10 10M5-5l-10 10"),
  turn: new Path2D("M5 2.5a5.5 5.5 0 1 1 0-5M5.5-6v4h-4"),
  curve: new Path2D("M-6-2q6 9 12 0"),
};
/** The sizes of a seat, in CSS pixels, from which rows and seats are labelled. */
const [ROW_LABELS_FROM, NUMBERS_FROM] = [6.5, 15];
/** More labels than these in one frame would make it late. */
const LABELS_MAX = 1200;

export class Scene {
  #stamps = new Stamps();
  #picture = { url: "", image: new Image() };
  /** @type {Record<string, string>} */
  #theme = {};
  /** Canvas pixels per CSS pixel. */
  #ratio = 1;
  #fontSize = 0;

  /** @param {import("./view.js").View} view */
  constructor(view) {
    this.view = view;
    this.pen = /** @type {CanvasRenderingContext2D} */ (view.canvas.getContext("2d", { alpha: false }));
    this.#picture.image.onload = () => view.repaint();
  }

  /** Adopts the canvas's size and colours. */
  prepare() {
    const {
      pen,
      view: { canvas, width, height },
    } = this;
    this.#ratio = Math.min(2, devicePixelRatio);
    Object.assign(canvas, { width: Math.ceil(width * this.#ratio), height: Math.ceil(height * this.#ratio) });
    Object.assign(pen, { textAlign: "center", textBaseline: "middle", lineCap: "round", lineJoin: "round" });
    this.#fontSize = 0;
    for (const name of ["ground", "panel", "text", "quiet", "edge", "line", "accent"]) {
      // The canvas gives any opaque colour back as #rrggbb.
      pen.fillStyle = getComputedStyle(canvas).getPropertyValue(`--${name}`);
      this.#theme[name] = pen.fillStyle;
    }
  }

  paint() {
    const { pen, view } = this;
    const seen = view.visible(PITCH);
    const items = view.state.drawing.items.filter((item) => overlap(layoutOf(item).box, seen));
    pen.setTransform(this.#ratio, 0, 0, this.#ratio, 0, 0);
    pen.fillStyle = this.#theme.ground;
    pen.fillRect(0, 0, view.width + 1, view.height + 1);
    if (!view.isThumbnail) this.#grid();
    for (const item of items) if (item.kind === "picture") this.#background(item);
    for (const item of items) if (item.kind === "shape") this.#figure(item);
    for (const item of items) if (item.kind !== "shape") this.#figure(item);
    const seats = this.#seats(items);
    if (view.isThumbnail) return;
    this.#seatLabels(seats);
    if (SEAT_SIZE * view.scale >= ROW_LABELS_FROM) items.filter(isBlock).forEach((block) => this.#rowLabels(block));
    for (const item of view.state.items) {
      this.#polygon(cornersOf(layoutOf(item).frame).map(placing(item)), this.#theme.accent, 0);
    }
    this.#sectionNames();
    this.#selection();
  }

  /** @param {Point} point */
  #pixel({ x, y }) {
    const { centre, scale, width, height } = this.view;
    return { x: (x - centre.x) * scale + width / 2, y: (y - centre.y) * scale + height / 2 };
  }

  /**
   * @param {Point[]} outline
   * @param {string} colour
   * @param {number} fill Its opacity.
   */
  #polygon(outline, colour, fill) {
    const { pen } = this;
    pen.beginPath();
    for (const { x, y } of outline.map((point) => this.#pixel(point))) pen.lineTo(x, y);
    pen.closePath();
    Object.assign(pen, { fillStyle: colour, strokeStyle: colour, lineWidth: 1, globalAlpha: fill });
    if (fill) pen.fill();
    pen.globalAlpha = 1;
    pen.stroke();
  }

  /**
   * Sizes are whole pixels, so that zooming reuses the glyphs.
   * @param {number} size
   */
  #font(size) {
    if (Math.round(size) !== this.#fontSize) {
      this.pen.font = `600 ${(this.#fontSize = Math.round(size))}px system-ui, sans-serif`;
    }
  }

  /**
   * @param {string} text
   * @param {Point} pixel
   * @param {number} size
   * @param {string} colour
   * @param {number} [widthMax]
   */
  #write(text, { x, y }, size, colour, widthMax) {
    this.#font(size);
    this.pen.fillStyle = colour;
    this.pen.fillText(text, x, y + size * 0.06, widthMax);
  }

  /**
   * @param {string} name
   * @param {Point} pixel
   * @param {number} size
   * @param {string} colour
   */
  #sign(name, { x, y }, size, colour) {
    const { pen } = this;
    pen.save();
    pen.transform(size / 24, 0, 0, size / 24, x, y);
    Object.assign(pen, { strokeStyle: colour, lineWidth: 2.2 });
    pen.stroke(SIGNS[name]);
    pen.restore();
  }

  #grid() {
    const { pen, view } = this;
    // The seat pitch, doubled or halved until the lines are 40 to 80 pixels apart.
    const step = PITCH * view.scale * 2 ** Math.ceil(Math.log2(40 / (PITCH * view.scale)));
    const origin = this.#pixel({ x: 0, y: 0 });
    Object.assign(pen, { fillStyle: this.#theme.line, globalAlpha: 0.55 });
    for (let x = origin.x % step; x < view.width; x += step) pen.fillRect(Math.round(x), 0, 1, view.height);
    for (let y = origin.y % step; y < view.height; y += step) pen.fillRect(0, Math.round(y), view.width, 1);
    pen.globalAlpha = 1;
  }

  /** @param {Area} picture */
  #background(picture) {
    const { pen, view } = this;
    const { image } = this.#picture;
    const { x, y } = this.#pixel(picture);
    if (picture.url !== this.#picture.url && picture.url?.startsWith("data:image/")) {
      image.src = this.#picture.url = picture.url;
    }
    if (!image.complete || !image.naturalWidth) return;
    pen.save();
    pen.transform(view.scale, 0, 0, view.scale, x, y);
    pen.rotate(picture.angle * DEGREE);
    pen.globalAlpha = (picture.opacity ?? 100) / 100;
    pen.drawImage(image, -picture.width / 2, -picture.height / 2, picture.width, picture.height);
    pen.restore();
  }

  /**
   * Paints an area or a table top.
   * @param {Item} item
   */
  #figure(item) {
    const { scale, state, isThumbnail } = this.view;
    const { outline, box } = layoutOf(item);
    if (item.kind === "rows" || item.kind === "imported" || item.kind === "picture") return;
    if (item.kind === "table" && (box.right - box.left) * scale < 20) return;
    const colour =
      item.kind === "standing"
        ? state.drawing.bands.find(({ id }) => id === item.band)?.color
        : item.kind !== "table" && item.color;
    if (item.kind !== "text") {
      this.#polygon(outline, colour || this.#theme.edge, item.kind === "shape" && !colour ? 0 : 0.25);
    }
    // The font size follows the zoom. Stages and standing areas stay legible; other labels vanish when too small.
    const size = clamp(
      scale * (item.kind === "table" ? 15 : 22),
      item.kind === "stage" || item.kind === "standing" ? 11 : 0,
      24,
    );
    const at = item.kind === "shape" && item.labelAt ? placing(item)(item.labelAt) : item;
    const text = item.kind === "standing" ? `${item.label} · ${number(item.capacity ?? 0)}` : item.label;
    if (size >= 6 && !isThumbnail) this.#write(text, this.#pixel(at), size, this.#theme.text);
  }

  /**
   * Paints the seats by stamping precomputed shapes into a pixel buffer, and returns those in view.
   * @param {Item[]} items
   */
  #seats(items) {
    const { pen, view } = this;
    const { state } = this.view;
    const stamps = this.#stamps;
    const ratio = this.#ratio;
    const scale = view.scale * ratio;
    const origin = this.#pixel({ x: 0, y: 0 });
    const seen = view.visible(PITCH);
    const radius = Math.max(0.6, (SEAT_SIZE / 2) * scale);
    // The shapes of an ordinary seat, one with a restricted view, a removed one, and the ring around a selected one.
    const disc = ring(radius);
    const hollow = ring(radius, radius * 0.68);
    const ghost = ring(radius * 0.7, radius * 0.7 - ratio);
    const halo = ring(radius * 1.25, radius * 0.9);
    const colours = new Map(state.drawing.bands.map(({ id, color }) => [id, packed(color)]));
    const grey = packed(this.#theme.edge);
    const ink = packed(this.#theme.text);
    /**
     * @param {typeof disc} shape
     * @param {Seat} seat
     * @param {number} colour
     */
    const stamp = (shape, seat, colour) =>
      stamps.stamp(shape, seat.x * scale + origin.x * ratio, seat.y * scale + origin.y * ratio, colour);
    const shown = [];
    stamps.clear(view.canvas);
    for (const item of items) {
      for (const seat of layoutOf(item).places) {
        if (!contains(seen, seat)) continue;
        if (!seat.removed) {
          stamp(seat.restricted ? hollow : disc, seat, seat.blocked ? grey : (colours.get(seat.band) ?? grey));
          shown.push(seat);
        } else if (state.tool === "erase") stamp(ghost, seat, grey);
      }
    }
    for (const seat of state.seats) if (contains(seen, seat)) stamp(halo, seat, ink);
    pen.save();
    pen.resetTransform();
    stamps.drawOn(pen);
    pen.restore();
    return shown;
  }

  /** @param {Seat[]} seats */
  #seatLabels(seats) {
    const { scale, state } = this.view;
    const { text, accent } = this.#theme;
    const size = SEAT_SIZE * scale;
    if (size < 5) return;
    const inks = new Map(state.drawing.bands.map(({ id, color }) => [id, inkOn(color)]));
    const hasNumbers = size >= NUMBERS_FROM && seats.length <= LABELS_MAX;
    let signs = 0;
    for (const seat of seats) {
      const sign = seat.type || (seat.blocked && "blocked");
      const ink = seat.restricted || seat.blocked ? text : (inks.get(seat.band) ?? text);
      if (sign && signs++ < LABELS_MAX) this.#sign(sign, this.#pixel(seat), size, ink);
      else if (hasNumbers) {
        this.#write(seat.number, this.#pixel(seat), size * (seat.number.length > 2 ? 0.4 : 0.5), ink);
      }
    }
    if (state.tool !== "aisle") return;
    // The aisle tool shows each aisle as a bar midway between its two seats.
    for (const { seats: row } of state.drawing.items.flatMap((item) => layoutOf(item).rows)) {
      row.forEach((seat, index) => {
        const next = seat.aisle && row[index + 1];
        if (!next) return;
        const place = placing({
          x: (seat.x + next.x) / 2,
          y: (seat.y + next.y) / 2,
          angle: Math.atan2(next.y - seat.y, next.x - seat.x) / DEGREE,
        });
        this.#polygon(cornersOf({ left: -1, right: 1, top: -11, bottom: 11 }).map(place), accent, 1);
      });
    }
  }

  /** @param {Block} block */
  #rowLabels(block) {
    if (block.kind === "table") return;
    const { scale } = this.view;
    const seen = this.view.visible();
    for (const { label, seats } of layoutOf(block).rows) {
      // A label goes about one seat beyond each end of the row, in line with the last two seats.
      for (const [end, inner] of [
        [seats[0], seats[1]],
        [seats[seats.length - 1], seats[seats.length - 2]],
      ].slice(0, seats.length)) {
        const from = inner ?? { x: end.x + 1, y: end.y };
        const share = (PITCH * 0.95) / distance(end, from);
        const at = { x: end.x + (end.x - from.x) * share, y: end.y + (end.y - from.y) * share };
        if (contains(seen, at)) this.#write(label, this.#pixel(at), Math.max(9, 11 * scale), this.#theme.quiet);
      }
    }
  }

  /** Labels each section, unless its label would cover an earlier one. */
  #sectionNames() {
    const { pen, view } = this;
    /** @type {import("./geometry.js").Box[]} */
    const placed = [];
    const size = SEAT_SIZE * view.scale < 4 ? 10 : 12;
    this.#font(size);
    for (const blocks of sectionsOf(view.state.drawing)) {
      const [block] = blocks;
      const box = boxAround(blocks);
      if (!overlap(box, view.visible())) continue;
      const half = pen.measureText(block.section).width / 2 + 5;
      // Labels stay horizontal, so the more a block is rotated, the more of the label's width has to clear it.
      const gap = PITCH / 2 + (12 + (half - 9) * Math.abs(Math.sin(block.angle * DEGREE))) / view.scale;
      const before =
        blocks.length === 1 && block.kind === "rows"
          ? placing(block)({ x: 0, y: -gap })
          : { x: centreOf(box).x, y: box.top - 12 / view.scale };
      // Zoomed far out, the label covers the section's centre. Otherwise it is in front of the section or above it.
      const { x, y } = this.#pixel(size < 12 ? centreOf(box) : before);
      const plate = { left: x - half, right: x + half, top: y - 9, bottom: y + 9 };
      if (placed.some((other) => overlap(other, plate))) continue;
      placed.push(plate);
      pen.fillStyle = this.#theme.ground;
      pen.fillRect(plate.left, plate.top + 1, 2 * half, 16);
      this.#write(block.section, { x, y }, size, this.#theme.text);
    }
  }

  /**
   * @param {Point} pixel
   * @param {number} radius
   * @param {string} fill
   */
  #knob({ x, y }, radius, fill) {
    const { pen } = this;
    Object.assign(pen, { fillStyle: fill, strokeStyle: this.#theme.accent, lineWidth: 2 });
    pen.beginPath();
    // 7 radians is more than a full circle.
    pen.arc(x, y, radius, 0, 7);
    pen.fill();
    pen.stroke();
  }

  #selection() {
    const {
      state,
      marquee,
      guides: { x, y },
      handles,
      scale,
    } = this.view;
    const { accent, panel } = this.#theme;
    const seen = this.view.visible();
    if (marquee) this.#polygon(cornersOf(marquee), accent, 0.1);
    if (x !== undefined) {
      this.#polygon(
        [
          { x, y: seen.top },
          { x, y: seen.bottom },
        ],
        accent,
        0,
      );
    }
    if (y !== undefined) {
      this.#polygon(
        [
          { x: seen.left, y },
          { x: seen.right, y },
        ],
        accent,
        0,
      );
    }
    for (const { kind, at } of handles) {
      this.#knob(this.#pixel(at), SIGNS[kind] ? 9 : kind === "split" ? 3 : 5, panel);
      if (SIGNS[kind]) this.#sign(kind, this.#pixel(at), 17, accent);
    }
    if (state.cursor && !["select", "pan"].includes(state.tool)) {
      this.#knob(this.#pixel(state.cursor), (SEAT_SIZE / 2) * scale + 3, "transparent");
    }
  }
}
