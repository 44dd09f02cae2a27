// The organiser's bank book: the bookings that wait for a decision, and all others.

import { get, send, withQuery } from "../api.js";
import { formDialog } from "../ask.js";
import { chips, empty } from "../components.js";
import { bar, button, card, link, mutedText } from "../dom.js";
import { icon } from "../icons.js";
import { bookingItem } from "../payments/bookings.js";
import { openUploadDialog } from "../payments/statement.js";
import { t } from "../text.js";

/** @param {Page} page */
export async function open(page) {
  const { all, event, page: start } = page.params;
  const wanted = event ? (await get(`/v1/events/${Number(event)}`, page.signal)).organiser : page.params.organiser;
  const list = await get(withQuery("/v1/bank/bookings", { organiser: wanted, all, page: start }), page.signal);
  const { organiser, organisers, bookings, next_page } = list;
  const mayDecide = page.may("money:refund") && organisers.length > 0;
  page.heading({
    actions:
      mayDecide && button([icon("upload"), t("payments.upload")], () => openUploadDialog(page, organiser), "primary"),
  });

  const unmatched = bookings.filter((booking) => booking.reason === "no_match");
  const dismissAll = () =>
    formDialog(t("bank.dismiss_all"), mutedText(t("bank.dismiss_all.hint", { count: unmatched.length })), async () => {
      // A second attempt continues after the last success.
      for (; unmatched.length; unmatched.shift()) {
        await send("POST", `/v1/bank/bookings/${unmatched[0].booking_id}/decision`, { action: "dismiss", organiser });
      }
      page.reload();
    });
  return [
    organisers.length > 1 &&
      chips(
        t("customer.organiser"),
        organisers.map((name) => [
          name || t("bank.no_organiser"),
          withQuery("#/bank", { organiser: name }),
          name === organiser,
        ]),
      ),
    chips(t("column.state"), [
      [t("bank.open", { count: list.open }), withQuery("#/bank", { organiser }), !all],
      [t("bank.all"), withQuery("#/bank", { organiser, all: true }), Boolean(all)],
    ]),
    card(
      null,
      bookings.length
        ? bookings.map((booking) => bookingItem(page, organiser, booking))
        : empty("check", t(all ? "bank.none" : "bank.none_open"), t("bank.none.hint")),
    ),
    bar(
      Boolean(next_page) && link(t("next"), withQuery("#/bank", { organiser, all, page: next_page }), "button"),
      mayDecide && unmatched.length > 1 && button(t("bank.dismiss_all"), dismissAll),
    ),
  ];
}
