// The answers to an event's questions: the fields in which staff enter them, and their panel on an order's page.

import { get, send } from "../api.js";
import { formDialog, submit } from "../ask.js";
import { panel } from "../components.js";
import { bar, button, field, h, mutedText, select } from "../dom.js";
import { answerValue } from "../door/answers.js";
import { t } from "../text.js";
import { typeName } from "../tickets.js";

/** @typedef {Api["AskedTicket"] & {name?: string}} Ticket */
/** @typedef {{question_id: string, place: number, control: HTMLInputElement | HTMLSelectElement}} Entry */

/**
 * @param {Api["EventQuestion"]} question
 * @param {string} value
 * @param {boolean} required
 */
function controlOf({ kind, choices }, value, required) {
  if (kind === "text") return h("input", { value, required, maxlength: 200, autocomplete: "off" });
  if (kind === "date") return h("input", { type: "date", value, required, max: "9999-12-31" });
  const options =
    kind === "choice"
      ? choices.map((choice) => [choice, choice])
      : ["yes", "no"].map((choice) => [choice, t(`questions.option.${choice}`)]);
  // An earlier answer may no longer be among the choices.
  if (value && options.every(([choice]) => choice !== value)) options.push([value, value]);
  return select({ required }, [["", ""], ...options], value);
}

/**
 * Builds the fields for an order and its tickets.
 * @param {Api["EventQuestions"]} asked
 * @param {Api["Tariff"]} tariff
 * @param {Ticket[]} tickets
 * @param {{valueOf: (id: string, place: number) => string | undefined, insists: boolean}} options
 */
export function answerFields({ questions, add_on_sections }, tariff, tickets, { valueOf, insists }) {
  /** @type {Entry[]} */
  const entries = [];
  /**
   * @param {number} place
   * @param {Ticket[]} covered
   */
  const fields = (place, covered) =>
    questions.flatMap((question) => {
      const { id, label, per_ticket, required, ticket_types: types } = question;
      const applies = covered.some(({ ticket_type, section }) =>
        types.length ? types.includes(ticket_type) : !add_on_sections.includes(section),
      );
      if (!applies || per_ticket !== Boolean(place)) return [];
      const control = controlOf(question, valueOf(id, place) ?? "", insists && required);
      entries.push({ question_id: id, place, control });
      return field(required ? label : t("questions.optional", { label }), control);
    });
  const content = [
    fields(0, tickets),
    tickets.map((ticket) => {
      const own = fields(ticket.place, [ticket]);
      const title = [
        t("questions.ticket", { number: ticket.place }),
        ticket.name,
        typeName(tariff, ticket.ticket_type),
      ];
      return (
        own.length > 0 && h("fieldset", { class: "stack" }, h("legend", {}, title.filter(Boolean).join(" · ")), own)
      );
    }),
  ];
  const read = () => entries.map(({ question_id, place, control }) => ({ question_id, place, value: control.value }));
  return { content, read };
}

/** @param {OrderView} view */
export async function answersPanel({ page, path, tariff }) {
  const asked = await eventQuestions(page);
  const { answers, tickets } = await get(`${path}/answers`, page.signal);
  /** @type {(id: string, place: number) => string | undefined} */
  const valueOf = (id, place) => answers.find((one) => one.question_id === id && one.place === place)?.value;
  const build = () => answerFields(asked, tariff, tickets, { valueOf, insists: false });
  const hasQuestions = build().read().length > 0;
  if (!hasQuestions && !answers.length) return null;

  function edit() {
    const { content, read } = build();
    const before = read();
    // An answer that is not sent keeps the wording of its question.
    const changed = () => read().filter(({ value }, at) => value !== before[at].value);
    formDialog(
      t("questions.edit"),
      content,
      (_, key) => send("PATCH", `${path}/answers`, { answers: changed() }, key).then(page.reload),
      submit(t("save")),
    );
  }
  const rows = answers.map((answer) => {
    const ticket = answer.place ? `${t("questions.ticket", { number: answer.place })} · ` : "";
    return h("div", {}, mutedText(ticket + answer.label), h("p", {}, answerValue(answer)));
  });
  return panel(
    { title: t("questions.answers"), icon: "text" },
    rows.length ? rows : mutedText(t("questions.unanswered")),
    hasQuestions && page.may("orders:manage") && bar(button(t("questions.edit"), edit)),
  );
}

/** @param {Page} page */
export const eventQuestions = (page) => get(`${page.path}/questions`, page.signal);
