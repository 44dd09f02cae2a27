// The dialog that exchanges tickets for other seats or another date.
//
// `Settlement` shows the server's *quote* of the price difference, and sends the confirmed exchange. `places` are the
// positions in the order of the tickets to give back. A *hold* reserves the new seats in the meantime.

import { anySignal, get, now, send, withQuery } from "../api.js";
import { dialog, form } from "../ask.js";
import { bar, button, field, fill, h, link, mutedText, select } from "../dom.js";
import { orderProducts } from "../order/add-ons.js";
import { nameWithDate, t } from "../text.js";
import { newSeats } from "./new-seats.js";
import { Settlement, previewProblem, reasonField, ticketChoice } from "./parts.js";

/** How long after its start an event without an end is still offered. */
const RUNNING_MS = 4 * 3600000;

/**
 * Lists the organiser's other events that are not over, closed or cancelled, those of the same name first. An event
 * with a date gets only others with dates, which leaves out memberships and gift cards.
 * @param {Page} page
 */
async function otherEvents({ event, signal }) {
  const upcoming = withQuery("/v1/catalogue", {
    order: "start",
    from: new Date(now() - RUNNING_MS).toISOString(),
    page_size: 1000,
  });
  const [{ events }, listed] = await Promise.all([get("/v1/events", signal), get(upcoming, signal)]);
  const closed = new Set(
    listed.events.filter(({ phase }) => phase === "closed" || phase === "cancelled").map(({ event_id }) => event_id),
  );
  /** @param {Api["EventEntry"]} other */
  const isOver = ({ starts_at, ends_at }) =>
    (ends_at ? Date.parse(ends_at) : Date.parse(starts_at ?? "") + RUNNING_MS) < now();
  return events
    .filter(
      (other) =>
        // "opened" means that the event has been fully created, not that it is on sale.
        other.event_id !== event.event_id && other.state === "opened" && !isOver(other) && !closed.has(other.event_id),
    )
    .filter((other) => other.organiser === event.organiser && other.test_mode === event.test_mode)
    .filter((other) => other.sale_kind === event.sale_kind && (other.starts_at || !event.starts_at))
    .sort(
      (a, b) =>
        Number(b.name === event.name) - Number(a.name === event.name) ||
        (a.starts_at ?? "").localeCompare(b.starts_at ?? ""),
    );
}

