// The dialogs that set up a sale of donations, and change what it suggests and declares.

import { get, send } from "../api.js";
import { formDialog, submit } from "../ask.js";
import { setUp, zoneField } from "../create.js";
import { check, field, h, input, mutedText, select } from "../dom.js";
import { currencies, guessCurrency } from "../terms/prices.js";
import { browserZone, t } from "../text.js";

/** Each donation takes a place, so there is room for those of many years. */
const CAPACITY = 100_000;
const SUGGESTED = ["2", "5", "10", "", "", ""];
const AMOUNT = { type: "number", min: 0, step: "any" };
const NAMES = { en: "Donation", de: "Spende", es: "Donación", fr: "Don", ja: "寄付", zh: "捐款" };

/**
 * @param {string[]} suggested
 * @param {string} declaration
 */
const termsFields = (suggested, declaration) => [
  h(
    "div",
    { class: "halves" },
    SUGGESTED.map((_, at) =>
      input(t("donations.suggested", { number: at + 1 }), `suggested.${at}`, { ...AMOUNT, value: suggested[at] ?? "" }),
    ),
  ),
  field(
    t("donations.declaration"),
    h("textarea", { name: "declaration", rows: 4, maxlength: 1000 }, declaration),
    t("donations.declaration.hint"),
  ),
];

/**
 * @param {Record<string, string>} given
 * @param {number} decimals
 */
function readTerms(given, decimals) {
  const typed = SUGGESTED.map((_, at) => given[`suggested.${at}`]).filter(Boolean);
  return {
    suggested: typed.map((amount) => Math.round(Number(amount) * 10 ** decimals)),
    declaration: given.declaration,
  };
}

/**
 * @param {string} organiser
 * @param {Record<string, string>} given
 * @param {string} key
 */
async function create(organiser, given, key) {
  const { name, zone, currency, least, most } = given;
  const amounts = SUGGESTED.map((_, at) => given[`suggested.${at}`]).filter(Boolean);
  if ([least, ...amounts].map(Number).some((it) => it <= 0 || it < Number(least) || it > Number(most))) {
    throw new Error(t("donations.out_of_range"));
  }
  const product = { name: t("products.kind.donation"), capacity: CAPACITY, prices: { donation: least } };
  const { event_id } = await send(
    "POST",
    "/v1/events-from-products",
    {
      event: { name: name.trim(), organiser, time_zone: zone, test_mode: Boolean(given.test) },
      edits: { currency, tax: "", types: [{ id: "donation", name: NAMES, pay_up_to: most }], products: [product] },
    },
    key,
  );
  await setUp({ event_id }, key, "#/donations", async (path, nextKey) => {
    const { decimals } = await get(`${path}/tariff`);
    await send("PUT", `${path}/policy`, "[returns]\n", nextKey());
    await send("PUT", `${path}/donation-terms`, readTerms(given, decimals), nextKey());
    await send("PUT", `${path}/listing`, { zone }, nextKey());
    await send("POST", `${path}/open`, undefined, nextKey());
  });
}

/**
 * @param {Page} page
 * @param {string} organiser
 * @param {Api["EventEntry"][]} events
 */
export function createDialog(page, organiser, events) {
  const zone = events.find(({ time_zone }) => time_zone?.includes("/"))?.time_zone ?? browserZone;
  const isTest = events.length > 0 && events.every(({ test_mode }) => test_mode);
  formDialog(
    t("donations.create"),
    [
      input(t("column.name"), "name", { required: true, maxlength: 200, value: t("donations.name") }),
      !page.session.organiser && input(t("event.organiser"), "organiser", { maxlength: 200, value: organiser }),
      field(t("terms.key.currency"), select({ name: "currency" }, currencies(), guessCurrency(zone))),
      h(
        "div",
        { class: "halves" },
        input(t("donations.least"), "least", { ...AMOUNT, required: true, value: "1" }),
        input(t("donations.most"), "most", { ...AMOUNT, required: true, value: "5000" }),
      ),
      termsFields(SUGGESTED, ""),
      zoneField(zone),
      check(t("donations.test_mode"), "test", isTest),
      mutedText(t("donations.create.hint")),
    ],
    (given, key) => create(given.organiser?.trim() ?? organiser, given, key).then(page.reload),
    submit(t("donations.create.confirm")),
  );
}

/**
 * @param {Page} page
 * @param {number} id
 */
export async function editDialog(page, id) {
  const { donation, decimals } = await get(`/v1/events/${id}/tariff`);
  const suggested = (donation?.suggested ?? []).map((amount) => String(amount / 10 ** decimals));
  formDialog(
    t("donations.edit"),
    termsFields(suggested, donation?.declaration ?? ""),
    (given, key) => send("PUT", `/v1/events/${id}/donation-terms`, readTerms(given, decimals), key).then(page.reload),
    submit(t("donations.save")),
  );
}
