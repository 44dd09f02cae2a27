// The console's seat maps: a preview of a hall, and the live map of a sale. The shop paints with the same renderer.
//
// Seats are indexes into the hall, and -1 means no seat. *Labels* are the names of rows and seats.

import { get } from "./api.js";
import { BlockReasons } from "./block-reasons.js";
import { iconButton } from "./components.js";
import { followKeys, followPointers } from "./controls.js";
import { fill, h } from "./dom.js";
import { FREE, Hall, STATES } from "./hall.js";
import { Painter } from "./painter.js";
import { table } from "./table.js";
import { money, number, t } from "./text.js";

/** Labels have ten times the bytes of the positions, so a larger hall gets them when somebody points or zooms. */
const LABELLED_AT_ONCE = 5000;
const UNAVAILABLE_COLOUR = "#9aa1ac";
/** What a plan gives a category without a colour, and the colours that replace it. */
const COLOURLESS = "#888888";
export const PALETTE = ["#2f7ed8", "#e07b00", "#17a074", "#c2458f", "#8a63d2", "#b39700"];
const MARKS = /** @type {const} */ (["accessible", "companion", "restricted_view"]);

/** @typedef {`/v1/${"events" | "halls"}/${string}/layout`} LayoutPath */
/** @typedef {Awaited<ReturnType<typeof seatMap>>} SeatMap */
/**
 * @typedef {[string, Child, string?]} LegendEntry A state's name or a colour, what it means, and a colour for the
 *   state's sign.
 */

/**
 * @param {LayoutPath} path The layout.
 * @param {AbortSignal} signal
 * @param {{onpick?: (seat: number) => void, stateOf?: (seat: number) => string, onpaint?: () => void}} sale
 */
export async function labelledMap(path, signal, { onpick, stateOf, onpaint }) {
  /** @type {Api["Layout"] & Partial<Api["EventLayout"]>} */
  const layout = await get(`${path}?form=positions`, signal);
  const hall = new Hall(layout);
  const canvas = h("canvas", { tabindex: 0, role: "application", "aria-label": t("map.label") });
  const painter = new Painter(canvas, hall, signal, (section) => {
    const { capacity } = hall.sections[section];
    if (!capacity) return "";
    return stateOf ? `${number(capacity - hall.countsOf(section)[FREE])} / ${number(capacity)}` : number(capacity);
  });
  const caption = h("p", { class: "under", "aria-live": "polite" }, t("map.hint"));
  /** @type {Promise<void> | undefined} */
  let labelsRequest;
  let described = -1;

  function loadLabels() {
    labelsRequest ??= get(path, signal).then(
      (/** @type {typeof layout} */ { sections, plan_version }) => {
        if (plan_version === layout.plan_version) hall.label(sections);
        painter.repaint();
      },
      () => (labelsRequest = undefined),
    );
    return labelsRequest;
  }

  /** @param {number} seat */
  function updateCaption(seat) {
    described = seat;
    if (seat >= 0 || painter.isZoomed || hall.size <= LABELLED_AT_ONCE) loadLabels();
    const labels = hall.nameOf(seat);
    const marks = MARKS.map((mark) => hall.seats[seat]?.[mark] && t(`map.mark.${mark}`));
    const parts = labels
      ? [t("map.seat", labels), hall.categories[hall.category[seat]]?.name, ...marks, stateOf?.(seat)]
      : [t("map.hint")];
    const text = parts.filter(Boolean).join(" · ");
    // Screen readers would repeat a text that is written again.
    if (caption.textContent !== text) fill(caption, text);
  }

  /** @param {number} seat */
  function pick(seat) {
    if (seat >= 0) onpick?.(seat);
    updateCaption(seat);
  }

  const keys = followKeys(painter, pick, updateCaption, loadLabels);
  followPointers(painter, pick, updateCaption);
  painter.onpaint = () => {
    onpaint?.();
    updateCaption(described);
  };
  updateCaption(-1);
  const tools = h(
    "div",
    { class: "tools" },
    iconButton("plus", t("map.in"), keys["+"]),
    iconButton("minus", t("map.out"), keys["-"]),
    iconButton("fit", t("map.fit"), keys[0]),
  );
  const element = h("div", { class: "map" }, h("div", { class: "frame" }, canvas, tools), caption);
  return { element, hall, painter, layout };
}

/**
 * Shows a hall by price band.
 * @param {LayoutPath} path Its layout.
 * @param {AbortSignal} signal
 */
export async function hallPreview(path, signal) {
  const { element, hall, painter } = await labelledMap(path, signal, {});
  const [colouring, entries] = byPrice(hall);
  painter.colouring = colouring;
  return h("div", { class: "map-preview" }, legend(entries.filter(([sign]) => !STATES.includes(sign))), element);
}

/**
 * @param {Page} page
 * @param {(seat: number) => void} onpick
 */
