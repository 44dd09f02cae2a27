// Reads the codes in a video's current frame. The browser's BarcodeDetector goes first where there is one, because it
// also knows the other barcode formats that imported tickets may have.

import { decode } from "./decode.js";

/** @import { Code } from "./decode.js" */
/**
 * @typedef {{ detect(source: HTMLCanvasElement): Promise<{ rawValue: string, boundingBox: DOMRectReadOnly }[]> }}
 *   Detector
 */

/** A frame's longer side is scaled down to this. */
const PIXELS_MAX = 1280;
/** A detector or a worker that takes longer for a frame is not used again. */
const TIMEOUT_MS = 5000;

/**
 * @template T
 * @param {Promise<T>} work
 * @returns {Promise<T>}
 */
const withTimeout = (work) =>
  new Promise((resolve, reject) => {
    const timer = setTimeout(reject, TIMEOUT_MS);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });

export class Reader {
  #canvas = document.createElement("canvas");
  #turn = 0;
  /**
   * It is null once it has failed.
   * @type {Detector | null | undefined}
   */
  #detector;
  /**
   * It is null once it has failed.
   * @type {Worker | null | undefined}
   */
  #worker;

  /**
   * Returns the codes, with positions relative to the frame's centre.
   * @param {HTMLVideoElement} video
   */
  async read(video) {
    const scale = Math.min(1, PIXELS_MAX / Math.max(video.videoWidth, video.videoHeight));
    const [width, height] = [video.videoWidth, video.videoHeight].map((pixels) => Math.round(pixels * scale));
    if (this.#canvas.width !== width || this.#canvas.height !== height) Object.assign(this.#canvas, { width, height });
    const context = /** @type {CanvasRenderingContext2D} */ (
      this.#canvas.getContext("2d", { willReadFrequently: true })
    );
    context.drawImage(video, 0, 0, width, height);
    const detected = await this.#detect();
    const codes = detected.length ? detected : await this.#decode(context.getImageData(0, 0, width, height));
    return codes.map(({ text, x, y }) => ({ text, x: x - width / 2, y: y - height / 2 }));
  }

  close() {
    this.#worker?.terminate();
  }

  /** @returns {Promise<Code[]>} */
  async #detect() {
    if (this.#detector === null) return [];
    try {
      this.#detector ??= /** @type {Detector} */ (new (Reflect.get(window, "BarcodeDetector"))());
      const found = await withTimeout(this.#detector.detect(this.#canvas));
      return found
        .filter(({ rawValue }) => rawValue)
        .map(({ rawValue, boundingBox: box }) => ({
          text: rawValue,
          x: box.x + box.width / 2,
          y: box.y + box.height / 2,
        }));
    } catch {
      // The class is missing, or the system service behind it is.
      this.#detector = null;
      return [];
    }
  }

  /**
   * @param {ImageData} image
   * @returns {Promise<Code[]>}
   */
  async #decode({ width, height, data }) {
    const frame = { width, height, data };
    const turn = this.#turn++;
    if (this.#worker === null) return decode(frame, turn);
    try {
      const worker = (this.#worker ??= new Worker(new URL("worker.js", import.meta.url), { type: "module" }));
      return await withTimeout(
        new Promise((resolve, reject) => {
          worker.onmessage = (message) => resolve(message.data);
          worker.onerror = reject;
          worker.postMessage({ frame, turn }, [data.buffer]);
        }),
      );
    } catch {
      this.close();
      this.#worker = null;
      return [];
    }
  }
}
