// The refunds that buyers have yet to collect, over all events.

import { get } from "../api.js";
import { action } from "../ask.js";
import { badge, empty, panel } from "../components.js";
import { fill, h, link, mutedText } from "../dom.js";
import { table } from "../table.js";
import { money, t } from "../text.js";
import { line } from "../tickets.js";
import { eventName, incomplete } from "./takings.js";
import { payOut } from "./widgets.js";

const ROWS_SHOWN = 20;

/** @param {string} text */
const searchKey = (text) => text.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();

/**
 * @param {Page} page
 * @param {Api["EventRefundsOwed"]} owed
 * @param {string[]} words
 */
function eventRefunds(page, owed, words) {
  const { event, count, total, refunds } = owed;
  const found = refunds.filter(({ number, name }) =>
    words.every((word) => searchKey(`#${number} ${name}`).includes(word)),
  );
  const rows = found.slice(0, ROWS_SHOWN).map(({ order_id, number, name, method, amount }) => {
    const order = /** @type {const} */ (`events/${event.event_id}/orders/${order_id}`);
    return [
      link(`#${number}`, `#/${order}`),
      name,
      t(`till.method.${method}`),
      money(amount, owed),
      page.may("counter:sell") && action(t("till.payout"), () => payOut(page, `/v1/${order}`, owed, event.test_mode)),
    ];
  });
  return h(
    "div",
    {},
    line(
      [h("strong", {}, eventName(event)), " ", event.test_mode && badge(t("event.test"), "warn")],
      t("till.owed.total", { count, amount: money(total, owed) }),
    ),
    rows.length
      ? table(
          eventName(event),
          [t("till.order"), t("column.name"), t("till.method"), `#${t("debts.amount")}`, ""],
          rows,
        )
      : mutedText(t("till.owed.noMatch")),
    (found.length > rows.length || count > refunds.length) && mutedText(t("till.owed.more")),
  );
}

/** @param {Page} page */
export async function owedPanel(page) {
  const { events, unavailable } = await get("/v1/refunds-owed", page.signal);
  if (events.length === 0) {
    return panel({ title: t("till.owed") }, incomplete(unavailable) || empty("check", t("till.owed.none")));
  }
  const list = h("div", { class: "stack" });
  const search = h("input", {
    type: "search",
    placeholder: t("till.owed.search"),
    "aria-label": t("till.owed.search"),
  });
  const show = () =>
    fill(
      list,
      events.map((owed) => eventRefunds(page, owed, searchKey(search.value).split(/\s+/))),
    );
  search.addEventListener("input", show);
  return panel({ title: t("till.owed"), hint: t("till.owed.hint") }, incomplete(unavailable), search, show());
}
