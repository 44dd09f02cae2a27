// Home: what needs attention, revenue and pace, then the sales under way and those to come.
//
// The API calls an issue that needs attention a *matter*. The catalogue's order `hot` lists the sales under way.

import { agentHome } from "../agents/home.js";
import { get } from "../api.js";
import { problemBox } from "../ask.js";
import { empty, panel } from "../components.js";
import { starts } from "../create.js";
import { h, link, mutedText, refill, svg } from "../dom.js";
import { bySeries, eventList } from "../event-list.js";
import { icon } from "../icons.js";
import { repeat } from "../live.js";
import { problemList } from "../problems.js";
import { revenue } from "../revenue.js";
import { nameWithDate, t } from "../text.js";
import { newEventLink } from "./catalogue.js";

const ROWS_MAX = 6;

/** @type {Record<string, string>} The page that resolves each kind of issue. */
const ISSUE_PAGES = {
  unmatched_money: "/payments",
  refunds_owed: "/payments",
  unpaid_debts: "/reports?report=settlement",
  unusual_orders: "/orders",
  disowned_orders: "/orders",
  // Messages that could not be delivered.
  post_set_aside: "/orders",
  room_shut: "/queue",
  awaited_at_cap: "/payments",
  messages_paused: "/messages",
};

/** @type {Record<string, string>} The same for the issues of a whole organiser. */
const ORGANISER_PAGES = { bank_bookings: "bank", campaigns_paused: "messages" };

/** @param {Api["Attention"]} attention */
function attentionPanel({ matters, matters_in_all, events_elsewhere }) {
  /**
   * @param {string} what
   * @param {string} where
   * @param {string} href
   */
  const item = (what, where, href) =>
    h(
      "li",
      {},
      link([icon("alert"), h("span", { class: "grow" }, h("b", {}, what), h("small", {}, where)), icon("right")], href),
    );
  const items = matters.map(({ what, count, event_id, name, starts_at }) =>
    item(
      t(`matter.${what}`, { count }),
      ORGANISER_PAGES[what] ? t(`page.${ORGANISER_PAGES[what]}`) : nameWithDate(name, starts_at),
      ORGANISER_PAGES[what]
        ? `#/${ORGANISER_PAGES[what]}?event=${event_id}`
        : `#/events/${event_id}${ISSUE_PAGES[what] ?? ""}`,
    ),
  );
  return [
    items.length > 0 &&
      panel(
        { title: t("home.attention") },
        h("ul", { class: "matters" }, items),
        matters_in_all > matters.length && mutedText(t("first.of", { shown: matters.length, all: matters_in_all })),
      ),
    events_elsewhere > 0 && mutedText(t("elsewhere", { count: events_elsewhere })),
  ];
}

/** Draws a stage with curved rows of seats. */
function illustration() {
  const seats = [0, 1, 2, 3, 4, 5, 6].flatMap((row) =>
    Array.from({ length: 5 + Math.ceil(row * 0.6) }, (_, seat) => {
      const radius = 130 + row * 19;
      const angle = ((seat + 1) * 16) / radius;
      return [-1, 1].map((side) =>
        svg("circle", {
          cx: side * radius * Math.sin(angle),
          cy: radius * Math.cos(angle) - 60,
          r: 5.5,
          // An arbitrary pattern that makes the front rows look fuller.
          opacity: (seat * 5 + row * 3 + side + 1) % 8 >= row ? 0.9 : 0.2,
        }),
      );
    }),
  );
  return svg(
    "svg",
    { viewBox: "-150 0 300 195", "aria-hidden": "true" },
    svg("path", { d: "M-56 4h112v22q-56 32-112 0z", opacity: 0.25 }),
    seats,
  );
}

function welcomeCards() {
  const steps = [
    ["seat", "hall"],
    ["calendar", "dates"],
    ["shop", "sell"],
  ].map(([name, step]) =>
    h(
      "li",
      {},
      h("span", { class: "emblem" }, icon(name)),
      h("span", {}, h("b", {}, t(`welcome.${step}`)), h("small", {}, t(`welcome.${step}.hint`))),
    ),
  );
  return [
    h(
      "section",
      { class: "card welcome" },
      h("div", { class: "stack" }, h("h2", {}, t("welcome")), h("ol", {}, steps)),
      illustration(),
    ),
    panel({ title: t("home.start") }, starts()),
  ];
}

/**
 * @param {string} order
 * @param {Api["CataloguePage"]} found
 */
function salesPanel(order, { events, total }) {
  const title = t(`order.${order}`);
  return (
    total > 0 &&
    panel(
      {
        title,
        hint: total > events.length && t("home.partial", { count: events.length }),
        actions: link([t("home.all"), icon("right")], `#/events?order=${order}`, "button ghost small"),
      },
      eventList(bySeries(events).slice(0, ROWS_MAX), title),
    )
  );
}

/** @param {Page} page */
export async function open(page) {
  if (page.session.is_agent) return agentHome(page);
  const { signal, may } = page;
  const [{ events }, problems] = await Promise.all([get("/v1/events?newest=1", signal), problemList(page, false)]);
  if (events.length === 0) {
    return [problems, may("events:manage") ? welcomeCards() : empty("calendar", t("home.none"), t("home.none.staff"))];
  }
  const attention = h("div", { class: "stack live" });
  const sales = h("div", { class: "stack live" });
  const allClear = h("span", { class: "live" });
  // For staff who check tickets but do not sell, the main action is the scanner.
  const scannerLink =
    may("tickets:check") && !may("counter:sell") && link(t("pairing.open"), "/gate", "button primary");
  page.heading({ subtitle: allClear, actions: scannerLink || newEventLink(page) });
  const firstRefresh = repeat(signal, 4000, async () => {
    const [hot, upcoming] = await Promise.all(
      ["hot", "upcoming"].map((order) => get(`/v1/catalogue?order=${order}`, signal)),
    );
    const found = await get("/v1/attention", signal);
    refill(attention, found, () => attentionPanel(found));
    refill(
      allClear,
      found,
      () =>
        !attention.firstChild &&
        !found.problems?.length && [h("span", { class: "good" }, icon("check")), " ", t("home.calm")],
    );
    refill(sales, [hot, upcoming], () =>
      hot.total + upcoming.total > 0
        ? [salesPanel("hot", hot), salesPanel("upcoming", upcoming)]
        : empty("calendar", t("home.idle"), null, link(t("home.all"), "#/events", "button")),
    );
  });
  // A failed report must not hide what needs attention.
  const [figures] = await Promise.all([
    may("money:read") && revenue(page).catch((error) => problemBox(error, page.reload)),
    firstRefresh,
  ]);
  return [problems, attention, figures, sales];
}
