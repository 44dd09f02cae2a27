// The form for the selected items.
//
// An *item* of the hall drawing is a *block* of seats (rows, imported rows or a table) or an *area* (such as a stage, a
// standing area or a picture). A *band* is a price category. A `Binding` reads and writes a field's value, and its
// `set` may return an error text. Consecutive edits with the same `gesture` are one undo step.

/** @import { Area, Block, Item, Rows } from "./drawing.js" */
/** @import { Binding, Fields } from "./fields.js" */
/** @import { State } from "./state.js" */
import { bar, button, h } from "../dom.js";
import { icon } from "../icons.js";
import { t } from "../text.js";
import { withBackRow } from "./add-row.js";
import {
  SIDES,
  beside,
  duplicate,
  faced,
  isCopyable,
  linedUp,
  makeStage,
  mirror,
  replace,
  stageOf,
  turned,
} from "./arrange.js";
import { REACH_MAX, ROWS_MAX, ROW_SEATS_MAX, SEAT_SIZE, TABLE_SEATS_MAX, isBlock, sectionNames } from "./drawing.js";
import { group, pair } from "./fields.js";
import { outlineOf } from "./geometry.js";
import { CURVE_MAX } from "./handles.js";
import { layoutOf } from "./layout.js";
import { paintItems, withRowLength } from "./marks.js";
import { LETTERINGS, NUMBERINGS, rowLabel, rowPosition } from "./numbering.js";
import { totals } from "./review.js";
import { append, deleteSelection } from "./tools.js";

/**
 * Binds a property of all selected items.
 * @param {State} state
 * @param {keyof Rows | keyof Area} name
 * @returns {Binding<any>}
 */
const property = (state, name) => ({
  get: () => Reflect.get(state.items[0], name),
  set: (value, gesture) =>
    state.edit(
      replace(
        state.drawing,
        state.items.map((item) => ({ ...item, [name]: value })),
      ),
      gesture,
    ),
});

/**
 * Binds the number of seats per row. Each keystroke is applied to the blocks as they were before typing began.
 * Otherwise, typing "26" would first cut the rows to 2 seats and lose the other seats' settings.
 * @param {State} state
 * @returns {Binding<number>}
 */
function rowLength(state) {
  let blocks = state.items;
  /** @type {unknown} */
  let result;
  return {
    get: property(state, "seats").get,
    set(seats, gesture) {
      if (state.drawing !== result) blocks = state.items;
      state.edit(
        replace(
          state.drawing,
          blocks.map((block) => withRowLength(/** @type {Rows} */ (block), seats)),
        ),
        gesture,
      );
      result = state.drawing;
    },
  };
}

/**
 * @param {string} prefix
 * @param {string[]} values
 */
const options = (prefix, values) =>
  values.map((value) => [value, t(value ? `hall.${prefix}.${value}` : "hall.imported")]);

/**
 * Shows the band that all have, or that they differ.
 * @param {State} state
 * @param {Fields} fields
 * @param {() => unknown[]} present
 * @param {(band: number) => void} set
 */
export function bandField(state, fields, present, set) {
  const get = () => String(present().reduce((band, other) => (band === other ? band : ""), present()[0] ?? ""));
  const field = fields.choice(t("hall.band"), { get, set: (band) => set(Number(band)) }, [
    ["", t("hall.mixed")],
    ...state.drawing.bands.map(({ id, name }) => [id, name]),
  ]);
  Object.assign(field.querySelector("option") ?? {}, { disabled: true, hidden: true });
  return field;
}

/**
 * Returns the field that lists aisles, each as the number of seats or rows before it.
 * @param {State} state
 * @param {Fields} fields
 * @param {"aisles" | "crossAisles"} name
 * @param {"seats" | "rows"} count
 */
function aisleField(state, fields, name, count) {
  const { get, set } = property(state, name);
  const max = () => property(state, count).get() - 1;
  return fields.text(
    t(`hall.${name}`),
    {
      get: () =>
        get()
          .filter((/** @type {number} */ after) => after <= max())
          .join(", "),
      set(text, gesture) {
        const list = text
          .normalize("NFKC")
          .split(/[\s,;、]+/)
          .filter(Boolean)
          .map(Number);
        if (!list.every((after) => Number.isInteger(after) && after >= 1 && after <= max())) {
          return t("hall.error.list", { max: max() });
        }
        return set(
          [...new Set(list)].sort((a, b) => a - b),
          gesture,
        );
      },
    },
    { placeholder: t("hall.aisles.example") },
  );
}

/**
 * @param {State} state
 * @param {Fields} fields
 */
const gridFields = (state, fields) => [
  pair(
    fields.number(t("hall.rows"), property(state, "rows"), 1, ROWS_MAX),
    fields.number(t("hall.rowSeats"), rowLength(state), 1, ROW_SEATS_MAX),
  ),
  pair(aisleField(state, fields, "aisles", "seats"), aisleField(state, fields, "crossAisles", "rows")),
  pair(
    fields.number(t("hall.curve"), property(state, "curve"), 0, CURVE_MAX),
    fields.check(t("hall.stagger"), property(state, "stagger")),
  ),
];

