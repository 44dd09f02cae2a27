// The form for the times at which a sale opens and closes by itself.

import { callout, panel } from "../components.js";
import { bar, button, link } from "../dom.js";
import { t, toLocalTime } from "../text.js";
import { Fields, grid, group } from "./fields.js";

/** @param {import("./draft.js").Draft} draft */
export function windowForm(draft) {
  const { event, listing, zone, href } = draft.page;
  const fields = new Fields(draft, ["window"]);
  /**
   * @param {string} label
   * @param {string} key
   * @param {string} value
   */
  const presetButton = (label, key, value) =>
    button(
      label,
      () => {
        fields.set(key, value);
        draft.redraw();
      },
      "small",
    );
  /**
   * @param {string} label
   * @param {number} minutes
   */
  const closeBeforeStartButton = (label, minutes) =>
    event.starts_at &&
    presetButton(label, "sale_closes_at", toLocalTime(Date.parse(event.starts_at) - minutes * 60000, zone));
  return panel(
    { title: t("terms.tab.window"), icon: "clock", hint: t("terms.window.hint", { zone }) },
    group(
      ["window"],
      grid(
        fields.time("sale_opens_at", { hint: t("terms.window.opens.hint") }),
        fields.time("sale_closes_at", { hint: t("terms.window.closes.hint") }),
      ),
      bar(
        presetButton(t("terms.window.manual"), "sale_opens_at", ""),
        closeBeforeStartButton(t("terms.window.hour"), 60),
        closeBeforeStartButton(t("terms.window.start"), 0),
        presetButton(t("terms.window.end"), "sale_closes_at", ""),
      ),
    ),
    event.series_id ? callout("", t("terms.window.series")) : null,
    event.has_waiting_room && callout("info", t("terms.window.room")),
    ((listing?.draft && listing.draft_access !== "until_opening") || !draft.saved.prices.text) &&
      callout(
        "warn",
        t(draft.saved.prices.text ? "terms.window.draft" : "terms.window.unpriced"),
        " ",
        link(t("terms.checklist"), `${href}/checklist`),
      ),
  );
}
