// The buyer of an order: correcting the contact details, and resending the tickets.

import { get, send, withQuery } from "../api.js";
import { action, formDialog, notify, rethrowPartial, submit } from "../ask.js";
import { callout, panel } from "../components.js";
import { bar, check, field, h, input, link, mutedText, select } from "../dom.js";
import { icon } from "../icons.js";
import { languageName, languagesOf } from "../setup/languages.js";
import { nameWithDate, t } from "../text.js";
import { privacyButtons } from "./privacy.js";

/**
 * Skips a date of a season ticket that was cancelled or that the clerk cannot see.
 * @param {{reason: string}} error
 */
const ignoreIfGone = (error) =>
  ["ORDER_CANCELLED", "UNKNOWN_ORDER", "UNKNOWN_EVENT"].includes(error.reason) ? null : Promise.reject(error);

/**
 * Returns the customer's other orders that have this address, as far as the clerk may see them.
 * @param {Page} page
 * @param {number} eventId
 * @param {string} orderId
 * @param {string | null | undefined} address
 */
async function otherOrders(page, eventId, orderId, address) {
  if (!address || !page.may("personal:read") || !page.may("staff")) return [];
  const { customers } = await get(withQuery("/v1/customers", { event: eventId, order_id: orderId }));
  if (customers.length === 0) return [];
  const { history } = await get(`/v1/customers/${customers[0].customer_id}`);
  return history.filter(
    (item) =>
      ["order", "awaited_payment"].includes(item.kind) &&
      item.order_id !== orderId &&
      !item.is_disowned &&
      item.address.toLowerCase() === address.toLowerCase(),
  );
}

/**
 * @param {Page} page
 * @param {number} eventId
 * @param {string} orderId
 */
export async function openContactDialog(page, eventId, orderId) {
  /** @param {number} id */
  const contactPath = (id) => /** @type {const} */ (`/v1/events/${id}/orders/${orderId}/contact`);
  const { details, is_sending, season_event_ids: linkedEventIds } = await get(contactPath(eventId));
  // A season ticket has an order in each of its events. The first event lists them all; the others list only the first.
  const seasonEventIds =
    linkedEventIds.length === 1
      ? ((await get(contactPath(linkedEventIds[0])).catch(ignoreIfGone))?.season_event_ids ?? [])
      : linkedEventIds;
  const remaining = await otherOrders(page, eventId, orderId, details.email);
  const { available } = await languagesOf();
  const languages = {
    [details.language ?? ""]: languageName(details.language ?? "", details.language ?? ""),
    "": t("buyer.language.default"),
    en: "English",
    zh: "中文",
    ...Object.fromEntries(available.map(({ tag, name }) => [tag, name])),
  };
  /** @param {"postal_address" | "billing_address"} name */
  const address = (name) =>
    field(t(`field.${name}`), h("textarea", { name, rows: 3, class: "prose" }, details[name]), t(`buyer.${name}.hint`));
  formDialog(
    t("buyer.edit"),
    [
      input(t("column.name"), "name", { value: details.name, maxlength: 200 }),
      input(
        t("column.mail"),
        "email",
        { value: details.email, inputmode: "email", autocapitalize: "off", autofocus: true },
        details.email ? t("buyer.email.hint") : "",
      ),
      details.email && check(t("buyer.keep_codes"), "keep_codes", false),
      // A mistyped address may be a stranger's, so its other orders move only on request.
      remaining.length > 0 &&
        callout(
          "warn",
          h("p", {}, t("buyer.others")),
          h(
            "ul",
            {},
            remaining.map((item) => h("li", {}, nameWithDate(item.event, item.starts_at))),
          ),
          check(t("buyer.others.move"), "move_others", false),
        ),
      h(
        "div",
        { class: "pair" },
        input(t("buyer.phone"), "phone", { value: details.phone, type: "tel" }),
        field(t("language"), select({ name: "language" }, Object.entries(languages), details.language)),
      ),
      h(
        "details",
        { open: Boolean(details.postal_address || details.billing_address) },
        h("summary", {}, t("buyer.addresses")),
        h(
          "div",
          { class: "stack" },
          address("postal_address"),
          address("billing_address"),
          input(t("buyer.vat"), "vat_number", { value: details.vat_number }),
        ),
      ),
      is_sending ? mutedText(t("buyer.edit.hint")) : callout("warn", t("buyer.no_email")),
      seasonEventIds.length > 0 && mutedText(t("buyer.season")),
    ],
    async (
      { name, email, phone, language, postal_address, billing_address, vat_number, keep_codes, move_others },
      key,
    ) => {
      const isMoved = email.trim().toLowerCase() !== details.email?.toLowerCase();
      const moved = move_others && isMoved ? remaining : [];
      for (const [index, { event_id, order_id }] of moved.entries()) {
        // Two of the orders can be in one event, so each request gets its own key.
        await send("PATCH", `/v1/events/${event_id}/orders/${order_id}/contact`, {
          email,
          keep_codes: Boolean(keep_codes),
        })
          .catch(ignoreIfGone)
          .catch(index > 0 ? rethrowPartial : null);
      }
      // The page's event is saved last, so after an interruption the page shows the old details and the clerk tries
      // again. Repeating a correction sends no message twice.
      const others = seasonEventIds.filter((id) => id !== eventId);
      for (const [index, id] of [...others, eventId].entries()) {
        const saved = send(
          "PATCH",
          contactPath(id),
          {
            name,
            email,
            phone,
            language,
            postal_address,
            billing_address,
            vat_number,
            keep_codes: Boolean(keep_codes),
          },
          key,
        );
        await (index < others.length ? saved.catch(ignoreIfGone) : saved).catch(
          index + moved.length > 0 ? rethrowPartial : null,
        );
      }
      notify(t("saved"));
      page.reload();
    },
    submit(t("save")),
  );
}

/**
 * @param {OrderView} view
 * @param {Record<string, any>} row The order's row in the list of orders.
 */
export async function buyer(view, { name, mail }) {
  const { page, path, order } = view;
  const ofOrder = { event: page.event.event_id, order_id: order.order_id };
  // A name alone makes no customer, but a phone number does.
  const hasHistory =
    page.may("personal:read") &&
    page.may("staff") &&
    (mail || (await get(withQuery("/v1/customers", ofOrder), page.signal)).customers.length > 0);
  /** @param {string} key */
  async function resend(key) {
    await send("POST", `${path}/resend`, undefined, key);
    notify(t("buyer.resent"));
    page.reload();
  }
  return panel(
    { title: t("buyer.title"), icon: "user" },
    h("div", {}, name && h("p", {}, h("b", {}, name)), mail ? h("p", {}, mail) : mutedText(t("buyer.none"))),
    hasHistory && link(t("customer.open"), withQuery("#/customers", ofOrder)),
    page.may("orders:manage") &&
      order.tickets.length > 0 &&
      bar(
        action([icon("edit"), t("buyer.edit")], () => openContactDialog(page, page.event.event_id, order.order_id)),
        action([icon("mail"), t("buyer.resend")], resend),
      ),
    page.may("personal:manage") && (name || mail || hasHistory) && privacyButtons(view, name, mail),
  );
}
