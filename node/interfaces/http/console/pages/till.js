// The till: the user's cash session with the refunds to collect, the takings of a period, and all sessions.

import { addDays, today } from "../accounting/days.js";
import { get, withQuery } from "../api.js";
import { action, problemBox, submit } from "../ask.js";
import { badge, callout, empty, panel, tabs } from "../components.js";
import { bar, button, card, h, input, link, mutedText } from "../dom.js";
import { printSheet } from "../order/print.js";
import { table } from "../table.js";
import { browserZone, money, t, time } from "../text.js";
import { line } from "../tickets.js";
import { closeTill, differenceBadge, moveCash, openTill } from "../till/dialogs.js";
import { owedPanel } from "../till/owed.js";
import { incomplete, takingsLines, takingsPanels } from "../till/takings.js";
import { joinButton } from "../till/widgets.js";
import { filterForm } from "./catalogue.js";

/** @param {Api["CashRecord"]} record */
const signed = ({ at, clerk }) => `${time(at, browserZone, "start")} · ${clerk}`;

/** @param {Api["TillSession"]} session */
const practiceBadge = ({ test_mode }) => test_mode && [" ", badge(t("event.test"), "warn")];

/**
 * Adds up the cash in the drawer.
 * @param {Api["TillReport"]} report
 */
function drawer({ session, cash_taken, cash_paid_out, expected, unavailable }) {
  const { opening, movements, closing, difference } = session;
  const late = closing ? expected - closing.amount + Number(difference) : 0;
  /**
   * @param {string} name
   * @param {number} amount
   * @param {string} [className]
   */
  const row = (name, amount, className) => line(name, money(amount, session), className);
  return [
    mutedText(t("till.opened"), " · ", signed(opening), closing && [h("br"), t("till.closed"), " · ", signed(closing)]),
    h(
      "div",
      { class: "inset" },
      row(t("till.float"), opening.amount),
      row(t("till.cashTaken"), cash_taken),
      row(t("till.cashPaidOut"), 0 - cash_paid_out),
      movements.map((movement) => row(`${movement.note} (${signed(movement)})`, movement.amount)),
      row(t("till.expected"), expected - late, "sum"),
      closing && [
        row(t("till.counted"), closing.amount),
        line(t("till.difference"), differenceBadge(Number(difference), session)),
      ],
    ),
    closing?.note && h("p", {}, closing.note),
    incomplete(unavailable) ||
      (late !== 0 &&
        callout(
          "warn",
          h("p", {}, t("till.late", { amount: money(late, session) })),
          line(t("till.difference.now"), differenceBadge(Number(difference) - late, session)),
        )),
  ];
}

/**
 * @param {Page} page
 * @param {string} id
 * @param {boolean} isOwn
 */
async function sessionReport(page, id, isOwn) {
  const report = await get(`/v1/tills/${encodeURIComponent(id)}`, page.signal);
  const { session, events, not_counted } = report;
  const title = () => [session.name, practiceBadge(session)];
  const print = async () =>
    printSheet(h("h2", {}, title()), drawer(report), h("h2", {}, t("till.takings")), takingsLines(events));
  return [
    panel(
      { title: title(), icon: "money" },
      drawer(report),
      bar(
        !session.closing &&
          page.may("counter:sell") && [
            action(t("till.close"), () => closeTill(page, session), "primary"),
            button(t("till.move"), () => moveCash(page, session)),
            !isOwn && joinButton(session, page.reload),
          ],
        action(t("till.print"), print),
      ),
    ),
    takingsPanels(events),
    not_counted.length > 0 && takingsPanels(not_counted, t("till.uncounted"), t("till.uncounted.hint")),
  ];
}

/** @param {Api["TillSession"][]} sessions */
const sessionTable = (sessions) =>
  table(
    t("till.sessions"),
    [t("till.name"), t("till.opened"), t("till.closed"), `#${t("till.counted")}`, t("till.difference")],
    sessions.map((it) => [
      [link(it.name, `#/till/${it.till_id}`), practiceBadge(it)],
      signed(it.opening),
      ...(it.closing
        ? [signed(it.closing), money(it.closing.amount, it), differenceBadge(Number(it.difference), it)]
        : [badge(t("till.isOpen"), "info"), "", ""]),
    ]),
  );

/**
 * @param {Page} page
 * @param {Api["TillList"]} tills
 */
function overview(page, { current, open }) {
  const own = current
    ? sessionReport(page, current, true)
    : page.may("counter:sell") &&
      card(
        null,
        empty(
          "money",
          t("till.none"),
          t("till.none.hint"),
          action(t("till.open"), () => openTill(page, page.reload), "primary"),
          open.slice(0, 4).map((session) => joinButton(session, page.reload)),
        ),
      );
  const others = open.filter(({ till_id }) => till_id !== current);
  return Promise.all([
    own,
    owedPanel(page).catch((error) => problemBox(error, page.reload)),
    others.length > 0 && card(t("till.others"), sessionTable(others)),
  ]);
}

/** @param {Page} page */
async function period({ params, signal, may }) {
  const [from, until] = [params.from || today(), params.until || today()].sort();
  const { events, unavailable } = await get(withQuery("/v1/takings", { from, until: addDays(until, 1) }), signal);
  const day = { type: "date", max: "9998-12-31" };
  return [
    filterForm(
      "#/till/takings",
      h(
        "div",
        { class: "fields" },
        input(t("from"), "from", { ...day, value: from }),
        input(t("until"), "until", { ...day, value: until }),
      ),
      bar(submit(t("till.show"), "")),
    ),
    incomplete(unavailable),
    takingsPanels(events, t(may("money:read") ? "till.takings" : "till.takings.own")),
  ];
}

/** @param {Page} page */
export async function open(page) {
  const [part = ""] = page.parts;
  const links = [
    ["", t("till.own")],
    ["takings", t("till.takings")],
    ["sessions", t("till.sessions")],
  ];
  const shown = links.some(([name]) => name === part) ? part : "sessions";
  page.heading({
    tabs: tabs(
      t("page.till"),
      links.map(([name, text]) => [text, `#/till/${name}`, name === shown]),
    ),
  });
  if (part === "takings") return period(page);
  const tills = await get(withQuery("/v1/tills", { page: page.params.page }), page.signal);
  if (part === "") return overview(page, tills);
  if (part !== "sessions") return sessionReport(page, part, part === tills.current);
  const all = [...(page.params.page ? [] : tills.open), ...tills.closed];
  return card(
    null,
    all.length ? sessionTable(all) : empty("money", t("till.sessions.none")),
    tills.next_page && bar(link(t("next"), withQuery("#/till/sessions", { page: tills.next_page }), "button")),
  );
}
