// The form for bank transfers, slow payment methods and the statement descriptor.

import { panel } from "../components.js";
import { h, link } from "../dom.js";
import { t } from "../text.js";
import { Fields, grid, group } from "./fields.js";

/** @param {import("./draft.js").Draft} draft */
export function paymentsForm(draft) {
  const policy = new Fields(draft, ["policy"]);
  const hint = (/** @type {string} */ key) => ({ hint: t(`payments.hint.${key}`) });
  /**
   * Returns a checkbox that adds or removes a TOML table of the event's policy, followed by that table's fields.
   * @param {string} key
   * @param {object} defaults
   * @param {(fields: Fields) => Child} content
   */
  function optionalSection(key, defaults, content) {
    const set = (/** @type {boolean} */ isOn) => {
      policy.set(key, isOn ? structuredClone(draft.initial.policy[key] ?? defaults) : null);
      draft.redraw();
    };
    return group(
      ["policy", key],
      policy.check(key, { label: t(`payments.offer.${key}`), value: Boolean(policy.get(key)), set }),
      policy.get(key) && content(new Fields(draft, ["policy", key])),
    );
  }
  const accounts = draft.page.may("money:read") && link(t("page.payment-accounts"), "#/payment-accounts", "button");
  return h(
    "div",
    { class: "stack" },
    panel(
      { title: t("payments.online"), icon: "card", actions: accounts },
      policy.text("statement_descriptor", hint("statement_descriptor"), { maxlength: 22 }),
      optionalSection("slow_payments", { keep_seats: "14 days" }, (fields) =>
        fields.duration("keep_seats", hint("keep_seats")),
      ),
    ),
    panel(
      { title: t("terms.key.bank_transfer"), icon: "money", ...hint("bank_transfer") },
      optionalSection("bank_transfer", { pay_within: "7 days", remind_before: "2 days" }, (fields) => [
        fields.text("account_holder", hint("account_holder")),
        fields.text("iban", {}, { spellcheck: "false" }),
        grid(fields.text("bic"), fields.text("bank_name")),
        grid(["pay_within", "remind_before", "grace"].map((key) => fields.duration(key, hint(key)))),
      ]),
    ),
    panel(
      { title: t("payments.limits"), icon: "clock", ...hint("limits") },
      grid(
        Object.entries({ awaited_per_buyer: "10", awaited_percent: "20", post_cutoff_days: "5" }).map(
          ([key, placeholder]) => policy.count(key, { placeholder, ...hint(key) }),
        ),
      ),
    ),
  );
}
