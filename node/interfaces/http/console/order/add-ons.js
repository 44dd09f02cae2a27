// The add-ons of an order: those that were bought later, and the way to the counter for more.

import { get } from "../api.js";
import { panel } from "../components.js";
import { bar, h, link, mutedText } from "../dom.js";
import { seatName, t } from "../text.js";

/** @param {OrderView} view */
export const orderProducts = ({ page, path }) => get(`${path}/products`, page.signal);

/** @param {OrderView} view */
export async function addOnsPanel(view) {
  const { page, order } = view;
  const bought = order.tickets.length ? await orderProducts(view) : null;
  const canSell = Boolean(bought?.add_ons_allowed.length) && page.may("counter:sell");
  const linked = bought?.linked_orders ?? [];
  if (!canSell && !linked.length) return null;
  return panel(
    { title: t("sell.add_ons"), icon: "plus" },
    linked.map(({ order_id, number, places }) =>
      h(
        "p",
        {},
        link(t("order.title", { number: String(number) }), `${page.href}/orders/${order_id}`),
        " · ",
        places.map(seatName).join(t("sell.comma")),
      ),
    ),
    linked.length > 0 && mutedText(t("sell.add_ons.linked")),
    canSell && bar(link(t("sell.add_ons.sell"), `${page.href}/sell?order=${order.order_id}`, "button")),
  );
}
