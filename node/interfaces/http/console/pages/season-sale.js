// Sells or renews a season ticket at the counter. Its seats are held on all dates while the payment dialog is open.

import { get, send } from "../api.js";
import { action, formDialog, submit } from "../ask.js";
import { callout, empty, iconButton } from "../components.js";
import { bar, button, card, field, fill, h, input, link, mutedText, select } from "../dom.js";
import { FREE } from "../hall.js";
import { printButtons } from "../order/print.js";
import { isSeasonType, SEASON_PREFIX } from "../season/ticket.js";
import { byPrice, labelledMap, legend } from "../seat-map.js";
import { pathOf } from "../setup/performances.js";
import { money, seatName, t, timeElement } from "../text.js";
import { line, tickets, typeName } from "../tickets.js";
import { minorUnits } from "../till/amount.js";
import { METHODS, tillNotice } from "../till/widgets.js";

/** @typedef {{section: number, seat: number, ticket_type: string}} Place */

/**
 * Returns the offer and the buyer of the old order that the address names.
 * @param {Page} page
 */
async function loadRenewal({ params, signal }) {
  if (!params.order) return null;
  const path = /** @type {const} */ (`/v1/events/${Number(params.from)}/orders/${encodeURIComponent(params.order)}`);
  const [{ renewal }, { details }] = await Promise.all([get(`${path}/season`, signal), get(`${path}/contact`, signal)]);
  if (!renewal?.places.length) throw new Error(t("season.sale.not_renewable"));
  return { ...renewal, buyer: details };
}

/**
 * Returns the map of the seats that are available on every date.
 * @param {Page} page
 * @param {Http.EventPath[]} paths
 * @param {(seat: number) => void} onpick
 */
async function seasonMap({ signal }, paths, onpick) {
  const [map, { sections }, snapshots] = await Promise.all([
    labelledMap(`${paths[0]}/layout`, signal, { onpick }),
    get(`${paths[0]}/layout`, signal),
    Promise.all(paths.map((path) => get(`${path}/seats`, signal))),
  ]);
  const { hall } = map;
  hall.label(sections);
  const states = new Uint8Array(hall.size);
  for (const snapshot of snapshots.reverse()) {
    // Another date's plan may have more sections and seats.
    const known = snapshot.sections
      .slice(0, hall.sections.length)
      .map((one) => ({ ...one, seat_count: (hall.first[one.section + 1] ?? hall.size) - hall.first[one.section] }));
    hall.take({ ...snapshot, sections: known });
    hall.state.forEach((state, seat) => (states[seat] ||= state));
  }
  hall.state.set(states);
  return map;
}

/**
 * Takes the payment for a hold. Closing the dialog without a sale releases the hold.
 * @param {Page} page For the season's first date.
 * @param {Api["Tariff"]} tariff
 * @param {Api["SeasonCart"]} held
 * @param {Partial<Api["ContactDetails"]>} buyer
 * @param {(sold: HTMLElement) => void} onsold
 */
function askPayment(page, tariff, { hold_id, places, total }, buyer, onsold) {
  const amount = (/** @type {number} */ minor) => (tariff.currency ? money(minor, tariff) : "");
  const confirm = submit(t("season.sale.confirm", { amount: amount(total) }));
  let isSold = false;
  formDialog(
    t("page.season-sale"),
    [
      h(
        "div",
        { class: "inset" },
        places.map((place) => line(seatName(place), "")),
        line(t("total"), amount(total), "sum"),
      ),
      h(
        "div",
        { class: "pair" },
        input(t("reserve.name"), "name", { required: true, value: buyer.name }),
        input(t("column.mail"), "email", { type: "email", value: buyer.email }),
      ),
      h(
        "div",
        { class: "pair" },
        field(
          t("sell.paid"),
          select(
            { name: "method" },
            METHODS.map((value) => [value, t(`till.method.${value}`)]),
          ),
        ),
        input(t("sell.tendered"), "cash", { inputmode: "decimal" }),
      ),
    ],
    async ({ name, email, method, cash }, key) => {
      const tendered = method === "cash" && cash.trim() ? minorUnits(cash, tariff.decimals) : total;
      if (!(tendered >= total)) throw new Error(t("sell.tendered.bad", { amount: amount(total) }));
      const body = { hold_id, total, payment_reference: method, name, email, phone: buyer.phone ?? "" };
      const order = await send("POST", `${page.path}/season/orders`, body, key);
      isSold = true;
      const next = () => {
        history.replaceState(null, "", `${page.href}/season-sale`);
        page.reload();
      };
      onsold(
        card(
          `${t("sell.sold", { number: String(order.number) })} · ${amount(total)}`,
          tendered > total &&
            h("div", { class: "inset" }, line(t("sell.change"), amount(tendered - total), "sell-change")),
          bar(
            button(t("sell.next"), next, "primary"),
            printButtons(page, order.order_id),
            link(t("sell.order"), `${page.href}/orders/${order.order_id}`, "button"),
          ),
          tickets(page, tariff, order),
        ),
      );
    },
    confirm,
  );
  confirm.closest("dialog")?.addEventListener("close", () => {
    if (!isSold) send("POST", `${page.path}/season/holds/${hold_id}/release`).catch(() => {});
  });
}

