// The live seat map. The form's checkboxes hold the choice; the canvas shows and changes them.

import { followKeys, followPointers } from "./controls.js";
import { BLOCKED, FREE, Hall } from "./hall.js";
import { CLOSE_UP } from "./labels.js";
import { Painter } from "./painter.js";
import { advise, byId, checkGaps, chosen, element, fill, form, inputs, money, offer, priceOf } from "./seats.js";

const POLL_MS = 800;
const RETRY_MS = 3000;
/** The distance between seats, in CSS pixels, after zooming in on a section. */
const TOUCH_SPACING = 32;
/** Below the first spacing, sections are solid blocks. At the second, they have room for their names and prices. */
const [BLOCK_SPACING, SECTION_SPACING] = [3.5, 7];

/** @type {Seating.MapData} */
const data = JSON.parse(byId("map-data").textContent ?? "");
const { texts } = data;
const canvas = /** @type {HTMLCanvasElement} */ (byId("map"));
const viewer = /** @type {HTMLDetailsElement} */ (byId("seat-view"));
const status = byId("map-status");
const sleep = (/** @type {number} */ ms) => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Fetches until it succeeds.
 * @param {string} url
 * @param {RequestCache} [cache]
 */
async function load(url, cache) {
  for (;;) {
    const signal = cache && AbortSignal.timeout?.(10_000);
    const bytes = await fetch(url, { cache, signal })
      .then(async (response) => {
        // The availability of a revised plan does not fit this page's seats.
        if (Number(response.headers.get("plan-version")) > data.version) return location.reload();
        return response.ok ? response.arrayBuffer() : null;
      })
      .catch(() => null);
    if (bytes) return new Uint8Array(bytes);
    status.textContent = texts.offline;
    await sleep(RETRY_MS * (0.5 + Math.random()));
  }
}

/** @param {Seating.CompactPlan} plan */
function decode(plan) {
  const names = new Map(data.names);
  let at = -1;
  let x = 0;
  let y = 0;
  let number = 0;
  const sections = plan.sections.map((section) => {
    /** @type {number[]} */
    const positions = [];
    const next = () => {
      const kind = plan.kinds[++at];
      const label = plan.numbers[at];
      positions.push((x += plan.x[at]) * plan.unit * 10, (y += plan.y[at]) * plan.unit * 10, kind >> 4);
      return {
        number: typeof label === "string" ? label : String((number += label)),
        accessible: !!(kind & 1),
        companion: !!(kind & 2),
        restricted_view: !!(kind & 4),
        aisle_after: !!(kind & 8),
      };
    };
    const rows = section.rows.map(([label, length]) => ({ label, seats: Array.from({ length }, next) }));
    return { ...section, name: names.get(section.name) ?? section.name, rows, positions };
  });
  if (plan.stage) plan.stage.label ||= "Stage";
  const hall = new Hall({ ...plan, sections, categories: offer.categories });
  for (const shape of hall.shapes) shape.label = names.get(shape.label) ?? shape.label;
  hall.label(sections);
  return hall;
}

const [planBytes, firstBits] = await Promise.all([load(data.plan), load(data.seats)]);
const compact = JSON.parse(new TextDecoder().decode(planBytes));
const hall = decode(compact);
/** Each section's lowest price. */
const notes = hall.sections.map(({ category }, section) =>
  data.soldOut.includes(section) ? texts.sold_out : money(priceOf(category, section)),
);
const painter = new Painter(canvas, hall, new AbortController().signal, (section) => notes[section]);
painter.colouring = {
  get colours() {
    return [painter.theme.blocked, ...offer.categories.map(({ color }) => color)];
  },
  of: (seat) => (hall.state[seat] === FREE ? hall.category[seat] + 1 : 0),
  ofArea: (section) => (data.soldOut.includes(section) ? 0 : hall.sections[section].category + 1),
};
painter.blocksBelow = BLOCK_SPACING;
painter.onpaint = () => {
  if (!painter.isZoomed) return;
  painter.onpaint = () => {};
  // The map works without the guides.
  import("./seat-zoom.js").then(
    ({ addGuides }) => addGuides(painter),
    () => {},
  );
};
const held = new Set(
  data.held.filter(([section]) => !hall.standing[section]).map(([section, seat]) => hall.first[section] + seat),
);
/** While the form is on its way, the buyer's own hold must not look like somebody else's. */
let sentAt = -Infinity;

