// The live seat map: a hall that follows its sale, is moved by pointer and walked by keyboard, and has a table of its counts.

import { get } from "./api.js";
import { button, fill, h } from "./dom.js";
import { Hall, STATES } from "./hall.js";
import { Painter } from "./painter.js";
import { table } from "./table.js";
import { number, t } from "./text.js";

/** @typedef {{section: string, label: string, first: number, seats: Api["Seat"][]}} NamedRow */

/** @param {Page} page @param {(seat: number) => void} onpick */
export async function seatMap({ path, signal }, onpick) {
  const hall = new Hall(await get(`${path}/layout?form=positions`, signal));
  const canvas = h("canvas", { tabindex: 0, role: "application", "aria-label": t("map.label") });
  const painter = new Painter(canvas, hall, signal);
  const under = h("p", { class: "under", "aria-live": "polite" }, t("map.hint"));
  const counts = h("div");
  const details = h("details", { ontoggle: showCounts }, h("summary", {}, t("map.table")), counts);
  /** @type {Promise<NamedRow[]> | undefined} Ten times the bytes of the positions, so fetched when somebody points at a seat. */
  let names;

  function namedRows() {
    names ??= get(`${path}/layout`, signal).then((/** @type {Api["Layout"]} */ layout) => {
      let next = 0;
      return layout.sections.flatMap(({ name, rows = [] }) =>
        rows.filter(({ seats }) => seats.length).map(({ label, seats }) => ({ section: name, label, seats, first: (next += seats.length) - seats.length })));
    }, () => ((names = undefined), []));
    return names;
  }

  /** @param {number} seat */
  async function describe(seat) {
    const row = seat < 0 ? undefined : (await namedRows()).findLast(({ first }) => first <= seat);
    if (!row) return void fill(under, t("map.hint"));
    const name = t("map.seat", { section: row.section, row: row.label, seat: row.seats[seat - row.first].number });
    const state = painter.chosen.has(seat) ? t("map.chosen") : t(`seat.${STATES[hall.state[seat]]}`);
    fill(under, [name, hall.categories[hall.category[seat]]?.name, state].filter(Boolean).join(" · "));
  }

  function showCounts() {
    const rows = () => hall.sections.map(({ name }, section) => [name, ...hall.countsOf(section).map(number)]);
    fill(counts, details.open && table(t("map.table"), [t("column.section"), ...STATES.map((state) => `#${t(`seat.${state}`)}`)], rows()));
  }

  /** Moves the cursor to the next seat, row or section. @param {string} key */
  async function walk(key) {
    const [rows, seat] = [await namedRows(), painter.cursor];
    const way = ["ArrowLeft", "ArrowUp", "PageUp"].includes(key) ? -1 : 1;
    const at = rows.findLastIndex(({ first }) => first <= seat);
    let next = 0;
    if (at >= 0 && key.startsWith("Page")) {
      const { section } = hall.locate(seat);
      next = way > 0 ? hall.first.find((first) => first > seat && first < hall.size) ?? seat : hall.first.findLast((first) => first < hall.first[section]) ?? 0;
    } else if (at >= 0 && (key === "ArrowUp" || key === "ArrowDown")) {
      const row = rows[at + way] ?? rows[at];
      next = hall.nearest(hall.x[seat], hall.y[seat], row.first, row.first + row.seats.length, Infinity);
    } else if (at >= 0) {
      const [first, last] = [rows[at].first, rows[at].first + rows[at].seats.length - 1];
      next = Math.max(first, Math.min(last, seat + (hall.x[last] < hall.x[first] ? -way : way)));
    }
    if (next >= hall.size) return;
    painter.cursor = next;
    const [x, y] = painter.at(next);
    const isSeen = x > 0 && y > 0 && x < canvas.width && y < canvas.height;
    painter.move(isSeen ? 0 : canvas.width / 2 - x, isSeen ? 0 : canvas.height / 2 - y);
    describe(next);
  }

  /** @param {number} seat */
  function pick(seat) {
    if (seat >= 0) onpick(seat);
    describe(seat);
  }

  /** @type {Record<string, () => void>} */
  const keys = {
    "+": () => painter.zoom(1.4), "=": () => painter.zoom(1.4), "-": () => painter.zoom(1 / 1.4), 0: () => painter.fit(),
    Enter: () => pick(painter.cursor), " ": () => pick(painter.cursor),
  };
  canvas.onkeydown = (event) => {
    const act = /^(Arrow|Page)/.test(event.key) ? () => walk(event.key) : keys[event.key];
    if (!act || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    act();
  };
  followPointers(painter, pick, describe);

  /** @param {string} sign @param {string} label @param {string} key */
  const tool = (sign, label, key) => Object.assign(button(sign, keys[key]), { ariaLabel: label, title: label });
  const tools = h("div", { class: "tools" }, tool("+", t("map.in"), "+"), tool("−", t("map.out"), "-"), tool("□", t("map.fit"), "0"));
  return {
    element: h("div", { class: "map live" }, h("div", { class: "frame" }, canvas, tools), under, details),
    hall,
    painter,
    readers: {
      /** @param {Api["Seats"]} snapshot */
      seats(snapshot) {
        hall.take(snapshot);
        painter.repaint();
      },
      /** @param {Api["Changes"]} message */
      changes({ changes }) {
        hall.apply(changes, (seat) => painter.repaint(seat));
        painter.repaint(-1);
      },
      beat() {
        if (!counts.contains(document.activeElement)) showCounts();
      },
    },
  };
}

/** One pointer drags or picks, two pinch, the wheel zooms.
 * @param {Painter} painter @param {(seat: number) => void} pick @param {(seat: number) => void} hover */
function followPointers(painter, pick, hover) {
  const { canvas, hall } = painter;
  /** @type {Map<number, number[]>} */
  const down = new Map();
  let travelled = 0;
  /** @param {MouseEvent} event */
  const place = (event) => [event.offsetX * devicePixelRatio, event.offsetY * devicePixelRatio];
  /** @param {number[]} at */
  const seatAt = ([x, y]) => hall.nearest((x - painter.view.x) / painter.view.scale, (y - painter.view.y) / painter.view.scale);
  canvas.onpointerdown = (event) => {
    canvas.setPointerCapture(event.pointerId);
    travelled = down.size ? Infinity : 0;
    down.set(event.pointerId, place(event));
  };
  canvas.onpointermove = (event) => {
    const [before, [x, y]] = [down.get(event.pointerId), place(event)];
    if (!before) return hover(seatAt([x, y]));
    const other = [...down].find(([id]) => id !== event.pointerId)?.[1];
    down.set(event.pointerId, [x, y]);
    travelled += Math.hypot(x - before[0], y - before[1]);
    if (!other) return painter.move(x - before[0], y - before[1]);
    painter.zoom(Math.hypot(x - other[0], y - other[1]) / (Math.hypot(before[0] - other[0], before[1] - other[1]) || 1), other[0], other[1]);
  };
  canvas.onpointerup = (event) => {
    if (down.delete(event.pointerId) && travelled < 6 * devicePixelRatio) pick(seatAt(place(event)));
  };
  canvas.onpointercancel = (event) => down.delete(event.pointerId);
  canvas.addEventListener("wheel", (event) => {
    event.preventDefault();
    const [x, y] = place(event);
    painter.zoom(Math.exp(-event.deltaY * 0.0015), x, y);
  }, { passive: false });
}

/** @param {[string, Child][]} entries A state's name or a colour, and what it means. */
export function legend(entries) {
  return h("ul", { class: "legend" }, entries.map(([look, label]) => {
    const sign = h("i", { class: STATES.includes(look) ? look : null });
    if (!STATES.includes(look)) sign.style.backgroundColor = look;
    return h("li", {}, sign, label);
  }));
}
