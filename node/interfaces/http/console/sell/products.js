// An event's products as the counter offers them, for a sale or an exchange: the seat map, the trip, the time slot, and
// a button for each product without seats.
//
// A *source* is the part of a request's line that says where the server finds places. An event with time slots or stops
// repeats its seats many times, so its map is loaded only on request.

import { get, now } from "../api.js";
import { button, field, fill, h, select } from "../dom.js";
import { byPrice, legend, seatMap } from "../seat-map.js";
import { slotPicker } from "../slots/picker.js";
import { money, t, toLocalTime } from "../text.js";

/** @typedef {Pick<Api["CounterHoldInput"]["lines"][number], "section" | "sections" | "category">} Source */
/** @typedef {{section: number, seat: number}} Seat */
/** @typedef {{section: number, name: string, product?: Api["Product"], category?: number | null, left?: number}} Area */
/** @typedef {Awaited<ReturnType<typeof loadProducts>>} Products */
/**
 * @typedef {object} Options
 * @property {boolean} wantsMap
 * @property {boolean} [isMembership] Cards have neither a map nor a stock to show.
 * @property {Api["CounterTrip"] | null} [trip] The stops to start with, if the line has them.
 * @property {Api["AllowedAddOn"][]} [allowed] Offers only these add-ons.
 * @property {(seat: number) => void} onseat
 * @property {(area: Area) => unknown} onarea
 * @property {() => unknown} onchange The trip or the time slot has changed.
 */

/** @type {Record<Api["ProductKind"], boolean>} Whether a product takes a place, of which there are only so many. */
const IS_PLACE = {
  seats: true,
  admission: true,
  timed_entry: true,
  pass: true,
  add_on: true,
  tables: true,
  trip: true,
  membership: false,
  gift_card: false,
  donation: false,
  goods: false,
};

/**
 * @param {string[]} stops
 * @param {Options} options
 */
function tripChoice(stops, { trip, onchange }) {
  const named = stops.map((stop) => [stop, stop]);
  const from = select({}, named.slice(0, -1), trip?.from);
  const to = select({}, named.slice(1), trip && stops.includes(trip.to) ? trip.to : stops.at(-1));
  function keepDirection() {
    for (const option of to.options) option.disabled = option.index < from.selectedIndex;
    to.selectedIndex = Math.max(to.selectedIndex, from.selectedIndex);
  }
  keepDirection();
  from.onchange = to.onchange = () => {
    keepDirection();
    onchange();
  };
  return {
    element: h("div", { class: "sell-trip" }, field(t("sell.from"), from), field(t("sell.to"), to)),
    chosen: () => ({ from: from.value, to: to.value }),
  };
}

/**
 * @param {Area} area
 * @param {Api["Tariff"]} tariff
 */
function describe({ product, category, left }, tariff) {
  const price = tariff.prices[category ?? -1]?.find((amount) => amount !== null);
  const names = (/** @type {string[]} */ all) => ({ names: all.join(t("sell.comma")) });
  const facts = [
    price != null && money(price, tariff),
    left !== undefined && (!product || IS_PLACE[product.kind]) && t("sell.available", { count: left }),
    product?.kind === "pass" && t("sell.includes", names(product.includes)),
    product?.kind === "add_on" &&
      (product.requires.length ? t("sell.requires", names(product.requires)) : t("sell.add_on")),
  ];
  return facts.filter(Boolean).join(" · ");
}

/**
 * @param {Page} page With the path of the event whose products are wanted.
 * @param {number} eventId
 * @param {Api["Tariff"]} tariff
 * @param {Options} options
 */
