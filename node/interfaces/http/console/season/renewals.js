// Opens, follows and ends the renewals of a season.

import { get, now, send } from "../api.js";
import { action, formDialog, notify, submit } from "../ask.js";
import { callout, panel } from "../components.js";
import { bar, button, field, figures, h, input, link, mutedText, select } from "../dom.js";
import { number, seatName, t, time, toLocalTime } from "../text.js";

const SHOWN_MAX = 200;

/**
 * @param {Page} page
 * @param {Api["OpenRenewalsInput"]} request
 */
async function apply(page, request) {
  await send("POST", `${page.path}/season/renewals`, request);
  notify(t("saved"));
  await page.reload();
}

/**
 * Shows who would get an offer, and asks before any email is sent.
 * @param {Page} page
 * @param {Api["OpenRenewalsInput"]} request
 */
async function review(page, request) {
  const [report, { sends_email }] = await Promise.all([
    send("POST", `${page.path}/season/renewals`, { ...request, preview: true }),
    get(`${page.path}/checklist`),
  ]);
  const { orders, places, without_email, unavailable } = report;
  formDialog(
    t("season.renewals.confirm"),
    [
      figures([
        [t("season.renewals.orders"), number(orders)],
        [t("season.renewals.places"), number(places)],
      ]),
      !sends_email && callout("warn", t("season.renewals.no_mail")),
      without_email > 0 && callout("warn", t("season.renewals.no_address", { count: without_email })),
      unavailable.length > 0 &&
        callout(
          "warn",
          t("season.renewals.unavailable", { count: unavailable.length }),
          h(
            "ul",
            {},
            unavailable
              .slice(0, SHOWN_MAX)
              .map(({ event_id, order_id, place }) =>
                h("li", {}, link(seatName(place), `#/events/${event_id}/orders/${order_id}`)),
              ),
          ),
        ),
      mutedText(t("season.renewals.effect")),
    ],
    () => apply(page, request),
  );
}

/**
 * @param {Page} page
 * @param {Api["SeasonSummary"]} season
 */
export function renewalsPanel(page, { renewals, other_seasons }) {
  const title = t(renewals ? "season.renewals.change" : "season.renewals.open");
  const names = renewals?.is_open ? [renewals.previous_season] : other_seasons;
  const value = renewals?.is_open && toLocalTime(renewals.until, page.zone);
  const edit = () =>
    formDialog(
      title,
      [
        field(
          t("season.renewals.previous"),
          select(
            { name: "previous_season" },
            names.map((name) => [name, name]),
            renewals?.previous_season ?? names.at(-1),
          ),
        ),
        input(
          t("season.renewals.until"),
          "until",
          { type: "datetime-local", required: true, min: toLocalTime(now(), page.zone), value },
          page.zone,
        ),
      ],
      ({ previous_season, until }) => review(page, { previous_season, until }),
      submit(t("season.continue")),
    );
  const head = { title: t("season.renewals"), icon: "seat", hint: t("season.renewals.hint") };
  if (!renewals) return panel(head, names.length ? bar(button(title, edit)) : mutedText(t("season.renewals.first")));
  const { previous_season, until, is_open, is_complete, offered, renewed } = renewals;
  const end = () =>
    formDialog(
      t("season.renewals.end"),
      mutedText(t("season.renewals.end.hint")),
      () => apply(page, { previous_season, until: new Date(now() - 60000).toISOString() }),
      submit(t("season.renewals.end"), "danger"),
    );
  return panel(
    {
      ...head,
      hint: t(is_open ? "season.renewals.running" : "season.renewals.ended", {
        name: previous_season,
        time: time(until, page.zone),
      }),
    },
    figures([
      [t("season.renewals.orders"), number(offered)],
      [t("season.renewals.renewed"), number(renewed)],
    ]),
    is_open && !is_complete && callout("warn", t("season.renewals.incomplete")),
    bar(
      button(title, edit),
      is_open && [
        action(t("season.renewals.update"), () => review(page, { previous_season, until })),
        button(t("season.renewals.end"), end),
      ],
    ),
  );
}
