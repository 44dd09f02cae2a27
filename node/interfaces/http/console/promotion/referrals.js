// The referral links of an event or its series, with what each has sold.

import { get, send, withQuery } from "../api.js";
import { action, formDialog, submit } from "../ask.js";
import { badge, callout, chips, copyable, empty, panel } from "../components.js";
import { bar, button, check, field, h, input, link, mutedText, select } from "../dom.js";
import { exportLinks, records, table } from "../table.js";
import { decimal, number, t } from "../text.js";

/** @typedef {Record<string, any>} Link A row of the report. */

/** @param {Page} page */
const seriesCheck = ({ event }) => Boolean(event.series_id) && check(t("agents.whole_series"), "series", true);

/**
 * @param {Page} page
 * @param {string | undefined} series
 * @param {Api["ReferralEditInput"]} edit
 * @param {string} key
 */
const save = ({ path, reload }, series, edit, key) =>
  send("POST", withQuery(`${path}/referral-links`, { series: Boolean(series) }), edit, key).then(reload);

/**
 * @param {Page} page
 * @param {Link} [old] The link to change.
 */
async function askForLink(page, old) {
  const { sellers } = await get(`${page.path}/sellers`);
  const partner = select(
    { name: "partner" },
    [["", t("referrals.nobody")], ...sellers.map(({ partner_id, name }) => [partner_id, name])],
    sellers.find(({ name }) => name === old?.partner)?.partner_id,
  );
  const rate = h("input", {
    name: "percent",
    type: "number",
    min: 0,
    max: 100,
    step: "any",
    required: true,
    value: old?.percent,
  });
  const update = () => (rate.disabled = !partner.value);
  partner.addEventListener("change", update);
  update();
  formDialog(
    t(old ? "referrals.edit" : "referrals.create"),
    [
      input(
        t("referrals.code"),
        "code",
        { required: true, maxlength: 47, value: old?.code, readonly: Boolean(old), spellcheck: "false" },
        t("referrals.code.hint"),
      ),
      field(t("referrals.partner"), partner, t("referrals.partner.hint")),
      field(t("agents.percent"), rate, t("agents.percent.hint")),
      seriesCheck(page),
    ],
    ({ code: typed, partner, percent, series }, key) => {
      const code = old?.code ?? typed.trim().replace(/\s+/g, "-");
      const edit = { code, partner_id: partner ? Number(partner) : undefined, percent, only_new: !old };
      return save(page, series, edit, key);
    },
    submit(t("save")),
  );
}

/**
 * @param {Page} page
 * @param {Link} link
 */
const askToEnd = (page, { code }) =>
  formDialog(
    t("referrals.end"),
    [mutedText(t("referrals.end.hint", { code })), seriesCheck(page)],
    ({ series }, key) => save(page, series, { code, ended: true }, key),
    submit(t("referrals.end"), "danger"),
  );

/** @param {Link} link */
const figures = ({ orders, tickets, revenue, commission, currency }) => [
  ...[orders, tickets].map((count) => number(count)),
  ...[revenue, commission].map((amount) => amount != null && decimal(amount, currency ?? "")),
];

/** @param {Page} page */
export async function referralsPanel(page) {
  const series = Boolean(page.params.series);
  const path = /** @type {const} */ (`${page.path}/referral-links`);
  const report = await get(withQuery(path, { series }), page.signal);
  const [links, mayManage] = [records(report), page.may("events:manage")];
  const rows = links.map((row) => [
    h(
      "div",
      {},
      bar(h("strong", {}, row.code), row.status === "ended" && badge(t("referrals.ended"))),
      row.url && copyable(row.url),
    ),
    [row.partner, row.percent && `${row.percent}%`].filter(Boolean).join(" · "),
    ...figures(row),
    mayManage &&
      row.status === "active" &&
      bar(
        action(t("edit"), () => askForLink(page, row), "small"),
        button(t("referrals.end"), () => askToEnd(page, row), "small"),
      ),
  ]);
  const columns = [
    t("referrals.link"),
    t("referrals.partner"),
    ...["column.orders", "column.tickets", "referrals.revenue", "agents.commission"].map((key) => `#${t(key)}`),
    "",
  ];
  const address = `${page.href}/promotion`;
  return panel(
    {
      title: t("referrals.title"),
      icon: "external",
      hint: t("referrals.hint"),
      actions: [
        link(t("report.funnel"), `${page.href}/reports?report=funnel`, "button"),
        mayManage && action(t("referrals.create"), () => askForLink(page), "primary"),
      ],
    },
    Boolean(page.event.series_id) &&
      chips(t("referrals.dates"), [
        [t("referrals.this_date"), address, !series],
        [t("referrals.all_dates"), `${address}?series=1`, series],
      ]),
    mayManage && links.some(({ status, url }) => status === "active" && !url) && callout("warn", t("launch.no_shop")),
    rows.length
      ? [
          table(t("referrals.title"), columns, rows, [
            t("total"),
            null,
            ...figures(records(report, [report.totals])[0]),
            null,
          ]),
          mutedText(t("referrals.net")),
          exportLinks(path, { series }),
        ]
      : empty("external", t("referrals.empty")),
  );
}
