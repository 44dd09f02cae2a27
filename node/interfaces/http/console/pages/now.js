// An event's live overview: counts, the live map by state, price, channel or time of sale, and charts.
//
// Each of `sales.runs` is an array for consecutive seats that were sold together, oldest first: `run[2]` is their
// count, `run[3]` the sales channel and `run[4]` the time in milliseconds. `is_whole` says that no sale is missing from
// them. *Room* and *queue* both mean the waiting room, and `beat` is the live stream's regular tick.

import { get, getUnless, now, send, withQuery } from "../api.js";
import { action, formDialog, notify, submit } from "../ask.js";
import { panel, stats } from "../components.js";
import { rehearse } from "../create.js";
import { lineChart } from "../curve.js";
import { bar, button, card, field, figures, fill, h, link, mutedText, refill, select } from "../dom.js";
import { SOLD, STATES } from "../hall.js";
import { blocking, houseSeats } from "../house-seats.js";
import { icon } from "../icons.js";
import { repeat } from "../live.js";
import { placesPanel } from "../revise/panel.js";
import { isEvent } from "../sale-kinds.js";
import { PALETTE, byPrice, legend, seatMap } from "../seat-map.js";
import { slotCalendar } from "../slots/calendar.js";
import { records } from "../table.js";
import { decimal, duration, number, t, time, timeElement } from "../text.js";

/** The revenue report reads all orders, so it is not live. */
const REVENUE_MS = 15000;
/** The colour of seats that belong to no group of the legend, such as unsold ones. */
const REST = "#9aa1ac";
/** From sold first to sold last. */
const HEAT = ["#c81d25", "#e8702a", "#d9a400", "#35a37f", "#3b7dd8"];

/** @typedef {import("../seat-map.js").SeatMap} SeatMap */

/**
 * Returns the seat colours and the legend for one view of the map.
 * @param {string} by
 * @param {SeatMap} map
 * @param {Api["SeatSales"]} sales
 * @returns {[Seating.Colouring | null, import("../seat-map.js").LegendEntry[]]}
 */
function colouring(by, { hall }, { runs }) {
  /**
   * @param {string[]} colours
   * @param {string[]} names
   * @param {(seat: number) => number} of Less than 0 is the rest.
   * @param {string} rest
   * @returns {ReturnType<typeof colouring>}
   */
  const withLegend = (colours, names, of, rest) => [
    { colours: [REST, ...colours], of: (seat) => of(seat) + 1 },
    [...colours, REST].map((colour, index) => [colour, names[index] ?? rest]),
  ];
  if (by === "price") return byPrice(hall);
  if (by === "channel") {
    const channels = [...new Set(runs.map((run) => run[3]))].sort((a, b) => a - b);
    const names = channels.map((channel) => (channel ? `${t("column.channel")} ${channel}` : t("house")));
    return withLegend(
      channels.map((_, index) => PALETTE[index % PALETTE.length]),
      names,
      (seat) => channels.indexOf(hall.channel[seat]),
      t("map.unsold"),
    );
  }
  if (by === "time") {
    // Fifths of the sales, not of the time: a rush is over in a minute and its tail takes weeks.
    const limits = runs.length
      ? HEAT.map((_, index) => runs[Math.ceil(((index + 1) * runs.length) / HEAT.length) - 1][4])
      : [];
    const names = limits.map((limit) => t("map.within", { time: duration((limit - runs[0][4]) / 1000) }));
    const of = (/** @type {number} */ seat) =>
      limits.findIndex((limit, index) => hall.soldAt[seat] <= limit || index === HEAT.length - 1);
    return withLegend(
      HEAT.slice(0, limits.length),
      names,
      (seat) => (hall.state[seat] === SOLD ? of(seat) : -1),
      t("map.unsold"),
    );
  }
  return [null, STATES.map((state) => [state, t(`seat.${state}`)])];
}

/**
 * @param {Page} page
 * @param {string} phase
 * @param {boolean} hasRoom
 */
function phaseButtons(page, phase, hasRoom) {
  const { may, path, event } = page;
  /**
   * @param {"pause" | "resume"} verb
   * @param {string} [className]
   */
  const at = (verb, className) =>
    action(
      [icon(verb === "pause" ? verb : "play"), t(`sale.${verb}`)],
      async (key) => {
        await send("POST", `${path}/${verb}`, undefined, key);
        notify(t("done"));
      },
      className,
    );
  /** @param {"close" | "reopen"} verb */
  const confirmed = (verb) =>
    button(t(`sale.${verb}`), () =>
      formDialog(
        t(`sale.${verb}`),
        mutedText(t(`sale.${verb}.hint`)),
        (_, key) => send("POST", `${path}/${verb}`, undefined, key),
        submit(t(`sale.${verb}`), "danger"),
      ),
    );
  return [
    may("events:manage") &&
      phase === "announced" &&
      !hasRoom &&
      link([icon("play"), t("sale.open")], `${page.href}/checklist`, "button primary"),
    may("sales:pause") && phase === "open" && at("pause"),
    may("sales:pause") && phase === "paused" && at("resume", "primary"),
    may("events:manage") && (phase === "open" || phase === "paused") && confirmed("close"),
    may("events:manage") && phase === "closed" && event.test_mode && !event.cancelled && confirmed("reopen"),
    may("events:manage") && event.test_mode && !hasRoom && isEvent(event) && rehearse(page),
  ];
}

