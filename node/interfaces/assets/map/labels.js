// Paints what helps people find their way on a seat map: the stage, other shapes, and the names of sections and rows.

/** With more sections, there is no room between them, so their names cover seats until the map is zoomed in. */
const SECTIONS_FEW = 12;
/** From this spacing in CSS pixels, single seats are easy to tell apart. */
export const CLOSE_UP = 16;

/** @param {number} size */
const font = (size) => `600 ${size}px system-ui, sans-serif`;

/**
 * Writes centred text.
 * @param {CanvasRenderingContext2D} pen
 * @param {string} text
 * @param {number} x
 * @param {number} y
 * @param {number} size
 * @param {string} colour
 * @param {number} [widthMax]
 */
export function write(pen, text, x, y, size, colour, widthMax) {
  Object.assign(pen, { font: font(size), textAlign: "center", textBaseline: "middle", fillStyle: colour });
  pen.fillText(text, x, y + size * 0.05, widthMax);
}

/**
 * Returns black or white, whichever has more contrast with a colour.
 * @param {string} colour As #rrggbb.
 */
export function inkOn(colour) {
  const [red, green, blue] = [1, 3, 5].map((at) => (parseInt(colour.slice(at, at + 2), 16) / 255) ** 2.2);
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue > 0.18 ? "#000" : "#fff";
}

/**
 * Returns the lowest and the highest value.
 * @param {Iterable<number>} values
 */
export function span(values) {
  let low = Infinity;
  let high = -Infinity;
  for (const value of values) {
    if (value < low) low = value;
    if (value > high) high = value;
  }
  return [low, high];
}

export class Labels {
  /** @param {import("./painter.js").Painter} painter */
  constructor(painter) {
    const { hall } = painter;
    this.painter = painter;
    const isAbove = hall.sections.length <= SECTIONS_FEW;
    this.isAbove = isAbove;
    /** Where each section's name goes, the largest section first. */
    this.anchors = hall.first
      .flatMap((first, section) => {
        const end = hall.first[section + 1] ?? hall.size;
        const [[left, right], [top, bottom]] = [hall.x, hall.y].map((axis) => span(axis.subarray(first, end)));
        const seat = hall.nearest((left + right) / 2, (top + bottom) / 2, first, end, Infinity);
        if (seat < 0) return [];
        const next = Math.min(end - 1, seat + 1);
        const angle = Math.atan((hall.y[next] - hall.y[seat]) / (hall.x[next] - hall.x[seat])) || 0;
        // The section's extent along its rows and across them.
        const cos = Math.cos(angle);
        const sin = Math.sin(angle);
        const [along, across] = [
          [cos, sin],
          [-sin, cos],
        ].map(([a, b]) => span(hall.x.slice(first, end).map((x, index) => x * a + hall.y[first + index] * b)));
        const [length, depth] = [along, across].map(([low, high]) => high - low + hall.pitch);
        const [x, y] = isAbove ? [(left + right) / 2, top] : [hall.x[seat], hall.y[seat]];
        const code = /(?:^|\s)(\w?\d{1,3}|\w)$/.exec(hall.sections[section].name)?.[1];
        return [{ section, seat, size: end - first, x, y, bottom, angle, length, depth, code }];
      })
      .sort((a, b) => b.size - a.size);
  }

  /** Paints behind the seats, so from front to back. */
  paintBackground() {
    const { pen, hall, view, theme, canvas, spacing } = this.painter;
    pen.save();
    pen.globalCompositeOperation = "destination-over";
    if (spacing >= (this.isAbove ? 8 : CLOSE_UP)) this.#rows();
    for (const shape of hall.shapes) {
      const size = shape === hall.stage ? Math.max(13, Math.min(28, spacing * 1.6)) : Math.min(16, spacing * 1.2);
      if (size >= 7) {
        write(
          pen,
          shape.label,
          shape.x * view.scale + view.x,
          shape.y * view.scale + view.y,
          size * devicePixelRatio,
          theme.text,
        );
      }
    }
    Object.assign(pen, { globalAlpha: 0.3, strokeStyle: theme.quiet, lineWidth: devicePixelRatio, lineJoin: "round" });
    for (const shape of [...hall.shapes].reverse()) {
      const path = this.painter.path(shape.outline);
      pen.stroke(path);
      pen.fillStyle = shape.color || theme.quiet;
      if (shape.color || shape === hall.stage) pen.fill(path);
    }
    Object.assign(pen, { globalAlpha: 1, fillStyle: theme.panel });
    pen.fillRect(0, 0, canvas.width, canvas.height);
    pen.restore();
  }

