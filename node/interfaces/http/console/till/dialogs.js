// The dialogs that open a cash session, move cash and close it.
//
// The *float* is the cash in the drawer when a session opens.

import { get, send } from "../api.js";
import { formDialog } from "../ask.js";
import { badge, segmented } from "../components.js";
import { check, field, fill, h, input, mutedText, select } from "../dom.js";
import { money, t } from "../text.js";
import { line } from "../tickets.js";
import { minorUnits } from "./amount.js";
import { incomplete } from "./takings.js";

/** @typedef {{currency: string, decimals: number}} Currency */

const AMOUNT = { required: true, inputmode: "decimal" };

/**
 * @param {string} typed
 * @param {Currency} unit
 */
function parseAmount(typed, { decimals }) {
  const minor = minorUnits(typed, decimals);
  if (Number.isNaN(minor)) throw new Error(t("till.amount.invalid", { typed, example: (150).toFixed(decimals) }));
  return minor;
}

/**
 * @param {number} difference
 * @param {Currency} unit
 */
export const differenceBadge = (difference, unit) =>
  difference === 0
    ? badge(t("till.balanced"), "good")
    : badge(t(difference < 0 ? "till.short" : "till.over", { amount: money(Math.abs(difference), unit) }), "bad");

/**
 * Returns the currency and mode of the page's event, or else of all events with prices.
 * @param {Page} page
 * @returns {Promise<(Currency & {test_mode: boolean})[]>}
 */
async function kindsOfMoney(page) {
  if (page.event) return [{ ...(await get(`${page.path}/tariff`)), test_mode: page.event.test_mode }];
  const { events } = await get("/v1/catalogue?all_sale_kinds=true");
  return events.flatMap(({ prices, test_mode }) => (prices ? [{ ...prices, test_mode }] : []));
}

/**
 * @param {Page} page
 * @param {() => unknown} done
 */
export async function openTill(page, done) {
  // Real events come first, so that a practice session is the default only if there are none.
  const kinds = (await kindsOfMoney(page))
    .filter(({ currency }) => currency)
    .sort((a, b) => Number(a.test_mode) - Number(b.test_mode));
  if (kinds.length === 0) throw new Error(t("till.noPrices"));
  const codes = [...new Set(kinds.map(({ currency }) => currency))].map((code) => [code, code]);
  formDialog(
    t("till.open"),
    [
      h(
        "div",
        { class: "pair" },
        input(t("till.float"), "float", AMOUNT, t("till.float.hint")),
        field(t("column.currency"), select({ name: "currency" }, codes)),
      ),
      input(t("till.name"), "name", { maxlength: 200 }, t("till.name.hint")),
      kinds.some(({ test_mode }) => test_mode) && check(t("till.practice"), "test_mode", kinds[0].test_mode),
    ],
    async ({ float, currency, name, test_mode }, key) => {
      const unit = kinds.find((kind) => kind.currency === currency) ?? kinds[0];
      await send(
        "POST",
        "/v1/tills",
        { name, currency, float: parseAmount(float, unit), test_mode: Boolean(test_mode) },
        key,
      );
      done();
    },
  );
}

/**
 * @param {Page} page
 * @param {Api["TillSession"]} session
 */
export const moveCash = (page, session) =>
  formDialog(
    t("till.move"),
    [
      segmented(
        t("till.move.direction"),
        "sign",
        [
          [-1, t("till.move.out")],
          [1, t("till.move.in")],
        ],
        -1,
      ),
      input(t("debts.amount"), "amount", AMOUNT),
      input(t("till.note"), "note", { required: true, maxlength: 200 }, t("till.note.hint")),
    ],
    ({ sign, amount, note }, key) =>
      send(
        "POST",
        `/v1/tills/${session.till_id}/movements`,
        { amount: Number(sign) * parseAmount(amount, session), note },
        key,
      ).then(page.reload),
  );

/**
 * @param {Page} page
 * @param {Api["TillSession"]} session
 */
export async function closeTill(page, session) {
  const path = /** @type {const} */ (`/v1/tills/${session.till_id}`);
  const href = `#/till/${session.till_id}`;
  let expected = 0;
  const warning = h("div", { class: "stack" });
  const count = h("input", { name: "counted", autocomplete: "off", ...AMOUNT, oninput: showDifference });
  const comparison = h("div", { class: "inset", role: "status" });
  /** @returns {void} */
  function showDifference() {
    const counted = minorUnits(count.value, session.decimals);
    fill(
      comparison,
      line(t("till.expected"), money(expected, session)),
      line(t("till.difference"), Number.isNaN(counted) ? "–" : differenceBadge(counted - expected, session)),
    );
  }
  async function refresh() {
    const report = await get(path);
    expected = report.expected;
    warning.hidden = report.unavailable.length === 0;
    fill(
      warning,
      !warning.hidden && [incomplete(report.unavailable), check(t("till.close.incomplete"), "allow_incomplete", false)],
    );
    showDifference();
  }
  await refresh();
  formDialog(
    t("till.close"),
    [
      field(t("till.counted"), count, t("till.counted.hint")),
      comparison,
      warning,
      input(t("till.note"), "note", { maxlength: 200 }, t("till.note.hint")),
      mutedText(t("till.close.hint")),
    ],
    async ({ counted, note, allow_incomplete }, key) => {
      /** @type {Api["CloseTillInput"]} */
      const closing = {
        counted: parseAmount(counted, session),
        expected,
        note,
        allow_incomplete: Boolean(allow_incomplete),
      };
      await send("POST", `${path}/close`, closing, key).catch(async (error) => {
        // The expected cash may have changed during the count, so show the current figure with the error.
        if (error.status === 409) await refresh();
        throw error;
      });
      history.replaceState(null, "", href);
      await page.reload();
    },
  );
}
