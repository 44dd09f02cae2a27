// The form for tax and fees.

import { empty, panel } from "../components.js";
import { bar } from "../dom.js";
import { t } from "../text.js";
import { Fields, addButton, grid, group, unique } from "./fields.js";

/** @typedef {import("./draft.js").Draft} Draft */

const FEES = ["prices", "fee"];
const PERCENT_SIGN = /\s*[%％٪]/;

/** @param {Draft} draft */
function taxFields(draft) {
  const fields = new Fields(draft, ["prices", "tax"]);
  /**
   * Sets a tax setting. The price list's tax table requires a rate, so that defaults to 0. An empty table is removed.
   * @param {string} key
   * @param {unknown} value
   */
  function set(key, value) {
    fields.set(key, value);
    const { tax } = draft.values.prices;
    draft.set(fields.path, Object.keys(tax).length ? { rate: "0", ...tax } : null);
  }
  const options = [
    ["true", t("terms.tax.included")],
    ["false", t("terms.tax.added")],
  ];
  return group(
    fields.path,
    grid(
      fields.percent("rate", { placeholder: "0", set: (rate) => set("rate", rate) }),
      fields.select("included", options, {
        value: String(fields.get("included") ?? true),
        set: (option) => set("included", option === "true" ? null : false),
      }),
    ),
  );
}

/**
 * @param {Draft} draft
 * @param {import("./draft.js").Row} fee
 * @param {number} at
 */
function feeRow(draft, fee, at) {
  const fields = new Fields(draft, [...FEES, at]);
  const isPercentage = PERCENT_SIGN.test(fee.amount ?? "");
  /** @param {string} amount */
  const withoutPercentSign = (amount = "") => amount.replace(PERCENT_SIGN, "");
  /** @param {string} option */
  function setFeeBasis(option) {
    const [kind, per] = option.split(".");
    fee.per = per;
    fields.set("amount", withoutPercentSign(fee.amount) + (kind === "share" ? "%" : ""));
    if (kind === "share") delete fee.on_free_tickets;
    draft.redraw();
  }
  const options = ["fixed.ticket", "fixed.order", "share.ticket", "share.order"].map((option) => [
    option,
    t(`terms.fee.${option}`),
  ]);
  return fields.row(t("terms.fee", { number: at + 1 }), [
    grid(
      fields.text("name"),
      fields.select("per", options, {
        value: `${isPercentage ? "share" : "fixed"}.${fee.per ?? "ticket"}`,
        set: setFeeBasis,
      }),
      isPercentage
        ? fields.percent("amount", {
            value: withoutPercentSign(fee.amount),
            set: (share) => (fee.amount = `${withoutPercentSign(share)}%`),
          })
        : fields.amount("amount"),
    ),
    fields.more(
      ["name", "per", "amount"],
      grid(fields.percent("tax", { hint: t("terms.fee.tax.hint") })),
      fields.channels(),
      fields.types(),
      !isPercentage && fields.check("on_free_tickets"),
      fields.check("by_post"),
    ),
  ]);
}

/** @param {Draft} draft */
export function feesForm(draft) {
  const fees = draft.rows(FEES);
  const add = addButton(draft, FEES, t("terms.fee.add"), () => ({
    name: unique(
      t("terms.fee.new"),
      fees.map(({ name }) => name),
    ),
    amount: "1",
  }));
  return [
    panel({ title: t("terms.tax"), icon: "percent", hint: t("terms.tax.hint") }, taxFields(draft)),
    panel(
      { title: t("terms.fees"), icon: "receipt", hint: t("terms.fees.hint") },
      group(
        FEES,
        fees.length
          ? [fees.map((fee, index) => feeRow(draft, fee, index)), bar(add)]
          : empty("receipt", t("terms.fees.none"), null, add),
      ),
    ),
  ];
}
