// An event's undelivered emails, SMS messages and webhooks, which staff can correct, resend or dismiss.

import { get, send } from "../api.js";
import { action, formDialog, notify, submit } from "../ask.js";
import { bar, button, card, input, link, mutedText } from "../dom.js";
import { table } from "../table.js";
import { t } from "../text.js";

const SHOWN_MAX = 50;

/** @param {Page} page */
export async function undelivered({ path, signal, href, may, reload }) {
  if (!may("events:manage")) return false;
  const { destinations, undelivered: messages } = await get(`${path}/notifications`, signal);
  /**
   * @param {string} destination
   * @param {"resend" | "dismiss"} verb
   * @param {Api["SelectMessagesInput"]} body
   * @param {string} key
   */
  const resendOrDismiss = async (destination, verb, body, key) => {
    await send("POST", `${path}/notifications/${encodeURIComponent(destination)}/${verb}`, body, key);
    if (verb === "resend") notify(t("undelivered.queued"));
    reload();
  };
  const rows = messages.slice(0, SHOWN_MAX).map(({ destination, sequence, order_id, state, cause, has_address }) => [
    order_id ? link(order_id.slice(-12), `${href}/orders/${order_id}`) : "",
    `${destination} ${sequence}`,
    state === "failed" ? t("undelivered.failed") : t("undelivered.retrying"),
    cause,
    bar(
      button(t("undelivered.resend"), () =>
        formDialog(
          t("undelivered.resend"),
          [mutedText(cause), has_address && input(t("undelivered.to"), "to", { autocomplete: "off" })],
          ({ to }, key) => resendOrDismiss(destination, "resend", { sequence, to: to || null }, key),
        ),
      ),
      button(t("undelivered.dismiss"), () =>
        formDialog(
          t("undelivered.dismiss"),
          mutedText(t("undelivered.dismiss.effect")),
          (_, key) => resendOrDismiss(destination, "dismiss", { sequence }, key),
          submit(t("undelivered.dismiss"), "danger"),
        ),
      ),
    ),
  ]);
  const title = t("undelivered", { count: messages.length });
  return (
    messages.length > 0 &&
    card(
      title,
      table(
        title,
        [
          t("undelivered.order"),
          t("undelivered.message"),
          t("column.state"),
          t("orders.why"),
          t("undelivered.actions"),
        ],
        rows,
      ),
      messages.length > SHOWN_MAX && mutedText(t("undelivered.first", { count: SHOWN_MAX })),
      bar(
        destinations
          .filter(({ failed }) => failed > 1)
          .map(({ destination }) =>
            action(t("undelivered.resend.all", { destination }), (key) =>
              resendOrDismiss(destination, "resend", { all: true }, key),
            ),
          ),
      ),
    )
  );
}