  /** Writes each row's label beyond both of its ends. */
  #rows() {
    const { pen, hall, theme, canvas, spacing } = this.painter;
    const [step, size] = [Math.max(11, spacing * 0.85), Math.max(9, spacing * 0.38)].map(
      (pixels) => pixels * devicePixelRatio,
    );
    for (const { label, first, seats } of hall.rows) {
      const last = first + seats.length - 1;
      // A table has its own label.
      if (
        seats.length > 3 &&
        Math.hypot(hall.x[last] - hall.x[first], hall.y[last] - hall.y[first]) < hall.pitch * 2.6
      ) {
        continue;
      }
      const ends = [
        [first, Math.min(last, first + 1)],
        [last, last - 1],
      ];
      for (const [end, neighbour] of ends.slice(0, this.isAbove && seats.length > 4 ? 2 : 1)) {
        const [x, y] = this.painter.at(end);
        if (x < 0 || y < 0 || x > canvas.width || y > canvas.height) continue;
        const angle = Math.atan2(hall.y[neighbour] - hall.y[end], hall.x[neighbour] - hall.x[end]);
        write(pen, label, x - Math.cos(angle) * step, y - Math.sin(angle) * step, size, theme.quiet, step * 1.2);
      }
    }
  }

  /**
   * Paints the name and note of each section that has room for them, or else its number.
   * @param {(seat: number) => string} colourOf
   */
  paintSections(colourOf) {
    const { pen, hall, view, theme, canvas, spacing, blocksBelow, noteOf } = this.painter;
    if (!this.isAbove && spacing >= CLOSE_UP) return;
    const size = (this.isAbove && spacing < 6 ? 10 : 12) * devicePixelRatio;
    const gap = this.isAbove ? 0 : size * 1.5;
    /** @type {number[][]} */
    const placed = [];
    for (const anchor of this.anchors) {
      let x = anchor.x * view.scale + view.x;
      let y = anchor.y * view.scale + view.y;
      if (x < 0 || y < 0 || x > canvas.width || y > canvas.height) continue;
      if (!this.isAbove && anchor.code && anchor.length * view.scale < size * 8) {
        // A plate hides seats, so it must be much smaller than its section.
        const fitting = Math.min(
          size,
          Math.min(anchor.length * 0.42, anchor.depth * 0.85) * view.scale * (spacing < blocksBelow ? 1 : 0.4),
        );
        if (fitting < 6.5 * devicePixelRatio) continue;
        pen.translate(x, y);
        pen.rotate(anchor.angle);
        pen.fillStyle = colourOf(anchor.seat);
        if (spacing >= blocksBelow) this.#plate(0, 0, fitting * (0.6 * anchor.code.length + 0.4), fitting * 1.2);
        write(pen, anchor.code, 0, 0, fitting, inkOn(pen.fillStyle));
        pen.resetTransform();
        continue;
      }
      const parts = [hall.sections[anchor.section].name, noteOf(anchor.section)].filter(Boolean);
      const lines =
        this.isAbove && (anchor.size > 60 || anchor.length * view.scale > size * 8) ? [parts.join(" · ")] : parts;
      pen.font = font(size);
      const width = Math.min(
        canvas.width,
        Math.max(0, ...lines.map((line) => pen.measureText(line).width)) + size * 0.8,
      );
      const height = size * (lines.length * 1.2 + 0.3);
      x = Math.max(width / 2, Math.min(canvas.width - width / 2, x));
      if (this.isAbove) {
        const offset = height / 2 + hall.pitch * view.scale * 0.6;
        const { stage } = hall;
        const coversStage =
          stage &&
          (pen.isPointInPath(this.painter.path(stage.outline), x, y - offset - height / 2) ||
            Math.hypot(stage.x * view.scale + view.x - x, stage.y * view.scale + view.y - y + offset) < height * 2);
        // Just above another section, it would read as that one's name.
        const isTaken = this.anchors.some(
          (other) =>
            other.y > anchor.bottom &&
            (other.y - anchor.bottom) * view.scale < offset * 2 + height &&
            Math.abs(other.x - anchor.x) * view.scale < width,
        );
        y =
          (coversStage || y < offset + height / 2) && !isTaken
            ? anchor.bottom * view.scale + view.y + offset
            : y - offset;
      }
      if (
        placed.some(
          ([px, py, w, h]) => Math.abs(px - x) < (w + width) / 2 + gap && Math.abs(py - y) < (h + height) / 2 + gap,
        )
      ) {
        continue;
      }
      placed.push([x, y, width, height]);
      this.#plate(x, y, width, height);
      lines.forEach((line, index) =>
        write(
          pen,
          line,
          x,
          y + (index - (lines.length - 1) / 2) * size * 1.2,
          size,
          index ? theme.quiet : theme.text,
          width,
        ),
      );
    }
  }

  /**
   * Clears the place for a label.
   * @param {number} x
   * @param {number} y
   * @param {number} width
   * @param {number} height
   */
  #plate(x, y, width, height) {
    const { pen, theme } = this.painter;
    pen.fillStyle = theme.panel;
    pen.beginPath();
    (pen.roundRect ?? pen.rect).call(pen, x - width / 2, y - height / 2, width, height, 5 * devicePixelRatio);
    pen.fill();
  }
}
