// Simulates what a phone's camera sees of a ticket. Pictures are `{ width, height, data }` with one grey byte a pixel.

/** Returns a generator of repeatable numbers from 0 to 1. */
export const random = (seed) => () => (seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0) / 2 ** 32;

/** The conditions at a door, as options of `film`. */
export const SCENES = {
  "on a screen": { black: 70, white: 290, stripes: 0.15, glare: 90, turn: 8, tilt: 12 },
  "on paper": { black: 45, white: 205, shadow: 0.45, curl: 0.12, turn: -15, tilt: 15 },
  tilted: { tilt: 45, axis: 30, turn: 125 },
  dim: { black: 14, white: 46, noise: 6, softness: 1.1, turn: 190 },
  "tilted and dim": { black: 14, white: 50, noise: 5, tilt: 35, axis: 100, turn: 40 },
  "out of focus": { softness: 2.2, turn: 80 },
  "in dark mode": { black: 225, white: 25, turn: 5 },
};

/** Applies a Gaussian blur along the rows (stride 1) or the columns. */
function soften(light, sigma, stride) {
  const radius = Math.ceil(2.5 * sigma);
  const weights = Array.from({ length: 2 * radius + 1 }, (_, at) => Math.exp(-((at - radius) ** 2) / (2 * sigma ** 2)));
  const [total, result] = [weights.reduce((a, b) => a + b), new Float32Array(light.length)];
  weights.forEach((weight, tap) => {
    const [shift, share] = [(tap - radius) * stride, weight / total];
    for (let at = Math.max(0, -shift), end = light.length - Math.max(0, shift); at < end; at++) {
      result[at] += share * light[at + shift];
    }
  });
  return result;
}

/**
 * Returns a frame that is aimed at the square `picture.aim` (centre and side), or at the whole picture. Seen from the
 * front, the square is `size` pixels wide. It is rotated by `turn` degrees, and tilted by `tilt` degrees about a line
 * at `axis` degrees. `curl` bends it, `stripes` is a screen's moiré, and `noise` and `softness` are standard
 * deviations.
 */
export function film(picture, options = {}) {
  const { width = 640, height = 480, size = 290, turn = 0, tilt = 0, axis = 0, curl = 0, seed = 1 } = options;
  const { black = 30, white = 220, shadow = 0, glare = 0, stripes = 0, softness = 0.8, noise = 3 } = options;
  const aim = picture.aim ?? { x: picture.width / 2, y: picture.height / 2, side: picture.width };
  const [[cosAxis, sinAxis], [cosTilt, sinTilt], [cosTurn, sinTurn]] = [axis, tilt, turn - axis].map((degrees) =>
    [Math.cos, Math.sin].map((part) => part((degrees * Math.PI) / 180)),
  );
  const [light, draw, focalLength] = [new Float32Array(width * height), random(seed), 0.9 * width];
  for (let at = 0; at < light.length; at++) {
    const x = (at % width) - width / 2;
    const y = Math.floor(at / width) - height / 2;
    const across = y * cosAxis - x * sinAxis;
    const scale = 1 / (cosTilt - (across * sinTilt) / focalLength) / size;
    const along = (x * cosAxis + y * sinAxis) * cosTilt;
    const u = (along * cosTurn + across * sinTurn) * scale;
    const v = (across * cosTurn - along * sinTurn) * scale;
    const column = Math.floor(aim.x + (u + curl * u * u * u) * aim.side);
    const row = Math.floor(aim.y + (v + curl * u * u) * aim.side);
    const isTicket = scale > 0 && column >= 0 && row >= 0 && column < picture.width && row < picture.height;
    light[at] =
      black +
      (white - black) *
        (isTicket ? picture.data[row * picture.width + column] / 255 : 0.2 + 0.2 * (((x >> 4) ^ (y >> 5)) & 1));
    if (stripes) light[at] *= 1 - (stripes * (1 + Math.sin(0.9 * x + 0.4 * y))) / 2;
    if (shadow) light[at] *= 1 - shadow * Math.max(0, Math.min(1, (x + y / 2) / 30));
    if (glare) light[at] += glare * Math.exp(-((x - 40) ** 2 + (y + 20) ** 2) / 5000);
  }
  const [soft, data] = [soften(soften(light, softness, 1), softness, width), new Uint8ClampedArray(light.length)];
  for (let at = 0; at < data.length; at++) data[at] = soft[at] + 2 * noise * (draw() + draw() + draw() - 1.5);
  return { width, height, data };
}

/** Returns a picture as a canvas holds it. */
export function toRgba({ width, height, data }) {
  const pixels = new Uint32Array(data.length);
  for (let at = 0; at < data.length; at++) pixels[at] = 0xff000000 | (data[at] * 0x010101);
  return { width, height, data: new Uint8ClampedArray(pixels.buffer) };
}

/** Returns frames as a YUV4MPEG2 video without colour, which Chromium can play as its camera. */
export function toVideo(frames) {
  const [{ width, height }] = frames;
  const parts = frames.flatMap(({ data }) => [
    "FRAME\n",
    data.map((value) => 16 + (value * 219) / 255),
    Buffer.alloc(data.length / 2, 128),
  ]);
  return Buffer.concat(
    [`YUV4MPEG2 W${width} H${height} F10:1 Ip A1:1 C420jpeg\n`, ...parts].map((part) => Buffer.from(part)),
  );
}
