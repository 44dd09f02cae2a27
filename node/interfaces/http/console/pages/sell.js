// The counter: the products and the quick choices that fill the cart, and the cart's lines.
//
// The *counter* is the box office. A *place* is a seat or one admission to a standing area. `cart.held` is the server's
// temporary hold on the cart's places, and a *reservation* is a hold under a buyer's name, to be collected later.
// *House seats* are blocked seats that staff may still sell; `Api["Kept"]` is a group blocked for one reason. The
// *tariff* has the event's ticket types and prices.

import { allotmentRefusal, allotmentText } from "../agents/home.js";
import { get } from "../api.js";
import { notify, problemBox } from "../ask.js";
import { callout, iconButton } from "../components.js";
import { bar, button, card, fill, h, link, mutedText, refill, select } from "../dom.js";
import { FREE } from "../hall.js";
import { houseSeatsForSale } from "../house-seats.js";
import { ownPlan } from "../members/plans.js";
import { eventQuestions } from "../order/answers.js";
import { isEvent } from "../sale-kinds.js";
import { isSeasonType } from "../season/ticket.js";
import { amountField } from "../sell/amounts.js";
import { Cart, isPending, settle } from "../sell/cart.js";
import { extras } from "../sell/extras.js";
import { onKeys } from "../sell/keys.js";
import { payment } from "../sell/payment.js";
import { loadProducts } from "../sell/products.js";
import { nameOf, reservations } from "../sell/reservations.js";
import { nextCustomer, sold } from "../sell/sold.js";
import { money, number, seatName, t, time } from "../text.js";
import { line, sums, typeName } from "../tickets.js";
import { tillNotice } from "../till/widgets.js";

/** @typedef {import("../sell/cart.js").Place} Place */

/** For this long after a refusal, a digit is probably the rest of a cash amount, and not a new quantity. */
const TYPE_AHEAD_MS = 1500;
/** How often an idle counter checks whether its time slot has passed. */
const SLOTS_REFRESH_MS = 15000;

/**
 * Says what cannot be sold at the moment.
 * @param {Api["EventSummary"]} event
 * @param {boolean} isStaff
 */
function restriction({ phase, cancelled, has_waiting_room }, isStaff) {
  if (cancelled) return callout("bad", t("problem.EVENT_CANCELLED"));
  if (phase === "announced") return callout("info", t(isStaff ? "sell.early" : "agents.early"));
  if (phase !== "open") return callout("warn", t(`sell.shut.${phase}`), " ", isStaff && t("sell.collectable"));
  return has_waiting_room ? callout("info", t(isStaff ? "sell.queue" : "agents.queue")) : null;
}

/**
 * @param {Cart} cart
 * @param {string[][]} types
 * @param {Api["CartPlace"]} place
 * @param {number} at
 */
function placeLine(cart, types, place, at) {
  const name = seatName(place.name);
  const price = cart.held?.price;
  const selected = cart.contents.places[at];
  const ticket = price?.tickets[at];
  const reason = cart.house.get(cart.indexOf(place));
  /** @param {Place[]} others What replaces this place, which an earlier change may have moved. */
  const replace = (...others) =>
    cart.change((all) => {
      const found = all.findIndex((one) => JSON.stringify(one) === JSON.stringify(selected));
      return { places: all.flatMap((one, index) => (index === found ? others : one)) };
    });
  /** @type {HTMLSelectElement} */
  const type = select(
    {
      "aria-label": `${t("column.ticket_type")} ${name}`,
      onchange: () => replace({ ...selected, type: type.value, amount: undefined }),
    },
    types,
    selected.type,
  );
  const table = cart.products.seatsWith(cart.indexOf(place));
  const remove = () =>
    table.length > 1
      ? cart.change((all) => ({ places: all.filter((one) => !table.includes(cart.indexOf(one))) }))
      : replace();
  const isRemovable = !cart.reservation || cart.contents.places.length > 1;
  return h(
    "div",
    { class: "item" },
    bar(
      h("strong", { class: "grow" }, name),
      types.length > 1 && type,
      isRemovable && iconButton("close", t("sell.remove", { name }), remove),
    ),
    price &&
      selected.amount !== undefined &&
      amountField(price, selected.amount, (amount) => replace({ ...selected, amount })),
    reason && h("p", { class: "house-reason" }, t("house.seat", { reason })),
    price &&
      ticket &&
      !cart.contents.complimentary && [
        line(t("price.list"), money(ticket.list, price)),
        ticket.off.map((off) => line(off.name, money(-off.amount, price), "quiet")),
      ],
  );
}

