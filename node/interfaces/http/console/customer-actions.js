// What a manager can do with a customer: merge, separate, correct the email address, export and erase.

import { get, send, withQuery } from "./api.js";
import { action, dialog, form, formDialog, notify, submit } from "./ask.js";
import { callout, saveFile } from "./components.js";
import { bar, button, check, fill, h, input, mutedText } from "./dom.js";
import { namesakes } from "./order/privacy.js";
import { table } from "./table.js";
import { t } from "./text.js";

/** @param {Api["CustomerSummary"]} customer */
const addressOf = ({ email, phone, subject }) => email || phone || subject;

/** @param {Api["CustomerSummary"]} customer */
export const customerLabel = (customer) => customer.name || addressOf(customer);

/**
 * Opens a search for the duplicate, which starts with the customer's name.
 * @param {Api["CustomerSummary"]} customer
 * @param {(duplicate: Api["CustomerSummary"]) => void} choose
 */
function findDuplicate({ customer_id, organiser, name }, choose) {
  dialog(t("customer.merge"), (close) => {
    const results = h("div", { "aria-live": "polite" });
    /** @param {Api["CustomerSummary"]} other */
    const row = (other) => [
      other.name,
      addressOf(other),
      button(t("customer.merge.choose"), () => {
        close();
        choose(other);
      }),
    ];
    const search = form(
      input(t("customers.search"), "q", { type: "search", value: name, required: true }),
      [submit(t("find")), button(t("cancel"), close)],
      async ({ q }) => {
        const { customers, has_more } = await get(withQuery("/v1/customers", { q, organiser }));
        const others = customers.filter((other) => other.customer_id !== customer_id && other.organiser === organiser);
        fill(
          results,
          others.length > 0
            ? table(t("page.customers"), [t("column.name"), t("customer.contact"), ""], others.map(row))
            : mutedText(t("customer.merge.none")),
          has_more && mutedText(t("customers.more")),
        );
      },
    );
    if (name) queueMicrotask(() => search.requestSubmit());
    return h("div", { class: "stack" }, search, results);
  });
}

/**
 * @param {Page} page
 * @param {Api["CustomerDetails"]} customer
 */
export function customerActions(page, customer) {
  const path = /** @type {const} */ (`/v1/customers/${customer.customer_id}`);
  const done = () => {
    notify(t("saved"));
    return page.reload();
  };
  /** @param {Api["CustomerSummary"]} duplicate */
  const merge = (duplicate) =>
    formDialog(
      t("customer.merge"),
      [
        h("p", {}, t("customer.merge.hint", { kept: addressOf(customer), duplicate: addressOf(duplicate) })),
        customer.email && callout("warn", t("customer.merge.access", { email: customer.email })),
      ],
      (_, key) => send("POST", `${path}/merge`, { duplicate_id: duplicate.customer_id }, key).then(done),
      submit(t("customer.merge.confirm")),
    );
  const separate = () =>
    formDialog(t("customer.separate"), mutedText(t("customer.separate.hint")), (_, key) =>
      send("POST", `${path}/separate`, undefined, key).then(done),
    );
  const correct = () =>
    formDialog(
      t("customer.correct"),
      [
        input(
          t("column.mail"),
          "email",
          { value: customer.email, required: true, inputmode: "email", autocapitalize: "off" },
          t("customer.correct.hint"),
        ),
        check(t("customer.correct.keep"), "keep_codes", false),
      ],
      async ({ email, keep_codes }, key) => {
        const { customer_id, unchanged } = await send(
          "POST",
          `${path}/correct-email`,
          { email, keep_codes: Boolean(keep_codes) },
          key,
        );
        notify(unchanged > 0 ? t("customer.correct.unchanged", { count: unchanged }) : t("saved"));
        if (customer_id === customer.customer_id) await page.reload();
        else location.replace(`#/customers/${customer_id}`);
      },
      submit(t("save")),
    );
  async function download() {
    const found = await send("POST", `${path}/export`);
    saveFile("personal-data.json", new Blob([JSON.stringify(found, null, 2)], { type: "application/json" }));
  }
  const erase = async () =>
    formDialog(
      t("buyer.erase"),
      [
        mutedText(t("customer.erase.hint", { addresses: [addressOf(customer), ...customer.merged].join(", ") })),
        await namesakes(customer.name, customer.history),
        mutedText(t("invoices.kept")),
      ],
      async (_, key) => {
        await send("POST", `${path}/erase`, undefined, key);
        notify(t("done"));
        location.replace("#/customers");
      },
      submit(t("buyer.erase"), "danger"),
    );
  return bar(
    customer.history.length > 0 && button(t("customer.correct"), correct),
    button(t("customer.merge"), () => findDuplicate(customer, merge)),
    customer.merged.length > 0 && button(t("customer.separate"), separate),
    action(t("buyer.export"), download),
    action(t("buyer.erase"), erase),
  );
}
