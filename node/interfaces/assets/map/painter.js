// Paints a hall on a canvas. Only seats that changed are painted again, so a busy stadium stays fast.

import { BLOCKED, FREE, HELD, SOLD, STATES } from "./hall.js";
import { Labels, inkOn, write } from "./labels.js";

/** Below this many pixels a seat is a square of colour, written straight into the picture. */
const SHAPED_FROM = 6;
/** Keeps rounding errors from opening a gap where two squares meet exactly between pixels. */
const NUDGE = 1e-6;
/** Signs for a seat that is 24 units wide. */
const WHEELCHAIR = new Path2D("M-1.5-7.5v.5M-1.5-4v5h5l2.5 5M-1.5-2h4M-4.5-1a4.3 4.3 0 1 0 6.5 5.5");
const TICK = new Path2D("M-5 0l3.5 4 6.5-8");

export class Painter {
  /**
   * @param {HTMLCanvasElement} canvas
   * @param {import("./hall.js").Hall} hall
   * @param {AbortSignal} signal
   * @param {(section: number) => string} noteOf The text beside a section's name, such as its price.
   */
  constructor(canvas, hall, signal, noteOf) {
    this.noteOf = noteOf;
    this.canvas = canvas;
    this.hall = hall;
    this.pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
    this.view = { scale: 1, x: 0, y: 0 };
    /** @type {Seating.Colouring | null} Null is by state. */
    this.colouring = null;
    /** @type {Set<number>} */
    this.chosen = new Set();
    this.cursor = -1;
    /** Below this spacing, rows merge into solid blocks. That needs the hall's labels, and whole repaints. */
    this.blocksBelow = 0;
    /** The scale at which the whole hall fits. */
    this.scaleMin = 1;
    this.onpaint = () => {};
    /** @type {Set<number>} */
    this.changed = new Set();
    this.needsFullPaint = true;
    this.frame = 0;
    /** @type {Record<string, string>} */
    this.theme = {};
    /** @type {Labels} */
    this.labels = new Labels(this);
    const resizes = new ResizeObserver(() => this.#resize());
    resizes.observe(canvas);
    signal.addEventListener("abort", () => resizes.disconnect());
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.repaint(), { signal });
    addEventListener("theme", () => this.repaint(), { signal });
  }

  /**
   * Paints one seat, or everything, in the next frame.
   * @param {number} [seat]
   */
  repaint(seat) {
    if (seat === undefined) this.needsFullPaint = true;
    else if (seat >= 0) this.changed.add(seat);
    this.frame ||= requestAnimationFrame(() => this.#paint());
  }

  #resize() {
    const {
      view,
      isZoomed,
      canvas: { width, height },
    } = this;
    this.canvas.width = Math.max(1, Math.round(this.canvas.clientWidth * devicePixelRatio));
    this.canvas.height = Math.max(1, Math.round(this.canvas.clientHeight * devicePixelRatio));
    this.fit();
    if (isZoomed && view.scale > this.scaleMin) {
      this.view = view;
      this.move((this.canvas.width - width) / 2, (this.canvas.height - height) / 2);
    }
    // A resized canvas is empty until it is painted.
    this.#paint();
  }

  fit() {
    const [left, top, right, bottom] = this.hall.box;
    const { width, height } = this.canvas;
    const scale = Math.min(
      (width * 0.97) / (right - left),
      Math.max(1, height - (this.hall.stage ? 12 : 40) * devicePixelRatio) / (bottom - top),
      (48 * devicePixelRatio) / this.hall.pitch,
    );
    this.scaleMin = scale;
    this.view = { scale, x: (width - (right + left) * scale) / 2, y: (height - (bottom + top) * scale) / 2 };
    this.repaint();
  }

  /** @param {number} factor */
  zoom(factor, x = this.canvas.width / 2, y = this.canvas.height / 2) {
    const view = this.view;
    const scale = Math.min((96 * devicePixelRatio) / this.hall.pitch, view.scale * factor);
    if (scale <= this.scaleMin * 1.001) return this.fit();
    this.view = { scale, x: x - ((x - view.x) * scale) / view.scale, y: y - ((y - view.y) * scale) / view.scale };
    this.move(0, 0);
  }

  /**
   * Moves the hall, but never beyond the centre of the canvas.
   * @param {number} right
   * @param {number} down
   */
  move(right, down) {
    const {
      view,
      hall: { box },
      canvas: { width, height },
    } = this;
    view.x = Math.max(width / 2 - box[2] * view.scale, Math.min(width / 2 - box[0] * view.scale, view.x + right));
    view.y = Math.max(height / 2 - box[3] * view.scale, Math.min(height / 2 - box[1] * view.scale, view.y + down));
    this.repaint();
  }

  get isZoomed() {
    return this.view.scale > this.scaleMin;
  }

  /** The distance between two seats, in CSS pixels. */
  get spacing() {
    return (this.hall.pitch * this.view.scale) / devicePixelRatio;
  }

  /**
   * Moves a seat to the centre, and zooms in until seats are `spacing` apart.
   * @param {number} seat
   */
  show(seat, spacing = 0) {
    this.zoom(Math.max(1, spacing / this.spacing));
    const [x, y] = this.at(seat);
    this.move(this.canvas.width / 2 - x, this.canvas.height / 2 - y);
  }

