// Stamps discs and rings straight into pixels. Without a GPU, that is many times faster than 20,000 paths.
//
// A shape is a square of `side` pixels. It has an opacity mask for each of `phases` × `phases` positions within a
// pixel.

export class Stamps {
  #canvas = document.createElement("canvas");
  #image = new ImageData(1, 1);
  #pixels = new Uint32Array(this.#image.data.buffer);
  #width = 1;
  #height = 1;

  /**
   * Starts an empty layer.
   * @param {HTMLCanvasElement} target
   */
  clear({ width, height }) {
    if (this.#width === width && this.#height === height) {
      this.#pixels.fill(0);
      return;
    }
    Object.assign(this.#canvas, { width, height });
    this.#width = width;
    this.#height = height;
    this.#image = new ImageData(width, height);
    this.#pixels = new Uint32Array(this.#image.data.buffer);
  }

  /**
   * @param {ReturnType<typeof ring>} shape
   * @param {number} x
   * @param {number} y
   * @param {number} colour From `packed`.
   */
  stamp({ side, phases, masks }, x, y, colour) {
    const pixels = this.#pixels;
    const width = this.#width;
    const left = Math.floor(x) - (side >> 1);
    const top = Math.floor(y) - (side >> 1);
    const mask =
      masks[Math.floor((y - Math.floor(y)) * phases) * phases + Math.floor((x - Math.floor(x)) * phases)] ?? masks[0];
    const rows = Math.min(side, this.#height - top);
    const columns = Math.min(side, width - left);
    for (let row = Math.max(0, -top); row < rows; row++) {
      for (let column = Math.max(0, -left); column < columns; column++) {
        const alpha = mask[row * side + column];
        const at = (top + row) * width + left + column;
        if (alpha) pixels[at] = colour | (Math.min(255, alpha + (pixels[at] >>> 24)) << 24);
      }
    }
  }

  /** @param {CanvasRenderingContext2D} pen */
  drawOn(pen) {
    this.#canvas.getContext("2d")?.putImageData(this.#image, 0, 0);
    pen.drawImage(this.#canvas, 0, 0);
  }
}

/**
 * Returns a ring's coverage of each pixel. Small ones have a mask for every third of a pixel, or rows would look
 * uneven.
 * @param {number} outer
 * @param {number} inner By default it is a disc.
 */
export function ring(outer, inner = -1) {
  const side = 2 * Math.ceil(outer) + 1;
  const phases = outer < 14 ? 3 : 1;
  const masks = Array.from({ length: phases * phases }, (_, phase) => {
    const [x, y] = [phase % phases, Math.floor(phase / phases)].map(
      (part) => (side >> 1) + (part + 0.5) / phases - 0.5,
    );
    return new Uint8ClampedArray(side * side).map((_, index) => {
      const radius = Math.sqrt(((index % side) - x) ** 2 + (Math.floor(index / side) - y) ** 2);
      return 255 * (Math.min(outer - radius, radius - inner) + 0.5);
    });
  });
  return { side, phases, masks };
}

/**
 * Returns a colour as a little-endian RGBA pixel (0x00bbggrr), without its alpha.
 * @param {string} colour As #rrggbb.
 */
export function packed(colour) {
  const rgb = parseInt(colour.slice(1), 16);
  return ((rgb & 0xff) << 16) | (rgb & 0xff00) | (rgb >> 16);
}