/**
 * @param {State} state
 * @param {Fields} fields
 */
const spacingFields = (state, fields) =>
  group(
    t("hall.spacing"),
    pair(
      /** @type {const} */ (["seatGap", "rowGap"]).map((name) =>
        fields.number(t(`hall.${name}`), property(state, name), SEAT_SIZE, 200, "any"),
      ),
    ),
    pair(
      /** @type {const} */ (["growLeft", "growRight"]).map((name) =>
        fields.number(t(`hall.${name}`), property(state, name), -4, 4, 0.25),
      ),
    ),
    h("small", {}, t("hall.grow.hint")),
  );

/**
 * @param {State} state
 * @param {Fields} fields
 * @param {Block} block
 */
function numberingFields(state, fields, block) {
  // The empty scheme keeps the labels and numbers of an imported block.
  const kept = block.kind === "imported" ? [""] : [];
  const lettering = property(state, "lettering");
  const numbering = property(state, "numbering");
  const first = property(state, "firstRow");
  /** @type {Binding<string>} */
  const firstLabel = {
    get: () => rowLabel(lettering.get(), first.get()),
    set(label, gesture) {
      const position = rowPosition(lettering.get(), label);
      return position ? first.set(position, gesture) : t("hall.error.row", { example: rowLabel(lettering.get(), 3) });
    },
  };
  /**
   * Hides a field while the scheme is empty, because it does not apply to imported labels.
   * @param {Binding<string>} scheme
   * @param {HTMLElement} element
   */
  const needing = (scheme, element) => {
    fields.watch(() => (element.hidden = !scheme.get()));
    return element;
  };
  function example() {
    const row = layoutOf(state.items[0]).rows.find(({ seats }) => seats.length);
    const numbers = row?.seats.map(({ number, aisle }) => (aisle ? `${number} |` : number)) ?? [];
    return row
      ? t("hall.example", {
          row: row.label,
          // A long row shows only its first and last 12 numbers.
          numbers: (numbers.length > 40 ? numbers.toSpliced(12, numbers.length - 24, "…") : numbers).join(" "),
        })
      : "";
  }
  return group(
    t("hall.numbers"),
    fields.choice(t("hall.lettering"), lettering, options("lettering", [...kept, ...LETTERINGS])),
    fields.choice(t("hall.numbering"), numbering, options("numbering", [...kept, ...Object.keys(NUMBERINGS)])),
    pair(
      needing(lettering, fields.text(t("hall.firstRow"), firstLabel)),
      needing(numbering, fields.number(t("hall.firstSeat"), property(state, "firstSeat"), 1, 99_999)),
    ),
    h("p", { class: "inset hall-example" }, fields.live(example)),
    h(
      "div",
      {},
      needing(lettering, fields.check(t("hall.fromBack"), property(state, "fromBack"))),
      needing(numbering, fields.check(t("hall.countsRemoved"), property(state, "countsRemoved"))),
    ),
  );
}

/**
 * @param {State} state
 * @param {Fields} fields
 */
function cornerField(state, fields) {
  const area = () => /** @type {Area} */ (state.items[0]);
  const field = fields.text(
    t("hall.corners"),
    {
      get: () =>
        outlineOf(area())
          .map(({ x, y }) => `${Math.round(x)},${Math.round(y)}`)
          .join(" "),
      set(text, gesture) {
        const values = text
          .normalize("NFKC")
          .split(/[\s,;]+/)
          .map(Number);
        // A polygon needs at least three x,y pairs. They are stored as fractions of the area's size.
        if (values.length < 6 || values.length % 2 || !values.every((value) => Math.abs(value) <= REACH_MAX)) {
          return t("hall.error.corners");
        }
        return property(state, "corners").set(
          values.flatMap((x, index) =>
            index % 2 ? [] : { x: x / area().width, y: values[index + 1] / area().height },
          ),
          gesture,
        );
      },
    },
    { maxlength: 4000 },
    t("hall.corners.hint"),
  );
  fields.watch(() => (field.hidden = area().shape !== "polygon"));
  return field;
}

/**
 * @param {State} state
 * @param {Fields} fields
 * @param {Area} area
 */
