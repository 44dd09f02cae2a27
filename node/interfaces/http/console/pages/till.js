// The till: the user's cash session with the refunds to collect, the takings of a period, and all sessions.
//
// A *session* lasts from opening a cash drawer to counting and closing it. The *float* is the cash that it starts with.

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
const timeAndClerk = ({ at, clerk }) => `${time(at, browserZone, "start")} · ${clerk}`;

/** @param {Api["TillSession"]} session */
const practiceBadge = ({ test_mode }) => test_mode && [" ", badge(t("event.test"), "warn")];

/**
 * Adds up the cash in the drawer.
 * @param {Api["TillReport"]} report
 */
function drawerSummary({ session, cash_taken, cash_paid_out, expected, unavailable }) {
  const { opening, movements, closing, difference } = session;
  // `expected` is computed now, while `difference` is the count less what was expected at closing. The two expectations
  // differ if, for example, a payment arrived while the till was closing.
  const changeSinceClosing = closing ? expected - closing.amount + Number(difference) : 0;
  /**
   * @param {string} name
   * @param {number} amount
   * @param {string} [className]
   */
  const row = (name, amount, className) => line(name, money(amount, session), className);
  return [
    mutedText(
      t("till.opened"),
      " · ",
      timeAndClerk(opening),
      closing && [h("br"), t("till.closed"), " · ", timeAndClerk(closing)],
    ),
    h(
      "div",
      { class: "inset" },
      row(t("till.float"), opening.amount),
      row(t("till.cashTaken"), cash_taken),
      // Unlike negation, subtracting from 0 never gives -0, which would be printed with its sign.
      row(t("till.cashPaidOut"), 0 - cash_paid_out),
      movements.map((movement) => row(`${movement.note} (${timeAndClerk(movement)})`, movement.amount)),
      row(t("till.expected"), expected - changeSinceClosing, "sum"),
      closing && [
        row(t("till.counted"), closing.amount),
        line(t("till.difference"), differenceBadge(Number(difference), session)),
      ],
    ),
    closing?.note && h("p", {}, closing.note),
    incomplete(unavailable) ||
      (changeSinceClosing !== 0 &&
        callout(
          "warn",
          h("p", {}, t("till.late", { amount: money(changeSinceClosing, session) })),
          line(t("till.difference.now"), differenceBadge(Number(difference) - changeSinceClosing, session)),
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
  const { session, events, not_counted, after_closing } = report;
  const title = () => [session.name, practiceBadge(session)];
  const print = async () =>
    printSheet(h("h2", {}, title()), drawerSummary(report), h("h2", {}, t("till.takings")), takingsLines(events));
  return [
    panel(
      { title: title(), icon: "money" },
      drawerSummary(report),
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
    after_closing.length > 0 && takingsPanels(after_closing, t("till.afterClosing"), t("till.afterClosing.hint")),
  ];
}

/** @param {Api["TillSession"][]} sessions */
const sessionTable = (sessions) =>
  table(
    t("till.sessions"),
    [t("till.name"), t("till.opened"), t("till.closed"), `#${t("till.counted")}`, t("till.difference")],
    sessions.map((session) => [
      [link(session.name, `#/till/${session.till_id}`), practiceBadge(session)],
      timeAndClerk(session.opening),
      ...(session.closing
        ? [
            timeAndClerk(session.closing),
            money(session.closing.amount, session),
            differenceBadge(Number(session.difference), session),
          ]
        : [badge(t("till.isOpen"), "info"), "", ""]),
    ]),
  );

/**
 * @param {Page} page
 * @param {Api["TillList"]} tills
 */
function overview(page, { current, open }) {
  const ownSessionView = current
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
    ownSessionView,
    owedPanel(page).catch((error) => problemBox(error, page.reload)),
    others.length > 0 && card(t("till.others"), sessionTable(others)),
  ]);
}

/** @param {Page} page */
async function takingsTab({ params, signal, may }) {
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
  // Any other part of the address is a session's ID.
  const shown = links.some(([name]) => name === part) ? part : "sessions";
  page.heading({
    tabs: tabs(
      t("page.till"),
      links.map(([name, text]) => [text, `#/till/${name}`, name === shown]),
    ),
  });
  if (part === "takings") return takingsTab(page);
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