/**
 * Returns the lines of a hold: one for each ticket type's seats, and one for each type in a standing area.
 * @param {import("../hall.js").Hall} hall
 * @param {Place[]} places
 */
function linesOf(hall, places) {
  /** @type {Map<string, Api["CounterHoldInput"]["lines"][number]>} */
  const lines = new Map();
  for (const { section, seat, ticket_type } of places) {
    const key = JSON.stringify([ticket_type, hall.standing[section] && section]);
    const { quantity = 0, seats = [] } = lines.get(key) ?? {};
    lines.set(
      key,
      hall.standing[section]
        ? { ticket_type, section, quantity: quantity + 1 }
        : { ticket_type, seats: [...seats, { section, seat }] },
    );
  }
  return [...lines.values()];
}

/** @param {Page} page */
export async function open(page) {
  const [season, renewal] = await Promise.all([get(`${page.path}/season`, page.signal), loadRenewal(page)]);
  const dates = season.events.filter(({ is_included }) => is_included);
  if (dates.length < 2) return card(null, empty("users", t("page.season-sale"), t("season.size")));
  const paths = dates.map(pathOf);
  const [event, tariffs, { element, hall, painter }] = await Promise.all([
    get(paths[0], page.signal),
    Promise.all(paths.map((path) => get(`${path}/tariff`, page.signal))),
    seasonMap(page, paths, pick),
  ]);
  const [tariff] = tariffs;
  const first = { ...page, event, path: paths[0], href: `#/events/${event.event_id}` };
  const hasOwnTypes = tariff.types.some(isSeasonType);
  const types = tariff.types.filter((type) => !hasOwnTypes || isSeasonType(type)).map(({ ticket_type }) => ticket_type);
  /** @param {number} category */
  const listPrice = (category) =>
    tariffs.reduce(
      (sum, one) =>
        sum + (one.prices[category]?.[one.types.findIndex(({ ticket_type }) => ticket_type === types[0])] ?? NaN),
      0,
    );
  const prices = hall.categories.map((_, category) => [(hasOwnTypes && listPrice(category)) || null]);
  const [colouring, entries] = byPrice(hall, { ...tariff, prices });
  painter.colouring = colouring;

  /** @type {Place[]} */
  let places = (renewal?.places ?? []).map((place) => ({
    ...place,
    ticket_type: types.find((id) => [place.ticket_type, SEASON_PREFIX + place.ticket_type].includes(id)) ?? types[0],
  }));
  const indexOf = (/** @type {Place} */ { section, seat }) =>
    hall.standing[section] ? -1 : hall.first[section] + seat;
  const root = h("div", { class: "stack" });
  const list = h("div", { class: "sell-lines" });
  const pay = action(
    t("season.continue"),
    async (key) => {
      const body = { cart: { lines: linesOf(hall, places) }, renewal_code: renewal?.renewal_code };
      const held = await send("POST", `${first.path}/season/holds`, body, key);
      askPayment(first, tariff, held, renewal?.buyer ?? {}, (sold) => fill(root, sold));
    },
    "primary large",
  );

  /**
   * @param {number} seat
   * @returns {void}
   */
  function pick(seat) {
    if (renewal) return;
    if (painter.chosen.has(seat)) show(places.filter((place) => indexOf(place) !== seat));
    else if (hall.state[seat] === FREE) show([...places, { ...hall.locate(seat), ticket_type: types[0] }]);
  }

  /** @param {Place} place */
  function item(place) {
    const labels = hall.nameOf(indexOf(place));
    const name = labels ? t("map.seat", labels) : hall.sections[place.section].name;
    const type = select(
      { "aria-label": `${t("column.ticket_type")} ${name}` },
      types.map((id) => [id, typeName(tariff, id)]),
      place.ticket_type,
    );
    type.onchange = () => (place.ticket_type = type.value);
    const remove = iconButton("close", t("sell.remove", { name }), () =>
      show(places.filter((other) => other !== place)),
    );
    return h("div", { class: "item" }, bar(h("strong", { class: "grow" }, name), remove), types.length > 1 && type);
  }

  /** @param {Place[]} chosen */
  function show(chosen) {
    places = chosen;
    painter.chosen = new Set(places.map(indexOf).filter((seat) => seat >= 0));
    painter.repaint();
    fill(list, places.length ? places.map(item) : mutedText(t("season.sale.empty")));
    pay.disabled = !places.length;
  }
  show(places);
  const areas = hall.areas.map(({ section }) =>
    button(`+ ${hall.sections[section].name}`, () => show([...places, { section, seat: 0, ticket_type: types[0] }])),
  );
  return fill(
    root,
    !season.has_one_code && callout("warn", t("season.one_code.print")),
    renewal && callout("info", t("season.sale.renewal", { name: renewal.buyer.name ?? "" })),
    h(
      "div",
      { class: "split counter" },
      card(null, legend(entries), hall.size > 0 && element, !renewal && bar(areas)),
      card(
        t("season.ticket", { name: season.name }),
        h(
          "details",
          {},
          h("summary", {}, t("season.sale.dates", { count: dates.length })),
          dates.map(({ name, starts_at }) => line(name, timeElement(starts_at, page.zone))),
        ),
        list,
        bar(pay),
        tillNotice(page),
      ),
    ),
  );
}