  /**
   * Returns an outline as a path on the canvas.
   * @param {number[]} outline
   */
  path(outline) {
    const path = new Path2D();
    const { scale, x, y } = this.view;
    for (let at = 0; at < outline.length; at += 2) path.lineTo(outline[at] * scale + x, outline[at + 1] * scale + y);
    path.closePath();
    return path;
  }

  /**
   * Returns a seat's place on the canvas.
   * @param {number} seat
   */
  at(seat) {
    return [this.hall.x[seat] * this.view.scale + this.view.x, this.hall.y[seat] * this.view.scale + this.view.y];
  }

  #paint() {
    const { hall, pen, canvas } = this;
    const isWhole = this.needsFullPaint || this.changed.size > 5000;
    if (isWhole) {
      const style = getComputedStyle(canvas);
      for (const name of [...STATES, "panel", "text", "accent", "quiet"]) {
        this.theme[name] = style.getPropertyValue(`--${name}`) || "#000";
      }
    }
    const colouring = this.colouring ?? {
      colours: STATES.map((state) => this.theme[state]),
      of: (/** @type {number} */ seat) => hall.state[seat],
    };
    const pitch = hall.pitch * this.view.scale;
    // Gaps between seats of a pixel or two would wash the colours out, and overlaps would favour the seat painted last.
    const size = pitch < 3 ? Math.max(1, pitch) : Math.round(pitch * 0.78);
    if (!isWhole) for (const seat of this.changed) this.#seat(seat, size, colouring, true);
    else if (this.spacing < this.blocksBelow) this.#blocks(pitch, colouring);
    else if (size < this.#shapedFrom) this.#dots(size, colouring);
    else {
      pen.clearRect(0, 0, canvas.width, canvas.height);
      for (let seat = 0; seat < hall.size; seat++) this.#seat(seat, size, colouring, false);
    }
    if (isWhole) this.labels.paintBackground();
    hall.areas.forEach((area) => this.#area(area));
    this.labels.paintSections((seat) => colouring.colours[colouring.of(seat)]);
    for (const seat of this.chosen) {
      this.#mark(seat, this.blocksBelow ? Math.max(size, 8 * devicePixelRatio) : size, this.theme.text, true);
    }
    if (this.cursor >= 0) this.#mark(this.cursor, size * 1.3, this.theme.accent, false);
    this.needsFullPaint = false;
    this.frame = 0;
    this.changed.clear();
    // While the whole hall is visible, a finger scrolls the page.
    canvas.style.touchAction = this.isZoomed ? "none" : "pan-y";
    this.onpaint();
  }

  get #shapedFrom() {
    return this.blocksBelow ? 0 : SHAPED_FROM;
  }

