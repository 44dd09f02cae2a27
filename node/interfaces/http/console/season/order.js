// The part of an order's page that lists the dates of a season ticket, and offers its renewal.

import { withQuery } from "../api.js";
import { badge, callout, panel } from "../components.js";
import { link } from "../dom.js";
import { table } from "../table.js";
import { money, number, t, time, timeElement } from "../text.js";

/** @param {OrderView} view */
export function seasonPanel({ page, order, tariff, season }) {
  if (!season) return null;
  const { parts, renewal } = season;
  const source = { from: page.event.event_id, order: order.order_id };
  const amount = (/** @type {number} */ minor) => (tariff.currency ? money(minor, tariff) : "");
  const state = renewal?.is_renewed ? "renewed" : renewal?.places.length ? "renewable" : "unavailable";
  return panel(
    {
      title: t("season.price.season"),
      icon: "users",
      hint: t("season.order.hint"),
      actions:
        renewal &&
        state === "renewable" &&
        link(t("season.renew"), withQuery(`#/events/${renewal.event_id}/season-sale`, source), "button primary"),
    },
    renewal &&
      callout("info", t(`season.order.${state}`, { name: renewal.season, time: time(renewal.until, page.zone) })),
    table(
      t("season.dates"),
      [t("event.name"), t("event.start"), `#${t("column.tickets")}`, `#${t("total")}`],
      parts.map(({ event_id, name, starts_at, tickets, total }) => [
        link(name, `#/events/${event_id}/orders/${order.order_id}`),
        timeElement(starts_at, page.zone),
        tickets ? number(tickets) : badge(t("season.order.returned")),
        amount(total),
      ]),
      [t("total"), "", "", amount(parts.reduce((sum, { total }) => sum + total, 0))],
    ),
  );
}
