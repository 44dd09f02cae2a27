// The counter's cart. Whatever is in it is held, so its price is the one that will be charged.
//
// A *hold* reserves places on the server until a deadline, and a *reservation* is a hold in a customer's name. A *line*
// requests places of one ticket type. A *house seat* is blocked for the public, but the counter may sell it.

import { newKey, send } from "../api.js";
import { isUnknownOutcome, retryError } from "../ask.js";

/** @typedef {{method?: "POST", tail?: "/counter/orders", body: Api["CounterOrderInput"]}} SaleRequest */
/** @typedef {{method: "PUT", tail: `/holds/${string}/reservation`, body: Api["ReserveInput"]}} ReservationRequest */
/**
 * @typedef {{order: Api["PrintedOrder"], body: SaleRequest["body"]} | {order: null, body: Api["ReserveInput"]}}
 *   Outcome
 */
/** @typedef {Api["CounterHoldInput"]["lines"][number]} Line */
/** @typedef {import("./products.js").Products} Products */
/** @typedef {{section: number, seat: number, type: string, amount?: number}} Place */
/**
 * @typedef {object} Contents
 * @property {Place[]} places
 * @property {Line[]} [more] Lines whose seats the server chooses.
 * @property {string[]} codes
 * @property {boolean} complimentary
 * @property {Partial<Api["CounterHoldInput"]>} [extra] More fields of each request, until the cart is reset.
 */

/**
 * Returns whether a sale or reservation was sent from this tab and its outcome is unknown.
 * @param {string} path The event.
 */
export const isPending = (path) => sessionStorage.getItem(path) !== null;

/**
 * Saves a request in session storage, sends it, and deletes it once its outcome is known. If one is already saved, as
 * after a reload, that one is retried with its idempotency key instead.
 * @param {Http.EventPath} path
 * @param {SaleRequest | ReservationRequest} [write]
 * @returns {Promise<Outcome>} A reservation has no order.
 */
export async function settle(path, write) {
  const isRetry = isPending(path);
  if (!isRetry) sessionStorage.setItem(path, JSON.stringify({ ...write, key: newKey() }));
  /** @type {(SaleRequest | ReservationRequest) & {key: string}} */
  const { method, tail, body, key } = JSON.parse(sessionStorage.getItem(path) ?? "");
  try {
    const outcome =
      method === "PUT"
        ? { order: await send(method, `${path}${tail}`, body, key), body }
        : { order: await send("POST", `${path}/counter/orders`, body, key), body };
    sessionStorage.removeItem(path);
    return outcome;
  } catch (failure) {
    const error = isRetry ? retryError(failure) : failure;
    if (!isUnknownOutcome(error)) sessionStorage.removeItem(path);
    throw error;
  }
}

/**
 * Returns the lines and the trip that request these places. Equal lines are merged, because a hold's lines are limited.
 * @param {Products} products
 * @param {Place[]} places
 * @param {Line[]} more Lines whose seats the server chooses.
 */
export function holdRequest(products, places, more = []) {
  /** @type {Line[]} */
  const single = places.map(({ section, seat, type, amount }) => ({
    ticket_type: type,
    amount,
    ...(products.isStanding(section) ? { section, quantity: 1 } : { seats: [{ section, seat }] }),
  }));
  /** @type {Map<string, Line>} */
  const lines = new Map();
  for (const { seats, quantity = 0, ticket_type = "", ...source } of [...single, ...more]) {
    const kind = { ...source, ticket_type: products.typeFor(source.section ?? undefined, ticket_type) };
    const key = JSON.stringify([kind, !seats]);
    const known = lines.get(key);
    lines.set(
      key,
      seats
        ? { ...kind, seats: [...(known?.seats ?? []), ...seats] }
        : { ...kind, quantity: (known?.quantity ?? 0) + quantity },
    );
  }
  return { lines: [...lines.values()], trip: products.tripFor([...places, ...more]) };
}

/** Sends a `change` event after each change. */
export class Cart extends EventTarget {
  /** @type {Api["Cart"] | null} */
  held = null;
  /** @type {Contents} */
  contents = { places: [], codes: [], complimentary: false };
  /** @type {Api["Reservation"] | null} A reservation outlasts the cart that shows it. */
  reservation = null;
  /**
   * @type {Map<number, string>} Why each picked house seat was blocked. The seat map lacks that while the seat is
   *   held.
   */
  house = new Map();
  endsAt = 0;
  /** Resolves when the changes so far are done, with whether the last one succeeded. */
  turn = Promise.resolve(true);
  #waiting = 0;

