// Asks the event's questions for the tickets in the cart.

import { fill, h } from "../dom.js";
import { answerFields } from "../order/answers.js";
import { seatName } from "../text.js";

/**
 * @param {Api["EventQuestions"]} asked
 * @param {Api["Tariff"]} tariff
 * @param {import("./cart.js").Cart} cart
 */
export function cartAnswers(asked, tariff, cart) {
  const element = h("div", { class: "stack", hidden: true });
  /** @type {ReturnType<typeof answerFields>["read"]} */
  let read = () => [];
  /** The seat at each position, so that an answer stays with its seat. Position 0 is the order. */
  let seats = [""];
  let shown = "";

  /** @param {boolean} isNewCustomer */
  function show(isNewCustomer) {
    if (!asked.questions.length) return;
    const places = cart.held?.places ?? [];
    const tickets = places.map(({ section, name }, at) => ({
      place: at + 1,
      section,
      name: seatName(name),
      ticket_type: cart.held?.price?.tickets[at]?.ticket_type ?? "",
    }));
    const insists = !cart.contents.complimentary;
    if (!isNewCustomer && shown === JSON.stringify([tickets, insists])) return;
    shown = JSON.stringify([tickets, insists]);
    const typed = new Map(
      isNewCustomer ? [] : read().map((one) => [`${one.question_id} ${seats[one.place]}`, one.value]),
    );
    // Standing places have the same name, and are counted.
    seats = ["", ...places.map(({ name }, at) => `${name} ${at - places.findIndex((one) => one.name === name)}`)];
    const fields = answerFields(asked, tariff, tickets, {
      valueOf: (id, place) => typed.get(`${id} ${seats[place]}`),
      insists,
    });
    read = fields.read;
    fill(element, fields.content);
    element.hidden = !read().length;
  }

  /** Returns nothing without answers, because the leader may still run a release that refuses the field. */
  function given() {
    const answers = read().filter(({ value }) => value.trim());
    return answers.length ? { answers } : {};
  }

  return { element, show, given };
}