/** @param {Page} page */
export async function open(page) {
  const { path, signal } = page;
  const isStaff = page.may("staff");
  const [tariff, questions, plan] = await Promise.all([
    get(`${path}/tariff`, signal),
    eventQuestions(page),
    isStaff ? ownPlan(page) : undefined,
  ]);
  // An earlier sale or reservation has an unknown outcome. `settle` repeats its request before another can start.
  if (isPending(path)) {
    const { order, body } = await settle(path);
    if (order) return sold(page, tariff, order, body);
    notify(t("reserve.done", { name: body.name }));
  }

  const root = h("div", { class: "stack" });
  const notice = h("div");
  const errorBox = h("div", { tabindex: -1 });
  const totals = h("div");
  const left = mutedText();
  const allotment = mutedText();
  let refusedAt = 0;
  const lines = h("div", { class: "sell-lines" });
  const orderId = encodeURIComponent(page.params.order ?? "");
  const forOrder = orderId ? await get(`${path}/orders/${orderId}/products`, signal) : null;
  const products = await loadProducts(page, page.event.event_id, tariff, {
    wantsMap: Boolean(page.params.map),
    isMembership: Boolean(plan),
    allowed: forOrder?.add_ons_allowed,
    onseat: pick,
    onarea: add,
    onchange: move,
  });
  const { map, where } = products;
  const cart = new Cart(page, products, show);
  const reserved = reservations(page, cart, (reservation) => cart.reset(reservation).then(paying.focus));
  const paying = payment(page, tariff, questions, cart, plan, ({ order, body }) => {
    // The hold is no longer the cart's to release.
    cart.held = null;
    reserved.opener.hidden = true;
    if (order) {
      /** @type {HTMLElement} */ (fill(root, sold(page, tariff, order, body)).querySelector("[data-focus]")).focus();
    } else {
      notify(t("reserve.done", { name: body.name }));
      fill(root);
      if (!signal.aborted) nextCustomer(page);
    }
  });

  /**
   * @param {Place[]} kept
   * @param {number} seat
   * @param {Api["Kept"]} [blocked]
   */
  function withSeat(kept, seat, blocked) {
    if (blocked) cart.house.set(seat, blocked.purpose);
    const seats = products.seatsWith(seat).flatMap((one) => map?.hall.locate(one) ?? []);
    return [...kept, ...seats.map((one) => ({ ...one, type: allTypes.value }))];
  }

  /**
   * Adds a clicked seat to the cart, or removes it if it is there already.
   * @param {number} seat
   * @returns {void}
   */
  function pick(seat) {
    if (!map) return;
    const { hall, painter, reasons } = map;
    const blocked = reasons.of(seat);
    const isOther = (/** @type {Place} */ place) => !products.seatsWith(seat).includes(cart.indexOf(place));
    if (painter.chosen.has(seat) || hall.state[seat] === FREE || blocked?.house_seats) {
      cart.change((kept) => ({ places: kept.every(isOther) ? withSeat(kept, seat, blocked) : kept.filter(isOther) }));
    }
  }

  /**
   * @param {import("../sell/products.js").Area} area
   * @returns {void}
   */
  function add({ section }) {
    cart.change(() => ({ more: [{ ...products.sourceOf(section), quantity: 1, ticket_type: allTypes.value }] }));
  }

  /**
   * Moves the cart's tickets to the chosen trip or time slot.
   * @returns {void}
   */
  function move() {
    if (cart.reservation || (!cart.held && !cart.isChanging)) return;
    cart.change((all) => ({
      places: all.filter((place) => !products.movedSource(place)),
      more: all
        .filter(products.movedSource)
        .map((place) => ({ ...products.movedSource(place), quantity: 1, ticket_type: place.type })),
    }));
  }

  /** @param {Api["Kept"]} blocked */
  const addHouseSeat = (blocked) =>
    cart.change((kept) => {
      const next = map?.reasons.seatsOf(blocked).find((seat) => !kept.map(cart.indexOf).includes(seat));
      return next === undefined ? {} : { places: withSeat(kept, next, blocked) };
    });

  /**
   * @param {unknown} [error]
   * @returns {void}
   */
  function show(error) {
    const { held, reservation, contents } = cart;
    if (map) map.painter.chosen = new Set(contents.places.map(cart.indexOf).filter((seat) => seat >= 0));
    map?.painter.repaint();
    const controls = () => /** @type {HTMLElement[]} */ ([...lines.querySelectorAll("select, button")]);
    const focused = controls().findIndex((control) => control === document.activeElement);
    const wasPaying = paying.element.contains(document.activeElement) || document.activeElement === clear;
    fill(
      errorBox,
      Boolean(error) && ((!isStaff && allotmentRefusal(error)) || problemBox(error, null)),
      reservation && callout("info", t("reserve.open", { name: nameOf(reservation) })),
    );
    fill(
      lines,
      held
        ? held.places.map((place, index) => placeLine(cart, types, place, index))
        : mutedText(t(map ? "sell.empty" : "sell.empty.products")),
    );
    const unused = held?.unused_codes.map((it) =>
      h("p", { class: "note", role: "status" }, t("sell.unused", { code: it.code, why: t(`skip.${it.reason}`) })),
    );
    fill(totals, unused, held?.price && sums(held.price));
    fill(clear, t(reservation ? "reserve.leave" : "sell.clear")).hidden = !held;
    if (!cart.isChanging) comp.checked = contents.complimentary;
    comp.disabled = reservation !== null;
    paying.show();
    if (error) refusedAt = Date.now();
    // Restore the focus if its control was hidden or replaced. `quick[1]`, the button for two tickets, is the default.
    if (wasPaying && paying.element.hidden) (error ? errorBox : quick[1]).focus();
    if (focused >= 0) (controls()[focused] ?? quick[0]).focus();
    if (reservation) reserved.refresh();
    showLeft();
  }

  /** Shows when the hold or reservation expires. */
  function showLeft() {
    const seconds = Math.max(0, Math.floor((cart.endsAt - Date.now()) / 1000));
    const clock = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
    if (cart.reservation) {
      fill(left, t("reserve.kept", { time: time(cart.reservation.cart.deadline, page.zone, "day") }));
    } else fill(left, cart.held && (seconds ? t("sell.left", { time: clock }) : t("problem.HOLD_EXPIRED")));
  }

  /** @param {Api["EventSummary"]} event */
  function showPhase(event) {
    refill(notice, [event.phase, event.cancelled, event.has_waiting_room], () => restriction(event, isStaff));
    allotment.textContent = isStaff ? "" : allotmentText(event);
    allotment.hidden = !allotment.textContent;
    choice.hidden = !["open", "announced"].includes(event.phase);
  }

  /**
   * Fills the cart with the best available places.
   * @param {number} count
   */
  const best = (count) => cart.fill({ quantity: count, ticket_type: allTypes.value, ...products.source() });
  /** @param {number} count */
  const bestThenPay = (count) => {
    best(count);
    paying.focus();
  };

  const types = tariff.types
    .filter((type) => !isSeasonType(type))
    .map(({ ticket_type }) => [ticket_type, typeName(tariff, ticket_type)]);
  const allTypes = select({ "aria-label": t("sell.types"), hidden: types.length < 2 }, types);
  allTypes.onchange = () =>
    cart.change((all) => ({ places: all.map((place) => ({ ...place, type: allTypes.value, amount: undefined })) }));
  const comp = h("input", { type: "checkbox" });
  comp.onchange = () => cart.change(() => ({ complimentary: comp.checked }));
  const quantity = h("input", {
    type: "number",
    min: 1,
    max: 100,
    placeholder: t("sell.quantity"),
    "aria-label": t("sell.quantity"),
  });
  const isQuantity = () => quantity.value && quantity.reportValidity();
  quantity.onchange = () => isQuantity() && best(quantity.valueAsNumber);
  quantity.onkeydown = (event) => {
    if (event.key !== "Enter" || !isQuantity()) return;
    event.preventDefault();
    const count = quantity.valueAsNumber;
    quantity.value = "";
    bestThenPay(count);
  };
  // A click has a `detail`. It leaves the focus alone, so that no keyboard covers a tablet's screen.
  const quick = [1, 2, 3, 4, 5, 6].map((count) =>
    h(
      "button",
      {
        type: "button",
        "aria-label": t(products.isHall ? "sell.best.count" : "sell.count", { count }),
        onclick: (/** @type {MouseEvent} */ event) => (event.detail ? best : bestThenPay)(count),
      },
      number(count),
    ),
  );
  const choice = h(
    "div",
    { class: "stack sell-choice" },
    !tariff.donation && [
      h("div", { class: "bar quick" }, quick),
      bar(quantity, isStaff && h("label", { class: "check" }, comp, t("sell.comp"))),
    ],
    bar(where, allTypes),
    products.isHall && products.buttons,
  );
  const added = isStaff && !forOrder && (await extras({ page, tariff, allTypes, cart, hall: map?.hall ?? null }));
  const clear = button("", () => cart.reset(), "ghost small");
  const counter = h(
    "div",
    { class: "split counter" },
    h(
      "div",
      { class: "stack" },
      card(
        forOrder && t("sell.for_order", { number: String(forOrder.number) }),
        forOrder && mutedText(t(products.areas().length ? "sell.for_order.hint" : "sell.for_order.none")),
        products.element,
        products.hasHiddenMap && bar(link(t("sell.map"), `${page.href}/sell?map=1`, "button ghost")),
      ),
      map && houseSeatsForSale(map, addHouseSeat),
      isStaff && reserved.element,
    ),
    card(
      isEvent(page.event) ? t(products.isHall ? "sell.best" : "column.tickets") : page.event.name,
      choice,
      added,
      errorBox,
      lines,
      totals,
      paying.element,
      h("div", { class: "bar spread" }, left, clear),
      isStaff && h("p", { class: "quiet sell-keys" }, t("sell.keys")),
      isStaff && tillNotice(page),
    ),
  );

  showPhase(page.event);
  if (page.params.best && page.event.phase === "open") await best(Number(page.params.best));
  else show();
  (cart.held ? paying.confirm : choice.hidden ? reserved.opener : quick[1]).dataset.focus = "";
  onKeys(counter, signal, {
    ...Object.fromEntries(
      [1, 2, 3, 4, 5, 6, 7, 8, 9].map((count) => [
        count,
        () => !choice.hidden && Date.now() - refusedAt > TYPE_AHEAD_MS && bestThenPay(count),
      ]),
    ),
    f: () => reserved.opener.click(),
    escape: () => {
      cart.reset();
      quick[1].focus();
    },
  });
  page.heading({
    actions: isStaff && [
      page.event.season && link(t("sell.season"), `${page.href}/season-sale`, "button"),
      reserved.opener,
    ],
  });
  // A failed refresh keeps the last counts until the next one.
  const timer = setInterval(
    () => counter.isConnected && !cart.held && !cart.isChanging && products.picker?.refresh().catch(() => {}),
    SLOTS_REFRESH_MS,
  );
  signal.addEventListener("abort", () => clearInterval(timer));
  page.follow(map ? ["seats"] : [], {
    ...map?.readers,
    event: showPhase,
    beat: () => {
      map?.readers.beat(Boolean(cart.held));
      showLeft();
    },
  });
  return fill(root, page.event.note && h("p", { class: "note" }, page.event.note), allotment, notice, counter);
}