  /**
   * @param {Page} page
   * @param {Products} products
   * @param {(error?: unknown) => void} onchange
   */
  constructor({ path, signal, params }, products, onchange) {
    super();
    this.path = path;
    this.products = products;
    this.indexOf = products.indexOf;
    /** The order whose tickets qualify for the add-ons. */
    this.forOrder = params.order;
    this.onchange = onchange;
    signal.addEventListener("abort", () => this.turn.then(() => this.#release()));
    addEventListener("pagehide", () => this.#release(), { signal });
  }

  get isChanging() {
    return this.#waiting > 0;
  }

  /**
   * Changes the hold in one step, so a refusal leaves it as it was.
   * @param {(places: Place[]) => Partial<Contents>} edit
   */
  change(edit) {
    return this.#enqueue(() => this.#hold({ ...this.contents, ...edit(this.contents.places) }));
  }

  /**
   * Replaces the contents with seats that the server chooses.
   * @param {Line} line
   */
  fill(line) {
    return this.#enqueue(async () => {
      // Otherwise a reservation would be overwritten, or house seats would count as available.
      if (this.reservation || this.#hasHouseSeats(this.contents.places)) await this.#release();
      await this.#hold({ ...this.contents, places: [], more: [line] });
    });
  }

  /**
   * Empties the cart, and shows a reservation in it if one is given.
   * @param {Api["Reservation"] | null} reservation
   */
  reset(reservation = null) {
    return this.#enqueue(async () => {
      await this.#release();
      this.#take(reservation?.cart ?? null, { codes: reservation?.codes ?? [], complimentary: false });
      this.reservation = reservation;
    });
  }

  /** @param {() => Promise<void>} work */
  #enqueue(work) {
    this.#waiting++;
    return (this.turn = this.turn.then(async () => {
      // While a sale's outcome is unknown, edits are skipped, because its retry needs the same hold.
      const error = isPending(this.path) ? undefined : await work().catch((failure) => failure);
      this.#waiting--;
      this.onchange(error);
      this.dispatchEvent(new Event("change"));
      return !error;
    }));
  }

  /** @param {Place[]} places */
  #hasHouseSeats = (places) => places.some((place) => this.house.has(this.indexOf(place)));

  /** @param {Contents} wanted */
  async #hold({ places, more, codes, complimentary, extra }) {
    const { lines, trip } = holdRequest(this.products, places, more);
    /** @satisfies {Api["CounterHoldInput"]} */
    const body = {
      ...extra,
      lines,
      // A reservation keeps its own trip.
      trip: this.reservation ? undefined : trip,
      for_order: this.forOrder,
      codes,
      complimentary,
      house_seats: this.#hasHouseSeats(places),
      replaces: this.held?.hold_id,
    };
    if (!body.lines.length) {
      await this.#release();
      return this.#take(null, { codes: [], complimentary, extra });
    }
    const key = newKey();
    const post = () => send("POST", `${this.path}/counter/holds`, body, key);
    /** @param {unknown} error */
    function retryOnce(error) {
      if (!isUnknownOutcome(error)) throw error;
      return post().catch((second) => Promise.reject(retryError(second)));
    }
    try {
      this.#take(await post().catch(retryOnce), { codes, complimentary, extra });
    } catch (error) {
      // The hold may now differ from what is shown, so it must not be sold.
      if (isUnknownOutcome(error)) await this.#release();
      throw error;
    }
  }

  /**
   * Sets the cart's contents from a hold that the server returned, or empties it.
   * @param {Api["Cart"] | null} held
   * @param {Omit<Contents, "places">} options
   */
  #take(held, { codes, complimentary, extra }) {
    if (held?.hold_id !== this.held?.hold_id) this.reservation = null;
    const places =
      held?.places.map(({ section, seat }, index) => {
        const ticket = held.price?.tickets[index];
        const amount = ticket?.is_amount_chosen && !complimentary ? ticket.list : undefined;
        return { section, seat, type: ticket?.ticket_type ?? "", amount };
      }) ?? [];
    this.held = held;
    this.contents = { places, codes, complimentary, extra };
    this.endsAt = Date.now() + (held?.left_ms ?? 0);
  }

  async #release() {
    // The server keeps the hold if it is a reservation, or if a pending sale may need it.
    const held = !this.reservation && !isPending(this.path) && this.held;
    this.#take(null, { ...this.contents, codes: [] });
    // A failure is harmless, because the hold expires by itself.
    if (held) await send("POST", `${this.path}/holds/${held.hold_id}/release`).catch(() => {});
  }
}
