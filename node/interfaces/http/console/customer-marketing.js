// A customer's tags, and the record of their consent to marketing.

import { get, send, withQuery } from "./api.js";
import { action, formDialog, notify, submit } from "./ask.js";
import { badge } from "./components.js";
import { bar, button, card, fill, h, input, link, mutedText } from "./dom.js";
import { table } from "./table.js";
import { browserZone, t, timeElement } from "./text.js";

/** @param {Api["ConsentRecord"]} consent */
function consentRecord(consent) {
  const { email, wording, language, shop, event_id, order_id, withdrawn_at, suppressed_at } = consent;
  /** @type {[string, Child][]} */
  const facts = [
    [t("consent.requested"), timeElement(consent.requested_at, browserZone)],
    [t("consent.confirmed"), timeElement(consent.confirmed_at, browserZone)],
  ];
  if (suppressed_at) facts.push([t("consent.refused"), timeElement(suppressed_at, browserZone)]);
  if (withdrawn_at) {
    facts.push([
      t(consent.withdrawn_by_staff ? "consent.by_staff" : "consent.by_customer"),
      timeElement(withdrawn_at, browserZone),
    ]);
  }
  const active = suppressed_at ? badge(t("consent.suppressed"), "warn") : badge(t("consent.active"), "good");
  return h(
    "div",
    { class: "stack" },
    h("p", {}, withdrawn_at ? badge(t("consent.withdrawn")) : active, " ", email),
    h("p", {}, h("q", { lang: language }, wording)),
    table(t("consent.title"), [t("column.state"), t("customer.at")], facts),
    mutedText(
      t("consent.source", { shop, language }),
      " ",
      link(t("consent.order"), `#/events/${event_id}/orders/${order_id}`),
    ),
  );
}

/**
 * @param {Page} page
 * @param {Api["CustomerDetails"]} customer
 */
export function marketingCards(page, { customer_id, organiser, marketing, history }) {
  if (!marketing) return null;
  const { tags, consents } = marketing;
  const path = /** @type {const} */ (`/v1/customers/${customer_id}`);
  const mayManage = page.may("personal:manage");
  function addTag() {
    const known = h("datalist", { id: "known-tags" });
    // The field works without suggestions.
    get(withQuery("/v1/customer-tags", { organiser })).then(
      (list) =>
        fill(
          known,
          list.tags.map(({ name }) => h("option", { value: name })),
        ),
      () => {},
    );
    formDialog(
      t("tags.add"),
      [
        input(t("tags.tag"), "name", { required: true, list: known.id, autocomplete: "off" }, t("tags.add.hint")),
        known,
      ],
      ({ name }, key) => send("POST", `${path}/tags`, { add: [name] }, key).then(page.reload),
      submit(t("add")),
    );
  }
  const withdraw = () =>
    formDialog(t("consent.withdraw"), mutedText(t("consent.withdraw.hint")), async (_, key) => {
      await send("POST", `${path}/unsubscribe`, undefined, key);
      notify(t("saved"));
      // Without a history, only the consent kept the customer.
      if (history.length > 0) await page.reload();
      else location.replace("#/customers");
    });
  const rows = tags.map(({ name, by_staff, by_rule }) => [
    link(name, withQuery("#/customers", { organiser, tag: name })),
    [by_staff && badge(t("tags.by_staff")), " ", by_rule && badge(t("tags.by_rule"))],
    by_staff &&
      mayManage &&
      action(t("remove"), (key) => send("POST", `${path}/tags`, { remove: [name] }, key).then(page.reload), "small"),
  ]);
  return [
    card(
      t("tags.title"),
      rows.length > 0 ? table(t("tags.title"), [t("tags.tag"), t("tags.set_by"), ""], rows) : mutedText(t("tags.none")),
      mayManage && bar(button(t("tags.add"), addTag)),
    ),
    card(
      t("consent.title"),
      consents.length > 0 ? consents.map(consentRecord) : mutedText(t("consent.none")),
      mayManage && consents.some(({ withdrawn_at }) => !withdrawn_at) && bar(button(t("consent.withdraw"), withdraw)),
    ),
  ];
}
