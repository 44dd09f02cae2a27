// The form below the cart: the payment with its change, the buyer, and the buttons that sell or reserve.
//
// `cart.held` is the server's hold on the seats, with their price. `cart.turn` resolves when the cart's queued changes
// are done. `settle` sends a sale or reservation, or repeats the *pending* one, whose outcome is unknown. Amounts are
// in minor units. `balance` is that of the voucher in the field, and `earlier` has the gift cards entered before it.

import { send } from "../api.js";
import { form, problemBox, submit } from "../ask.js";
import { button, field, fill, h, select } from "../dom.js";
import { knownReading, readingsOf } from "../door/reader.js";
import { renewalNotice } from "../members/renewal.js";
import { money, plainAmount, t } from "../text.js";
import { line } from "../tickets.js";
import { minorUnits } from "../till/amount.js";
import { METHODS } from "../till/widgets.js";
import { cartAnswers } from "./answers.js";
import { isPending, settle } from "./cart.js";
import { askReservation } from "./reservations.js";

/** The most gift cards that can pay for one order. */
const CARDS_MAX = 5;

/** @param {string} code */
const folded = (code) => code.replace(/[^\p{L}\p{N}]/gu, "").toUpperCase();

/**
 * @param {Page} page
 * @param {Api["Tariff"]} tariff
 * @param {Api["EventQuestions"]} questions
 * @param {import("./cart.js").Cart} cart
 * @param {Api["MembershipPlan"] | undefined} plan The membership that the event sells, if any.
 * @param {(outcome: Awaited<ReturnType<typeof settle>>) => void} ondone
 */
