// The organiser's sales of donations, with their terms and their donors' tax declarations.

import { get, getFile } from "../api.js";
import { action } from "../ask.js";
import { badge, empty, panel, saveFile } from "../components.js";
import { bar, button, card, link } from "../dom.js";
import { createDialog, editDialog } from "../donations/dialogs.js";
import { icon } from "../icons.js";
import { soleOrganiser } from "../setup/organiser.js";
import { t } from "../text.js";

/**
 * @param {Page} page
 * @param {Api["EventEntry"]} sale
 */
function salePanel(page, { event_id, name, organiser, test_mode }) {
  const download = async () =>
    saveFile("tax-declarations.csv", await getFile(`/v1/events/${event_id}/tax-declarations`));
  return panel(
    { title: page.session.organiser || !organiser ? name : `${name} · ${organiser}`, icon: "hand" },
    bar(
      test_mode && badge(t("donations.test_mode")),
      page.may("counter:sell") && link(t("donations.counter"), `#/events/${event_id}/sell`, "button"),
      link(t("donations.list"), `#/events/${event_id}/orders`, "button"),
      page.may("events:manage") && action(t("donations.edit"), () => editDialog(page, event_id)),
      page.may("personal:read") && action(t("donations.export"), download),
    ),
  );
}

/** @param {Page} page */
export async function open(page) {
  const { session, signal } = page;
  const all = (await get("/v1/events", signal)).events.sort((a, b) => b.event_id - a.event_id);
  const organiser = session.organiser || (all[0]?.organiser ?? (await soleOrganiser(session, signal)));
  const own = all.filter((event) => event.organiser === organiser);
  const sales = all.filter(({ sale_kind }) => sale_kind === "donations");
  page.heading({
    actions:
      page.may("events:manage") &&
      button([icon("plus"), t("donations.create")], () => createDialog(page, organiser, own), "primary"),
  });
  if (!sales.length) return card(null, empty("hand", t("donations.none"), t("donations.none.hint")));
  return sales.map((sale) => salePanel(page, sale));
}
