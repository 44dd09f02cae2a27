// The live seat map: a hall that follows its sale, is moved by pointer and walked by keyboard, and has a table of its counts.

import { get } from "./api.js";
import { followKeys, followPointers } from "./controls.js";
import { button, fill, h } from "./dom.js";
import { FREE, Hall, STATES } from "./hall.js";
import { Painter } from "./painter.js";
import { table } from "./table.js";
import { number, t } from "./text.js";

/** Labels have ten times the bytes of the positions, so a larger hall gets them when somebody points at a seat. */
const LABELLED_AT_ONCE = 5000;

/** @param {Page} page @param {(seat: number) => void} onpick */
export async function seatMap({ path, signal }, onpick) {
  const hall = new Hall(await get(`${path}/layout?form=positions`, signal));
  const canvas = h("canvas", { tabindex: 0, role: "application", "aria-label": t("map.label") });
  const painter = new Painter(canvas, hall, signal, (section) => {
    const { capacity } = hall.sections[section];
    return capacity ? `${number(capacity - hall.countsOf(section)[FREE])} / ${number(capacity)}` : "";
  });
  const under = h("p", { class: "under", "aria-live": "polite" }, t("map.hint"));
  const counts = h("div");
  const details = h("details", { ontoggle: showCounts }, h("summary", {}, t("map.table")), counts);
  /** @type {Promise<void> | undefined} */
  let labelled;

  function loadLabels() {
    labelled ??= get(`${path}/layout`, signal).then((/** @type {Api["Layout"]} */ layout) => {
      hall.label(layout.sections);
      painter.repaint();
    }, () => (labelled = undefined));
    return labelled;
  }

  /** @param {number} seat */
  async function describe(seat) {
    if (seat >= 0) await loadLabels();
    const labels = hall.nameOf(seat);
    if (!labels) return void fill(under, t("map.hint"));
    const name = t("map.seat", labels);
    const state = painter.chosen.has(seat) ? t("map.chosen") : t(`seat.${STATES[hall.state[seat]]}`);
    fill(under, [name, hall.categories[hall.category[seat]]?.name, state].filter(Boolean).join(" · "));
  }

  function showCounts() {
    const rows = () => hall.sections.map(({ name }, section) => [name, ...hall.countsOf(section).map(number)]);
    fill(counts, details.open && table(t("map.table"), [t("column.section"), ...STATES.map((state) => `#${t(`seat.${state}`)}`)], rows()));
  }

  /** @param {number} seat */
  function pick(seat) {
    if (seat >= 0) onpick(seat);
    describe(seat);
  }

  const keys = followKeys(painter, pick, describe, loadLabels);
  followPointers(painter, pick, describe);
  if (hall.size <= LABELLED_AT_ONCE) loadLabels();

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

/** @param {[string, Child][]} entries A state's name or a colour, and what it means. */
export function legend(entries) {
  return h("ul", { class: "legend" }, entries.map(([look, label]) => {
    const sign = h("i", { class: STATES.includes(look) ? look : null });
    if (!STATES.includes(look)) sign.style.backgroundColor = look;
    return h("li", {}, sign, label);
  }));
}
