// The organiser's membership plans, each with its members.

import { get, getFile, withQuery } from "../api.js";
import { action, submit } from "../ask.js";
import { badge, callout, chips, empty, panel, saveFile } from "../components.js";
import { bar, button, card, h, link, select } from "../dom.js";
import { icon } from "../icons.js";
import { importMembers } from "../imports/dialog.js";
import { importHistory } from "../imports/history.js";
import { cardTable, period } from "../members/cards.js";
import { planDialog } from "../members/plan-form.js";
import { t } from "../text.js";
import { filterForm } from "./catalogue.js";

const STATUSES = ["active", "upcoming", "expired", "ended", "suspended"];

/** @param {Api["MembershipTerms"]} terms */
const summary = (terms) =>
  [
    terms.months ? t("members.summary.months", { count: terms.months }) : period(terms),
    t("members.summary.limit", { count: terms.tickets_per_event }),
    terms.enters_all
      ? t("members.summary.all")
      : terms.entry_events.length > 0 && t("members.summary.entry", { count: terms.entry_events.length }),
  ]
    .filter(Boolean)
    .join(" · ");

/** @param {Page} page */
export async function open(page) {
  const { plans } = await get("/v1/membership-plans", page.signal);
  const mayManage = page.may("events:manage");
  const add = mayManage && action([icon("plus"), t("members.new")], () => planDialog(page, plans), "primary");
  const plan = plans.find(({ event_id }) => String(event_id) === page.parts[0]) ?? plans[0];
  if (!plan) return card(null, empty("card", t("members.no_plans"), t("members.no_plans.hint"), add));
  page.heading({ actions: add });

  const { q, status, page: start } = page.params;
  const path = /** @type {const} */ (`/v1/events/${plan.event_id}/members`);
  let { members, next_page } = await get(withQuery(path, { q, status, page: start }), page.signal);
  // The search for a part of a word reads only some of the members in one request.
  while (members.length === 0 && next_page) {
    ({ members, next_page } = await get(withQuery(path, { q, status, page: next_page }), page.signal));
  }
  const [here, event, label] = [`#/members/${plan.event_id}`, `#/events/${plan.event_id}`, t("members.search")];
  const past = mayManage && (await get(`/v1/events/${plan.event_id}/imports`, page.signal));
  const download = async () => saveFile("members.csv", await getFile(withQuery(`${path}/export`, { q, status })));
  return [
    plans.length > 1 &&
      chips(
        t("members.cards"),
        plans.map((one) => [one.name, `#/members/${one.event_id}`, one === plan]),
      ),
    panel(
      { title: plan.name, icon: "card", hint: summary(plan.terms) },
      plan.test_mode && callout("warn", t("members.test")),
      bar(
        !plan.is_on_sale && badge(t("members.not_on_sale")),
        plan.is_on_sale && page.may("counter:sell") && link(t("members.sell"), `${event}/sell`, "button"),
        mayManage && [
          action(t("members.edit"), () => planDialog(page, plans, plan)),
          link(t("members.sales"), event, "button"),
          button([icon("upload"), t("members.import")], () => importMembers(page, plan)),
        ],
        action([icon("download"), t("members.export")], download),
      ),
    ),
    filterForm(
      here,
      bar(
        h("input", { type: "search", name: "q", value: q, class: "grow", placeholder: label, "aria-label": label }),
        select(
          { name: "status", "aria-label": t("column.state") },
          [["", t("members.status.all")], ...STATUSES.map((one) => [one, t(`members.status.${one}`)])],
          status,
        ),
        submit(t("find"), ""),
      ),
    ),
    card(
      null,
      members.length > 0 ? cardTable(page, members) : empty("users", t("members.none"), t("members.none.hint")),
      Boolean(next_page) && bar(link(t("next"), withQuery(here, { q, status, page: next_page }), "button")),
    ),
    past && importHistory(page, plan.event_id, past.imports, "members"),
  ];
}
