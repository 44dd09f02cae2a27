// The form for the selected seats.

/** @import { Binding, Fields } from "./fields.js" */
import { bar, button, h } from "../dom.js";
import { icon } from "../icons.js";
import { t } from "../text.js";
import { replace } from "./arrange.js";
import { group, pair } from "./fields.js";
import { bandField } from "./item-form.js";
import { rowOf } from "./layout.js";
import { blockOf, extendRow, mark, paint, splitRows } from "./marks.js";
import { append, deleteSelection } from "./tools.js";

/**
 * @param {import("./state.js").State} state
 * @param {Fields} fields
 */
export function seatForm(state, fields) {
  /**
   * Binds a control to one property of all selected seats. It shows `mixed` if their values differ.
   * @param {"type" | "restricted" | "blocked" | "aisle" | "number"} name
   * @param {unknown} mixed
   * @returns {Binding<any>}
   */
  const bindProperty = (name, mixed = false) => ({
    get: () => (state.seats.every((seat) => seat[name] === state.seats[0][name]) ? state.seats[0][name] : mixed),
    set: (value, gesture) => state.edit(mark(state.drawing, state.seats, { [name]: value }), gesture),
  });
  /** @type {Binding<string>} */
  const rowName = {
    get: () => rowOf(state.drawing.items, state.seats[0])?.label ?? "",
    set(label, gesture) {
      const block = blockOf(state.drawing, state.seats[0]);
      if (block.kind !== "table") {
        state.edit(
          replace(state.drawing, [{ ...block, rowNames: { ...block.rowNames, [state.seats[0].row]: label } }]),
          gesture,
        );
      }
    },
  };
  const isOne = state.seats.length === 1;
  const { kind } = blockOf(state.drawing, state.seats[0]);
  return group(
    "",
    h(
      "h3",
      {},
      fields.live(() => t("hall.selected", { count: state.seats.length })),
    ),
    isOne &&
      pair(
        kind !== "table" && fields.text(t("hall.rowName"), rowName, { maxlength: 20 }),
        fields.text(t("hall.seatNumber"), bindProperty("number"), { maxlength: 20 }),
      ),
    pair(
      bandField(
        state,
        fields,
        () => state.seats.map(({ band }) => band),
        (band) => state.edit(paint(state.drawing, state.seats, band)),
      ),
      fields.choice(
        t("hall.type"),
        bindProperty("type", "mixed"),
        ["", "wheelchair", "companion"].map((type) => [type, t(`hall.seat.${type || "ordinary"}`)]),
      ),
    ),
    h(
      "div",
      {},
      fields.check(t("hall.seat.restricted"), bindProperty("restricted")),
      fields.check(t("hall.seat.blocked"), bindProperty("blocked")),
      kind !== "table" && fields.check(t("hall.seat.aisle"), bindProperty("aisle")),
    ),
    bar(
      isOne &&
        kind === "imported" &&
        button([icon("plus"), t("hall.extend")], () => state.edit(extendRow(state.drawing, state.seats[0])), "small"),
      kind === "imported" &&
        button(t("hall.split"), () => append(state, splitRows(state.drawing, state.seats)), "small"),
      button([icon("trash"), t("delete")], () => deleteSelection(state), "small"),
    ),
  );
}
