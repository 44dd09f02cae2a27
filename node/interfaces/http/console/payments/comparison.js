// An account's comparison with its provider: how far it has got, what it has repaired, and what a person must settle.

import { send } from "../api.js";
import { action, notify } from "../ask.js";
import { callout } from "../components.js";
import { bar, h, link, mutedText } from "../dom.js";
import { browserZone, decimalsOf, money, t, time } from "../text.js";

/** The kinds of difference that have advice of their own. For the others, a repair has failed. */
const WITH_ADVICE = [
  "guessed_tickets",
  "refund_without_tickets",
  "unknown_order",
  "unknown_status",
  "unassigned_refund",
];

/** @param {Api["ProviderFinding"]} finding */
function describe({ kind, amount, currency, status, charge, event_id, order_id }) {
  const sum = money(amount, { currency, decimals: decimalsOf(currency) });
  return [
    t(`comparison.kind.${kind}`, { amount: sum, status }),
    " ",
    event_id && kind !== "unknown_order"
      ? link(charge || order_id, `#/events/${event_id}/orders/${order_id}`)
      : h("code", {}, charge),
  ];
}

/**
 * @param {Page} page
 * @param {Api["PaymentComparison"]} comparison
 */
export function comparisonSection(page, { account, compared_until, last_at, failure, differences, repairs }) {
  const mayAct = page.may("money:refund");
  const path = /** @type {const} */ (`/v1/payment-accounts/${account}`);
  return h(
    "div",
    { class: "stack" },
    bar(
      mutedText(last_at ? t("comparison.until", { time: time(compared_until, browserZone) }) : t("comparison.never")),
      mayAct &&
        action(t("comparison.start"), (key) =>
          send("POST", `${path}/compare`, {}, key).then(() => notify(t("comparison.started"))),
        ),
    ),
    failure &&
      callout("bad", h("strong", {}, t("comparison.failed")), h("p", { lang: "en", class: "team-wrap" }, failure)),
    differences.map((one) =>
      callout(
        "warn",
        h("p", { class: "team-wrap" }, describe(one)),
        h("p", {}, t(`comparison.advice.${WITH_ADVICE.includes(one.kind) ? one.kind : "other"}`)),
        mayAct &&
          action(t("comparison.dismiss"), (key) =>
            send("POST", `${path}/dismiss`, { charge: one.charge }, key).then(() => page.reload()),
          ),
      ),
    ),
    repairs.length > 0 &&
      h(
        "details",
        {},
        h("summary", {}, t("comparison.repairs")),
        h(
          "ul",
          { class: "team-wrap" },
          repairs.toReversed().map((one) => h("li", {}, `${time(one.found_at, browserZone)}: `, describe(one))),
        ),
      ),
  );
}
