// Shows what a revision of a seating plan changes, and what prevents it.

import { callout } from "../components.js";
import { h, link, mutedText } from "../dom.js";
import { table } from "../table.js";
import { detail, number, seatName, t } from "../text.js";

const COUNTS = /** @type {const} */ (["added", "retired", "relabelled", "recategorised", "capacity"]);
const LISTED_MAX = 12;

/**
 * @param {Api["Revised"]} revised
 * @param {number} [eventId] Links the orders.
 */
function conflictList({ conflicts, conflict_count, overfull }, eventId) {
  const items = conflicts.slice(0, LISTED_MAX).map(({ order_id, places }) => {
    const name = order_id ? t("revise.order", { id: order_id }) : t("revise.hold");
    const href = `#/events/${eventId}/orders/${order_id}`;
    return h(
      "li",
      {},
      order_id && eventId ? Object.assign(link(name, href), { target: "_blank" }) : name,
      h("br"),
      places.map(seatName).join("; "),
    );
  });
  return callout(
    "bad",
    h("strong", {}, t("revise.conflicts")),
    Object.entries(overfull).map(([name, count]) => h("p", {}, t("revise.overfull", { name, count }))),
    h("ul", {}, items),
    conflict_count > items.length && h("p", {}, t("revise.more", { count: conflict_count - items.length })),
    h("p", {}, t("revise.conflicts.hint")),
  );
}

/**
 * @param {Api["Revised"]} revised
 * @param {number} [eventId]
 */
export function revisionSummary(revised, eventId) {
  const { changed, changed_sections, capacity_before: before, capacity: after } = revised;
  const changes = revised.changes.slice(0, LISTED_MAX);
  const columns = COUNTS.filter((name) => changes.some((change) => change[name]));
  const rows = changes.map((change) => [
    change.previous_name ? `${change.previous_name} → ${change.name}` : change.name,
    ...columns.map((name) => number(change[name])),
  ]);
  return h(
    "div",
    { class: "stack" },
    revised.conflict_count > 0 && conflictList(revised, eventId),
    h(
      "p",
      {},
      t(!changed ? "revise.unchanged" : before === after ? "revise.total.same" : "revise.total", { before, after }),
    ),
    rows.length > 0 &&
      table(
        t("revise.review"),
        [t("column.section"), ...columns.map((name) => `#${t(`revise.column.${name}`)}`)],
        rows,
      ),
    changed_sections > rows.length && mutedText(t("revise.more", { count: changed_sections - rows.length })),
    revised.warnings.map((warning) => callout("warn", h("p", { class: "sentence" }, detail(warning)))),
  );
}