/** @param {Page} page */
export async function open(page) {
  const { path, signal, zone, may } = page;
  const counts = h("div", { class: "live" });
  const actions = bar();
  const legendBox = h("div");
  const room = h("div", { class: "live" });
  const calendar = await slotCalendar(page);
  // Unnumbered time slots have nothing to show on a map.
  const hasPlaces = isEvent(page.event);
  const hasMap =
    hasPlaces && (!calendar || (await get(`${path}/products`, signal)).products.some(({ seated }) => seated));
  const map = hasMap ? await seatMap(page, (seat) => picking?.pick(seat)) : null;
  /** @type {ReturnType<typeof blocking> | null} */
  const picking = may("events:manage") && map?.hall.size ? blocking(page, map) : null;

  let sales = await get(`${path}/seat-sales`, signal);
  let event = page.event;
  let salesAt = now();
  const views = ["state", "price", "channel", "time"].map((view) => [view, t(`map.by.${view}`)]);
  const by = select(
    { onchange: () => recolour().catch(() => {}) },
    views,
    page.params.by ?? (event.phase === "announced" ? "price" : "state"),
  );
  async function recolour() {
    if (!map) return;
    if (["channel", "time"].includes(by.value)) {
      salesAt = now();
      if (sales.revision < event.revision) sales = await get(`${path}/seat-sales`, signal);
      map.hall.takeSales(sales);
    }
    const [colours, entries] = colouring(by.value, map, sales);
    map.painter.colouring = colours;
    map.painter.repaint();
    fill(legendBox, legend(entries), colours && !sales.is_whole && mutedText(t("map.partial")));
  }

  let soFar = 0;
  // The charts' points are [time, count].
  const sold = sales.is_whole ? sales.runs.map((run) => [run[4], (soFar += run[2])]) : [];
  /** @type {number[][]} */
  const waiting = [];
  /**
   * Labels the time axis, with the day once the chart spans more than 12 hours.
   * @param {number} at
   */
  const x = (at) => time(at, zone, now() - (sold[0]?.[0] ?? now()) > 43200000 ? "day" : "clock");
  const soldCurve = lineChart(t("places.sold"), { x });
  const waitingCurve = lineChart(t("queue.waiting"), { x });
  const waitingCard = Object.assign(panel({ title: t("page.queue"), icon: "users" }, room, waitingCurve.element), {
    hidden: true,
  });
  /** @type {Api["Queue"] | null} */
  let queue = event.has_waiting_room ? await getUnless("NO_ROOM", `${path}/queue`, signal) : null;
  let revenue = "–";
  let revenueRevision = -1;

  async function readRevenue() {
    const { revision } = event;
    if (revision === revenueRevision) return;
    const report = await get(
      withQuery("/v1/reports/accounting", { events: event.event_id, test_mode: event.test_mode }),
      signal,
    );
    const [row] = records(report);
    [revenue, revenueRevision] = [row ? decimal(row.gross, row.currency) : "–", revision];
    show();
  }

  function show() {
    const { seats, orders, phase } = event;
    fill(
      counts,
      stats([
        ...(may("money:read") ? [{ label: t("overview.revenue"), value: revenue, icon: "money" }] : []),
        { label: t("places.sold"), value: number(seats.sold), icon: "ticket" },
        ...(hasPlaces
          ? [
              { label: t("places.free"), value: number(seats.free), icon: "seat" },
              { label: t("places.held"), value: number(seats.held), icon: "clock" },
              { label: t("places.blocked"), value: number(seats.blocked), icon: "lock" },
            ]
          : []),
        { label: t("column.orders"), value: number(orders), icon: "receipt" },
      ]),
    );
    refill(actions, [phase, Boolean(queue)], () => phaseButtons(page, phase, Boolean(queue)));
  }
  page.follow(map ? ["seats", "queue"] : ["queue"], {
    ...map?.readers,
    event: (update) => {
      event = update;
      show();
    },
    queue(update) {
      queue = update;
      waitingCard.hidden = !queue;
      show();
      if (!queue) return;
      const { phase, opens_at, released } = queue;
      fill(
        room,
        figures([
          [t("queue.waiting"), number(queue.waiting)],
          [t("queue.released"), number(released)],
        ]),
        phase === "gathering" && mutedText(t("queue.opens"), " ", timeElement(opens_at, zone)),
      );
    },
    beat(at) {
      map?.readers.beat();
      if (sold.at(-1)?.[1] !== event.seats.sold) sold.push([at, event.seats.sold]);
      if (queue && waiting.push([at, queue.waiting]) > 3600) waiting.shift();
      soldCurve.show([{ name: t("places.sold"), points: event.orders ? sold : [] }]);
      if (queue) waitingCurve.show([{ name: t("queue.waiting"), points: waiting }]);
      // The live stream lacks channels and times of sale, so these views fetch them, at most every five seconds.
      if (["channel", "time"].includes(by.value) && sales.revision < event.revision && at - salesAt > 5000) {
        recolour().catch(() => {});
      }
    },
  });
  show();
  page.heading({ actions });
  if (may("money:read")) repeat(signal, REVENUE_MS, () => readRevenue().catch(() => {}));
  await recolour();
  return [
    event.note && h("p", { class: "note" }, event.note),
    counts,
    calendar,
    h(
      "div",
      { class: map && "split" },
      map &&
        card(
          null,
          h("div", { class: "bar spread" }, h("div", { class: "inline" }, field(t("map.by"), by)), legendBox),
          map.element,
          picking?.element,
        ),
      h(
        "div",
        { class: "stack" },
        panel(
          {
            title: t("report.sales"),
            icon: "chart",
            actions:
              may("money:read") &&
              link([t("page.reports"), icon("right")], `${page.href}/reports`, "button ghost small"),
          },
          h("div", { class: "live" }, soldCurve.element),
        ),
        waitingCard,
        map && (await placesPanel(page)),
        map && map.hall.size > 0 && houseSeats(page, map),
      ),
    ),
  ];
}