/** @param {HTMLInputElement} input */
function seatOf({ value }) {
  const [section, seat] = value.split(".").map(Number);
  return hall.first[section] + seat;
}

/** @param {number} seat */
function facts(seat) {
  const { accessible, companion, restricted_view } = hall.seats[seat];
  const attributes = [
    accessible && texts.wheelchair,
    companion && texts.companion,
    restricted_view && texts.restricted_view,
  ];
  const labels = hall.nameOf(seat);
  const named = (text = "", label = "") => (!label || compact.words.includes(label) ? label : fill(text, { label }));
  const row = named(data.tables.includes(hall.locate(seat).section) ? texts.table : texts.row, labels?.row);
  return {
    name: [labels?.section, row, named(texts.seat, labels?.seat)].filter(Boolean).join(texts.comma),
    attributes: attributes.filter(Boolean).join(" · "),
    price: money(priceOf(hall.category[seat], hall.locate(seat).section)),
  };
}

/** @param {number} seat */
function describe(seat) {
  const state = painter.chosen.has(seat)
    ? texts.selected
    : texts[hall.state[seat] === FREE ? "available" : "unavailable"];
  const text = seat < 0 ? texts.map_hint : [...Object.values(facts(seat)), state].filter(Boolean).join(" · ");
  if (status.textContent !== text) status.textContent = text;
  canvas.style.cursor = seat < 0 ? "" : "pointer";
}

/** @param {number} seat */
function describeSection(seat) {
  const { section } = hall.locate(seat);
  const text = [hall.sections[section].name, notes[section]].filter(Boolean).join(" · ");
  if (status.textContent !== text) status.textContent = text;
  canvas.style.cursor = "zoom-in";
}

/**
 * Chooses a seat or its whole table, or undoes that.
 * @param {number} seat
 */
function toggle(seat) {
  if (hall.state[seat] !== FREE) return describe(seat);
  const table = hall.rows.find((row) => row.seats[seat - row.first] && data.tables.includes(row.section));
  const seats = table?.seats.map((_, index) => table.first + index).filter((one) => hall.state[one] === FREE) ?? [seat];
  const isChosen = !painter.chosen.has(seat);
  if (isChosen && new Set([...painter.chosen, ...seats]).size > offer.max) return advise(offer.texts.max);
  for (const one of seats) setChosen(one, isChosen);
  form.dispatchEvent(new Event("change"));
  describe(seat);
}

/**
 * @param {number} seat
 * @param {boolean} isChosen
 */
function setChosen(seat, isChosen) {
  inputs("[name=seat]")
    .find((input) => seatOf(input) === seat)
    ?.parentElement?.remove();
  if (isChosen) {
    const { name, attributes, price } = facts(seat);
    const at = hall.locate(seat);
    const input = element("input", {
      type: "checkbox",
      name: "seat",
      value: `${at.section}.${at.seat}`,
      checked: true,
    });
    input.dataset.category = String(hall.category[seat]);
    const label = element("span", { className: "grow" }, element("b", {}, name), element("small", {}, attributes));
    byId("chosen").append(
      element("label", { className: "choice" }, input, label, element("span", { className: "price" }, price)),
    );
  }
}

/**
 * A standing area leads to its quantity. Seats that are too small to hit are enlarged first.
 * @param {number} seat
 * @param {number[]} point
 */
function tap(seat, [x, y]) {
  const { view, pen } = painter;
  const area = hall.areas.find(({ outline }) => pen.isPointInPath(painter.path(outline), x, y));
  if (area && seat < 0) {
    if (data.soldOut.includes(area.section)) return;
    const url = new URL(byId("views").querySelectorAll("a")[0].href);
    url.searchParams.set("category", `s${area.section}`);
    location.assign(url);
  } else if (painter.spacing < CLOSE_UP) {
    const nearest = hall.nearest((x - view.x) / view.scale, (y - view.y) / view.scale, 0, hall.size, Infinity);
    painter.show(nearest, painter.spacing < BLOCK_SPACING ? SECTION_SPACING : TOUCH_SPACING);
    describeSection(nearest);
  } else toggle(seat);
}

