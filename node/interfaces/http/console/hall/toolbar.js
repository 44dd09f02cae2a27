// The buttons that add items and choose tools.

/** @import { Item } from "./drawing.js" */
/** @import { State } from "./state.js" */
/** @import { View } from "./view.js" */
import { problemBox, showMessage } from "../ask.js";
import { button, h } from "../dom.js";
import { icon } from "../icons.js";
import { shrink } from "../picture.js";
import { t } from "../text.js";
import { SIDES, add, beside, distinct } from "./arrange.js";
import { ICONS } from "./describe.js";
import { newArea, newRows, newTable, sectionNames } from "./drawing.js";
import { centreOf } from "./geometry.js";
import { boxAround } from "./layout.js";
import { unusedName } from "./numbering.js";
import { TOOLS, append } from "./tools.js";

const PICTURE_SIDE_MAX = 2000;
const PICTURE_BYTES_WANTED = 500_000;

/** @param {State} state */
const nextSection = ({ drawing, band }) => ({
  band,
  section: unusedName(t("hall.word.section"), sectionNames(drawing.items)),
});

/** @type {Record<string, (state: State) => Item>} */
const NEW_ITEMS = {
  rows: (state) => newRows(nextSection(state)),
  curve: (state) => newRows({ ...nextSection(state), seats: 16, curve: 45, growLeft: 0.5, growRight: 0.5 }),
  table({ drawing, band }) {
    // A new table copies the last one, without the changes to its single seats (`marks`).
    const last = drawing.items.findLast((item) => item.kind === "table");
    return newTable({ section: t("hall.word.tables"), band, ...last, id: 0, marks: {} });
  },
  standing: ({ band }) => newArea("standing", { label: t("hall.word.standing"), capacity: 200, height: 160, band }),
  stage: () => newArea("stage", { label: t("hall.word.stage") }),
  shape: () => newArea("shape", { width: 120, height: 60, color: "#9aa1ac" }),
  text: () => newArea("text", { label: t("hall.word.entrance"), width: 100, height: 30 }),
};

/**
 * @param {View} view
 * @param {File} file
 */
async function addPicture(view, file) {
  const jpeg = await shrink(file, PICTURE_SIDE_MAX, PICTURE_BYTES_WANTED);
  const size = await createImageBitmap(jpeg);
  const url = await new Promise((resolve) => {
    const reader = Object.assign(new FileReader(), { onload: () => resolve(reader.result) });
    reader.readAsDataURL(jpeg);
  });
  const box = boxAround(view.state.drawing.items, 50);
  const width = Math.max(1000, Math.round(box.right - box.left));
  const height = (width * size.height) / size.width;
  append(
    view.state,
    add(
      view.state.drawing,
      newArea("picture", { url, opacity: 50, width, height, x: centreOf(box).x, y: box.top + height / 2 }),
    ),
  );
  view.fit();
}

/** @param {View} view */
export function addButtons(view) {
  const { state } = view;
  const file = h("input", { type: "file", accept: "image/*", hidden: true });
  file.onchange = async () => {
    if (file.files?.[0]) {
      await addPicture(view, file.files[0]).catch((error) =>
        showMessage(t("hall.kind.picture"), problemBox(error, null)),
      );
    }
    file.value = "";
  };
  /** @param {string} name */
  function insert(name) {
    const { drawing } = state;
    // A hall has only one stage and one background picture, so an existing one is selected instead.
    const present = ["stage", "picture"].includes(name) && drawing.items.find(({ kind }) => kind === name);
    if (present) state.select([present]);
    else if (name === "picture") return file.click();
    else {
      const item = distinct(drawing, NEW_ITEMS[name](state));
      append(
        state,
        add(
          drawing,
          name === "stage" ? { ...beside(drawing, item, SIDES.behind), angle: 0 } : beside(drawing, item, SIDES.front),
        ),
      );
    }
    view.reveal(boxAround(state.items, 30));
    view.canvas.focus({ preventScroll: true });
  }
  return h(
    "div",
    { class: "hall-add", role: "group", "aria-label": t("add") },
    h("b", { "aria-hidden": "true" }, t("add")),
    file,
    [...Object.keys(NEW_ITEMS), "picture"].map((name) =>
      button([icon(Reflect.get(ICONS, name) ?? name), t(`hall.kind.${name}`)], () => insert(name), "ghost"),
    ),
  );
}

/**
 * @param {View} view
 * @param {import("./fields.js").Fields} fields
 */
export function toolButtons({ state, canvas }, fields) {
  fields.watch(() => (canvas.dataset.tool = state.tool));
  return h(
    "div",
    { class: "hall-tools", role: "group", "aria-label": t("hall.tools") },
    Object.entries(TOOLS).map(([name, tool]) => {
      const element = button(
        [icon(tool.icon), t(`hall.tool.${name}`)],
        () => {
          state.use(name);
          canvas.focus({ preventScroll: true });
        },
        "ghost",
      );
      element.title = `${t(`hall.tool.${name}`)} (${tool.key})`;
      fields.watch(() => (element.ariaPressed = String(state.tool === name)));
      return element;
    }),
  );
}
