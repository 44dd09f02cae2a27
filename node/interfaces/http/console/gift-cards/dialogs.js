// The dialogs that issue gift cards: by selling them, from an event's vouchers, and as a refund.

import { get, send } from "../api.js";
import { action, formDialog, notify, showMessage, submit } from "../ask.js";
import { copyable } from "../components.js";
import { setUp, zoneField } from "../create.js";
import { check, field, h, input, mutedText, select } from "../dom.js";
import { reasonField } from "../refund/parts.js";
import { currencies, guessCurrency } from "../terms/prices.js";
import { browserZone, decimal, money, nameWithDate, t } from "../text.js";

/** Each value is a product, with room for the cards of many years. */
const CAPACITY = 100_000;
const VALUES = ["25", "50", "100", "", "", ""];
const TYPE = { id: "card", name: { en: "Gift card", zh: "礼品卡" } };

/**
 * @param {string} organiser
 * @param {Record<string, string>} given
 * @param {string} key
 */
async function startSelling(organiser, given, key) {
  const { name, zone, currency } = given;
  const values = [...new Set(VALUES.map((_, at) => given[`value.${at}`]).filter(Boolean))];
  const products = values.map((value) => ({
    name: t("gift.product", { amount: decimal(value, currency) }),
    kind: /** @type {const} */ ("admission"),
    capacity: CAPACITY,
    prices: { [TYPE.id]: value },
  }));
  const { event_id } = await send(
    "POST",
    "/v1/events-from-products",
    {
      event: { name: name.trim(), organiser, time_zone: zone, test_mode: Boolean(given.test) },
      edits: { currency, tax: "", types: [TYPE], products },
    },
    key,
  );
  await setUp({ event_id }, key, "", async (path, nextKey) => {
    await send("PUT", `${path}/policy`, "[returns]\n", nextKey());
    await send("PUT", `${path}/gift-card-sales`, undefined, nextKey());
    await send("PUT", `${path}/listing`, { zone }, nextKey());
    await send("POST", `${path}/open`, undefined, nextKey());
  });
}

/**
 * @param {Api["Session"]} session
 * @param {string} organiser
 * @param {Api["EventEntry"][]} events The organiser's.
 * @param {boolean} isTest
 */
export function sellDialog(session, organiser, events, isTest) {
  const zone = events.find(({ time_zone }) => time_zone?.includes("/"))?.time_zone ?? browserZone;
  const amount = { type: "number", min: 1, step: "any" };
  // Cards without an organiser pay only for events without one.
  const owner = { required: Boolean(organiser) || !events.length, maxlength: 200, value: organiser };
  formDialog(
    t("gift.sell"),
    [
      input(t("column.name"), "name", { required: true, maxlength: 200, value: t("page.gift-cards") }),
      !session.organiser && input(t("event.organiser"), "organiser", owner, t("gift.organiser.hint")),
      h(
        "div",
        { class: "halves" },
        VALUES.map((value, at) =>
          input(t("gift.value.number", { number: at + 1 }), `value.${at}`, { ...amount, value, required: at === 0 }),
        ),
      ),
      field(t("terms.key.currency"), select({ name: "currency" }, currencies(), guessCurrency(zone))),
      zoneField(zone),
      check(t("gift.test_mode"), "test", isTest),
      mutedText(t("gift.sell.hint")),
    ],
    (given, key) => startSelling(given.organiser?.trim() ?? organiser, given, key),
    submit(t("gift.sell.confirm")),
  );
}

/**
 * @param {Page} page
 * @param {Api["EventEntry"][]} events
 */
export function convertDialog(page, events) {
  const options = events.map(({ event_id, name, starts_at_local }) => [event_id, nameWithDate(name, starts_at_local)]);
  formDialog(
    t("gift.convert"),
    [field(t("column.event"), select({ name: "event" }, options)), mutedText(t("gift.convert.hint"))],
    async ({ event }, key) => {
      const { converted, skipped } = await send("POST", `/v1/events/${Number(event)}/vouchers/convert`, undefined, key);
      notify(t("gift.convert.done", { converted, skipped }));
      await page.reload();
    },
  );
}

/** @param {OrderView} view */
export function giftCardRefund({ page, path, order, tariff, season }) {
  async function ask() {
    const { refund } = await get(`${path}/refund`);
    formDialog(
      t("gift.refund"),
      [mutedText(t("gift.refund.hint", { amount: money(refund, tariff) })), reasonField()],
      async ({ reason }, key) => {
        const { code, amount } = await send("POST", `${path}/gift-card-refund`, { reason }, key);
        await page.reload();
        showMessage(
          t("gift.product", { amount: money(amount, tariff) }),
          copyable(code),
          mutedText(t("gift.refund.done")),
        );
      },
    );
  }
  return (
    page.may("money:refund") &&
    !season &&
    order.tickets.length > 0 &&
    order.total > 0 &&
    action(t("gift.refund"), ask, "ghost")
  );
}