/** @param {OrderView} view */
export async function exchange(view) {
  const { page, order } = view;
  const [events, bought] = await Promise.all([otherEvents(page), orderProducts(view)]);
  const others = events.map(({ event_id, name, starts_at_local }) => [event_id, nameWithDate(name, starts_at_local)]);
  const settlement = new Settlement(
    view,
    "primary",
    (/** @type {Api["CounterExchangeInput"]} */ body) => send("POST", `${view.path}/exchange/quote`, body),
    (body, key) => send("POST", `${view.path}/exchange`, body, key),
  );
  const update = () => change(() => {});
  const choice = ticketChoice(view, update);
  const reason = reasonField("", false);
  const hall = h("div", { class: "stack" });
  const names = h("div");
  const performance = select({ onchange: () => change(openHall) }, [
    [page.event.event_id, t("exchange.same")],
    ...others,
  ]);
  const override = h("input", { type: "checkbox", onchange: update });
  const code = h("input", { autocomplete: "off", onchange: update });
  const codeField = field(t("exchange.code"), code, t("exchange.code.hint"));
  /** @type {import("./new-seats.js").NewSeats | undefined} */
  let seats;
  let queue = Promise.resolve();
  /** The number of queued edits that have not started. */
  let waiting = 0;
  let abortController = new AbortController();
  let isOver = false;
  const label = () => t("exchange.confirm", { count: choice.places().length });
  const complimentary = ["complimentary", "guest list"].includes(order.payment_reference) && order.total === 0;

  async function leaveHall() {
    abortController.abort();
    await seats?.release();
    seats = undefined;
  }

  async function openHall(wantsMap = false) {
    await leaveHall();
    fill(hall);
    fill(names);
    abortController = new AbortController();
    const eventId = Number(performance.value);
    const signal = anySignal([abortController.signal, page.signal]);
    codeField.hidden = eventId === page.event.event_id || complimentary;
    const options = () => ({
      complimentary,
      codes: codeField.hidden ? [] : code.value.split(/[\s,]+/).filter(Boolean),
    });
    seats = await newSeats(view, eventId, signal, {
      tickets: choice.tickets,
      bought,
      queueEdit: change,
      options,
      wantsMap,
      onmap: () => change(() => openHall(true)),
    });
    fill(hall, seats.element);
    fill(names, seats.names);
  }

  /** @param {import("./new-seats.js").NewSeats} target */
  async function quote({ eventId, hasMap, selection, holdSelection, release }) {
    const places = choice.places();
    const chosen = selection();
    const isSame = eventId === page.event.event_id;
    const missing = places.length - chosen.seats.length;
    reason.querySelector("input")?.toggleAttribute("required", override.checked);
    // Within one performance, the exchange takes its seats without a hold.
    if (isSame || missing || !places.length) await release();
    if (missing || !places.length) {
      const hint = t(hasMap ? "exchange.missing" : "exchange.missing_tickets", { count: missing });
      settlement.clear(label(), mutedText(missing ? hint : t("refund.select")));
      return;
    }
    const cart = isSame ? null : await holdSelection();
    const wanted = cart
      ? { other_event: { event_id: eventId, hold_id: cart.hold_id, total: cart.price?.total ?? 0 } }
      : chosen;
    if (!waiting) await settlement.quote(label(), { places, override_policy: override.checked, ...wanted });
  }

  /**
   * Makes one edit at a time, and quotes the last.
   * @param {() => unknown} edit
   * @returns {Promise<void>}
   */
  function change(edit) {
    settlement.clear(label());
    waiting++;
    return (queue = queue
      .then(async () => {
        waiting--;
        if (isOver) return;
        await edit();
        if (seats) await quote(seats);
      })
      .catch((error) => {
        settlement.clear(label(), previewProblem(error, seats ? update : () => change(openHall)));
      }));
  }

  /** @param {Api["Exchanged"]} made */
  function showResult({ event_id, order_id }) {
    const open = link(t("exchange.done.open"), `#/events/${event_id}/orders/${order_id}`, "button primary");
    const instruction = settlement.instruction && h("p", {}, h("strong", {}, settlement.instruction));
    seats = undefined;
    isOver = true;
    fill(
      root,
      h(
        "div",
        { class: "stack", role: "status" },
        h("h3", {}, t("exchange.done")),
        instruction,
        mutedText(t("exchange.done.hint")),
      ),
      bar(open),
    );
    open.focus();
  }

  const root = h("div", { class: "stack" });
  settlement.onrefused = update;
  dialog(t("exchange.title"), (close) =>
    fill(
      root,
      h(
        "div",
        { class: "wide split refund-exchange" },
        h(
          "div",
          { class: "stack" },
          choice.element,
          others.length > 0 && field(t(bought?.trip ? "exchange.departure" : "exchange.performance"), performance),
          hall,
        ),
        form(
          [
            names,
            codeField,
            page.may("money:refund") && h("label", { class: "check" }, override, t("exchange.override")),
            settlement.element,
            reason,
          ],
          [settlement.confirm, button(t("cancel"), close)],
          async (formData, key) => showResult(await settlement.send(formData.reason, key)),
        ),
      ),
    ),
  );
  root.closest("dialog")?.addEventListener("close", () => {
    isOver = true;
    queue.then(leaveHall);
    // The map has taken the page's stream of live data.
    if (!page.signal.aborted) page.reload();
  });
  await change(openHall);
}
