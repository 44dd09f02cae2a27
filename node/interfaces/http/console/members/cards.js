// The table of membership cards, and the dialogs that change one.

import { send } from "../api.js";
import { formDialog, notify, submit } from "../ask.js";
import { badge } from "../components.js";
import { bar, button, h, input, link, mutedText } from "../dom.js";
import { table } from "../table.js";
import { days, t } from "../text.js";

/** @typedef {Api["MemberCard"]} Card */

/** @type {Record<string, string>} */
const TONES = { active: "good", ended: "bad", suspended: "warn" };

/** @param {Card} card */
export const statusBadge = ({ status }) => badge(t(`members.status.${status}`), TONES[status]);

/** @param {{valid_from?: string | null, valid_until?: string | null}} dates */
export const period = ({ valid_from, valid_until }) =>
  days(Date.parse(valid_from ?? ""), Date.parse(valid_until ?? ""), "UTC");

/** @param {{valid_from?: string | null, valid_until?: string | null}} dates */
export const periodFields = (dates) =>
  h(
    "fieldset",
    { class: "halves" },
    /** @type {const} */ (["valid_from", "valid_until"]).map((name) =>
      input(t(`import.field.${name}`), name, { type: "date", required: true, max: "2148-12-31", value: dates[name] }),
    ),
  );

/**
 * @param {Page} page
 * @param {Card} card
 */
function actions(page, card) {
  const path = /** @type {const} */ (`/v1/events/${card.event_id}/orders/${card.order_id}/tickets/${card.place}`);
  const isEnded = card.status === "ended";
  /** @param {Api["ChangeMembershipInput"]} body */
  const change = (body) => send("PATCH", `${path}/membership`, body);
  /**
   * @param {string} name
   * @param {(given: Record<string, string>, key: string) => Promise<unknown>} write
   * @param {() => Child} [fields]
   */
  const action = (name, write, fields) =>
    button(
      t(`members.${name}`),
      () =>
        formDialog(
          `${card.name || card.card} · ${card.plan}`,
          [mutedText(t(`members.${name}.hint`)), fields?.()],
          async (given, key) => {
            await write(given, key);
            notify(t("members.saved"));
            page.reload();
          },
          submit(t(`members.${name}`)),
        ),
      "ghost small",
    );
  return bar(
    page.may("counter:sell") &&
      !isEnded &&
      action("replace", (_, key) => send("POST", `${path}/reissue`, undefined, key)),
    page.may("events:manage") && [
      !isEnded && action("extend", change, () => periodFields(card)),
      action(isEnded ? "resume" : "end", () => change({ is_ended: !isEnded })),
    ],
  );
}

/**
 * @param {Page} page
 * @param {Card[]} cards
 */
export const cardTable = (page, cards, isOneCustomer = false) =>
  table(
    t("members.cards"),
    [
      t(isOneCustomer ? "import.field.membership" : "column.name"),
      t("members.card"),
      t("members.valid"),
      t("column.state"),
      t("members.actions"),
    ],
    cards.map((card) => [
      isOneCustomer
        ? card.plan
        : [
            card.email || card.phone
              ? link(
                  card.name || card.email || card.phone,
                  `#/customers?event=${card.event_id}&order_id=${card.order_id}`,
                )
              : card.name || t("members.anonymous"),
            card.name && card.email && h("div", { class: "quiet" }, card.email),
          ],
      [
        link(card.card, `#/events/${card.event_id}/orders/${card.order_id}`),
        card.member_number && h("div", { class: "quiet" }, card.member_number),
      ],
      period(card),
      statusBadge(card),
      actions(page, card),
    ]),
  );
