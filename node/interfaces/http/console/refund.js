// The order page's buttons that take tickets or money back: void, refund, exchange and goodwill.
//
// A *void* undoes a whole sale, and *goodwill* pays money back while the tickets stay valid. A `Settlement` is the part
// of a dialog that quotes the amount and sends the request. A refund's `terms` are the event's policy, full or none.

import { send } from "./api.js";
import { action, formDialog, notify, submit } from "./ask.js";
import { iconButton, segmented } from "./components.js";
import { button, check, fill, h, input, mutedText } from "./dom.js";
import { Settlement, reasonField, ticketChoice } from "./refund/parts.js";
import { money, plainAmount, seatName, t } from "./text.js";
import { line, typeName } from "./tickets.js";
import { minorUnits } from "./till/amount.js";

/**
 * @param {OrderView} view
 * @param {Api["Applied"]} applied
 * @param {string} [notice]
 */
function notifyAndReload({ page }, { warnings }, notice) {
  // A warning means that the change was made but its reason was not stored.
  notify(warnings?.length ? t("order.reason.lost") : (notice ?? t("done")));
  page.reload();
}

/** @param {OrderView} view */
const refundSettlement = (view) =>
  new Settlement(
    view,
    "danger",
    (/** @type {Api["CounterRefundInput"]} */ body) => send("POST", `${view.path}/counter-refund/quote`, body),
    (body, key) => send("POST", `${view.path}/counter-refund`, body, key),
  );

/** @param {OrderView} view */
async function openVoidDialog(view) {
  const { order, tariff } = view;
  const settlement = refundSettlement(view);
  await settlement.quote(t("refund.void"), { terms: "void" });
  const seats = h(
    "div",
    { class: "inset" },
    order.tickets.map((ticket) => line(seatName(ticket.place), typeName(tariff, ticket.ticket_type))),
  );
  formDialog(
    t("refund.void"),
    [
      mutedText(t("refund.void.hint")),
      view.season && mutedText(t("season.order.void")),
      seats,
      settlement.element,
      reasonField("", false),
    ],
    async ({ reason }, key) => notifyAndReload(view, await settlement.send(reason, key), settlement.instruction),
    settlement.confirm,
  );
}

/** @param {OrderView} view */
async function openRefundDialog(view) {
  const { page, path } = view;
  const settlement = refundSettlement(view);
  const choice = ticketChoice(view, update);
  const reason = reasonField("", false);
  const hint = mutedText();
  const termsChoice = segmented(
    t("refund.terms"),
    "terms",
    ["policy", "full", "none"].map((name) => [name, t(`refund.terms.${name}`)]),
    "policy",
  );
  termsChoice.addEventListener("change", update);
  const wholeSeason = check(t("season.order.refund"), "whole_season", false);
  wholeSeason.addEventListener("change", update);
  const cancelSeason = check(t("season.order.cancel"), "cancel_season", true);

  /** @returns {Promise<void>} */
  async function update() {
    const terms = termsChoice.querySelector(":checked")?.getAttribute("value");
    const places = choice.places();
    wholeSeason.hidden = !view.season || terms !== "full";
    cancelSeason.hidden = !view.season || terms !== "none";
    reason.querySelector("input")?.toggleAttribute("required", terms !== "policy");
    fill(hint, t(`refund.terms.${terms}.hint`));
    if (!places.length) settlement.clear(t("refund.title"), mutedText(t("refund.select")));
    else if (terms === "none") {
      settlement.offer(t("refund.cancel", { count: places.length }), (reason, key) => {
        const single_date = !cancelSeason.querySelector("input")?.checked || undefined;
        return send("POST", `${path}/void`, { places, reason, single_date }, key);
      });
    } else {
      await settlement.quote(t("refund.confirm", { count: places.length }), {
        terms: terms === "full" ? terms : "policy",
        whole_season: (!wholeSeason.hidden && wholeSeason.querySelector("input")?.checked) || undefined,
        places,
      });
    }
  }

  await update();
  formDialog(
    t("refund.title"),
    [
      choice.element,
      page.may("money:refund") && termsChoice,
      hint,
      wholeSeason,
      cancelSeason,
      settlement.element,
      reason,
    ],
    async (formData, key) => notifyAndReload(view, await settlement.send(formData.reason, key), settlement.instruction),
    settlement.confirm,
  );
}

/** @param {OrderView} view */
function openGoodwillDialog(view) {
  const hint = t("order.goodwill.hint", { amount: money(view.order.refundable, view.tariff) });
  const repeat = check(t("order.goodwill.repeat"), "repeat", false);
  repeat.hidden = !view.order.reversals?.some(({ reason }) => reason === "goodwill");
  formDialog(
    t("order.goodwill"),
    [input(t("debts.amount"), "amount", { required: true, inputmode: "decimal" }, hint), reasonField(), repeat],
    async (formData, key) => {
      const minor = minorUnits(formData.amount, view.tariff.decimals);
      // The server says what is wrong with any other text.
      const amount = Number.isNaN(minor) ? formData.amount : plainAmount(minor, view.tariff);
      const body = { amount, reason: formData.reason, repeat: repeat.querySelector("input")?.checked || undefined };
      notifyAndReload(view, await send("POST", `${view.path}/goodwill`, body, key));
    },
    submit(t("money.refund"), "danger"),
  );
}

/** @param {OrderView} view */
export async function refundButtons(view) {
  const { page, path, order } = view;
  const mayChange = page.may("counter:sell") && order.tickets.length > 0;
  // The server decides whether a sale can still be voided: if not, it refuses the quote.
  const isVoidable =
    mayChange &&
    (await send("POST", `${path}/counter-refund/quote`, { terms: "void" }).then(
      () => true,
      () => false,
    ));
  return [
    isVoidable && action(t("refund.void"), () => openVoidDialog(view)),
    mayChange && action(t("refund.title"), () => openRefundDialog(view)),
    mayChange && action(t("exchange.open"), async () => (await import("./refund/exchange.js")).exchange(view)),
    page.may("money:refund") && order.refundable > 0 && button(t("order.goodwill"), () => openGoodwillDialog(view)),
  ].filter(Boolean);
}

/**
 * Edits the reason for one of the order's `reversals`.
 * @param {OrderView} view
 * @param {number} index
 */
export const reasonButton = (view, index) =>
  view.page.may("money:refund") &&
  iconButton("edit", t("order.reason.edit"), () =>
    formDialog(
      t("order.reason.edit"),
      reasonField(view.order.reversals?.[index]?.note, false),
      async ({ reason }, key) =>
        notifyAndReload(view, await send("PUT", `${view.path}/reversals/${index}/note`, { note: reason }, key)),
      submit(t("save")),
    ),
  );
