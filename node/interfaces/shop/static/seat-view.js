// Sketches the view from a seat in perspective. A plan has no heights, so the floor is assumed to rise evenly from the
// front row.

import { inkOn, span, write } from "./labels.js";

const WIDTH = 800;
const HEIGHT = 500;
const FOCAL_LENGTH = 520;
/**
 * In metres: the distance between seats, the heights of the eyes and of a seat's back, and the nearest visible depth.
 */
const [SEAT, EYES, BACK, NEAR] = [0.55, 1.3, 0.75, 0.4];
/** Anything larger, in square metres, is a pitch: it lies flat, and its stands are steep. */
const STAGE_AREA_MAX = 400;

/**
 * Cuts off the part of a polygon that is behind the viewer.
 * @param {number[][]} corners Right, up and depth.
 */
function clip(corners) {
  return corners.flatMap((from, index) => {
    const to = corners[(index + 1) % corners.length];
    const share = (NEAR - from[2]) / (to[2] - from[2]);
    const crossing = share > 0 && share < 1 ? [from.map((value, axis) => value + (to[axis] - value) * share)] : [];
    return from[2] >= NEAR ? [from, ...crossing] : crossing;
  });
}

/** @param {number[]} point */
const project = ([right, up, depth]) => [
  WIDTH / 2 + (right * FOCAL_LENGTH) / depth,
  HEIGHT * 0.52 - (up * FOCAL_LENGTH) / depth,
];

/**
 * Returns a canvas with the sketch.
 * @param {import("./hall.js").Hall} hall
 * @param {number} seat
 */
export function sketch(hall, seat) {
  const canvas = Object.assign(document.createElement("canvas"), { width: WIDTH, height: HEIGHT });
  const pen = canvas.getContext("2d");
  const { stage } = hall;
  const metres = SEAT / hall.pitch;
  if (!pen || !stage) return canvas;

  // Positions are in metres from the centre of the stage.
  /**
   * @param {number} x
   * @param {number} y
   */
  const place = (x, y) => [(x - stage.x) * metres, (y - stage.y) * metres];
  const drawn = stage.outline.flatMap((x, index) => (index % 2 ? [] : [place(x, stage.outline[index + 1])]));
  const outline =
    drawn.length > 2
      ? drawn
      : [
          [-4, -1],
          [4, -1],
          [4, 1],
          [-4, 1],
        ];
  const [halfWidth, halfDepth] = [0, 1].map((axis) => span(outline.map((corner) => corner[axis]))[1]);
  const isPitch = 4 * halfWidth * halfDepth > STAGE_AREA_MAX;
  const places = Array.from(hall.x, (x, index) => place(x, hall.y[index]));
  const distances = places.map(([x, y]) =>
    isPitch ? Math.hypot(x, y) : Math.hypot(Math.max(0, Math.abs(x) - halfWidth), Math.max(0, Math.abs(y) - halfDepth)),
  );
  // Around a pitch, each direction has a front row of its own.
  const directions = places.map(([x, y]) => (isPitch ? (Math.round((Math.atan2(y, x) / Math.PI) * 60) + 60) % 120 : 0));
  const fronts = Array(120).fill(Infinity);
  directions.forEach((direction, index) => {
    if (distances[index] < fronts[direction]) fronts[direction] = distances[index];
  });
  const floors = distances.map(
    (distance, index) => (distance - fronts[directions[index]]) * (isPitch ? 0.55 : 0.18) + (isPitch ? 2 : 0),
  );

  const [eyeX, eyeY] = places[seat];
  const eyeZ = floors[seat] + EYES;
  const stageZ = isPitch ? 0 : 0.7;
  const heading = Math.atan2(-eyeY, -eyeX);
  const tilt = Math.atan2(eyeZ - stageZ, Math.hypot(eyeX, eyeY));
  /**
   * Returns a point as the viewer sees it: right, up and depth.
   * @param {number[]} point
   */
  const see = ([x, y, z]) => {
    const ahead = (x - eyeX) * Math.cos(heading) + (y - eyeY) * Math.sin(heading);
    const right = (y - eyeY) * Math.cos(heading) - (x - eyeX) * Math.sin(heading);
    return [
      right,
      (z - eyeZ) * Math.cos(tilt) + ahead * Math.sin(tilt),
      ahead * Math.cos(tilt) - (z - eyeZ) * Math.sin(tilt),
    ];
  };
  /**
   * @param {number[][]} corners
   * @param {string} colour
   */
  const polygon = (corners, colour) => {
    pen.beginPath();
    for (const [x, y] of clip(corners.map(see)).map(project)) pen.lineTo(x, y);
    pen.fillStyle = colour;
    pen.fill();
  };
  /**
   * Draws an upright rounded box, such as a seat's back. Sizes are in metres.
   * @param {number[]} top
   * @param {number} width
   * @param {number} height
   * @param {string} colour
   */
  const upright = (top, width, height, colour) => {
    const [x, y] = project(top);
    const scale = FOCAL_LENGTH / top[2];
    if (top[2] < NEAR || x < -scale || x > WIDTH + scale) return;
    pen.beginPath();
    (pen.roundRect ?? pen.rect).call(pen, x - (width * scale) / 2, y, width * scale, height * scale, 0.13 * scale);
    Object.assign(pen, { fillStyle: colour, strokeStyle: "#0007", lineWidth: 0.015 * scale });
    pen.fill();
    pen.stroke();
  };

  const light = pen.createRadialGradient(WIDTH / 2, HEIGHT * 0.45, 0, WIDTH / 2, HEIGHT * 0.45, WIDTH * 0.6);
  light.addColorStop(0, "#4b4668");
  light.addColorStop(1, "#12121c");
  pen.fillStyle = light;
  pen.fillRect(0, 0, WIDTH, HEIGHT);
  if (isPitch) {
    polygon(
      outline.map(([x, y]) => [x * 2, y * 2, 0]),
      "#2b3038",
    );
  }
  outline.forEach((from, index) => {
    const to = outline[(index + 1) % outline.length];
    polygon(
      [
        [...from, 0],
        [...to, 0],
        [...to, stageZ],
        [...from, stageZ],
      ],
      "#5c4a38",
    );
  });
  const surface = stage.color || "#d9c7a5";
  polygon(
    outline.map((corner) => [...corner, stageZ]),
    surface,
  );
  // A person on the stage gives the scale.
  const figure = isPitch ? inkOn(surface) : "#fff";
  upright(see([0, 0, stageZ + 1.5]), 0.45, 1.5, figure);
  upright(see([0, 0, stageZ + 1.8]), 0.26, 0.27, figure);
  const backs = places.map((point, index) => see([...point, floors[index] + BACK])).sort((a, b) => b[2] - a[2]);
  for (const top of backs) upright(top, SEAT * 0.88, BACK, `hsl(350 45% ${42 - 40 / (top[2] + 2)}%)`);
  write(pen, stage.label, WIDTH / 2, Math.max(30, project(see([0, 0, stageZ + 1.8]))[1] - 30), 26, "#fff", WIDTH);
  return canvas;
}
