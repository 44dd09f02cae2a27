// The parties on an event's waiting list, and their reservations.

import { get } from "./api.js";
import { badge } from "./components.js";
import { bar, card, link, mutedText } from "./dom.js";
import { table } from "./table.js";
import { duration, number, t, time, timeElement } from "./text.js";

/** @param {Page} page */
export async function waitlistCard({ path, zone, signal, may, event }) {
  const list = await get(`${path}/waiting-list`, signal);
  const { reserve_for_s, party_count, ticket_count, parties } = list;
  const rule = reserve_for_s ? t("waitlist.reserves", { time: duration(reserve_for_s) }) : t("waitlist.notifies");
  const change =
    may("events:manage") && link(t("waitlist.change"), `#/events/${event.event_id}/prices?tab=refunds`, "button");
  const rows = parties.map((party) => [
    party.contact,
    number(party.tickets),
    party.wants || t("waitlist.any"),
    timeElement(party.joined_at, zone),
    party.reserved_until
      ? badge(t("waitlist.reserved", { time: time(party.reserved_until, zone) }), "good")
      : badge(t(party.is_notified_only ? "waitlist.notified" : "waitlist.waiting")),
  ]);
  const headings = [
    t("waitlist.contact"),
    `#${t("waitlist.tickets")}`,
    t("waitlist.wants"),
    t("waitlist.joined"),
    t("waitlist.status"),
  ];
  return card(
    t("waitlist.title"),
    mutedText(
      party_count
        ? t("waitlist.count", { parties: number(party_count), tickets: number(ticket_count) })
        : t("waitlist.none"),
    ),
    rows.length > 0 && table(t("waitlist.title"), headings, rows),
    rows.length < party_count && mutedText(t("waitlist.first", { shown: number(rows.length) })),
    bar(change, mutedText(rule)),
  );
}