export async function loadProducts(page, eventId, tariff, options) {
  const { allowed, isMembership, onarea } = options;
  const listing = await get(`${page.path}/products`, page.signal);
  const all = listing.products;
  const timed = all.filter(({ slots }) => slots > 0);
  const trip = listing.stops.length && !allowed ? tripChoice(listing.stops, options) : null;
  const hasSeats = !allowed && all.some(({ seated }) => seated);
  const hasPlaces = all.every(({ kind }) => IS_PLACE[kind]);
  const isHall = hasPlaces && !allowed && !timed.length && !trip && (hasSeats || all.length < 2);
  const [map, picker] = await Promise.all([
    isHall || (hasSeats && options.wantsMap) ? seatMap(page, options.onseat) : null,
    timed.some(({ kind }) => !allowed || kind === "add_on") ? slotPicker(eventId, changeSlot) : null,
  ]);
  const hall = map?.hall ?? null;
  const bySection = new Map(all.flatMap((product) => product.sections.map((section) => [section, product])));
  const buttons = h("div", { class: isHall ? "bar" : "sell-products" });
  const where = select({ "aria-label": t(isHall ? "column.category" : "sell.product") }, []);

  /** @param {number} section */
  const productOf = (section) => bySection.get(section) ?? timed[0];
  /** @param {number} section */
  const isStanding = (section) => (hall ? Boolean(hall.standing[section]) : !productOf(section)?.seated);
  /** @type {(section: number) => Source} */
  const sourceOf = (section) => (isStanding(section) ? { section } : { sections: [section] });

  /** @returns {Area[]} The chosen slot, and the other products that are on sale. */
  function areas() {
    if (!listing) return hall?.areas.map(({ section }) => ({ section, name: hall.sections[section].name })) ?? [];
    const localNow = toLocalTime(now(), page.zone);
    const open = all.filter(({ slots, status, until }) => !slots && status === "open" && (!until || until > localNow));
    /** @type {Area[]} */
    const found = open.map((product) => {
      const { id: section, name, kind, category, related } = product;
      const needed = [product, ...(kind === "pass" ? related.map(productOf) : [])].filter(Boolean);
      const left = Math.min(...needed.map(({ capacity, taken }) => capacity - taken));
      // The price and the free seats of a coach depend on the trip.
      return { section, name, product, ...(kind !== "trip" && { category, left: isMembership ? undefined : left }) };
    });
    const slot = picker?.chosen();
    const product = timed.find(({ name }) => name === slot?.product);
    if (slot && product) {
      bySection.set(slot.section, product);
      found.unshift({ section: slot.section, name: slot.name, product, category: slot.category, left: slot.available });
    }
    return found.filter(({ section }) => allowed?.some((it) => it.section === section) ?? true);
  }

  function show() {
    const offered = areas();
    const bands = hall && isHall && hall.categories.length > 1 ? hall.categories : [];
    const own = offered.filter(({ product }) =>
      product?.kind === "add_on" ? allowed : !isHall || product?.kind !== "seats",
    );
    const coaches = own.filter(({ product }) => product?.kind === "trip" && product.seated);
    /** @type {[Source, string][]} */
    const sources = [];
    if (isHall ? hall?.size : coaches.length > 1) {
      sources.push([{}, t("sell.any")]);
      bands.forEach(({ name }, category) => hall?.category.includes(category) && sources.push([{ category }, name]));
    }
    own.forEach(({ section, name }) => sources.push([sourceOf(section), name]));
    fill(
      where,
      sources.map(([source, name]) => h("option", { value: JSON.stringify(source) }, name)),
    ).hidden = sources.length < 2;
    fill(
      buttons,
      offered
        .filter(({ section }) => !isHall || isStanding(section))
        .map((area) =>
          button([`+ ${area.name}`, !isHall && h("small", {}, describe(area, tariff))], () => onarea(area)),
        ),
    );
  }

  function changeSlot() {
    show();
    options.onchange();
  }

  /** @param {import("../seat-map.js").SeatMap} shown */
  function mapWithLegend({ hall, painter, element }) {
    const [colouring, entries] = byPrice(hall, tariff);
    painter.colouring = colouring;
    return [legend([...entries, ["var(--text)", t("map.chosen")]]), element];
  }

  show();
  return {
    map,
    picker,
    isHall,
    hasHiddenMap: hasSeats && !map,
    /** Chooses the source of the best places. */
    where,
    buttons,
    element: [trip?.element, picker?.element, !isHall && buttons, map && mapWithLegend(map)],
    areas,
    productOf,
    isStanding,
    sourceOf,
    /** @returns {Source} */
    source: () => JSON.parse(where.value || "{}"),

    /**
     * Returns a seat's number on the map, or -1.
     * @param {Seat} place
     */
    indexOf: ({ section, seat }) => (hall && !hall.standing[section] ? hall.first[section] + seat : -1),

    /**
     * Returns the chosen trip, if any of these sources needs one.
     * @param {Source[]} sources
     */
    tripFor(sources) {
      const sections = sources.map(({ section, sections }) => section ?? sections?.[0]);
      return sections.some((it) => it === undefined || productOf(it)?.kind === "trip") ? trip?.chosen() : undefined;
    },

    /**
     * Returns where a place moves to after a change of trip or time slot, or null if it stays.
     * @param {Seat} place
     */
    movedSource({ section }) {
      const [product, slot] = [productOf(section), picker?.chosen()];
      if (product?.kind === "trip") return sourceOf(section);
      return product?.slots && slot?.product === product.name ? sourceOf(slot.section) : null;
    },

    /**
     * Returns the seats that are sold together with one on the map: all at its table.
     * @param {number} seat
     */
    seatsWith(seat) {
      const row = hall?.rows.findLast(({ first }) => first <= seat);
      return row && productOf(row.section)?.kind === "tables" ? row.seats.map((_, at) => row.first + at) : [seat];
    },

    /**
     * Returns the wanted ticket type, or one in which an add-on is sold.
     * @param {number | undefined} section
     * @param {string} wanted
     */
    typeFor(section, wanted) {
      const product = section === undefined ? undefined : productOf(section);
      return product?.kind === "add_on" && !(wanted in product.prices)
        ? (Object.keys(product.prices)[0] ?? "")
        : wanted;
    },
  };
}
