// The groups of an event's group offer, each with its size, orders, deadline and outcome.

import { get } from "../api.js";
import { badge, empty, panel } from "../components.js";
import { bar, link, mutedText } from "../dom.js";
import { exportLinks, records, table } from "../table.js";
import { t, time } from "../text.js";

/** @type {Record<string, string>} */
const TONES = { waiting: "warn", complete: "good" };
const GROUPS_SHOWN = 500;

/** @param {Page} page */
export async function groupsPanel(page) {
  const path = /** @type {const} */ (`${page.path}/buying-groups`);
  const report = await get(path, page.signal);
  /** @type {Map<string, Record<string, any>[]>} The report has a row for each order. */
  const groups = new Map();
  for (const order of records(report)) {
    const key = `${order.partner} ${order.group || order.order_id}`;
    groups.set(key, [...(groups.get(key) ?? []), order]);
  }
  const shown = [...groups.values()].slice(0, GROUPS_SHOWN);
  const rows = shown.map((orders) => {
    const [{ group, outcome, buyers, buyers_needed, deadline }] = orders;
    return [
      group || t("group_offer.alone"),
      badge(t(`group_offer.outcome.${outcome}`), TONES[outcome]),
      t("group_offer.size", { count: buyers, needed: buyers_needed }),
      time(deadline, report.about.zone),
      bar(
        orders.map(({ number, state, order_id }) =>
          link(t(`group_offer.order.${state}`, { number }), `${page.href}/orders/${order_id}`),
        ),
      ),
    ];
  });
  const columns = ["group_offer.group", "column.state", "group_offer.buyers", "group_offer.deadline", "column.orders"];
  return panel(
    {
      title: t("terms.tab.groups"),
      icon: "users",
      hint: t("group_offer.hint"),
      actions: page.may("events:manage") && link(t("group_offer.set_up"), `${page.href}/prices?tab=groups`, "button"),
    },
    rows.length
      ? [
          table(
            t("terms.tab.groups"),
            columns.map((key) => t(key)),
            rows,
          ),
          shown.flat().length < (report.rows_in_all ?? 0) && mutedText(t("group_offer.more")),
          exportLinks(path, {}),
        ]
      : empty("users", t("group_offer.empty")),
  );
}
