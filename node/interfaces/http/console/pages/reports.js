// An event's reports, each with its chart, table and exports, and the debts to buyers.

import { eventPayouts, transferRefundRows } from "../accounting/payouts.js";
import { get, send, withQuery } from "../api.js";
import { formDialog, notify, problemBox, submit } from "../ask.js";
import { chips, empty } from "../components.js";
import { lineChart } from "../curve.js";
import { bar, button, card, h, link, mutedText, select } from "../dom.js";
import { shopFunnel } from "../promotion/funnel.js";
import { exportLinks, records, reportTable, table } from "../table.js";
import { money, nameWithDate, percent, plainAmount, t, time } from "../text.js";

const REPORTS = [
  "sales",
  "channels",
  "sections",
  "prices",
  "pace",
  "funnel",
  "heat",
  "refunds",
  "settlement",
  "entries",
  "returning-buyers",
];
/** More rows make the page slow, and nobody reads them there. */
const ROWS_SHOWN = 500;

/**
 * @param {string} name
 * @param {Api["Table"]} report
 */
function reportChart(name, report) {
  const rows = records(report);
  if (name === "sales" && rows.length > 1) {
    const chart = lineChart(t("column.tickets_so_far"), { x: (at) => time(at, report.about.zone, "day") });
    chart.show([
      { name: t("column.tickets_so_far"), points: rows.map((row) => [Date.parse(row.from), row.tickets_so_far]) },
    ]);
    return chart.element;
  }
  if (name !== "pace") return null;
  const chart = lineChart(t("report.pace"), {
    x: (weeks) => t("report.weeks", { count: Math.abs(weeks) }),
    y: percent,
    least: 0.02,
  });
  const label = (/** @type {Record<string, any>} */ row) => nameWithDate(row.event, row.starts_at);
  chart.show(
    [...new Set(rows.map(label))].map((name) => ({
      name,
      points: rows.filter((row) => label(row) === name).map((row) => [-row.weeks_before, row.share_sold ?? 0]),
    })),
  );
  return chart.element;
}

/**
 * @param {Api["Table"]} report
 * @param {string} caption
 */
const buyersTable = (report, caption) =>
  table(
    caption,
    [t("column.name"), t("column.email"), ...["events", "orders", "tickets"].map((name) => `#${t(`column.${name}`)}`)],
    records(report).map(({ customer_id, name, email, phone, pseudonym, events, orders, tickets }) => [
      customer_id ? link(name || email || phone || pseudonym, `#/customers/${customer_id}`) : pseudonym,
      email,
      events,
      orders,
      tickets,
    ]),
  );

/** @param {Page} page */
function closePeriodButton({ path, reload }) {
  const done = () => {
    notify(t("done"));
    return reload();
  };
  const close = () =>
    formDialog(
      t("money.close"),
      mutedText(t("money.close.hint")),
      (_, key) => send("POST", `${path}/ledger/close`, {}, key).then(done),
      submit(t("money.close"), "danger"),
    );
  return bar(button(t("money.close"), close));
}

/** @param {Page} page */
async function debtsCard({ path, href, zone, signal, may, reload }) {
  const [owed, tariff] = await Promise.all([get(`${path}/debts`, signal), get(`${path}/tariff`, signal)]);
  const { debts, transfer_refunds = [] } = owed;
  const count = owed.count + transfer_refunds.length;
  const rows = debts.slice(0, ROWS_SHOWN).map(({ kind, debt_id, amount, order_id, reference, due_at }) => {
    const markPaid = () =>
      formDialog(
        t("debts.paid"),
        mutedText(t("debts.paid.hint", { amount: money(amount, tariff) })),
        (_, key) =>
          send("POST", `${path}/debts/${debt_id}/paid`, { kind, amount: plainAmount(amount, tariff) }, key).then(
            reload,
          ),
        submit(t("debts.paid")),
      );
    const what = t(`debts.${kind}`);
    return [
      order_id ? link(what, `${href}/orders/${order_id}`) : what,
      reference,
      money(amount, tariff),
      due_at
        ? mutedText(t("debts.due", { time: time(due_at, zone) }))
        : may("money:book") && button(t("debts.paid"), markPaid),
    ];
  });
  rows.push(...transferRefundRows(transfer_refunds.slice(0, ROWS_SHOWN), tariff));
  return (
    count > 0 &&
    card(
      t("debts"),
      table(t("debts"), [t("order.reason"), t("column.payment_reference"), `#${t("column.owed")}`, ""], rows),
      count > rows.length && mutedText(t("first.of", { shown: rows.length, all: count })),
    )
  );
}

