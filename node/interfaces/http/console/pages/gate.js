// The Check-in page: the form, the people inside, the paired phones, the entries so far and the conflicts of offline
// scans.

import { get, send } from "../api.js";
import { action, formDialog, notify, submit } from "../ask.js";
import { printBadges } from "../badges.js";
import { checkInForm } from "../check-in.js";
import { empty, panel, stats } from "../components.js";
import { bar, button, card, fill, h, refill } from "../dom.js";
import { repeat } from "../live.js";
import { phones } from "../pairing.js";
import { exportLinks, reportTable, table } from "../table.js";
import { number, percent, t, timeElement, word } from "../text.js";

/** @param {Page} page */
export async function open(page) {
  const { path, signal, zone } = page;
  const counts = h("div", { class: "live" });
  const entries = h("div", { class: "stack live" });
  /** @type {string[]} */
  let doors = [];
  /** @type {string[]} */
  let reserved = [];
  let nextPollAt = 0;
  /** The node counts every ticket that is inside, so a large crowd is counted less often. */
  const poll = async () => Date.now() >= nextPollAt && refresh();

  const confirmCheckOutAll = () =>
    formDialog(
      t("checkin.all"),
      h("p", {}, t("checkin.all.hint")),
      async (_, key) => {
        const { checked_out } = await send("POST", `${path}/gate/check-out`, undefined, key);
        notify(t("checkin.all.done", { people: number(checked_out) }));
        await refresh().catch(() => {});
      },
      submit(t("checkin.all"), "danger"),
    );

  async function refresh() {
    const [totals, report] = await Promise.all([get(`${path}/gate`, signal), get(`${path}/gate/entries`, signal)]);
    const { tickets, entered, inside, cards_inside, areas, conflicts } = totals;
    doors = totals.doors;
    reserved = totals.reserved_doors ?? [];
    // Wait one millisecond for each person beyond the first 2,000.
    nextPollAt = Date.now() + Math.max(0, inside - 2000);
    fill(
      counts,
      stats([
        { label: t("checkin.now"), value: number(inside + cards_inside), icon: "users" },
        { label: t("stage.entered"), value: number(entered), icon: "check" },
        { label: t("column.tickets"), value: number(tickets), icon: "ticket" },
        { label: t("gate.share"), value: tickets ? percent(Math.min(1, entered / tickets)) : "–", icon: "percent" },
      ]),
    );
    const rows = conflicts
      .slice(0, 200)
      .map((one) => [one.ticket, word("gate", one.reason), one.gate, timeElement(one.at, zone), one.earlier_gate]);
    refill(entries, [areas, cards_inside, report.rows, conflicts], () => [
      inside + cards_inside > 0 &&
        panel(
          { title: t("checkin.areas"), actions: inside > 0 && button(t("checkin.all"), confirmCheckOutAll) },
          table(
            t("checkin.areas"),
            [t("column.section"), `#${t("checkin.inside")}`],
            [
              ...areas.map((area) => [area.section == null ? t("checkin.refunded") : area.name, number(area.inside)]),
              ...(cards_inside ? [[t("checkin.cards"), number(cards_inside)]] : []),
            ],
          ),
        ),
      rows.length > 0 &&
        card(
          t("gate.conflicts", { count: conflicts.length }),
          table(
            t("page.gate"),
            [t("column.number"), t("orders.why"), t("column.gate"), t("curve.at"), t("gate.earlier")],
            rows,
          ),
        ),
      card(
        t("report.entries"),
        report.rows.length
          ? [reportTable(report, t("report.entries")), exportLinks(`${path}/gate/entries`, {})]
          : empty("scan", t("gate.none"), t("report.entries.what")),
      ),
    ]);
  }
  await repeat(signal, 10000, poll);
  const [form, paired] = await Promise.all([
    checkInForm(page, doors, reserved, () => poll().catch(() => {})),
    phones(page, doors),
  ]);
  const badges = page.may("personal:read") && bar(action(t("badges"), () => printBadges(page)));
  return [
    counts,
    h(
      "div",
      { class: "split reversed" },
      h("div", { class: "stack" }, form, badges),
      h("div", { class: "stack" }, paired, entries),
    ),
  ];
}