function areaFields(state, fields, { kind, width, height }) {
  if (kind === "text") return [];
  if (kind === "picture") {
    /** @type {Binding<number>["set"]} */
    const set = (wide, gesture) =>
      state.edit(
        replace(
          state.drawing,
          state.items.map((item) => ({ ...item, width: wide, height: (wide * height) / width })),
        ),
        gesture,
      );
    return [
      h("small", {}, t("hall.picture.hint")),
      pair(
        fields.number(t("hall.width"), { ...property(state, "width"), set }, 5, REACH_MAX, "any"),
        fields.number(t("hall.opacity"), property(state, "opacity"), 0, 100, 5, "range"),
      ),
    ];
  }
  const colour = property(state, "color");
  return [
    pair(
      fields.choice(t("hall.shape"), property(state, "shape"), options("shape", ["rectangle", "ellipse", "polygon"])),
      kind === "standing"
        ? fields.number(t("hall.capacity"), property(state, "capacity"), 1, 1_000_000)
        : fields.text(t("hall.colour"), { ...colour, get: () => colour.get() ?? "#9aa1ac" }, { type: "color" }),
    ),
    pair(
      /** @type {const} */ (["width", "height"]).map((name) =>
        fields.number(t(`hall.${name}`), property(state, name), 1, REACH_MAX, "any"),
      ),
    ),
    state.items.length === 1 && cornerField(state, fields),
    state.items.length === 1 &&
      kind === "shape" &&
      bar(
        button(
          [icon("stage"), t("hall.asStage")],
          () => state.edit(makeStage(state.drawing, state.items[0].id, t("hall.word.stage"))),
          "small",
        ),
      ),
  ];
}

/**
 * @param {State} state
 * @param {Fields} fields
 */
function positionFields(state, fields) {
  const [item] = state.items;
  const stage = stageOf(state.drawing);
  /**
   * @param {string} label
   * @param {() => Item[]} change
   */
  const command = (label, change) => button(label, () => state.edit(replace(state.drawing, change())), "small");
  /** @type {Binding<number>} */
  const angle = {
    ...property(state, "angle"),
    set: (to, gesture) => state.edit(replace(state.drawing, turned(state.items, to - state.items[0].angle)), gesture),
  };
  const face =
    stage &&
    state.items.every(isBlock) &&
    command(t("hall.face"), () => state.items.map((one) => faced(one, stageOf(state.drawing) ?? stage)));
  if (state.items.length > 1) {
    return group(
      t("hall.position"),
      fields.number(t("hall.angle"), angle, -360, 360, "any"),
      bar(
        /** @type {const} */ (["x", "y"]).map((axis) =>
          command(t(`hall.line.${axis}`), () => linedUp(state.items, axis)),
        ),
        face,
      ),
    );
  }
  return group(
    t("hall.position"),
    stage &&
      (isBlock(item) || item.kind === "standing") &&
      bar(
        Object.entries(SIDES).map(([side, turn]) =>
          command(t(`hall.side.${side}`), () => [beside(state.drawing, state.items[0], turn)]),
        ),
        face,
      ),
    pair(
      /** @type {const} */ (["x", "y"]).map((axis) =>
        fields.number(axis.toUpperCase(), property(state, axis), -REACH_MAX, REACH_MAX, "any"),
      ),
      item.kind !== "text" && fields.number(t("hall.angle"), angle, -360, 360, "any"),
    ),
  );
}

/**
 * @param {State} state
 * @param {Fields} fields
 * @returns {Child}
 */
export function itemForm(state, fields) {
  const {
    items,
    items: [item],
  } = state;
  const isAlike = items.every(({ kind }) => kind === item.kind);
  const sections = h(
    "datalist",
    { id: "hall-sections" },
    sectionNames(state.drawing.items.filter(isBlock)).map((value) => h("option", { value })),
  );
  return [
    bar(
      items.some(isCopyable) && [
        button(
          [icon("copy"), t("hall.duplicate")],
          () => append(state, duplicate(state.drawing, state.items)),
          "small",
        ),
        button(
          [icon("M12 3v18M8.5 7v10H3zM15.5 7v10H21z"), t("hall.mirror")],
          () => append(state, mirror(state.drawing, state.items)),
          "small",
        ),
      ],
      button([icon("trash"), t("delete")], () => deleteSelection(state), "small"),
    ),
    pair(
      items.every(isBlock) && [
        fields.text(t("hall.section"), property(state, "section"), { required: true, list: sections.id }),
        sections,
      ],
      items.length === 1 &&
        !isBlock(item) &&
        item.kind !== "picture" &&
        fields.text(t("hall.label"), property(state, "label"), { required: item.kind !== "shape" }),
      items.some(({ band }) => band) &&
        bandField(
          state,
          fields,
          () => [...totals(state.items).bands.keys()],
          (band) => state.edit(paintItems(state.drawing, state.items, band)),
        ),
    ),
    isAlike && [
      item.kind === "rows" && gridFields(state, fields),
      item.kind === "imported" && [
        button([icon("plus"), t("revise.row")], () => {
          const blocks = state.items.filter((block) => block.kind === "imported");
          state.edit(replace(state.drawing, blocks.map(withBackRow)));
        }),
        h("small", {}, t("hall.imported.hint")),
      ],
      item.kind === "table" && [
        pair(
          items.length === 1 && fields.text(t("hall.table"), property(state, "label"), { required: true }),
          fields.number(t("hall.seats"), property(state, "seats"), 1, TABLE_SEATS_MAX),
        ),
        fields.choice(t("hall.shape"), property(state, "shape"), options("shape", ["round", "long", "ends"])),
      ],
      isBlock(item) ? item.kind !== "table" && numberingFields(state, fields, item) : areaFields(state, fields, item),
    ],
    positionFields(state, fields),
    isAlike && item.kind === "rows" && spacingFields(state, fields),
  ];
}
