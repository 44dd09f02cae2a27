// The new seats of an exchange in one performance: its live map, the selection, and the cart that holds it.
//
// A *hold* reserves places for a short time. A *house seat* is blocked for the public, but the box office may sell it.

import { get, send } from "../api.js";
import { bar, button, fill, h, select } from "../dom.js";
import { FREE } from "../hall.js";
import { follow } from "../live.js";
import { byPrice, legend, seatMap } from "../seat-map.js";
import { seatName, t } from "../text.js";

/** @typedef {{section: number, seat: number, name: string, isHouseSeat?: boolean}} Place */
/** @typedef {Awaited<ReturnType<typeof newSeats>>} NewSeats */

/**
 * @param {OrderView} view
 * @param {number} eventId
 * @param {AbortSignal} signal
 * @param {() => Api["CaseTicket"][]} tickets The old tickets.
 * @param {(edit: () => unknown) => unknown} queueEdit Runs one edit at a time.
 * @param {() => Partial<Api["CounterHoldInput"]>} options More fields of the cart.
 */
export async function newSeats({ page, tariff: { currency } }, eventId, signal, tickets, queueEdit, options) {
  const path = /** @type {const} */ (`/v1/events/${eventId}`);
  const [tariff, map] = await Promise.all([
    get(`${path}/tariff`, signal),
    seatMap({ ...page, path, signal }, toggleSeat),
  ]);
  if (tariff.currency !== currency) throw new Error(t("exchange.currency"));
  const { hall, painter, reasons } = map;
  const [colouring, legendEntries] = byPrice(hall, tariff);
  const names = h("fieldset");
  /** @type {Place[]} */
  let places = [];
  /** @type {Api["Cart"] | null} */
  let cart = null;
  /** @param {Place} place */
  const indexOf = ({ section, seat }) => (hall.standing[section] ? -1 : hall.first[section] + seat);

  /**
   * @param {number} seat
   * @returns {void}
   */
  function toggleSeat(seat) {
    const isHouseSeat = reasons.of(seat)?.house_seats;
    const labels = hall.nameOf(seat);
    const place = hall.locate(seat);
    if (!painter.chosen.has(seat) && hall.state[seat] !== FREE && !isHouseSeat) return;
    queueEdit(() => {
      const others = places.filter((other) => indexOf(other) !== seat);
      const name = labels ? t("map.seat", labels) : hall.sections[place.section].name;
      places = others.length < places.length ? others : [...places, { ...place, name, isHouseSeat }];
    });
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

  async function findBest() {
    const found = await hold({
      lines: [{ quantity: tickets().length, category: category.value ? Number(category.value) : undefined }],
    });
    places = found.places.map((place) => ({ ...place, name: seatName(place.name) }));
  }

  /** Holds the selection with the old tickets' types. Places of one type share a line, as lines are limited. */
  function holdSelection() {
    /**
     * @type {Map<string, {ticket_type: string, seats: {section: number, seat: number}[], quantity: number, section?:
     *   number}>}
     */
    const lines = new Map();
    tickets().forEach((ticket, index) => {
      const { section, seat } = places[index];
      const ticket_type = tariff.types.find((type) => type.ticket_type === ticket.ticket_type)?.ticket_type ?? "";
      const area = hall.standing[section] ? section : undefined;
      const line = lines.get(`${area} ${ticket_type}`) ?? {
        ticket_type,
        seats: /** @type {{section: number, seat: number}[]} */ ([]),
        quantity: 0,
        section: area,
      };
      if (area === undefined) line.seats.push({ section, seat });
      else line.quantity++;
      lines.set(`${area} ${ticket_type}`, line);
    });
    return hold({ lines: [...lines.values()], house_seats: places.some((place) => place.isHouseSeat) });
  }

  /** Shows the selection and returns it. If it has too many seats, the oldest are dropped. */
  function selection() {
    places = places.slice(Math.max(0, places.length - tickets().length));
    painter.chosen = new Set(places.map(indexOf).filter((seat) => seat >= 0));
    painter.repaint();
    const list = h(
      "ul",
      { class: "refund-seats" },
      places.map(({ name }) => h("li", {}, name)),
    );
    fill(names, h("legend", {}, t("exchange.new")), list).hidden = !places.length;
    return places.map(({ section, seat }) => ({ section, seat }));
  }

  const category = select({ "aria-label": t("column.category") }, [
    ["", t("exchange.any")],
    ...hall.categories.map(({ name }, index) => [index, name]),
  ]);
  const areas = hall.areas.map(({ section }) => ({ section, seat: 0, name: hall.sections[section].name }));
  // Finding the best seats places a hold, which needs an open sale. An exchange within one performance otherwise works
  // without a hold, so there only this button depends on the sale's phase.
  const canFind = hall.size > 0 && (eventId !== page.event.event_id || page.event.phase === "open");
  const tools = bar(
    canFind && [
      button(t("exchange.best"), () => tickets().length > 0 && queueEdit(findBest)),
      hall.categories.length > 1 && category,
    ],
    areas.map((area) => button(`+ ${area.name}`, () => queueEdit(() => places.push(area)))),
  );
  painter.colouring = colouring;
  addEventListener("pagehide", release, { signal });
  follow(signal, [`seats:${eventId}`], map.readers);
  const element = [tools, legend([...legendEntries, ["var(--text)", t("map.chosen")]]), map.element];
  return { eventId, element, names, selection, holdSelection, release };
}
