// The editor's canvas: which part of the hall it shows, and when it is painted.

/** @import { Point } from "./drawing.js" */
/** @import { Box } from "./geometry.js" */
import { PITCH } from "./drawing.js";
import { boxOf, centreOf, clamp, contains, cornersOf } from "./geometry.js";
import { handlesOf } from "./handles.js";
import { boxAround } from "./layout.js";
import { Scene } from "./scene.js";

const SCALE_MIN = 0.003;
const SCALE_FITTED_MAX = 1.2;
const SCALE_MAX = 3;

export class View {
  /** CSS pixels for each unit of the hall. */
  scale = 1;
  centre = { x: 0, y: 0 };
  width = 0;
  height = 0;
  /** @type {Box | undefined} The box that is being dragged open. */
  marquee;
  /** @type {Partial<Point>} The lines that a dragged item has snapped to. */
  guides = {};
  /** Until the user zooms or pans, the hall stays fitted when the canvas is resized. */
  #isFitted = true;
  #frame = 0;

  /**
   * @param {HTMLCanvasElement} canvas
   * @param {import("./state.js").State} state
   * @param {AbortSignal} signal
   */
  constructor(canvas, state, signal, isThumbnail = false) {
    this.canvas = canvas;
    this.state = state;
    this.isThumbnail = isThumbnail;
    /** @type {Scene} */
    this.scene = new Scene(this);
    const refresh = () => {
      this.width = canvas.clientWidth;
      this.height = canvas.clientHeight;
      if (!this.width || !this.height) return;
      if (this.#isFitted) this.fit();
      this.scene.prepare();
      this.scene.paint();
    };
    const resizes = new ResizeObserver(refresh);
    resizes.observe(canvas);
    signal.addEventListener("abort", () => resizes.disconnect());
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", refresh, { signal });
    addEventListener("theme", refresh, { signal });
    state.addEventListener("change", () => this.repaint());
  }

  repaint() {
    if (this.#frame) return;
    this.#frame = requestAnimationFrame(() => {
      this.#frame = 0;
      if (this.width && this.height) this.scene.paint();
    });
  }

  /** @param {Point} pixel */
  toHall({ x, y }) {
    return {
      x: this.centre.x + (x - this.width / 2) / this.scale,
      y: this.centre.y + (y - this.height / 2) / this.scale,
    };
  }

  visible(margin = 0) {
    return boxOf([this.toHall({ x: 0, y: 0 }), this.toHall({ x: this.width, y: this.height })], margin);
  }

  get handles() {
    return this.state.items.length === 1 ? handlesOf(this.state.items[0], 24 / this.scale) : [];
  }

  /** @param {Box} [part] By default the whole hall. */
  fit(part) {
    const box = part ?? boxAround(this.state.drawing.items, PITCH);
    const margin = this.isThumbnail ? 12 : 36;
    this.scale = clamp(
      Math.min((this.width - margin) / (box.right - box.left), (this.height - margin) / (box.bottom - box.top)),
      SCALE_MIN,
      this.isThumbnail ? 0.4 : SCALE_FITTED_MAX,
    );
    this.centre = centreOf(box);
    this.#isFitted = !part;
    this.repaint();
  }

  /**
   * Brings a box into view.
   * @param {Box} box
   */
  reveal(box) {
    const viewport = this.visible();
    if (cornersOf(box).every((corner) => contains(viewport, corner))) return;
    if (this.#isFitted) return this.fit();
    // Any shift between the two arguments shows as much of the box as fits. The one closest to 0 is chosen.
    const shortestPan = (/** @type {number} */ low, /** @type {number} */ high) =>
      clamp(0, Math.min(low, high), Math.max(low, high)) * this.scale;
    this.pan(
      shortestPan(viewport.left - box.left, viewport.right - box.right),
      shortestPan(viewport.top - box.top, viewport.bottom - box.bottom),
    );
  }

  /**
   * @param {number} right
   * @param {number} down In CSS pixels.
   */
  pan(right, down) {
    this.centre = { x: this.centre.x - right / this.scale, y: this.centre.y - down / this.scale };
    this.#isFitted = false;
    this.repaint();
  }

  /**
   * @param {number} factor
   * @param {Point} pixel It stays in place.
   */
  zoom(factor, pixel = { x: this.width / 2, y: this.height / 2 }) {
    const before = this.toHall(pixel);
    this.scale = clamp(this.scale * factor, SCALE_MIN, SCALE_MAX);
    const after = this.toHall(pixel);
    this.pan((after.x - before.x) * this.scale, (after.y - before.y) * this.scale);
  }
}
