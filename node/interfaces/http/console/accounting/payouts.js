// What the platform and each organiser must pay each other, for one event or added up over several.

import { get, send, withQuery } from "../api.js";
import { formDialog, problemBox } from "../ask.js";
import { callout } from "../components.js";
import { button, card, h, input, mutedText } from "../dom.js";
import { table } from "../table.js";
import { money, plainAmount, t } from "../text.js";
import { balanceText, partnersCard } from "./partners.js";

const AMOUNTS = /** @type {const} */ (["share", "tax", "counter_cash", "in_own_accounts", "paid"]);
const REQUESTS_AT_ONCE = 4;

/** @param {Api["Payout"]} payout */
const result = (payout) =>
  t(payout.net > 0 ? "payouts.to" : payout.net < 0 ? "payouts.from" : "payouts.settled", {
    amount: money(Math.abs(payout.net), payout),
  });

/**
 * @param {Api["Settlement"][]} settlements
 * @param {(payout: Api["Payout"]) => Child} [action]
 */
function payoutsTable(settlements, action) {
  /** @type {Map<string, Api["Payout"]>} */
  const sums = new Map();
  for (const payout of settlements.flatMap(({ payouts }) => payouts)) {
    const key = payout.currency + payout.organiser;
    const sum = sums.get(key);
    if (sum) for (const name of /** @type {const} */ ([...AMOUNTS, "net"])) sum[name] += payout[name];
    else sums.set(key, { ...payout });
  }
  const accounts = [...new Set(settlements.flatMap((it) => it.unknown_holders ?? []))].join(", ");
  const columns = ["owed", ...AMOUNTS.slice(1), "net"];
  const headings = [t("accounting.organiser"), ...columns.map((name) => `#${t(`payouts.${name}`)}`)];
  const rows = [...sums.values()].map((payout) => [
    payout.organiser || t("account.organiser"),
    ...AMOUNTS.map((name) => money(payout[name], payout)),
    h("strong", {}, result(payout)),
    ...(action ? [payout.net !== 0 && action(payout)] : []),
  ]);
  return [
    accounts !== "" && callout("warn", t("payouts.unknown", { accounts })),
    table(t("payouts"), action ? [...headings, ""] : headings, rows),
  ];
}

/**
 * @param {Page} page
 * @param {Api["PartnerAmounts"]} partner
 * @param {boolean} isAgent Whether it settles with its organiser.
 */
function recordPartnerPayment({ path, reload }, partner, isAgent) {
  const { partner_id, name, owed } = partner;
  return formDialog(
    t("payouts.record"),
    [
      mutedText(balanceText(name, owed, money(Math.abs(owed), partner))),
      isAgent && mutedText(t("payouts.record.agent")),
      input(t("debts.amount"), "amount", { required: true, value: plainAmount(Math.abs(owed), partner) }),
      input(t("payouts.reference"), "reference", { required: true }),
    ],
    ({ amount, reference }, key) => {
      // `agent-payments` counts money from the partner, and `partner_paid` money to it.
      const isReversed = isAgent ? owed < 0 : owed > 0;
      const signed = `${isReversed ? "-" : ""}${amount.trim()}`.replace(/^--/, "");
      if (isAgent) {
        return send("POST", `${path}/agent-payments`, { partner_id, amount: signed, reference }, key).then(reload);
      }
      return send(
        "POST",
        `${path}/ledger/transfers`,
        { kind: "partner_paid", partner_id, amount: signed, reference },
        key,
      ).then(reload);
    },
  );
}

/** @param {Page} page */
export async function eventPayouts(page) {
  const { until } = page.params;
  const settlement = await get(withQuery(`${page.path}/ledger/settlement`, { until }), page.signal);
  /** @param {Api["PartnerAmounts"]} partner */
  const isAgent = ({ partner_id, account }) =>
    partner_id !== 0 && settlement.accounts.some((it) => it.account === account && it.organiser);
  /** @param {Api["PartnerAmounts"]} partner */
  const mayRecord = (partner) => !until && page.may(isAgent(partner) ? "money:refund" : "money:book");
  /** @param {Api["PartnerAmounts"]} partner */
  const recordButton = (partner) =>
    mayRecord(partner) && button(t("payouts.record"), () => recordPartnerPayment(page, partner, isAgent(partner)));
  const { partners } = settlement;
  return [
    partnersCard(partners, page.event.test_mode, partners.some(mayRecord) ? recordButton : undefined),
    payoutsCard(page, settlement),
  ];
}

/**
 * @param {Page} page
 * @param {Api["Settlement"]} settlement
 */
function payoutsCard({ path, params: { until }, may, reload }, settlement) {
  // Without an organiser, the platform would only pay itself.
  if (!settlement.payouts.some((payout) => payout.organiser)) return null;
  /** @param {Api["Payout"]} payout */
  const recordButton = (payout) =>
    button(t("payouts.record"), () =>
      formDialog(
        t("payouts.record"),
        [
          mutedText(t(payout.net > 0 ? "payouts.record.to" : "payouts.record.from")),
          input(t("debts.amount"), "amount", { required: true, value: plainAmount(Math.abs(payout.net), payout) }),
          input(t("payouts.reference"), "reference", { required: true }),
        ],
        ({ amount, reference }, key) => {
          const kind = payout.net > 0 ? "organiser_paid" : "organiser_paid_in";
          const transfer = { kind, amount, reference, organiser: payout.organiser };
          return send("POST", `${path}/ledger/transfers`, transfer, key).then(reload);
        },
      ),
    );
  return card(
    t("payouts"),
    mutedText(t("payouts.hint")),
    settlement.accounts.some(({ account, owed }) => account === "seasons" && owed !== 0) &&
      callout("warn", t("payouts.shared")),
    payoutsTable([settlement], may("money:book") && !until ? recordButton : undefined),
  );
}

/**
 * Reads the settlements only on request, because that loads archived events.
 * @param {Page} page
 * @param {() => Promise<string[]>} readEventIds
 */
export function openPayouts({ signal }, readEventIds) {
  const body = h("div", {}, button(t("payouts.show"), show));
  async function show() {
    body.replaceChildren(mutedText(t("payouts.loading")));
    try {
      const events = await readEventIds();
      const settlements = [];
      for (let first = 0; first < events.length; first += REQUESTS_AT_ONCE) {
        const batch = events.slice(first, first + REQUESTS_AT_ONCE);
        const requests = batch.map((id) => get(`/v1/events/${id}/ledger/settlement`, signal));
        settlements.push(...(await Promise.all(requests)));
      }
      body.replaceChildren(h("div", {}, payoutsTable(settlements)));
    } catch (error) {
      body.replaceChildren(h("div", {}, problemBox(error, show)));
    }
  }
  return h("div", { class: "unprinted" }, card(t("payouts"), mutedText(t("payouts.open")), body));
}

/**
 * Lists the bank transfers that staff must pay back.
 * @param {Api["TransferRefund"][]} refunds
 * @param {{decimals: number}} tariff
 */
export const transferRefundRows = (refunds, { decimals }) =>
  refunds.map(({ event_id, amount, currency, reference, pay_from }) => [
    pay_from ? t("debts.transfer.from", { account: pay_from }) : t("debts.transfer"),
    reference,
    money(amount, { currency, decimals }),
    h("a", { href: `#/events/${event_id}/payments`, class: "button" }, t("debts.transfer.record")),
  ]);
