// The search for customers, and a customer's page.

import { get, withQuery } from "../api.js";
import { submit } from "../ask.js";
import { badge, callout, empty, panel } from "../components.js";
import { customerActions, customerLabel } from "../customer-actions.js";
import { marketingCards } from "../customer-marketing.js";
import { bar, card, h, link, mutedText } from "../dom.js";
import { cardTable } from "../members/cards.js";
import { table } from "../table.js";
import { browserZone, decimal, nameWithDate, t, timeElement } from "../text.js";
import { filterForm } from "./catalogue.js";

/** @type {Record<string, string>} */
const TONES = { order: "good", gift: "good", awaited_payment: "warn", reservation: "warn" };

/** @param {Api["CustomerItem"]} item */
function historyRow(item) {
  const event = `#/events/${item.event_id}`;
  const orderPage = item.kind === "awaited_payment" ? `${event}/orders?q=` : `${event}/orders/`;
  return [
    link(nameWithDate(item.event, item.starts_at), item.order_id ? orderPage + item.order_id : event),
    [
      badge(t(`customer.kind.${item.kind}`), TONES[item.kind]),
      item.is_disowned && [" ", badge(t("customer.disowned"), "bad")],
      item.test_mode && [" ", badge(t("customer.test"))],
    ],
    item.tickets || "",
    item.total && decimal(item.total, item.currency ?? ""),
    timeElement(item.at, browserZone),
    item.address,
  ];
}

/**
 * @param {Page} page
 * @param {string} id
 */
async function customerPage(page, id) {
  const customer = await get(`/v1/customers/${encodeURIComponent(id)}`, page.signal);
  const { email, phone, subject, organiser, merged, history } = customer;
  page.heading({ title: customerLabel(customer), back: [t("page.customers"), "#/customers"] });
  const headings = [
    t("column.event"),
    t("column.state"),
    `#${t("column.tickets")}`,
    `#${t("total")}`,
    t("customer.at"),
    t("customer.contact"),
  ];
  return [
    !customer.is_complete && callout("warn", t("customers.incomplete")),
    panel(
      { title: t("customer.contact"), icon: "user", hint: !page.session.organiser && organiser },
      h(
        "div",
        {},
        [email, phone, subject].filter(Boolean).map((text) => h("p", {}, text)),
      ),
      merged.length > 0 && mutedText(t("customer.merged", { addresses: merged.join(", ") })),
      page.may("personal:manage") && customerActions(page, customer),
    ),
    marketingCards(page, customer),
    customer.memberships.length > 0 && card(t("members.cards"), cardTable(page, customer.memberships, true)),
    card(
      t("customer.history"),
      table(t("customer.history"), headings, history.map(historyRow)),
      customer.has_more && mutedText(t("customer.history.more")),
    ),
  ];
}

/** @param {Page} page */
export async function open(page) {
  if (page.parts[0]) return customerPage(page, page.parts[0]);
  const { q, event, order_id, organiser, tag, subscribed, page: start } = page.params;
  const filter = { organiser, tag, subscribed };
  const found = await get(withQuery("/v1/customers", { q, event, order_id, ...filter, page: start }), page.signal);
  if (order_id && found.customers.length > 0) {
    location.replace(`#/customers/${found.customers[0].customer_id}`);
    return null;
  }
  const columns = new Set(found.customers.map(({ organiser }) => organiser)).size > 1 ? 4 : 3;
  const headings = [t("column.name"), t("column.mail"), t("column.phone"), t("customer.organiser")];
  const rows = found.customers.map((customer) =>
    [
      link(customerLabel(customer), `#/customers/${customer.customer_id}`),
      customer.email,
      customer.phone,
      customer.organiser,
    ].slice(0, columns),
  );
  const label = t("customers.search");
  const isFiltered = Boolean(tag || subscribed);
  const hint = isFiltered ? t("tags.filter.none") : t(q ? "customers.none.search" : "customers.none.hint");
  page.heading({ actions: [link(t("page.tags"), withQuery("#/tags", { organiser }), "button")] });
  return [
    filterForm(
      "#/customers",
      bar(
        h("input", { type: "search", name: "q", value: q, class: "grow", placeholder: label, "aria-label": label }),
        submit(t("find"), ""),
      ),
    ),
    isFiltered &&
      bar(
        tag && badge(tag),
        subscribed && badge(t("consent.active"), "good"),
        link(t("tags.filter.clear"), "#/customers"),
      ),
    !found.is_complete && callout("warn", t("customers.incomplete")),
    card(
      found.total ? t("customers.total", { count: found.total }) : null,
      rows.length > 0
        ? table(t("page.customers"), headings.slice(0, columns), rows)
        : empty(q ? "search" : "user", t("customers.none"), hint),
      found.has_more && mutedText(t("customers.more")),
      found.next_page && bar(link(t("next"), withQuery("#/customers", { ...filter, page: found.next_page }), "button")),
    ),
  ];
}
