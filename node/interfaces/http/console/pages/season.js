// An event's season: its dates, the prices of its season tickets, and renewals.

import { get, send } from "../api.js";
import { formDialog, rethrowPartial, submit } from "../ask.js";
import { badge, callout, empty, panel } from "../components.js";
import { button, card, check, h, input, link, mutedText } from "../dom.js";
import { fixtureFields, nameFixtures, readFixtures, setOneCode } from "../season/fixtures.js";
import { seasonPrices } from "../season/prices.js";
import { renewalsPanel } from "../season/renewals.js";
import { addDates, pathOf } from "../setup/performances.js";
import { table } from "../table.js";
import { t, time, timeElement } from "../text.js";

/**
 * @param {Page} page
 * @param {Api["SeasonSummary"]} season
 * @param {Api["EventEntry"][]} events
 */
function chooseDates(page, season, events) {
  const { event } = page;
  /** @param {Api["EventEntry"]} one */
  const isRelated = (one) =>
    one.event_id === event.event_id || Boolean(one.series_id && one.series_id === event.series_id);
  const candidates = events
    .filter((one) => one.organiser === event.organiser && one.test_mode === event.test_mode && one.starts_at)
    .filter((one) => (one.season ? one.season === season.name : isRelated(one) || one.venue === event.venue))
    .sort((a, b) => Date.parse(a.starts_at ?? "") - Date.parse(b.starts_at ?? ""));
  const boxes = candidates.map((one) =>
    check(
      `${time(one.starts_at ?? "", page.zone)} · ${one.name}`,
      `date.${one.event_id}`,
      season.name ? Boolean(one.season) : isRelated(one),
    ),
  );
  formDialog(
    t(season.name ? "season.choose" : "season.offer"),
    [
      input(t("season.name"), "name", { required: true, maxlength: 200, value: season.name || event.name }),
      h("fieldset", { class: "form" }, h("legend", {}, t("season.dates")), boxes),
      check(t("season.one_code.label"), "one_code", season.has_one_code),
      mutedText(t("season.choose.hint")),
    ],
    async (given) => {
      const name = given.name.trim();
      const chosen = candidates.filter(({ event_id }) => given[`date.${event_id}`]);
      if (chosen.length === 1 || chosen.length > 64) throw new Error(t("season.size"));
      // The first date takes a new name, and the others join it.
      for (const [at, one] of [...new Set([...chosen, ...candidates])].entries()) {
        const wanted = chosen.includes(one) ? name : "";
        if ((one.season ?? "") !== wanted) {
          const join_season = at > 0 || name === season.name;
          await send("PATCH", pathOf(one), { season: wanted, join_season }).catch(at ? rethrowPartial : null);
        }
      }
      await setOneCode(chosen, Boolean(given.one_code)).catch(rethrowPartial);
      await page.reload();
    },
    submit(t("save")),
  );
}

/**
 * @param {Page} page
 * @param {Api["SeasonSummary"]} season
 */
function addFixtures(page, season) {
  const model = season.events.findLast(({ is_included }) => is_included) ?? page.event;
  formDialog(t("season.add"), [fixtureFields(1), mutedText(t("season.add.hint"))], async (given) => {
    const fixtures = readFixtures(
      given,
      page.zone,
      season.events.map(({ starts_at }) => starts_at),
    );
    await addDates(
      model,
      fixtures.map(({ start }) => start),
    );
    await nameFixtures(model, season.name, fixtures, page.zone).catch(rethrowPartial);
    await page.reload();
  });
}

/** @param {Page} page */
export async function open(page) {
  const { path, signal, event, href } = page;
  const [season, { events }] = await Promise.all([get(`${path}/season`, signal), get("/v1/events", signal)]);
  const mayManage = page.may("events:manage");
  const choose = () => chooseDates(page, season, events);
  if (!season.name) {
    return card(
      null,
      empty(
        "users",
        t("page.season"),
        t("season.offer.hint"),
        mayManage && button(t("season.offer"), choose, "primary"),
      ),
    );
  }
  const included = season.events.filter(({ is_included }) => is_included);
  const isSellable = included.length > 1;
  const summaries = await Promise.all(included.map((date) => get(pathOf(date), signal)));
  const isOpen = summaries.every(({ phase }) => phase === "open");
  const checklist = event.series_id ? `#/series/${event.series_id}/checklist` : `${href}/checklist`;
  const useOneCode = () =>
    formDialog(t("season.one_code"), mutedText(t("season.one_code.hint")), async () => {
      await setOneCode(season.events, true).catch(rethrowPartial);
      await page.reload();
    });
  page.heading({
    actions:
      isSellable && isOpen && page.may("counter:sell") && link(t("page.season-sale"), `${href}/season-sale`, "button"),
  });
  return [
    !isSellable && callout("warn", t("season.size")),
    !isOpen && callout("info", t("season.closed"), " ", mayManage && link(t("season.checklist"), checklist)),
    !season.has_one_code &&
      callout("info", h("p", {}, t("season.one_code.off")), mayManage && button(t("season.one_code"), useOneCode)),
    isSellable && mayManage && [await seasonPrices(page, included), renewalsPanel(page, season)],
    panel(
      {
        title: season.name,
        icon: "calendar",
        actions: mayManage && [
          button(t("season.add"), () => addFixtures(page, season)),
          button(t("season.choose"), choose),
        ],
      },
      table(
        t("season.dates"),
        [t("event.name"), t("event.start"), t("season.price.season")],
        season.events.map(({ event_id, name, starts_at, is_included, differing_places }) => [
          link(name, `#/events/${event_id}`),
          timeElement(starts_at, page.zone),
          differing_places
            ? badge(t("season.differs", { count: differing_places }), "warn")
            : badge(t(is_included ? "season.included" : "season.excluded"), is_included ? "good" : ""),
        ]),
      ),
    ),
  ];
}
