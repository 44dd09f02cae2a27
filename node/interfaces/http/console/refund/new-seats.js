// The new tickets of an exchange in one performance: its products, the selection, and the cart that holds it.
//
// A *hold* reserves places for a short time. A *house seat* is blocked for the public, but the box office may sell it.
// An add-on is replaced only by an add-on, and stays what it is unless the clerk chooses another.

import { get, send } from "../api.js";
import { bar, button, fill, h } from "../dom.js";
import { FREE } from "../hall.js";
import { follow } from "../live.js";
import { holdRequest } from "../sell/cart.js";
import { loadProducts } from "../sell/products.js";
import { seatName, t } from "../text.js";

/** @typedef {{section: number, seat: number, name: string, isHouseSeat?: boolean}} Place */
/** @typedef {Awaited<ReturnType<typeof newSeats>>} NewSeats */
/**
 * @typedef {object} Exchange
 * @property {() => Api["CaseTicket"][]} tickets The old tickets.
 * @property {Api["OrderProducts"] | null} bought
 * @property {(edit: () => unknown) => unknown} queueEdit Runs one edit at a time.
 * @property {() => Partial<Api["CounterHoldInput"]>} options More fields of the cart.
 * @property {boolean} wantsMap
 * @property {() => unknown} onmap
 */

/**
 * @param {OrderView} view
 * @param {number} eventId
 * @param {AbortSignal} signal
 * @param {Exchange} exchange
 */
