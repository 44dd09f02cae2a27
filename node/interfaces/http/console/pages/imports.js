// The spreadsheets that an event can import, and its earlier imports.

import { get } from "../api.js";
import { panel } from "../components.js";
import { h, mutedText } from "../dom.js";
import { icon } from "../icons.js";
import { importDialog } from "../imports/dialog.js";
import { importHistory } from "../imports/history.js";
import { t } from "../text.js";

/** Each kind with its icon, by panel. */
const KINDS = {
  lists: [
    ["guests", "users"],
    ["house-seats", "seat"],
    ["promo-codes", "tag"],
  ],
  migration: [
    ["orders", "receipt"],
    ["season-tickets", "repeat"],
    ["vouchers", "card"],
  ],
};

/** @param {Page} page */
export async function open(page) {
  const { imports } = await get(`${page.path}/imports`, page.signal);
  /** @param {string[]} entry */
  const tile = ([kind, name]) =>
    h(
      "button",
      {
        type: "button",
        onclick: () => importDialog(page, kind, kind === "vouchers" ? { gift_cards: true } : {}),
      },
      h("span", { class: "emblem" }, icon(name)),
      h("span", {}, h("strong", {}, t(`import.${kind}`)), h("small", {}, t(`import.${kind}.hint`))),
    );
  return [
    Object.entries(KINDS).map(([group, kinds]) =>
      panel(
        { title: t(`import.${group}`), hint: t(`import.${group}.hint`) },
        h("div", { class: "import-kinds" }, kinds.map(tile)),
      ),
    ),
    mutedText(t("import.promise")),
    importHistory(page, page.event.event_id, imports, "orders"),
  ];
}
