// A series: its dates and its checklist. The address can name any of its performances.

import { get } from "../api.js";
import { action, formDialog, submit } from "../ask.js";
import { badge, callout, eventBadges, panel, stats, tabs } from "../components.js";
import { bar, button, fill, h, link, meter, mutedText } from "../dom.js";
import { icon } from "../icons.js";
import { askForDates } from "../setup/add-dates.js";
import { checklist, putOnSale } from "../setup/checklist.js";
import { addDates, changeAll, isScheduled, isUpcoming, ofSeries, pathOf } from "../setup/performances.js";
import { leaveTestMode } from "../setup/test-mode.js";
import { days, money, number, percent, t, time, toLocalTime } from "../text.js";

/** @typedef {Api["CatalogueEvent"]} Performance */

/** @param {Performance} performance */
const capacity = ({ seats }) => (seats ? seats.total - seats.blocked : 0);

/** @param {Performance} performance */
const startText = ({ starts_at, time_zone, name }) => (starts_at ? time(starts_at, time_zone, "start") : name);

/**
 * The buttons that have something to do for these performances.
 * @param {Page} page
 * @param {Performance[]} chosen
 */
function bulkButtons(page, chosen) {
  const upcoming = chosen.filter(isUpcoming);
  /**
   * @param {string} label
   * @param {Performance[]} some
   * @param {(some: Performance[]) => unknown} run
   */
  const offer = (label, some, run, className = "") =>
    some.length > 0 && action(t(label), async () => run(some), `small ${className}`);
  /** @param {Performance[]} some */
  const close = (some) =>
    formDialog(
      t("sale.close"),
      [h("strong", {}, t("dates.total", { count: some.length })), mutedText(t("sale.close.hint"))],
      () => changeAll(page, some, { state: "closed" }),
      submit(t("sale.close"), "danger"),
    );
  return [
    offer(
      "sale.open",
      upcoming.filter((one) => one.phase === "announced" && !isScheduled(one)),
      (some) => putOnSale(page, some),
      "primary",
    ),
    offer(
      "sale.resume",
      upcoming.filter(({ phase }) => phase === "paused"),
      (some) => putOnSale(page, some, { state: "open" }),
    ),
    offer(
      "sale.pause",
      upcoming.filter(({ phase }) => phase === "open"),
      (some) => changeAll(page, some, { state: "paused" }),
    ),
    offer(
      "series.publish",
      upcoming.filter(({ listing }) => listing.draft),
      (some) => (some.some(isScheduled) ? putOnSale : changeAll)(page, some, { published: true }),
    ),
    offer(
      "series.unpublish",
      chosen.filter(({ listing }) => !listing.draft),
      (some) => changeAll(page, some, { published: false }),
    ),
    offer(
      "testMode.leave",
      chosen.filter(({ test_mode, phase }) => test_mode && phase !== "cancelled"),
      (some) => leaveTestMode(page, some),
    ),
    offer(
      "sale.close",
      upcoming.filter(({ phase }) => phase !== "announced"),
      close,
    ),
  ];
}

/**
 * @param {Performance} performance
 * @param {Child} box
 */
function row(performance, box) {
  const { event_id, seats, prices, listing, sale_opens_at, time_zone } = performance;
  const sold = seats?.sold ?? 0;
  return h(
    "li",
    {},
    box,
    link(startText(performance), `#/events/${event_id}`),
    h(
      "div",
      {},
      eventBadges({ ...performance, draft: listing.draft }),
      isScheduled(performance) &&
        sale_opens_at &&
        h("small", {}, t("catalogue.opens", { time: time(sale_opens_at, time_zone, "day") })),
    ),
    mutedText(
      prices
        ? [...new Set([prices.least, prices.most])].map((price) => money(price, prices)).join(" – ")
        : t("series.unpriced"),
    ),
    h(
      "div",
      { class: "event-sold" },
      h("b", {}, number(sold)),
      " ",
      t("catalogue.sold", { capacity: capacity(performance) }),
      meter(sold / (capacity(performance) || 1)),
    ),
  );
}

/**
 * Offers to finish performances whose creation was interrupted.
 * @param {Page} page
 * @param {Performance[]} all
 */
