// Names items, seats and findings for people.

/** @import { Drawing, Item } from "./drawing.js" */
/** @import { Seat } from "./layout.js" */
import { t } from "../text.js";
import { layoutOf, rowOf } from "./layout.js";
import { blockOf } from "./marks.js";

/** @type {Record<Item["kind"], string>} */
export const ICONS = {
  rows: "rows",
  imported: "rows",
  table: "table",
  standing: "standing",
  stage: "stage",
  shape: "M4 7l9-3 7 6-3 10H6z",
  text: "text",
  picture: "image",
};

/** @param {Item} item */
export function itemName(item) {
  if (item.kind === "table") return t("hall.table.name", { label: item.label });
  if (item.kind !== "rows" && item.kind !== "imported") return item.label || t(`hall.kind.${item.kind}`);
  const { rows } = layoutOf(item);
  return `${item.section} · ${[...new Set([rows[0].label, rows[rows.length - 1].label])].join("–")}`;
}

/**
 * @param {Drawing} drawing
 * @param {Seat} seat
 */
const seatName = (drawing, seat) =>
  t("map.seat", {
    section: blockOf(drawing, seat).section,
    row: rowOf(drawing.items, seat)?.label ?? "",
    seat: seat.number,
  });

/**
 * @param {import("./state.js").State} state
 * @param {Seat} seat
 */
export function seatDetails({ drawing, seats }, seat) {
  if (seat.removed) return t("hall.seat.removed");
  const facts = [
    seat.type,
    seat.restricted && "restricted",
    seat.blocked && "blocked",
    seat.aisle && "aisle",
    seats.includes(seat) && "selected",
  ];
  return [
    seatName(drawing, seat),
    drawing.bands.find(({ id }) => id === seat.band)?.name,
    ...facts.filter(Boolean).map((fact) => t(`hall.seat.${fact}`)),
  ].join(" · ");
}

/** @param {Record<"seats" | "standing" | "wheelchair", number>} counts */
export const capacity = (counts) =>
  /** @type {const} */ (["seats", "standing", "wheelchair"])
    .filter((name) => counts[name])
    .map((name) => t(`hall.count.${name}`, { count: counts[name] }).replaceAll(" ", "\u00a0"))
    .join(" · ") || t("hall.count.none");

/**
 * @param {Drawing} drawing
 * @param {import("./review.js").Finding} finding
 */
export const findingText = (drawing, { kind, seats, item }) =>
  t(`hall.finding.${kind}`, {
    count: seats.length,
    name: item ? itemName(item) : seats[0] && seatName(drawing, seats[0]),
  });
