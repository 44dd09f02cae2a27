// Home: what needs attention, then the sales under way and those to come.

import { get } from "../api.js";
import { starts } from "../create.js";
import { card, h, link, quiet, refill } from "../dom.js";
import { repeat } from "../live.js";
import { dated, t } from "../text.js";
import { eventTable } from "./catalogue.js";

/** @type {Record<string, string>} The page on which each kind of matter is dealt with. */
const DEALT_WITH = { unmatched_money: "/reports?report=settlement", refunds_owed: "/reports?report=settlement", unpaid_debts: "/reports?report=settlement",
  unusual_orders: "/orders", post_set_aside: "/orders", room_shut: "/queue" };

/** @param {Api["Attention"]} attention @param {Api["NodeView"][]} nodes */
function matters({ matters, matters_in_all, events_elsewhere }, nodes) {
  const lost = nodes.filter((node) => node.lost_folder || !node.knows_log_level);
  const items = [
    ...lost.map((node) => link(t("matter.node", { node: String(node.node_id) }), "#/cluster")),
    ...matters.map(({ what, count, event_id, name, starts_at }) =>
      link(`${dated(name, starts_at)}: ${t(`matter.${what}`, { count })}`, `#/events/${event_id}${DEALT_WITH[what] ?? ""}`)),
  ];
  return card(t("home.attention"),
    items.length ? h("ul", { class: "matters" }, items.map((item) => h("li", {}, item))) : quiet(t("home.calm")),
    matters_in_all > matters.length && quiet(t("first.of", { shown: matters.length, all: matters_in_all })),
    events_elsewhere > 0 && quiet(t("elsewhere", { count: events_elsewhere })));
}

/** @param {Page} page */
export async function open({ signal, may, session }) {
  const [attention, sales] = [h("div", { class: "live" }), h("div", { class: "stack live" })];
  let isEmpty = false;
  await repeat(signal, 4000, async () => {
    /** @type {Api["CataloguePage"][]} */
    const [all, hot, upcoming] = await Promise.all(["start", "hot", "upcoming"].map((order) => get(`/v1/catalogue?order=${order}&page_size=8`, signal)));
    /** @type {Parameters<typeof matters>} */
    const found = [await get("/v1/attention", signal), may("nodes:read") ? (await get("/v1/nodes", signal)).nodes : []];
    isEmpty = all.total === 0;
    refill(attention, [found, isEmpty], () => !isEmpty && matters(...found));
    /** @param {string} order @param {Api["CataloguePage"]} page */
    const list = (order, { events, total }) => total > 0 &&
      card(t(`order.${order}`), eventTable(events, t(`order.${order}`)), total > events.length && link(t("home.all", { count: total }), `#/events?order=${order}`));
    refill(sales, [hot, upcoming], () => [list("hot", hot), list("upcoming", upcoming)]);
  });
  if (!may("events:manage")) return [attention, sales, isEmpty && quiet(t("home.none"))];
  return [attention, sales, card(t(isEmpty ? "home.start" : "home.new"), starts(session, isEmpty))];
}