async function unfinishedNotice(page, all) {
  const { events, unfinished } = await get(`${pathOf(all[0])}/series`, page.signal);
  const original = events.find(({ event_id }) => !unfinished.includes(event_id));
  const dates = events.flatMap(({ event_id, starts_at }) =>
    starts_at && unfinished.includes(event_id) ? toLocalTime(starts_at, all[0].time_zone) : [],
  );
  return (
    original &&
    dates.length > 0 &&
    callout(
      "warn",
      h("p", {}, t("series.unfinished")),
      bar(action(t("series.finish"), () => addDates(original, dates).then(page.reload))),
    )
  );
}

/**
 * @param {Page} page
 * @param {Performance[]} all
 */
async function datesTab(page, all) {
  const manages = page.may("events:manage");
  const buttons = bar();
  const scope = h("span", { role: "status" });
  const boxes = all.map((one) =>
    h("input", { type: "checkbox", "aria-label": t("series.select", { date: startText(one) }), onchange: showButtons }),
  );
  function showButtons() {
    const chosen = all.filter((_, index) => boxes[index].checked);
    fill(scope, chosen.length ? t("series.selected", { count: chosen.length }) : t("series.unselected"));
    fill(buttons, bulkButtons(page, chosen.length ? chosen : all));
  }
  if (manages) showButtons();
  const played = all.filter(({ phase }) => phase !== "cancelled");
  const sold = played.reduce((sum, { seats }) => sum + (seats?.sold ?? 0), 0);
  const places = played.reduce((sum, one) => sum + capacity(one), 0);
  return [
    manages && (await unfinishedNotice(page, all)),
    stats([
      {
        label: t("series.open"),
        value: `${number(all.filter(({ phase }) => phase === "open").length)} / ${number(played.length)}`,
        icon: "calendar",
      },
      { label: t("series.sold"), value: number(sold), icon: "ticket" },
      { label: t("series.occupancy"), value: percent(sold / (places || 1)), icon: "seat" },
    ]),
    panel(
      { title: t("series.dates"), hint: manages && scope, actions: manages && buttons },
      h(
        "ul",
        { class: "rows setup-series" },
        all.map((one, index) => row(one, manages && h("label", { class: "check" }, boxes[index]))),
      ),
    ),
  ];
}

/** @param {Page} page */
export async function open(page) {
  const {
    parts: [id, tab = ""],
    signal,
    may,
  } = page;
  if (!Number(id)) return location.replace("#/events");
  let all = await ofSeries(id, signal);
  if (!all.length) {
    const { series_id } = await get(pathOf({ event_id: Number(id) }), signal);
    if (!series_id) return location.replace(`#/events/${id}/${tab === "checklist" ? tab : ""}`);
    all = await ofSeries(series_id, signal);
  }
  const next = all.find(isUpcoming) ?? all[0];
  const starts = all.flatMap(({ starts_at }) => (starts_at ? Date.parse(starts_at) : []));
  /**
   * @param {string} label
   * @param {string} part
   */
  const own = (label, part) => [t(label), `#/series/${id}/${part}`, part === tab];
  page.heading({
    title: next.name,
    back: [t("page.catalogue"), "#/events"],
    badges: h(
      "span",
      { class: "badges" },
      badge(t("dates.total", { count: all.length }), "info"),
      all.some((one) => one.test_mode && isUpcoming(one)) && badge(t("event.test"), "warn"),
    ),
    subtitle: h(
      "span",
      { class: "facts" },
      starts.length > 0 &&
        h("span", {}, icon("calendar"), days(Math.min(...starts), Math.max(...starts), next.time_zone)),
      next.venue && h("span", {}, icon("pin"), next.venue),
    ),
    actions: may("events:manage") && button([icon("plus"), t("series.add")], () => askForDates(page, all)),
    tabs: tabs(t("page.series"), [
      own("series.dates", ""),
      ...(may("events:manage")
        ? [own("page.checklist", "checklist"), [t("page.prices"), `#/events/${next.event_id}/prices`]]
        : []),
      ...(may("money:read") ? [[t("series.report"), `#/accounting?series=${next.event_id}`]] : []),
    ]),
  });
  return tab === "checklist" && may("events:manage") ? checklist(page, all) : datesTab(page, all);
}
