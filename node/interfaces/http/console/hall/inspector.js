// The panel beside the canvas. It shows the form for the selection or tool, or else the hall's contents.
//
// A *band* is a price category. A tool that `sweeps` acts on the seats under a drag, and `reach` says on which: those
// touched, their whole rows, or those in a box.

/** @import { State } from "./state.js" */
import { iconButton, segmented } from "../components.js";
import { button, fill, h } from "../dom.js";
import { icon } from "../icons.js";
import { number, t } from "../text.js";
import { bandForm, bandList } from "./band-form.js";
import { ICONS, capacity, itemName } from "./describe.js";
import { Fields, group } from "./fields.js";
import { itemForm } from "./item-form.js";
import { boxAround } from "./layout.js";
import { totals } from "./review.js";
import { seatForm } from "./seat-form.js";
import { TOOLS } from "./tools.js";

/** Further items are selected on the canvas. */
const LISTED_MAX = 60;

/**
 * @param {State} state
 * @param {Fields} fields
 */
function contents(state, fields) {
  const entries = state.drawing.items.slice(0, LISTED_MAX).map(({ kind }, index) => {
    const item = () => state.drawing.items[index];
    const places = () => {
      const { seats, standing } = totals([item()]);
      return seats + standing ? number(seats + standing) : "";
    };
    return button(
      [
        icon(ICONS[kind]),
        h(
          "span",
          {},
          fields.live(() => itemName(item())),
        ),
        h("small", {}, fields.live(places)),
      ],
      () => state.select([item()]),
      "ghost",
    );
  });
  const more = state.drawing.items.length - LISTED_MAX;
  return [
    group(t("hall.bands"), bandList(state, fields)),
    group(
      t("hall.contents"),
      h("div", { class: "hall-list" }, entries),
      more > 0 && h("small", {}, t("hall.contents.more", { count: more })),
    ),
  ];
}

/**
 * @param {State} state
 * @param {Fields} fields
 */
function toolForm(state, fields) {
  const { tool } = state;
  const reach = segmented(
    t("hall.reach"),
    "reach",
    ["brush", "row", "box"].map((name) => [name, t(`hall.reach.${name}`)]),
  );
  reach.onchange = ({ target }) => state.set({ reach: /** @type {HTMLInputElement} */ (target).value });
  fields.watch(() => reach.querySelectorAll("input").forEach((radio) => (radio.checked = radio.value === state.reach)));
  return [
    h("small", {}, t(`hall.tool.${tool}.hint`)),
    TOOLS[tool].sweeps && reach,
    tool === "paint" && bandForm(state, fields),
    tool === "wheelchair" &&
      fields.check(t("hall.withCompanion"), {
        get: () => state.withCompanion,
        set: (withCompanion) => state.set({ withCompanion }),
      }),
    state.seats.length > 0 && seatForm(state, fields),
    (tool === "select" || tool === "pan") && contents(state, fields),
  ];
}

/**
 * @param {State} state
 * @param {Fields} fields
 */
function header(state, fields) {
  const { items, tool } = state;
  const isOverview = tool === "select" && !items.length;
  const title =
    items.length > 1
      ? t("hall.items", { count: items.length })
      : t(items.length ? `hall.kind.${items[0].kind}` : isOverview ? "hall.overview" : `hall.tool.${tool}`);
  return h(
    "div",
    { class: "hall-head" },
    h("h2", {}, title),
    items.some(({ band }) => band) &&
      h(
        "small",
        {},
        fields.live(() => capacity({ ...totals(state.items), wheelchair: 0 })),
      ),
    !isOverview && iconButton("close", t("hall.done"), () => state.select([])),
  );
}

/** @param {import("./view.js").View} view */
export function inspector(view) {
  const { state } = view;
  const element = h("section", { class: "hall-inspector", tabindex: -1, "aria-label": t("hall.inspector") });
  let fields = new Fields();
  let shownStructureKey = "";
  function update() {
    const { tool, items, seats, drawing } = state;
    // The paint tool's form edits band names, so renaming must not rebuild it.
    const bands = drawing.bands.map(({ id, name }) => (tool === "paint" ? id : [id, name]));
    const structureKey = JSON.stringify([
      tool,
      items.map(({ id, kind }) => kind + id),
      // The form differs for no seat, one seat and several.
      Math.min(2, seats.length),
      seats[0]?.item,
      bands,
      drawing.items.length,
    ]);
    // Controls stay while only values change, so that typing and dragging keep the focus.
    if (structureKey === shownStructureKey) return fields.refresh();
    const focused = element.contains(document.activeElement) ? document.activeElement : null;
    fields = new Fields();
    shownStructureKey = structureKey;
    fill(element, header(state, fields), items.length ? itemForm(state, fields) : toolForm(state, fields)).scrollTop =
      0;
    const nameOf = (/** @type {Element} */ control) => control.ariaLabel ?? control.textContent;
    if (focused) {
      (
        [...element.querySelectorAll("button")].find((other) => !other.disabled && nameOf(other) === nameOf(focused)) ??
        element
      ).focus({ preventScroll: true });
    }
  }
  state.addEventListener("change", update);
  for (const type of ["click", "input"]) {
    element.addEventListener(type, () => state.items.length && view.reveal(boxAround(state.items)));
  }
  update();
  return element;
}