function showChoice() {
  const seats = chosen().map(seatOf);
  painter.chosen = new Set(seats);
  painter.repaint();
  byId("chosen").hidden = !inputs("[name=seat]").length;
  const sign = (/** @type {number} */ seat) => (painter.chosen.has(seat) ? "x" : hall.state[seat] === FREE ? "o" : " ");
  const rows = hall.rows.filter((row) => seats.some((seat) => row.seats[seat - row.first]));
  checkGaps(
    rows
      .flatMap((row) => row.seats.map((seat, index) => sign(row.first + index) + (seat.aisle_after ? " " : "")))
      .join(""),
  );
  showView();
}

/** Shows the view from the seat that was chosen last. */
async function showView() {
  const seat = [...painter.chosen].pop() ?? -1;
  const photo = new Map(data.photos).get(hall.locate(seat).section);
  viewer.hidden = seat < 0 || !(photo || hall.stage);
  if (viewer.hidden || !viewer.open) return;
  const picture = photo ? element("img", { src: photo, alt: "" }) : (await import("./seat-view.js")).sketch(hall, seat);
  const caption = fill(photo ? texts.photo : texts.sketch, { seat: facts(seat).name });
  viewer
    .querySelector("figure")
    ?.replaceChildren(picture, element("figcaption", { className: "small muted" }, caption));
}

/** @param {Uint8Array} bits In the format of `plan/availability.rs`. */
function takeAvailability(bits) {
  let byte = 0;
  hall.first.forEach((first, section) => {
    const count = (hall.first[section + 1] ?? hall.size) - first;
    /** @type {Set<number>} */
    const categories = new Set();
    for (let at = 0; at < count; at++) {
      const isOffered = bits[byte + (at >> 3)] & (1 << (at & 7)) && !offer.categories[hall.category[first + at]].closed;
      const state = isOffered || held.has(first + at) ? FREE : BLOCKED;
      if (state === FREE) categories.add(hall.category[first + at]);
      if (state !== hall.state[first + at]) painter.repaint();
      hall.state[first + at] = state;
    }
    byte += Math.ceil(count / 8);
    const price = money(Math.min(...[...categories].map((category) => priceOf(category, section))));
    if (count) {
      notes[section] = [texts.sold_out, price][categories.size] ?? (price && fill(offer.texts.from, { price }));
    }
  });
  const lost = inputs("[name=seat]").filter((input) => hall.state[seatOf(input)] !== FREE);
  if (lost.length) {
    for (const input of lost) input.parentElement?.remove();
    form.dispatchEvent(new Event("change"));
    advise(lost.map((input) => fill(texts.taken, { seat: facts(seatOf(input)).name })).join(" "));
  }
  if (status.textContent === texts.offline || canvas.matches(":focus-visible:not(:hover)")) describe(painter.cursor);
}

async function poll() {
  for (;;) {
    await sleep(POLL_MS);
    const bits = !document.hidden && (await load(data.seats, "no-cache"));
    if (bits && performance.now() - sentAt > 15_000) takeAvailability(bits);
  }
}

const keys = followKeys(painter, toggle, (seat) => {
  if (painter.spacing < CLOSE_UP) painter.show(seat, TOUCH_SPACING);
  describe(seat);
});
followPointers(painter, tap, (seat) =>
  seat >= 0 && painter.spacing < CLOSE_UP ? describeSection(seat) : describe(seat),
);
for (const button of form.querySelectorAll("[data-key]")) {
  button.addEventListener("click", keys[button.getAttribute("data-key") ?? ""]);
}
viewer.addEventListener("toggle", showView);
form.addEventListener("change", showChoice);
form.addEventListener("submit", () => (sentAt = performance.now()));
// Only a new page knows which seats the buyer has held since.
addEventListener("pageshow", ({ persisted }) => persisted && location.reload());
showChoice();
takeAvailability(firstBits);
describe(-1);
canvas.removeAttribute("aria-busy");
poll();
