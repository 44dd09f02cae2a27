// The console's icons: stroked paths on a grid of 24 by 24.

import { svg } from "./dom.js";

/**
 * @param {number} x
 * @param {number} y
 * @param {number} r
 */
const circle = (x, y, r) => `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;

/**
 * @param {number} x
 * @param {number} y
 * @param {number} width
 * @param {number} height
 */
const box = (x, y, width, height) =>
  `M${x + 2} ${y}h${width - 4}q2 0 2 2v${height - 4}q0 2-2 2h${4 - width}q-2 0-2-2v${4 - height}q0-2 2-2z`;

/** @param {number[]} places The x and y of each dot. */
const dots = (...places) => places.map((x, index) => (index % 2 ? "" : circle(x, places[index + 1], 0.9))).join("");

const RING = circle(12, 12, 9);

/** @type {Record<string, string>} */
const PATHS = {
  aisle: `M10 4v16M14 4v16${dots(5, 7, 5, 12, 5, 17, 19, 7, 19, 12, 19, 17)}`,
  alert: "M12 4l9.5 16h-19zM12 10v4M12 17v.1",
  brush: `${box(4, 3, 13, 6)}M17 6h3v6h-9v3M9.5 15h3v6h-3z`,
  calendar: `${box(4, 5, 16, 15)}M4 10h16M8.5 3v4M15.5 3v4`,
  card: `${box(3, 5, 18, 14)}M3 10h18M7 15h3`,
  chart: "M4 4v16h16M9 16v-4M13.5 16V7M18 16v-6",
  check: "M5 12.5l4.5 4.5L19 7.5",
  clock: `${RING}M12 7.5V12l3 2`,
  close: "M6.5 6.5l11 11M17.5 6.5l-11 11",
  code: "M7.5 8l-4 4 4 4M16.5 8l4 4-4 4M13.5 5.5l-3 13",
  copy: `${box(9, 9, 11, 11)}M5.5 15Q4 15 4 13V6q0-2 2-2h7q2 0 2 1.5`,
  curve: dots(6, 7, 12, 9.5, 18, 7, 3.5, 13.5, 9, 16.5, 15, 16.5, 20.5, 13.5),
  down: "M6.5 9.5L12 15l5.5-5.5",
  download: "M12 4v11M7.5 11l4.5 4.5 4.5-4.5M4 17v3h16v-3",
  edit: "M4 20l1-4.5L16.5 4 20 7.5 8.5 19zM14 6.5l3.5 3.5",
  external: "M10 5H5v14h14v-5M14 4h6v6M20 4l-8.5 8.5",
  eye: `M2.5 12Q6 5.5 12 5.5t9.5 6.5Q18 18.5 12 18.5T2.5 12z${circle(12, 12, 2.5)}`,
  file: "M5.5 3H14l4.5 4.5V21h-13zM13.5 3v5h5M9 13h6M9 17h4",
  fit: "M4 9V4h5M15 4h5v5M20 15v5h-5M9 20H4v-5",
  flask: "M8.5 3.5h7M10 3.5v6l-5 9q-1 2 1.5 2h11q2.5 0 1.5-2l-5-9v-6M7.5 15h9",
  hand: "M12 3v18M3 12h18M9.5 5.5L12 3l2.5 2.5M9.5 18.5L12 21l2.5-2.5M5.5 9.5L3 12l2.5 2.5M18.5 9.5L21 12l-2.5 2.5",
  home: "M4 10.5l8-7 8 7V20h-5.5v-6h-5v6H4z",
  image: `${box(3, 4, 18, 16)}M3 17l5.5-5 5 4.5 3-2.5 4.5 3.5${dots(15.5, 9)}`,
  info: `${RING}M12 11.5V16M12 8v.1`,
  key: `${circle(8, 15.5, 4.5)}M11.5 12l8-8M16.5 7l3 3`,
  keyboard: `${box(2.5, 6, 19, 12)}M6.5 10h.1M10.2 10h.1M13.8 10h.1M17.5 10h.1M8 14.5h8`,
  left: "M14.5 6.5L9 12l5.5 5.5",
  lock: `${box(5, 10.5, 14, 10)}M8 10.5v-3a4 4 0 0 1 8 0v3`,
  logout: "M10 4H5v16h5M10 12h10M16 8l4 4-4 4",
  mail: `${box(3, 5, 18, 14)}M3.5 7.5L12 13l8.5-5.5`,
  menu: "M4 7h16M4 12h16M4 17h16",
  minus: "M5.5 12h13",
  money: `${box(2.5, 6, 19, 12)}${circle(12, 12, 2.5)}M6 12h.1M18 12h.1`,
  pause: "M9 6v12M15 6v12",
  percent: `M18 6L6 18${circle(7.5, 7.5, 2)}${circle(16.5, 16.5, 2)}`,
  pin: `M12 21q-7-6-7-11a7 7 0 0 1 14 0q0 5-7 11z${circle(12, 10, 2.3)}`,
  play: "M7.5 5l11 7-11 7z",
  plus: "M5.5 12h13M12 5.5v13",
  pointer: "M5.5 4L19 11l-6 2-3 6.5z",
  receipt: "M5.5 3.5h13v17L15.3 19 12 20.5 8.7 19l-3.2 1.5zM9 8.5h6M9 12.5h6",
  redo: "M15.5 5l4 4-4 4M19.5 9h-10a5 5 0 0 0 0 10H14",
  repeat: "M4 12v-1q0-4 4-4h12M17 4l3 3-3 3M20 12v1q0 4-4 4H4M7 14l-3 3 3 3",
  right: "M9.5 6.5L15 12l-5.5 5.5",
  rows: dots(6, 6, 12, 6, 18, 6, 6, 12, 12, 12, 18, 12, 6, 18, 12, 18, 18, 18),
  scan: "M4 8V4h4M16 4h4v4M20 16v4h-4M8 20H4v-4M7 12h10",
  search: `${circle(10.5, 10.5, 6.5)}M15.5 15.5L20 20`,
  seat: "M6.5 10V7q0-3 3-3h5q3 0 3 3v3M3.5 10.5h4V14h9v-3.5h4V18h-17zM6.5 18v2.5M17.5 18v2.5",
  server: `${box(3.5, 4, 17, 6.5)}${box(3.5, 13.5, 17, 6.5)}M7.5 7.3h.1M7.5 16.8h.1`,
  settings: `M4 7.5h2.5M11.5 7.5H20M4 16.5h8.5M17.5 16.5H20${circle(9, 7.5, 2.5)}${circle(15, 16.5, 2.5)}`,
  sheet: `${box(3.5, 4, 17, 16)}M3.5 9.5h17M3.5 14.5h17M9.5 4v16`,
  shop: "M5.5 8h13l1 12.5h-15zM9 11V6.5a3 3 0 0 1 6 0V11",
  stage: "M3 7h18v7q-9 7-18 0z",
  standing: `${circle(12, 5, 2)}M7.5 13.5L10 10h4l2.5 3.5M10.3 10v11M13.7 10v11`,
  table: circle(12, 12, 4.5) + dots(12, 3.5, 12, 20.5, 4.5, 8, 19.5, 8, 4.5, 16, 19.5, 16),
  tag: "M4 4h8l9 9-8 8-9-9zM8.5 8.5h.1",
  text: "M5.5 7.5V5h13v2.5M12 5v14M9.5 19h5",
  ticket: "M3 6h18v3.5a2.5 2.5 0 0 0 0 5V18H3v-3.5a2.5 2.5 0 0 0 0-5zM14 9.5v.5M14 14v.5",
  trash: "M4.5 7h15M9.5 7V4h5v3M6.5 7l1 13h9l1-13M10.5 11v5M13.5 11v5",
  undo: "M8.5 5l-4 4 4 4M4.5 9h10a5 5 0 0 1 0 10H10",
  up: "M6.5 14.5L12 9l5.5 5.5",
  upload: "M12 15.5v-11M7.5 8.5L12 4l4.5 4.5M4 17v3h16v-3",
  user: `${circle(12, 8, 4)}M4.5 20.5q1-5 7.5-5t7.5 5`,
  users: `${circle(9, 8, 3.5)}M2.5 20q.5-5 6.5-5t6.5 5M16 4.8a3.5 3.5 0 0 1 0 6.4M18 15.3q3.2 1 3.5 4.7`,
  wheelchair: `${circle(10.5, 4, 1.3)}M10.5 7.5V14H17l2.5 5.5M10.5 10.3H16M7 10.7a5.3 5.3 0 1 0 7.5 7`,
};

/**
 * Returns a decorative icon.
 * @param {string} name An icon's name, or the data of a path.
 */
export const icon = (name) =>
  svg("svg", { class: "icon", viewBox: "0 0 24 24", "aria-hidden": "true" }, svg("path", { d: PATHS[name] ?? name }));
