// The imports of an event or a membership plan, each with a button that undoes it.

import { send } from "../api.js";
import { formDialog, notify, submit } from "../ask.js";
import { badge, panel } from "../components.js";
import { button, h } from "../dom.js";
import { table } from "../table.js";
import { t, timeElement } from "../text.js";

/**
 * @param {Page} page
 * @param {number} eventId
 * @param {Api["PastImport"][]} imports
 * @param {"orders" | "members"} ticketKind
 */
export function importHistory(page, eventId, imports, ticketKind) {
  /** @param {Api["PastImport"]} past */
  function row({ import_id, imported_at, event_ids, tickets, vouchers, house_seats, undone_at, undo_note }) {
    const kind = tickets ? ticketKind : vouchers ? "vouchers" : "house-seats";
    const here = t(`import.${kind}.count`, { count: tickets || vouchers || house_seats });
    const what = event_ids.length > 1 ? t("import.history.dates", { here, count: event_ids.length - 1 }) : here;
    const undo = () =>
      formDialog(
        t("import.undo.title"),
        [h("p", {}, h("strong", {}, what)), h("p", {}, t(`import.undo.${kind}`))],
        async (_, key) => {
          await send("POST", `/v1/events/${eventId}/imports/${import_id}/undo`, undefined, key);
          notify(t(undo_note ? "import.undo.done.members" : "import.undo.done"));
          page.reload();
        },
        submit(t("import.undo.title"), "danger"),
      );
    return [
      timeElement(imported_at, page.zone),
      what,
      undone_at ? badge(t("import.undone")) : button(t("import.undo"), undo, "small"),
    ];
  }
  const title = t("import.history");
  return (
    imports.length > 0 &&
    panel(
      { title, hint: t("import.history.hint") },
      table(title, [t("import.history.at"), t("import.history.what"), ""], imports.map(row)),
    )
  );
}
