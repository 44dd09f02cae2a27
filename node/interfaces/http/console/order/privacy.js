// Export and erasure of a buyer's personal data.

import { send } from "../api.js";
import { action, formDialog, submit } from "../ask.js";
import { callout, saveFile } from "../components.js";
import { bar, h, link, mutedText } from "../dom.js";
import { t } from "../text.js";

/** @param {{event_id: number, order_id?: string | null}} item */
const orderPage = ({ event_id, order_id }) => `#/events/${event_id}/orders/${order_id}`;

/**
 * Returns a notice of the orders that have this name but no email address. They may be another person's, so an erasure
 * does not cover them.
 * @param {string} name
 * @param {{event_id: number, order_id?: string | null}[]} covered What is being erased.
 */
export async function namesakes(name, covered) {
  if (!name) return null;
  const { entries } = await send("POST", "/v1/subjects/search", { name });
  const erased = new Set(covered.map(orderPage));
  const orders = new Map(
    entries
      .filter((entry) => entry.order_id && !entry.place && !entry.texts.mail && !erased.has(orderPage(entry)))
      .map((entry) => [orderPage(entry), entry.order_id]),
  );
  if (orders.size === 0) return null;
  const links = [...orders].map(([href, id]) => h("li", {}, link(id, href)));
  return callout("warn", t("buyer.erase.namesakes", { name }), h("ul", {}, links));
}

/**
 * Returns the buttons for export and erasure. With an email address they cover all of the organiser's events, and
 * otherwise the order's purchase.
 * @param {OrderView} view
 * @param {string} name
 * @param {string} mail
 */
export function privacyButtons({ page, order }, name, mail) {
  const subject = mail ? { email: mail } : { order: { event_id: page.event.event_id, order_id: order.order_id } };
  async function download() {
    const found = await send("POST", "/v1/subjects/export", subject);
    saveFile("personal-data.json", new Blob([JSON.stringify(found, null, 2)], { type: "application/json" }));
  }
  async function erase() {
    const { entries } = await send("POST", "/v1/subjects/search", subject);
    const hint = mail
      ? t("buyer.erase.hint", { email: mail, entries: entries.length })
      : t("buyer.erase.purchase", { entries: entries.length });
    formDialog(
      t("buyer.erase"),
      [mutedText(hint), await namesakes(name, entries), mutedText(t("invoices.kept"))],
      (_, key) => send("POST", "/v1/subjects/erase", subject, key).then(page.reload),
      submit(t("buyer.erase"), "danger"),
    );
  }
  return h(
    "details",
    {},
    h("summary", {}, t("buyer.privacy")),
    bar(action(t("buyer.export"), download), action(t("buyer.erase"), erase)),
  );
}
