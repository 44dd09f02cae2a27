// Shows an order's goods at the counter, and records that they are handed over or brought back.

import { get, send } from "../api.js";
import { action, notify, problemBox } from "../ask.js";
import { badge, callout } from "../components.js";
import { bar, fill, h, link } from "../dom.js";
import { t, timeElement } from "../text.js";
import { line } from "../tickets.js";

/** @typedef {{event_id: number, zone: string, may: Page["may"]}} Stall */

/**
 * Keeps itself up to date after each change.
 * @param {Stall} stall
 * @param {Api["Collection"]} first
 * @param {() => unknown} [onchange]
 */
export function collection({ event_id, zone, may }, first, onchange) {
  const path = /** @type {const} */ (`/v1/events/${event_id}/orders/${first.order_id}`);
  const element = h("div", { class: "inset stack", "data-collection": first.code });
  async function refresh() {
    show(await get(`${path}/collection`));
    onchange?.();
  }
  /**
   * @param {number[]} places
   * @param {string} key
   */
  async function handOver(places, key) {
    try {
      await send("POST", `${path}/collection`, { places }, key);
    } catch (error) {
      if (!(error instanceof Error && "reason" in error && error.reason === "TICKET_USED")) throw error;
      await refresh();
      throw new Error(t("goods.already"), { cause: error });
    }
    notify(t("goods.handed_over"));
    await refresh();
  }
  /** @param {Api["Collection"]} order */
  function show({ order_id, number, code, items, withdrawn_at }) {
    const canChange = may("counter:sell");
    const waiting = items.filter((item) => !item.collected_at && !withdrawn_at).map(({ place }) => place);
    /** @param {Api["CollectionItem"]} item */
    const state = ({ place, collected_at }) =>
      collected_at
        ? bar(
            badge(t("goods.collected"), "good"),
            timeElement(collected_at, zone),
            canChange &&
              action(
                t("goods.take_back"),
                (key) => send("DELETE", `${path}/tickets/${place}/collection`, undefined, key).then(refresh),
                "ghost small",
              ),
          )
        : bar(
            badge(t("goods.at_counter")),
            canChange &&
              waiting.length > 1 &&
              action(t("goods.hand_over.one"), (key) => handOver([place], key), "small"),
          );
    fill(
      element,
      line(link(t("order.title", { number: String(number) }), `#/events/${event_id}/orders/${order_id}`), code),
      withdrawn_at && items.length > 0 && callout("warn", t("goods.withdrawn")),
      !items.length && callout("bad", t("goods.refunded")),
      items.map((item) => line(item.name, state(item))),
      // The places are named, so that nothing that a colleague has just handed over goes out twice.
      canChange && waiting.length > 0 && bar(action(t("goods.hand_over"), (key) => handOver(waiting, key), "primary")),
    );
  }
  show(first);
  return element;
}

/**
 * Loads the goods of one of the page's orders.
 * @param {Page} page
 * @param {string} orderId
 */
export function orderCollection(page, orderId) {
  const element = h("div");
  const stall = { event_id: page.event.event_id, zone: page.zone, may: page.may };
  function load() {
    get(`${page.path}/orders/${orderId}/collection`, page.signal).then(
      (order) => fill(element, collection(stall, order)),
      (error) => fill(element, problemBox(error, load)),
    );
  }
  load();
  return element;
}
