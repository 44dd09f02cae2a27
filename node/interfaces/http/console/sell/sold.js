// What the clerk sees after a sale: the change, the tickets and the ways to print them.

import { action } from "../ask.js";
import { rehearse } from "../create.js";
import { button, card, h, link } from "../dom.js";
import { orderCollection } from "../goods/collection.js";
import { printButtons, printReceipt, printTickets } from "../order/print.js";
import { money, t } from "../text.js";
import { line, tickets } from "../tickets.js";
import { onKeys, typeAhead } from "./keys.js";

/** @param {Page} page */
export function nextCustomer(page) {
  history.replaceState(null, "", `${page.href}/sell`);
  typeAhead();
  page.reload();
}

/**
 * @param {Page} page
 * @param {Api["Tariff"]} tariff
 * @param {Api["PrintedOrder"]} order
 * @param {Api["CounterOrderInput"]} paid
 */
export function sold(page, tariff, order, { total, tendered }) {
  const { order_id, price } = order;
  const next = button(t("sell.next"), () => nextCustomer(page), "primary");
  next.dataset.focus = "";
  // An Enter that is still held down must not hide the change.
  next.addEventListener("keydown", (event) => event.repeat && event.key === "Enter" && event.preventDefault());
  const code = order.tickets[0]?.code ?? "";
  const element = card(
    t("sell.sold", { number: String(order.number) }) + (price ? ` · ${money(price.total, price)}` : ""),
    price &&
      tendered != null &&
      h(
        "div",
        { class: "inset unprinted", role: "status" },
        line(t("sell.tendered"), money(tendered, price)),
        line(t("sell.change"), money(tendered - (total ?? 0), price), "sell-change"),
      ),
    h(
      "div",
      { class: "bar unprinted" },
      next,
      printButtons(page, order_id, { hasTickets: order.tickets.length > 0 }),
      link(t("sell.order"), `${page.href}/orders/${order_id}`, "button"),
      tariff.extras.map(({ event_id, name }) => link(name, `#/events/${event_id}/sell`, "button ghost")),
      page.event.test_mode &&
        order.tickets.length > 0 &&
        page.may("staff") && [
          button(t("sell.scan"), () => {
            sessionStorage.setItem("onsale-code", code);
            location.hash = `${page.href}/gate`;
          }),
          page.may("events:manage") && [rehearse(page), link(t("sell.own"), "#/new", "button")],
        ],
    ),
    h("p", { class: "quiet sell-keys unprinted" }, t("sell.keys.sold")),
    tariff.goods && page.may("staff") ? orderCollection(page, order_id) : tickets(page, tariff, order),
  );
  // The shortcuts click buttons that are never shown, because an `action` button reports a failure and offers a retry.
  const [ticketsButton, receiptButton] = [() => printTickets(page, order_id), () => printReceipt(page, order_id)].map(
    (print) => action(t("print"), print),
  );
  onKeys(element, page.signal, { p: () => ticketsButton.click(), r: () => receiptButton.click() });
  return element;
}