export function payment(page, tariff, questions, cart, plan, ondone) {
  const answers = cartAnswers(questions, tariff, cart);
  const [name, email] = ["text", "email"].map((type) => h("input", { type, autocomplete: "off" }));
  const renewal = plan && renewalNotice(page, plan);
  email.onchange = () => renewal?.show(email.value);
  const code = h("input", { autocomplete: "off", "data-scan": true, onchange: applyCodes });
  const voucher = h("input", { autocomplete: "off", "data-scan": true, onchange: readBalance });
  const credit = h("div");
  const voucherProblem = h("div");
  let balance = 0;
  /** @type {{ code: string, balance: number }[]} */
  let earlier = [];
  const earlierList = h("div");
  const another = button(t("sell.voucher.another"), keepCard);
  let balanceRead = Promise.resolve();
  const method = select(
    { onchange: show },
    METHODS.map((value) => [value, t(`till.method.${value}`)]),
  );
  const cash = h("input", { inputmode: "decimal", autocomplete: "off", oninput: show, onkeydown: chooseCard });
  const cashField = field(t("sell.tendered"), cash);
  const change = h("div", { "aria-live": "polite" });
  const paid = h("div", { class: "pair" }, field(t("sell.paid"), method), cashField);
  const confirm = submit("", "primary large");
  const reserve = button(t("reserve"), askToReserve);
  const element = form(
    [
      answers.element,
      credit,
      paid,
      change,
      field(t("reserve.name"), name, plan ? "" : t("sell.name.hint")),
      renewal && [field(t("column.mail"), email, t("members.sell.hint")), renewal.element],
      h(
        "details",
        {},
        h("summary", {}, t("sell.more")),
        h("div", { class: "pair" }, !plan && field(t("column.mail"), email), field(t("sell.code"), code)),
      ),
      Boolean(tariff.currency) &&
        page.may("staff") &&
        h(
          "details",
          {},
          h("summary", {}, t("sell.voucher")),
          earlierList,
          field(t("sell.voucher"), voucher),
          voucherProblem,
          another,
        ),
    ],
    [confirm, page.may("staff") && reserve],
    sell,
  );
  // An Enter that is still held down from the previous step must not sell.
  element.addEventListener("keydown", (event) => event.repeat && event.key === "Enter" && event.preventDefault());
  /** A print shortcut (P or R) that was pressed during the sale. It is replayed on the confirmation screen. */
  let printKey = "";
  element.addEventListener("keydown", (event) => {
    if (!element.ariaBusy || !/^[pr]$/i.test(event.key) || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    printKey = event.key;
  });
  /** @type {Api["Reservation"] | null} The reservation whose buyer the fields show. */
  let filledFor = null;
  /** @type {number | undefined} */
  let shownTotal;

  const allBalances = () => earlier.reduce((sum, card) => sum + card.balance, balance);
  /** Returns what the voucher or the gift cards leave to pay. */
  const payable = () => (cart.held?.price ? Math.max(0, cart.held.price.total - allBalances()) : undefined);
  const takesCash = () => !paid.hidden && !cashField.hidden;
  const received = () => (takesCash() && cash.value.trim() ? minorUnits(cash.value, tariff.decimals) : undefined);

  function readBalance() {
    balanceRead = balanceRead
      .then(async () => {
        const typed = voucher.value.trim();
        balance = 0;
        fill(voucherProblem);
        if (!typed) return;
        const lookUp = (/** @type {string} */ code) => send("POST", `${page.path}/counter/voucher`, { code });
        const known = await knownReading(readingsOf(typed), async (code) => (await lookUp(code)).balance);
        if (earlier.some(({ code }) => folded(code) === folded(known))) throw new Error(t("sell.voucher.twice"));
        const response = await lookUp(known);
        if (voucher.value.trim() === typed) [voucher.value, balance] = [known, response.balance];
        if (!response.balance) throw new Error(t("sell.voucher.bad"));
      })
      .catch((error) => {
        fill(voucherProblem, problemBox(error, readBalance));
      })
      .then(show);
  }

  /** Moves the card from the field to the list, to make room for the next one. */
  async function keepCard() {
    await balanceRead;
    if (!balance) return;
    earlier = [...earlier, { code: voucher.value.trim(), balance }];
    [voucher.value, balance] = ["", 0];
    show();
    voucher.focus();
  }

  function showCards() {
    another.hidden = !balance || !payable() || earlier.length + 1 >= CARDS_MAX;
    fill(
      earlierList,
      earlier.map((card) =>
        h(
          "div",
          {},
          line(card.code, money(card.balance, tariff)),
          button(t("sell.voucher.remove"), () => {
            earlier = earlier.filter((other) => other !== card);
            show();
          }),
        ),
      ),
    );
  }

  function applyCodes() {
    const codes = code.value.split(/[\s,]+/).filter(Boolean);
    cart.change(() => ({ codes })).then(() => (code.value = cart.contents.codes.join(" ")));
  }

  /**
   * Pressing C in the cash field switches to card payment.
   * @param {KeyboardEvent} event
   */
  function chooseCard(event) {
    if (event.key?.toLowerCase() !== "c" || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    method.value = "card";
    confirm.focus();
    show();
  }

  async function sell() {
    printKey = "";
    if (isPending(page.path)) return ondone(await settle(page.path));
    const shown = shownTotal;
    if (cart.isChanging && !(await cart.turn)) return;
    await balanceRead;
    if (voucher.value.trim() && !balance) throw new Error(t("sell.voucher.bad"));
    const { held } = cart;
    const tendered = received();
    const total = payable();
    // Nobody is charged a price that the button did not show, unless the clerk typed ahead with cash in hand.
    const isUnconfirmed = shown === undefined ? total && tendered === undefined : total !== shown;
    if (!held || isUnconfirmed || !element.reportValidity()) return;
    // The negated comparison also rejects NaN.
    if (tendered !== undefined && !(tendered >= (total ?? 0))) {
      throw new Error(t("sell.tendered.bad", { amount: money(total ?? 0, tariff) }));
    }
    const entered = [...earlier.map(({ code }) => code), ...(balance ? [voucher.value.trim()] : [])];
    const [spent, ...further_gift_cards] = held.price?.total ? entered : [];
    const payment_reference = cart.contents.complimentary
      ? "complimentary"
      : spent && !total
        ? "voucher"
        : method.value;
    // An unchanged reservation passes its own contact on.
    const buyer =
      name.value === filledFor?.name && email.value === filledFor.email
        ? {}
        : { name: name.value, email: email.value, phone: filledFor?.phone };
    ondone(
      await settle(page.path, {
        method: "POST",
        tail: "/counter/orders",
        body: {
          hold_id: held.hold_id,
          payment_reference,
          total,
          tendered,
          voucher: spent,
          ...(further_gift_cards.length > 0 && { further_gift_cards }),
          ...buyer,
          ...answers.given(),
        },
      }),
    );
    if (printKey) document.body.dispatchEvent(new KeyboardEvent("keydown", { key: printKey, bubbles: true }));
  }

  async function askToReserve() {
    await cart.turn;
    const { held } = cart;
    if (!held) return;
    askReservation(
      page,
      t("reserve.confirm", { count: held.places.length }),
      { name: name.value, email: email.value, until: held.collect_by },
      (body) => settle(page.path, { method: "PUT", tail: `/holds/${held.hold_id}/reservation`, body }).then(ondone),
    );
  }

  function show() {
    const {
      held,
      reservation,
      contents: { places, codes, complimentary },
    } = cart;
    element.hidden = !held && !cart.isChanging;
    answers.show(element.hidden || reservation !== filledFor);
    // The cart is empty or has another reservation, so the previous customer's details must go.
    if (element.hidden || reservation !== filledFor) {
      name.value = reservation?.name ?? "";
      email.value = reservation?.email ?? "";
      renewal?.show(email.value);
      cash.value = "";
      method.value = "cash";
      voucher.value = "";
      balance = 0;
      earlier = [];
      filledFor = reservation;
      fill(voucherProblem);
    }
    if (!cart.isChanging && document.activeElement !== code) code.value = codes.join(" ");
    const price = held?.price;
    const total = payable() ?? NaN;
    fill(credit, price && total < price.total && line(t("sell.voucher"), money(total - price.total, price)));
    showCards();
    paid.hidden = complimentary || total === 0;
    cashField.hidden = method.value !== "cash" || !tariff.currency;
    reserve.hidden = complimentary || reservation !== null;
    cash.placeholder = price ? plainAmount(total, price) : "";
    // The change to hand back. It is NaN, and not shown, until both amounts are known.
    const due = (received() ?? NaN) - total;
    fill(
      change,
      !Number.isNaN(due) &&
        line(t(due < 0 ? "sell.short" : "sell.change"), money(Math.abs(due), tariff), "sell-change"),
    );
    shownTotal = payable();
    const count = places.length;
    if (!held) fill(confirm, t("page.sell"));
    else if (complimentary) fill(confirm, t("sell.comp.confirm", { count }));
    else fill(confirm, t("sell.confirm", { count }), price && ` · ${money(total, price)}`);
    // The cart's lines arrive after the focus, and push the field down.
    [cash, name].find((one) => one === document.activeElement)?.scrollIntoView({ block: "nearest" });
  }

  /** Moves to where the clerk types next. It works before the seats are held, so that no key is lost. */
  function focus() {
    show();
    (takesCash() ? cash : cart.contents.complimentary ? name : confirm).focus();
  }

  return { element, confirm, show, focus };
}