/**
 * @param {Page} page
 * @param {string} name
 */
async function reportView(page, name) {
  const {
    params: { step, compare, until },
    href,
    signal,
  } = page;
  const path =
    name === "returning-buyers"
      ? "/v1/reports/returning-buyers"
      : /** @type {const} */ (`${page.path}/reports/${name}`);
  const names = (name === "returning-buyers" && page.may("personal:read")) || undefined;
  const page_size = name === "returning-buyers" ? ROWS_SHOWN : undefined;
  const report = await get(withQuery(path, { step, compare, until, names, page_size }), signal);
  /**
   * @param {string} parameter
   * @param {(string | number)[][]} options
   */
  const parameterSelect = (parameter, options) => {
    const onchange = () => (location.hash = withQuery(`${href}/reports`, { report: name, [parameter]: chosen.value }));
    const chosen = select(
      { "aria-label": t(`report.${parameter}`), onchange },
      [["", t(`report.${parameter}.usual`)], ...options],
      page.params[parameter],
    );
    return chosen;
  };
  const others = name === "pace" ? (await get("/v1/catalogue?page_size=1000", signal)).events : [];
  const comparable = others.filter(({ event_id, starts_at }) => starts_at && event_id !== page.event.event_id);
  // A settlement can be shown as of the end of any closed accounting period.
  const periodEnds = name === "settlement" ? (await get(`${page.path}/ledger`, signal)).closed : [];
  const { zone, revision, made_at, events_elsewhere } = report.about;
  return [
    h(
      "div",
      { class: "bar spread" },
      bar(
        name === "sales" &&
          parameterSelect(
            "step",
            ["minute", "hour", "day", "week"].map((step) => [step, t(`report.step.${step}`)]),
          ),
        name === "pace" &&
          parameterSelect(
            "compare",
            comparable.map(({ event_id, name, starts_at }) => [event_id, nameWithDate(name, starts_at)]),
          ),
        periodEnds.length > 0 &&
          parameterSelect(
            "until",
            periodEnds.toReversed().map((at) => [at, t("report.until.closed", { time: time(at, zone) })]),
          ),
        name === "heat" && link(t("report.heat.map"), `${href}?by=time`),
      ),
      exportLinks(path, { step, compare, until, names }),
    ),
    report.rows.length
      ? [
          reportChart(name, report),
          (names ? buyersTable : reportTable)(
            { ...report, rows: report.rows.slice(0, ROWS_SHOWN) },
            t(`report.${name}`),
          ),
        ]
      : empty("chart", t("report.empty")),
    (report.rows_in_all ?? 0) > ROWS_SHOWN &&
      mutedText(t("first.of", { shown: ROWS_SHOWN, all: report.rows_in_all ?? 0 })),
    events_elsewhere > 0 && mutedText(t("elsewhere", { count: events_elsewhere })),
    mutedText(
      [time(made_at, zone || page.zone), zone, revision !== null && t("report.revision", { revision })]
        .filter(Boolean)
        .join(" · "),
    ),
  ];
}

/** @param {Page} page */
export async function open(page) {
  const name = REPORTS.includes(page.params.report) ? page.params.report : "sales";
  const links = REPORTS.map((report) => [
    t(`report.${report}`),
    `${page.href}/reports?report=${report}`,
    report === name,
  ]);
  const { event_id, series_id } = page.event;
  page.heading({
    actions: [
      link(t("accounting.of.event"), `#/accounting?events=${event_id}`, "button"),
      series_id && link(t("accounting.of.series"), `#/accounting?series=${event_id}`, "button"),
    ],
  });
  return [
    chips(t("page.reports"), links),
    name === "funnel" && (await shopFunnel(page).catch((error) => problemBox(error, page.reload))),
    card(
      t(`report.${name}`),
      mutedText(t(`report.${name}.what`)),
      await reportView(page, name).catch((error) => problemBox(error, page.reload)),
    ),
    name === "settlement" && (await eventPayouts(page).catch((error) => problemBox(error, page.reload))),
    name === "settlement" && (await debtsCard(page)),
    name === "settlement" && page.may("money:book") && closePeriodButton(page),
  ];
}
