// The list of price bands: their names, colours and order, and the one to paint with.
//
// A *band* is a price category. Successive edits with the same `gesture` token are undone as one step.

/** @import { Band } from "./drawing.js" */
import { iconButton } from "../components.js";
import { bar, button, h } from "../dom.js";
import { icon } from "../icons.js";
import { number, t } from "../text.js";
import { COLOURS, folded, nextId } from "./drawing.js";
import { group } from "./fields.js";
import { readCategory } from "./from-plan.js";
import { removeBand } from "./marks.js";
import { unusedName } from "./numbering.js";
import { totals } from "./review.js";

const BANDS_MAX = 80;

/**
 * @param {import("./state.js").State} state
 * @param {import("./fields.js").Fields} fields
 */
export function bandList(state, fields) {
  return h(
    "div",
    { class: "hall-list" },
    state.drawing.bands.map(({ id }, index) => {
      const swatch = h("i");
      const band = () => state.drawing.bands[index];
      const label = [
        swatch,
        h(
          "span",
          {},
          fields.live(() => band().name),
        ),
        h(
          "small",
          {},
          fields.live(() => number(totals(state.drawing.items).bands.get(id) ?? 0)),
        ),
      ];
      const choose = button(label, () => state.set({ tool: "paint", band: id }), "ghost");
      fields.watch(() => {
        swatch.style.background = band().color;
        choose.ariaPressed = String(state.tool === "paint" && state.band === id);
      });
      return choose;
    }),
  );
}

/**
 * @param {import("./state.js").State} state
 * @param {import("./fields.js").Fields} fields
 */
export function bandForm(state, fields) {
  const bands = () => state.drawing.bands;
  const selectedIndex = () => bands().findIndex(({ id }) => id === state.band);
  /**
   * @param {Band[]} list
   * @param {unknown} [gesture]
   */
  const setBands = (list, gesture) => state.edit({ ...state.drawing, bands: list }, gesture);
  /**
   * @param {Partial<Band>} changes
   * @param {unknown} gesture
   */
  const change = (changes, gesture) =>
    setBands(bands().with(selectedIndex(), { ...bands()[selectedIndex()], ...changes }), gesture);
  /**
   * @param {string} name
   * @param {unknown} gesture
   */
  function rename(name, gesture) {
    if (bands().some((other) => other.id !== state.band && folded(other.name) === folded(name))) {
      return t("hall.error.band");
    }
    // Plans encode seat properties in category names, so a band's name must not read as such a property.
    return Object.keys(readCategory(name).mark).length ? t("hall.error.reserved") : change({ name }, gesture);
  }
  function add() {
    const id = nextId(bands());
    const name = unusedName(
      t("hall.band.new", { number: bands().length + 1 }),
      bands().map((band) => band.name),
    );
    setBands([
      ...bands(),
      {
        id,
        name,
        color: COLOURS.find((colour) => bands().every(({ color }) => color !== colour)) ?? COLOURS[id % COLOURS.length],
      },
    ]);
    state.set({ band: id });
  }
  /**
   * @param {HTMLButtonElement} element
   * @param {() => unknown} isPossible
   */
  const enabledWhen = (element, isPossible) => {
    fields.watch(() => (element.disabled = !isPossible()));
    return element;
  };
  /**
   * @param {string} direction
   * @param {number} step
   */
  const moveButton = (direction, step) =>
    enabledWhen(
      iconButton(direction, t(`hall.band.${direction}`), () =>
        setBands(
          bands()
            .toSpliced(selectedIndex(), 1)
            .toSpliced(selectedIndex() + step, 0, bands()[selectedIndex()]),
        ),
      ),
      () => bands()[selectedIndex() + step],
    );
  return group(
    t("hall.bands"),
    bandList(state, fields),
    h(
      "div",
      { class: "hall-band" },
      fields.text(t("hall.band.name"), { get: () => bands()[selectedIndex()].name, set: rename }, { required: true }),
      fields.text(
        t("hall.colour"),
        { get: () => bands()[selectedIndex()].color, set: (color, gesture) => change({ color }, gesture) },
        { type: "color" },
      ),
    ),
    bar(
      enabledWhen(button([icon("plus"), t("hall.band.add")], add, "small"), () => bands().length < BANDS_MAX),
      moveButton("up", -1),
      moveButton("down", 1),
      enabledWhen(
        iconButton("trash", t("hall.band.delete"), () => state.edit(removeBand(state.drawing, state.band))),
        () => bands().length > 1,
      ),
    ),
    h("small", {}, t("hall.bands.hint")),
  );
}