  /**
   * Paints adjacent seats of one colour as a thick line. Later colours cover earlier ones.
   * @param {number} pitch
   * @param {Seating.Colouring} colouring
   */
  #blocks(pitch, { colours, of }) {
    const { hall, pen, canvas } = this;
    const paths = colours.map(() => new Path2D());
    for (const { first, seats } of hall.rows) {
      let isStart = true;
      seats.forEach(({ aisle_after }, index) => {
        const colour = of(first + index);
        const isEnd = aisle_after || index === seats.length - 1 || of(first + index + 1) !== colour;
        if (!isStart && !isEnd && index % 4) return;
        const [x, y] = this.at(first + index);
        if (isStart) paths[colour].moveTo(x, y);
        if (!isStart || isEnd) paths[colour].lineTo(x + 0.01, y);
        isStart = isEnd;
      });
    }
    pen.clearRect(0, 0, canvas.width, canvas.height);
    Object.assign(pen, { lineWidth: pitch * 1.9, lineCap: "square", lineJoin: "bevel" });
    paths.forEach((path, index) => {
      pen.strokeStyle = colours[index];
      pen.stroke(path);
    });
  }

  /**
   * @param {number} size
   * @param {Seating.Colouring} colouring
   */
  #dots(size, { colours, of }) {
    const {
      hall,
      pen,
      view,
      canvas: { width, height },
    } = this;
    const packed = colours.map((colour) => {
      // The canvas gives any opaque colour back as #rrggbb.
      pen.fillStyle = colour;
      const rgb = parseInt(String(pen.fillStyle).slice(1), 16);
      return 0xff000000 | ((rgb & 0xff) << 16) | (rgb & 0xff00) | (rgb >> 16);
    });
    const picture = pen.createImageData(width, height);
    const pixels = new Uint32Array(picture.data.buffer);
    for (let seat = 0; seat < hall.size; seat++) {
      const x = hall.x[seat] * view.scale + view.x - size / 2 + NUDGE;
      const y = hall.y[seat] * view.scale + view.y - size / 2 + NUDGE;
      if (x < 0 || y < 0 || x + size > width || y + size > height) continue;
      const colour = packed[of(seat)];
      for (let row = y | 0; row + 1 <= y + size; row++) {
        for (let column = x | 0; column + 1 <= x + size; column++) pixels[row * width + column] = colour;
      }
    }
    pen.putImageData(picture, 0, 0);
  }

  /**
   * The shape also shows the state: a disc, a ring, a square, a dash.
   * @param {number} seat
   * @param {number} size
   * @param {Seating.Colouring} colouring
   * @param {boolean} isOver Another shape is there.
   */
  #seat(seat, size, { colours, of }, isOver) {
    const { pen, hall, view } = this;
    const x = hall.x[seat] * view.scale + view.x;
    const y = hall.y[seat] * view.scale + view.y;
    if (isNaN(x) || x < -size || y < -size || x > this.canvas.width + size || y > this.canvas.height + size) return;
    if (size < this.#shapedFrom) {
      const [left, top, right, bottom] = [x - size / 2, y - size / 2, x + size / 2, y + size / 2].map((edge) =>
        Math.floor(edge + NUDGE),
      );
      pen.fillStyle = colours[of(seat)];
      return pen.fillRect(left, top, right - left, bottom - top);
    }
    /**
     * @param {string} colour
     * @param {number} radius
     */
    const disc = (colour, radius) => {
      pen.fillStyle = colour;
      pen.beginPath();
      pen.arc(x, y, radius, 0, 7);
      pen.fill();
    };
    if (isOver) disc(this.theme.panel, size * 0.66);
    const state = hall.state[seat];
    if (state === FREE || state === HELD) disc(colours[of(seat)], size / 2);
    if (state === HELD) disc(this.theme.panel, size / 4);
    pen.fillStyle = colours[of(seat)];
    if (state === SOLD) pen.fillRect(x - size * 0.42, y - size * 0.42, size * 0.84, size * 0.84);
    const details = hall.seats[seat];
    if (state === BLOCKED && details?.accessible) return this.#sign(WHEELCHAIR, x, y, size * 1.2, colours[of(seat)]);
    if (state === BLOCKED) pen.fillRect(x - size * 0.42, y - size * 0.15, size * 0.84, size * 0.3);
    if (!details || state === HELD || state === BLOCKED) return;
    const ink = inkOn(String(pen.fillStyle));
    if (details.accessible) this.#sign(WHEELCHAIR, x, y, size, ink);
    else if (size >= 15 * devicePixelRatio) write(pen, details.number, x, y, size * 0.46, ink, size * 0.8);
  }

  /**
   * @param {Path2D} path
   * @param {number} x
   * @param {number} y
   * @param {number} size
   * @param {string} colour
   */
  #sign(path, x, y, size, colour) {
    const { pen } = this;
    pen.save();
    pen.setTransform(size / 24, 0, 0, size / 24, x, y);
    Object.assign(pen, { strokeStyle: colour, lineWidth: 2, lineCap: "round", lineJoin: "round" });
    pen.stroke(path);
    pen.restore();
  }

  /**
   * @param {number} seat
   * @param {number} size
   * @param {string} colour
   * @param {boolean} isFilled
   */
  #mark(seat, size, colour, isFilled) {
    const pen = this.pen;
    const [x, y] = this.at(seat);
    pen.beginPath();
    pen.arc(x, y, Math.max(isFilled ? 2 : 6, size * 0.6), 0, 7);
    pen.fillStyle = pen.strokeStyle = colour;
    pen.lineWidth = 2 * devicePixelRatio;
    if (isFilled) pen.fill();
    else pen.stroke();
    if (isFilled && size >= SHAPED_FROM) this.#sign(TICK, x, y, size * 1.2, this.theme.panel);
  }

  /**
   * A standing area is a bar along its longer side.
   * @param {{section: number, outline: number[]}} area
   */
  #area({ section, outline }) {
    const { pen, view, theme, colouring } = this;
    const { name, capacity } = this.hall.sections[section];
    const counts = this.hall.countsOf(section);
    const [xs, ys] = [view.x, view.y].map((shift, axis) =>
      outline.filter((_, index) => index % 2 === axis).map((value) => value * view.scale + shift),
    );
    const left = Math.min(...xs);
    const top = Math.min(...ys);
    const width = Math.max(...xs) - left;
    const height = Math.max(...ys) - top;
    const long = Math.max(width, height);
    const short = Math.min(width, height);
    pen.save();
    pen.clip(this.path(outline));
    pen.translate(left + width / 2, top + height / 2);
    if (height > width) pen.rotate(-Math.PI / 2);
    let from = -long / 2;
    for (const state of [SOLD, HELD, BLOCKED, FREE]) {
      pen.fillStyle = colouring?.ofArea ? colouring.colours[colouring.ofArea(section)] : theme[STATES[state]];
      pen.fillRect(from, -short / 2, long, short);
      from += (long * counts[state]) / capacity;
    }
    const text = `${name}  ${this.noteOf(section)}`;
    pen.font = "600 20px system-ui, sans-serif";
    const size = Math.min(18 * devicePixelRatio, short * 0.4, (20 * long * 0.9) / pen.measureText(text).width);
    if (size >= 7) write(pen, text, 0, 0, size, inkOn(String(pen.fillStyle)));
    pen.restore();
  }
}
