// The counter. Whatever is in the cart is held, so its price is the one that will be charged. The sale is noted in the tab
// before it is sent: after a reload it is asked for again under the same key, and happens once.

import { Problem, get, newKey, send } from "../api.js";
import { form, isUnknown, ofRetry, problemBox, submit } from "../ask.js";
import { empty, iconButton } from "../components.js";
import { rehearse } from "../create.js";
import { bar, button, card, field, fill, h, input, link, quiet, select } from "../dom.js";
import { FREE } from "../hall.js";
import { houseSeatsForSale } from "../house-seats.js";
import { byPrice, legend, seatMap } from "../seat-map.js";
import { money, number, seatName, t } from "../text.js";
import { line, sums, tickets, typeName } from "../tickets.js";

/** @typedef {{section: number, seat: number, type: string}} Place */

/** @param {Page} page @param {Api["Tariff"]} tariff @param {Api["PrintedOrder"]} order */
function sold(page, tariff, order) {
  const next = button(t("sell.next"), () => (history.replaceState(null, "", `${page.href}/sell`), page.reload()), "primary");
  next.dataset.focus = "";
  const code = order.tickets[0]?.code ?? "";
  return card(t("sell.sold", { number: String(order.number) }) + (order.price ? ` · ${money(order.price.total, order.price)}` : ""),
    tickets(page, tariff, order),
    h("div", { class: "bar unprinted" }, next, button(t("print"), () => print()), link(t("sell.order"), `${page.href}/orders/${order.order_id}`, "button"),
      page.event.test_mode && [
        button(t("sell.scan"), () => (sessionStorage.setItem("onsale-code", code), (location.hash = `${page.href}/gate`))),
        page.may("events:manage") && [rehearse(page), link(t("sell.own"), "#/new", "button")],
      ]));
}

/** Sends the sale that is noted in the tab, and forgets it once its outcome is certain.
 * @param {string} path @param {boolean} isRetry @returns {Promise<Api["PrintedOrder"]>} */
async function settle(path, isRetry) {
  const { key, body } = JSON.parse(sessionStorage.getItem(path) ?? "");
  try {
    const order = await send("POST", `${path}/counter/orders`, body, key);
    sessionStorage.removeItem(path);
    return order;
  } catch (failure) {
    const error = isRetry ? ofRetry(failure) : failure;
    if (!isUnknown(error)) sessionStorage.removeItem(path);
    throw error;
  }
}