export async function seatMap(page, onpick) {
  const { element, hall, painter, layout } = await labelledMap(`${page.path}/layout`, page.signal, {
    onpick,
    stateOf,
    onpaint: () => reasons.paint(),
  });
  /** @type {BlockReasons} */
  const reasons = new BlockReasons(page, painter);
  const counts = h("div");
  const details = h("details", { ontoggle: showCounts }, h("summary", {}, t("map.table")), counts);

  /**
   * @param {number} seat
   * @returns {string}
   */
  function stateOf(seat) {
    const reason = reasons.of(seat)?.purpose;
    const state = reason ? t("map.blocked", { reason }) : t(`seat.${STATES[hall.state[seat]]}`);
    return painter.chosen.has(seat) ? [reason && state, t("map.chosen")].filter(Boolean).join(" · ") : state;
  }

  function showCounts() {
    const rows = () =>
      hall.sections
        .map(({ name }, section) => [name, ...hall.countsOf(section).map(number)])
        .filter((_, section) => !layout.retired_sections?.includes(section));
    fill(
      counts,
      details.open &&
        table(t("map.table"), [t("column.section"), ...STATES.map((state) => `#${t(`seat.${state}`)}`)], rows()),
    );
  }

  let isOutdated = false;
  /**
   * Returns the number of seats that this map has in a section. A revised plan may have more.
   * @param {number} section
   */
  const sizeOf = (section) =>
    hall.standing[section] ? Infinity : (hall.sections[section]?.positions?.length ?? 0) / 3;

  /** A revision makes the stream start again with a snapshot. The browser's cache answers if nothing has changed. */
  async function checkVersion() {
    const { plan_version } = await get(`${page.path}/layout?form=positions`, page.signal);
    isOutdated = plan_version !== layout.plan_version;
  }

  element.classList.add("live");
  element.append(details);
  return {
    element,
    hall,
    painter,
    reasons,
    // Handlers for the live stream: a snapshot, changes to it, and a heartbeat, which retries a failed load of reasons.
    readers: {
      /** @param {Api["Seats"]} snapshot */
      seats(snapshot) {
        checkVersion().catch(() => {});
        hall.take({
          sections: snapshot.sections.map((it) => ({ ...it, seat_count: Math.min(it.seat_count, sizeOf(it.section)) })),
        });
        painter.repaint();
        reasons.refresh();
      },
      /** @param {Api["Changes"]} message */
      changes({ changes }) {
        const known = changes.map((it) => ({
          ...it,
          count: Math.max(0, Math.min(it.count, sizeOf(it.section) - it.first)),
        }));
        hall.apply(known, (seat) => painter.repaint(seat));
        painter.repaint(-1);
        if (changes.some(({ from, to }) => from === "blocked" || to === "blocked")) reasons.refresh();
      },
      /** @param {unknown} [isBusy] True while a reload would lose something, such as a cart. */
      beat(isBusy) {
        const isIdle = isBusy !== true && element.isConnected && !document.querySelector("dialog[open]");
        if (isOutdated && isIdle) page.reload();
        reasons.refresh(false);
        if (!counts.contains(document.activeElement)) showCounts();
      },
    },
  };
}

/**
 * Colours available seats by price band. The others are grey, and differ by shape.
 * @param {Hall} hall
 * @param {Api["Tariff"]} [tariff]
 * @returns {[Seating.Colouring, LegendEntry[]]}
 */
export function byPrice(hall, tariff) {
  const colours = hall.categories.map(({ color }, index) =>
    color === COLOURLESS ? PALETTE[index % PALETTE.length] : color,
  );
  // A revision may have retired all the places of a band.
  const used = new Set(hall.category.filter((_, seat) => !isNaN(hall.x[seat])));
  for (const { section } of hall.areas) used.add(hall.sections[section].category);
  /** @type {LegendEntry[]} */
  const entries = [...used]
    .sort((a, b) => a - b)
    .map((index) => {
      const { name } = hall.categories[index];
      const price = tariff?.prices[index]?.find((amount) => amount !== null);
      return [colours[index], tariff && price != null ? `${name} · ${money(price, tariff)}` : name];
    });
  for (const state of STATES.slice(1)) entries.push([state, t(`seat.${state}`), UNAVAILABLE_COLOUR]);
  return [
    {
      colours: [UNAVAILABLE_COLOUR, ...colours],
      of: (seat) => (hall.state[seat] === FREE ? hall.category[seat] + 1 : 0),
      ofArea: (section) => (hall.countsOf(section)[FREE] ? hall.sections[section].category + 1 : 0),
    },
    entries,
  ];
}

/** @param {LegendEntry[]} entries */
export function legend(entries) {
  return h(
    "ul",
    { class: "legend" },
    entries.map(([className, label, colour]) => {
      const sign = h("i", { class: STATES.includes(className) ? className : null });
      if (!STATES.includes(className)) sign.style.backgroundColor = className;
      if (colour) sign.style.setProperty(`--${className}`, colour);
      return h("li", {}, sign, label);
    }),
  );
}