export async function newSeats({ page, tariff: { currency } }, eventId, signal, exchange) {
  const { tickets, bought, queueEdit, options, wantsMap } = exchange;
  const path = /** @type {const} */ (`/v1/events/${eventId}`);
  const isSame = eventId === page.event.event_id;
  const tariff = await get(`${path}/tariff`, signal);
  if (tariff.currency !== currency) throw new Error(t("exchange.currency"));
  const products = await loadProducts({ ...page, path, signal }, eventId, tariff, {
    wantsMap,
    trip: bought?.trip,
    onseat: toggleSeat,
    onarea: (area) => queueEdit(() => add(area)),
    onchange: () => queueEdit(move),
  });
  const { map, indexOf } = products;
  const names = h("fieldset");
  /** @type {Place[]} */
  let places = [];
  /** @type {Place[]} */
  let addOns = [];
  /** @type {Api["Cart"] | null} */
  let cart = null;
  /** @param {Api["CaseTicket"]} ticket */
  const addOnOf = ({ number }) =>
    bought?.tickets.find((it) => it.is_add_on && it.place === Number(number.split("-")[1]));
  const admissions = () => tickets().filter((ticket) => !addOnOf(ticket));
  /** @param {Api["CaseTicket"]} ticket */
  const typeOf = ({ ticket_type }) => tariff.types.find((type) => type.ticket_type === ticket_type)?.ticket_type ?? "";

  /**
   * @param {number} seat
   * @returns {void}
   */
  function toggleSeat(seat) {
    if (!map) return;
    const { hall, painter, reasons } = map;
    const isHouseSeat = reasons.of(seat)?.house_seats;
    if (!painter.chosen.has(seat) && hall.state[seat] !== FREE && !isHouseSeat) return;
    const seats = products.seatsWith(seat);
    const added = seats.map((one) => {
      const [labels, place] = [hall.nameOf(one), hall.locate(one)];
      return { ...place, name: labels ? t("map.seat", labels) : hall.sections[place.section].name, isHouseSeat };
    });
    queueEdit(() => {
      const others = places.filter((other) => !seats.includes(indexOf(other)));
      places = others.length < places.length ? others : [...places, ...added];
    });
  }

  /**
   * @param {import("../sell/products.js").Area} area
   * @returns {Promise<void>}
   */
  async function add({ section, name, product }) {
    if (products.isStanding(section)) (product?.kind === "add_on" ? addOns : places).push({ section, seat: 0, name });
    else await findBest(products.sourceOf(section));
  }

  /**
   * @param {Api["CounterHoldInput"]} body
   * @returns {Promise<Api["Cart"]>}
   */
  const hold = async (body) =>
    (cart = await send("POST", `${path}/counter/holds`, { ...options(), ...body, replaces: cart?.hold_id }));

  async function release() {
    const held = cart;
    cart = null;
    // A failure is harmless, because the hold expires by itself.
    if (held) await send("POST", `${path}/holds/${held.hold_id}/release`).catch(() => {});
  }

  /**
   * @param {import("../sell/products.js").Source} source
   * @returns {Promise<void>}
   */
  async function findBest(source = products.source()) {
    const area = products.areas().find(({ section }) => section === source.section);
    if (area) {
      places = admissions().map(() => ({ section: area.section, seat: 0, name: area.name }));
    } else if (admissions().length) {
      const found = await hold(holdRequest(products, [], [{ ...source, quantity: admissions().length }]));
      places = found.places.map((place) => ({ ...place, name: seatName(place.name) }));
    }
  }

  /**
   * Moves the selection to the chosen trip or time slot.
   * @returns {Promise<void>}
   */
  async function move() {
    const slot = products.picker?.chosen();
    if (slot && products.productOf(slot.section).kind === "add_on") return;
    places = [];
    if (slot || !products.picker) await findBest();
  }

  /**
   * Returns the place that keeps an add-on. Another date has it under the same name.
   * @param {Api["CaseTicket"]} ticket
   */
  function sameAddOn(ticket) {
    const old = addOnOf(ticket);
    const same = isSame ? old : products.areas().find(({ name }) => name === old?.name);
    return same && { section: same.section, seat: 0, name: same.name };
  }

  /** Returns the new place of each old ticket that has one, with that ticket's type. */
  function paired() {
    const [ownPlaces, ownAddOns] = [[...places], [...addOns]];
    return tickets().flatMap((ticket) => {
      const place = addOnOf(ticket) ? (ownAddOns.shift() ?? sameAddOn(ticket)) : ownPlaces.shift();
      return place ? [{ ...place, type: typeOf(ticket) }] : [];
    });
  }

  const holdSelection = () =>
    hold({ ...holdRequest(products, paired()), house_seats: places.some((place) => place.isHouseSeat) });

  /** Shows the selection, and returns it for an exchange. If it has too many places, the oldest are dropped. */
  function selection() {
    places = places.slice(Math.max(0, places.length - admissions().length));
    addOns = addOns.slice(Math.max(0, addOns.length - tickets().filter(addOnOf).length));
    if (map) map.painter.chosen = new Set(places.map(indexOf).filter((seat) => seat >= 0));
    map?.painter.repaint();
    const chosen = paired();
    const list = h(
      "ul",
      { class: "refund-seats" },
      chosen.map(({ name }) => h("li", {}, name)),
    );
    fill(names, h("legend", {}, t(map ? "exchange.new" : "refund.line.new")), list).hidden = !chosen.length;
    const seats = chosen.map(({ section, seat }) => ({ section, seat }));
    return { seats, ...(bought && { first_places: true, trip: products.tripFor(seats) }) };
  }

  // Finding the best seats places a hold, which needs an open sale. An exchange within one performance otherwise works
  // without a hold, so there only this button depends on the sale's phase.
  const canFind = (Boolean(map?.hall.size) || products.hasHiddenMap) && (!isSame || page.event.phase === "open");
  const tools = [
    canFind &&
      bar(
        button(t("exchange.best"), () => queueEdit(findBest)),
        products.where,
        products.hasHiddenMap && button(t("sell.map"), exchange.onmap, "ghost"),
      ),
    products.isHall && products.areas().some(({ section }) => products.isStanding(section)) && products.buttons,
  ];
  addEventListener("pagehide", release, { signal });
  if (map) follow(signal, [`seats:${eventId}`], map.readers);
  // A passenger who takes another departure usually keeps the trip and the coach.
  const coach = products.areas().find(({ name }) => name === bought?.tickets.find((it) => !it.is_add_on)?.name);
  if (coach && bought?.trip) {
    products.where.value = JSON.stringify(products.sourceOf(coach.section));
    if (!isSame) queueEdit(findBest);
  }
  const element = products.isHall ? [tools, products.element] : [products.element, tools];
  return { eventId, hasMap: Boolean(map), element, names, selection, holdSelection, release };
}