/** @param {Page} page */
export async function open(page) {
  const { path, signal } = page;
  /** @type {Api["Tariff"]} */
  const tariff = await get(`${path}/tariff`, signal);
  if (sessionStorage.getItem(path)) return sold(page, tariff, await settle(path, true));
  if (page.event.has_waiting_room) return empty("users", t("problem.QUEUE_REQUIRED"), null, link(t("page.queue"), `${page.href}/queue`, "button"));
  if (page.event.phase !== "open") {
    page.follow([], { event: ({ phase }) => phase === "open" && page.reload() });
    return empty("ticket", t("sell.shut"), t(`sell.shut.${page.event.phase}`), link(t("page.now"), page.href, "button"));
  }

  /** @type {Api["Cart"] | null} */
  let cart = null;
  /** @type {Place[]} */
  let places = [];
  let [endsAt, turn, phase, acceptedCodes] = [0, Promise.resolve(), page.event.phase, ""];
  const [whole, lines, trouble, left] = [h("div"), h("div"), h("div"), quiet()];
  const code = h("input", { autocomplete: "off", onchange: () => change((kept) => kept) });
  const map = await seatMap(page, pick);
  const { hall, painter, reasons } = map;
  const [colouring, meaning] = byPrice(hall, tariff);
  painter.colouring = colouring;
  /** @type {Map<number, string>} The reason of each house seat that was picked. The map forgets it while the seat is held. */
  const house = new Map();
  /** @param {{section: number, seat: number}} place */
  const indexOf = ({ section, seat }) => (hall.standing[section] ? -1 : hall.first[section] + seat);

  /** @param {Place[]} kept @param {number} seat @param {Api["Kept"]} [blocked] */
  function withSeat(kept, seat, blocked) {
    if (blocked) house.set(seat, blocked.purpose);
    return [...kept, { ...hall.locate(seat), type: "" }];
  }

  /** @param {number} seat @returns {void} */
  function pick(seat) {
    const blocked = reasons.of(seat);
    const isOther = (/** @type {Place} */ place) => indexOf(place) !== seat;
    if (painter.chosen.has(seat) || hall.state[seat] === FREE || blocked?.house_seats) {
      change((kept) => (kept.every(isOther) ? withSeat(kept, seat, blocked) : kept.filter(isOther)));
    }
  }

  /** @param {Api["Kept"]} blocked */
  const addHouseSeat = (blocked) => change((kept) => {
    const next = reasons.seatsOf(blocked).find((seat) => !kept.map(indexOf).includes(seat));
    return next === undefined ? kept : withSeat(kept, next, blocked);
  });

  async function release() {
    const held = cart;
    cart = null;
    // A hold that is not released ends by itself.
    if (held && !sessionStorage.getItem(path)) await send("POST", `${path}/holds/${held.hold_id}/release`).catch(() => {});
  }

  /** @param {Place[]} wanted @param {object[]} more Lines for places that the sale is to find. */
  async function hold(wanted, more) {
    const asked = wanted.map(({ section, seat, type }) => ({ ticket_type: type, ...(hall.standing[section] ? { section, quantity: 1 } : { seats: [{ section, seat }] }) }));
    // Neighbours of one type share a line: a hold has few of them.
    /** @type {any[]} */
    const joined = [];
    for (const one of asked.sort((a, b) => a.ticket_type.localeCompare(b.ticket_type))) {
      const alike = joined.find((other) => other.ticket_type === one.ticket_type && other.section === ("section" in one ? one.section : undefined));
      if (!alike) joined.push(one);
      else if ("seats" in one) alike.seats.push(...one.seats);
      else alike.quantity++;
    }
    const house_seats = wanted.some((place) => house.has(indexOf(place))) || undefined;
    const body = { lines: [...joined, ...more], codes: code.value.split(/[\s,]+/).filter(Boolean), house_seats };
    /** @type {Api["Cart"] | null} */
    const held = body.lines.length ? await send("POST", `${path}/counter/holds`, body) : null;
    [cart, endsAt, acceptedCodes] = [held, Date.now() + (held?.left_ms ?? 0), held ? code.value : ""];
    places = held?.places.map(({ section, seat }, at) => ({ section, seat, type: held.price?.tickets[at]?.ticket_type ?? "" })) ?? [];
  }

  /** Changes the cart, one change at a time. After a refusal it holds the places of before again, if it can.
   * @param {(places: Place[]) => Place[]} edit @param {object[]} more */
  function change(edit, more = []) {
    return (turn = turn.then(async () => {
      if (sessionStorage.getItem(path)) return;
      // The hold that is there can still be sold; a new one would be refused.
      if (phase !== "open") return void (fill(trouble, problemBox(new Problem({ reason: "NOT_ON_SALE" }), null)), show());
      const before = places;
      await release();
      try {
        await hold(edit(before), more);
        fill(trouble);
      } catch (error) {
        fill(trouble, problemBox(error, null));
        code.value = acceptedCodes;
        await hold(before, []).catch(() => (places = []));
      }
      if (signal.aborted) await release();
      show();
    }));
  }

  /** @param {Api["CartPlace"]} place @param {number} at */
  function placeLine(place, at) {
    const name = seatName(place.name);
    const [price, mine] = [cart?.price, places[at]];
    const [ticket, reason] = [price?.tickets[at], house.get(indexOf(place))];
    /** @param {Place[]} all */
    const find = (all) => all.findIndex((place) => JSON.stringify(place) === JSON.stringify(mine));
    const types = tariff.types.map(({ ticket_type }) => [ticket_type, typeName(tariff, ticket_type)]);
    const onchange = () => change((all) => all.map((place, other) => (other === find(all) ? { ...place, type: type.value } : place)));
    const type = select({ "aria-label": `${t("column.ticket_type")} ${name}`, onchange }, types, mine.type);
    const remove = iconButton("close", t("sell.remove", { name }), () => change((all) => all.filter((_, other) => other !== find(all))));
    return h("div", { class: "item" },
      h("div", { class: "bar" }, h("strong", { class: "grow" }, name), types.length > 1 && type, remove),
      reason && h("p", { class: "house-reason" }, t("house.seat", { reason })),
      price && ticket && [line(t("price.list"), money(ticket.list, price)), ticket.off.map((off) => line(off.name, money(-off.amount, price), "quiet"))]);
  }

  const confirm = submit("", "primary large");
  const ways = ["cash", "card"].map((way) => [way, t(`sell.${way}`)]);
  const paying = form(
    [h("div", { class: "pair" }, input(t("column.name"), "name", {}, t("sell.name.hint")), field(t("sell.paid"), select({ name: "payment_reference" }, ways))),
      h("details", {}, h("summary", {}, t("sell.more")), h("div", { class: "pair" }, input(t("column.mail"), "mail", { type: "email" }), field(t("sell.code"), code)))],
    confirm,
    async (given) => {
      const shown = cart;
      await turn;
      // Nobody is charged a price that the button did not show.
      if (!cart || cart.price?.total !== shown?.price?.total) return;
      const isRetry = sessionStorage.getItem(path) !== null;
      if (!isRetry) sessionStorage.setItem(path, JSON.stringify({ key: newKey(), body: { ...given, hold_id: cart.hold_id } }));
      const order = await settle(path, isRetry);
      cart = null;
      /** @type {HTMLElement} */ (fill(whole, sold(page, tariff, order)).querySelector("[data-focus]")).focus();
    });

  function show() {
    painter.chosen = new Set(places.map(indexOf).filter((seat) => seat >= 0));
    painter.repaint();
    const controls = () => /** @type {HTMLElement[]} */ ([...lines.querySelectorAll("select, button")]);
    const focused = controls().findIndex((control) => control === document.activeElement);
    const unused = cart?.unused_codes.map((it) => h("p", { class: "note", role: "status" }, t("sell.unused", { code: it.code, why: t(`skip.${it.reason}`) })));
    fill(lines, cart ? [cart.places.map(placeLine), unused, cart.price && sums(cart.price)] : quiet(t("sell.empty")));
    if (focused >= 0) (controls()[focused] ?? quick[0]).focus();
    paying.hidden = !cart;
    fill(confirm, t("sell.confirm", { count: places.length }), cart?.price && ` · ${money(cart.price.total, cart.price)}`);
    showLeft();
  }

  function showLeft() {
    const seconds = Math.max(0, Math.floor((endsAt - Date.now()) / 1000));
    fill(left, cart && (seconds ? t("sell.left", { time: `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}` }) : t("problem.HOLD_EXPIRED")));
  }

  const categories = [["", t("sell.any")], ...hall.categories.map(({ name }, at) => [at, name])];
  const category = select({ "aria-label": t("column.category") }, categories);
  /** @param {number} quantity */
  const best = (quantity) => change(() => [], [{ quantity, category: category.value ? Number(category.value) : undefined }]);
  const quick = [1, 2, 3, 4, 5, 6].map((count) => Object.assign(button(number(count), () => best(count)), { ariaLabel: t("sell.best.count", { count }) }));
  const areas = hall.areas.map(({ section }) => button(`+ ${hall.sections[section].name}`, () => change((kept) => [...kept, { section, seat: 0, type: "" }])));
  if (page.params.best && hall.size) await best(Number(page.params.best));
  show();
  (cart ? confirm : hall.size ? quick[1] : areas[0]).dataset.focus = "";
  signal.addEventListener("abort", () => turn.then(release));
  addEventListener("pagehide", release, { signal });
  page.follow(["seats"], { ...map.readers, event: (now) => (phase = now.phase), beat: () => (map.readers.beat(), showLeft()) });
  return fill(whole, page.event.note && h("p", { class: "note" }, page.event.note),
    h("div", { class: "split counter" },
      h("div", { class: "stack" }, card(null, legend([...meaning, ["var(--text)", t("map.chosen")]]), map.element), houseSeatsForSale(map, addHouseSeat)),
      card(t("sell.best"), hall.size > 0 && [h("div", { class: "bar quick" }, quick), hall.categories.length > 1 && category], areas.length > 0 && bar(areas), trouble, lines, paying, left)));
}
