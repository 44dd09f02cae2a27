// The organiser's gift cards: what it owes their holders, and each card's balance and orders.

import { get, send, withQuery } from "../api.js";
import { action, dialog, form, submit } from "../ask.js";
import { badge, chips, empty, panel, stats } from "../components.js";
import { bar, button, card, figures, input, link, mutedText } from "../dom.js";
import { knownReading, readingsOf } from "../door/reader.js";
import { convertDialog, sellDialog } from "../gift-cards/dialogs.js";
import { icon } from "../icons.js";
import { soleOrganiser } from "../setup/organiser.js";
import { table } from "../table.js";
import { browserZone, money, t, timeElement } from "../text.js";

/** @typedef {{organiser: string, test_mode: string}} Owner */

/** @param {Api["GiftCard"]} gift */
const title = ({ number, code_ending }) => `#${number}${code_ending && ` · …${code_ending}`}`;

/** @param {Api["GiftCard"]} gift */
function status({ is_blocked, is_disputed, balance, entries }) {
  if (!is_disputed && entries.some(({ is_suspended }) => is_suspended)) return badge(t("gift.suspended"), "bad");
  if (is_blocked || is_disputed) return badge(t(is_blocked ? "gift.blocked" : "gift.disputed"), "bad");
  return balance > 0 ? badge(t("gift.active"), "good") : badge(t("gift.empty"));
}

/**
 * @param {Page} page
 * @param {Owner} owner
 * @param {Api["GiftCard"]} gift
 */
function showCard(page, owner, gift) {
  const path = withQuery(/** @type {const} */ (`/v1/gift-cards/${gift.number}/status`), owner);
  const rows = gift.entries.map(({ kind, event_id, event_name, order_id, credited, debited, is_suspended }) => [
    order_id ? link(event_name, `#/events/${event_id}/orders/${order_id}`) : event_name,
    is_suspended ? badge(t("gift.suspended"), "bad") : t(`gift.kind.${kind}`),
    credited ? money(credited, gift) : "",
    debited ? money(debited, gift) : "",
  ]);
  const loss = gift.entries.reduce((sum, { written_off }) => sum + written_off, 0);
  dialog(t("gift.card", { name: title(gift) }), (close) => [
    figures([
      [t("gift.balance"), money(gift.balance, gift)],
      [t("gift.reserved"), money(gift.reserved, gift)],
      [t("column.state"), status(gift)],
    ]),
    table(t("page.orders"), [t("column.event"), t("gift.kind"), t("gift.credited"), t("gift.debited")], rows),
    loss > 0 && mutedText(t("gift.written_off", { amount: money(loss, gift) })),
    bar(
      button(t("close"), close),
      page.may("money:refund") &&
        (gift.is_honoured || gift.entries.some(({ is_suspended }) => is_suspended)) &&
        action(t(gift.is_honoured ? "gift.suspend" : "gift.honour"), (key) =>
          send("PUT", path, { is_honoured: !gift.is_honoured }, key).then(close).then(page.reload),
        ),
      page.may("money:refund") &&
        action(t(gift.is_blocked ? "gift.unblock" : "gift.block"), (key) =>
          send("PUT", path, { is_blocked: !gift.is_blocked }, key).then(close).then(page.reload),
        ),
    ),
  ]);
}

/**
 * @param {Page} page
 * @param {Owner} owner
 * @param {Api["GiftCardList"]} list
 */
function cardList(page, owner, { cards, next_page }) {
  if (!cards.length) return empty("tag", t("gift.none"), t("gift.none.hint"));
  const rows = cards.map((gift) => [
    button(title(gift), () => showCard(page, owner, gift), "small"),
    timeElement(gift.issued_at, browserZone),
    money(gift.issued, gift),
    money(gift.balance, gift),
    status(gift),
  ]);
  const headings = ["gift.column", "gift.issued_at", "gift.value", "gift.balance", "column.state"];
  return [
    table(
      t("page.gift-cards"),
      headings.map((key) => t(key)),
      rows,
    ),
    Boolean(next_page) && bar(link(t("next"), withQuery("#/gift-cards", { ...owner, page: next_page }), "button")),
  ];
}

/** @param {Page} page */
export async function open(page) {
  const { params, session, signal } = page;
  const all = (await get("/v1/events", signal)).events.sort((a, b) => b.event_id - a.event_id);
  // An address cannot have an empty parameter, so events without an organiser come first.
  const names = [...new Set(all.map(({ organiser }) => organiser))].sort();
  const organiser = session.organiser || (params.organiser ?? names[0] ?? (await soleOrganiser(session, signal)));
  const own = all.filter((event) => event.organiser === organiser);
  const modes = new Set(own.map(({ test_mode }) => test_mode));
  const isTest = params.test_mode ? params.test_mode === "true" : modes.has(true) && !modes.has(false);
  const [owner, events] = [
    { organiser, test_mode: String(isTest) },
    own.filter(({ test_mode }) => test_mode === isTest),
  ];
  const list = page.may("money:read")
    ? await get(withQuery("/v1/gift-cards", { ...owner, page: params.page }), signal)
    : undefined;
  const sellers = events.filter(({ event_id }) => list?.selling_event_ids.includes(event_id));
  page.heading({
    actions: [
      page.may("money:refund") && events.length > 0 && button(t("gift.convert"), () => convertDialog(page, events)),
      page.may("events:manage") &&
        button(
          [icon("plus"), t("gift.sell")],
          () => sellDialog(session, organiser, own, isTest),
          sellers.length ? "" : "primary",
        ),
    ],
  });
  return [
    names.length > 1 &&
      chips(
        t("customer.organiser"),
        names.map((name) => [name || "–", withQuery("#/gift-cards", { organiser: name }), name === organiser]),
      ),
    modes.has(true) &&
      chips(
        t("column.state"),
        [false, true].map((mode) => [
          t(mode ? "gift.test" : "gift.live"),
          withQuery("#/gift-cards", { organiser, test_mode: String(mode) }),
          mode === isTest,
        ]),
      ),
    list &&
      list.liability.length > 0 &&
      stats(
        list.liability.map((total) => ({
          label: t("gift.liability"),
          value: money(total.amount, total),
          hint: t("gift.liability.hint"),
          icon: "money",
        })),
      ),
    sellers.map(({ event_id, name }) =>
      panel(
        { title: name, icon: "shop" },
        bar(
          page.may("counter:sell") && link(t("gift.counter"), `#/events/${event_id}/sell`, "button"),
          link(t("gift.sales"), `#/events/${event_id}`, "button"),
        ),
      ),
    ),
    card(
      null,
      form(
        input(t("gift.code"), "code", { required: true, autocomplete: "off", "data-scan": true }),
        submit(t("gift.look_up"), ""),
        async ({ code }) => {
          const lookUp = (/** @type {string} */ code) =>
            send("POST", withQuery("/v1/gift-cards/lookup", owner), { code });
          const gift = await lookUp(await knownReading(readingsOf(code), lookUp)).catch((error) => {
            throw error.reason === "UNKNOWN_VOUCHER" ? new Error(t("gift.unknown")) : error;
          });
          showCard(page, owner, gift);
        },
      ),
    ),
    list && card(null, cardList(page, owner, list)),
  ];
}
