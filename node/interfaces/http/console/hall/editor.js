// The hall editor's page: it puts the canvas, the toolbars and the inspector together, and asks what saving needs.
//
// The *drawing* is the editable document, and the *plan* is its export in the pretix seating format. A *finding* is a
// likely mistake in the drawing. `fields.live` and `fields.watch` run their function again after each change.

/** @import { Drawing } from "./drawing.js" */
/** @import { Draft } from "./drafts.js" */
import { withQuery } from "../api.js";
import { action, dialog, formDialog, notify, showMessage, submit } from "../ask.js";
import { callout, iconButton, saveFile } from "../components.js";
import { bar, button, fill, h, input, link, mutedText } from "../dom.js";
import { icon } from "../icons.js";
import { applyHall } from "../revise/hall.js";
import { table } from "../table.js";
import { t } from "../text.js";
import { capacity, findingText, itemName, seatDetails } from "./describe.js";
import { SEATS_MAX } from "./drawing.js";
import { Fields, NAME_MAX } from "./fields.js";
import { boxOf } from "./geometry.js";
import { inspector } from "./inspector.js";
import { followKeyboard } from "./keyboard.js";
import { followPointer } from "./pointer.js";
import { review, totals } from "./review.js";
import { Saving } from "./saving.js";
import { State } from "./state.js";
import { toPlan } from "./to-plan.js";
import { addButtons, toolButtons } from "./toolbar.js";
import { View } from "./view.js";

const REVIEW_DELAY_MS = 400;
const KEYS = {
  tools: "1 … 7",
  next: "Page Up, Page Down",
  arrows: "← ↑ → ↓",
  apply: "Enter",
  nudge: "Alt + ← ↑ → ↓",
  turn: "R, Shift + R",
  all: "Ctrl + A",
  duplicate: "Ctrl + D",
  delete: "Delete",
  undo: "Ctrl + Z, Ctrl + Y",
  save: "Ctrl + S",
  zoom: "+ − 0",
  escape: "Esc",
};

const showKeys = () =>
  showMessage(
    t("hall.keys"),
    table(
      t("hall.keys"),
      [t("keys.key"), t("keys.does")],
      Object.entries(KEYS).map(([name, keys]) => [h("kbd", {}, keys), t(`hall.keys.${name}`)]),
    ),
  );

/**
 * Downloads the drawing as it is now, without the two fields that pretix does not know.
 * @param {Drawing} drawing
 */
function exportPlan(drawing) {
  const text = JSON.stringify(toPlan(drawing), (name, value) =>
    name === "aisle_after" || name === "stage" ? undefined : value,
  );
  saveFile(`${drawing.name}.json`, new Blob([text], { type: "application/json" }));
}

/**
 * Lists the drawing's mistakes, each with a button that leads to it.
 * @param {View} view
 * @param {() => void} close
 */
export function findings(view, close) {
  const { state } = view;
  return review(state.drawing).map((finding) => {
    function show() {
      close();
      if (finding.item) return state.select([finding.item]);
      state.set({ tool: "seats", items: [], seats: finding.seats, cursor: finding.seats[0] });
      view.fit(boxOf(finding.seats, 100));
    }
    return callout(
      "warn",
      h("p", {}, findingText(state.drawing, finding)),
      finding.kind !== "stage" && bar(button(t("hall.finding.show"), show, "small")),
    );
  });
}

/** @param {View} view */
function reviewButton(view) {
  const element = button(
    "",
    () => dialog(t("hall.findings"), (close) => [findings(view, close), bar(button(t("close"), close))]),
    "small hall-findings",
  );
  let timer = 0;
  let reviewed = view.state.drawing.items;
  function update() {
    const count = review(view.state.drawing).length;
    fill(element, icon("alert"), t("hall.findings.count", { count })).hidden = !count;
  }
  view.state.addEventListener("change", () => {
    if (view.state.drawing.items === reviewed) return;
    reviewed = view.state.drawing.items;
    clearTimeout(timer);
    timer = setTimeout(update, REVIEW_DELAY_MS);
  });
  update();
  return element;
}

/**
 * @param {View} view
 * @param {Saving} saving
 * @param {string} [then] The address to continue at.
 */
function saveButton(view, saving, then) {
  // Only an address inside the console is followed. It receives the saved hall's ID.
  const next = then?.startsWith("#/") ? then.split("?") : undefined;
  function proceed() {
    if (next && !saving.page.signal.aborted) {
      location.hash = withQuery(next[0], { ...Object.fromEntries(new URLSearchParams(next[1])), hall: saving.hall.id });
    }
  }
  function resolveConflict() {
    const name = t("hall.copy", { name: view.state.drawing.name.slice(0, NAME_MAX) });
    dialog(t("hall.conflict"), (close) => [
      mutedText(t("hall.conflict.hint")),
      bar(
        action(t("hall.conflict.copy"), (key) => saving.saveCopy(name, key).then(close).then(proceed), "primary"),
        action(t("hall.conflict.overwrite"), () => saving.overwrite().then(close).then(proceed)),
        button(t("cancel"), close),
      ),
    ]);
  }
  const save = () =>
    saving
      .save()
      .then(proceed, (error) => (error.reason === "HALL_CHANGED" ? resolveConflict() : Promise.reject(error)));
  return action(
    t(next ? "hall.save.continue" : "hall.save"),
    async () => {
      const invalid = document.querySelector(".hall-editor [aria-invalid]");
      if (invalid instanceof HTMLElement) return invalid.focus();
      if (saving.isSaved) return proceed();
      if (!review(view.state.drawing).length) return save();
      dialog(t("hall.findings"), (close) => [
        findings(view, close),
        bar(
          button(t("hall.save.back"), close, "primary"),
          action(t("hall.save.anyway"), () => save().then(close)),
        ),
      ]);
    },
    "primary",
  );
}

/**
 * Returns the canvas with its controls, and the line that describes what is pointed at.
 * @param {View} view
 * @param {Fields} fields
 */
function drawingArea(view, fields) {
  const { state } = view;
  const pointed = h("span", { class: "hall-pointed", "aria-hidden": "true" });
  const spoken = h("span", { class: "unseen", role: "status" });
  function current() {
    const {
      items,
      items: [item],
      cursor,
      tool,
    } = state;
    if (items.length > 1) return t("hall.items", { count: items.length });
    if (item) return `${itemName(item)} · X ${Math.round(item.x)} · Y ${Math.round(item.y)} · ${item.angle}°`;
    return cursor && tool !== "select" ? seatDetails(state, cursor) : "";
  }
  spoken.append(
    h(
      "span",
      {},
      fields.live(() => t(`hall.tool.${state.tool}`)),
    ),
    " ",
    h("span", {}, fields.live(current)),
  );
  fields.watch(() => (pointed.textContent = current()));
  followPointer(view, (seat) => (pointed.textContent = seat ? seatDetails(state, seat) : current()));
  followKeyboard(view);
  return [
    h(
      "div",
      { class: "hall-canvas" },
      view.canvas,
      reviewButton(view),
      h(
        "div",
        { class: "hall-zoom" },
        iconButton("plus", t("map.in"), () => view.zoom(1.4)),
        iconButton("minus", t("map.out"), () => view.zoom(1 / 1.4)),
        iconButton("fit", t("map.fit"), () => view.fit()),
      ),
    ),
    h(
      "p",
      { class: "hall-status" },
      h(
        "b",
        {},
        fields.live(() => capacity(totals(state.drawing.items))),
      ),
      pointed,
      spoken,
    ),
  ];
}

/**
 * @param {Page} page
 * @param {Saving} saving
 */
function restoredNotice(page, saving) {
  async function discard() {
    saving.discard();
    if (saving.base) await page.reload();
    else location.hash = "#/halls";
  }
  const confirm = () =>
    formDialog(t("hall.discard"), mutedText(t("hall.discard.hint")), discard, submit(t("hall.discard"), "danger"));
  return callout(
    "info",
    h("div", { class: "bar spread" }, t("hall.restored"), button(t("hall.discard"), confirm, "small")),
  );
}

/**
 * @param {Page} page
 * @param {State} state
 */
export const canvasView = (page, state) =>
  new View(h("canvas", { tabindex: 0, role: "application", "aria-label": t("hall.canvas") }), state, page.signal);

/**
 * Returns the canvas with its toolbars and inspector.
 * @param {Page} page
 * @param {View} view
 * @param {Fields} fields
 * @param {HTMLElement} save The button that Ctrl + S presses.
 * @param {Child} about What is shown above the inspector.
 */
export function workspace(page, view, fields, save, about) {
  const { state } = view;
  const [undo, redo] = /** @type {const} */ (["undo", "redo"]).map((command) =>
    iconButton(command, t(`hall.${command}`), () => state[command]()),
  );
  fields.watch(() => {
    undo.ariaDisabled = String(!state.past.length);
    redo.ariaDisabled = String(!state.future.length);
  });
  state.addEventListener("change", () => fields.refresh());
  state.addEventListener("full", () => notify(t("hall.error.full", { count: SEATS_MAX })));
  addEventListener(
    "keydown",
    (event) => {
      const command = { s: save, y: redo, z: event.shiftKey ? redo : undo }[event.key?.toLowerCase()];
      if (!command || !(event.ctrlKey || event.metaKey) || event.altKey || document.querySelector("dialog[open]")) {
        return;
      }
      event.preventDefault();
      command.click();
    },
    { signal: page.signal },
  );
  return h(
    "div",
    { class: "workspace hall-editor" },
    h(
      "div",
      { class: "hall-top" },
      addButtons(view),
      h("div", { class: "hall-history" }, undo, redo, iconButton("keyboard", t("hall.keys"), showKeys)),
    ),
    toolButtons(view, fields),
    drawingArea(view, fields),
    h("div", { class: "hall-side" }, about, inspector(view)),
  );
}

/**
 * @param {Page} page
 * @param {Draft} hall
 * @param {{base?: Drawing, isRestored?: boolean}} origin See `Saving` for `base`.
 */
export function editor(page, hall, { base, isRestored }) {
  const state = new State(hall.drawing);
  const fields = new Fields();
  const saving = new Saving(page, state, hall, base);
  const view = canvasView(page, state);
  const save = saveButton(view, saving);
  const use = link(t("hall.use"), "#/new", "button");
  const apply = action(t("revise.hall"), () => applyHall(page, saving.hall.id));
  const notice = h("div", {}, isRestored && restoredNotice(page, saving));
  const organiser = input(t("event.organiser"), "organiser", {
    maxlength: 200,
    value: hall.organiser,
    oninput: (/** @type {any} */ event) => (saving.hall.organiser = event.target.value.trim()),
  });
  const status = h(
    "span",
    { role: "status" },
    fields.live(() => t(saving.isSaved ? "hall.saved" : "hall.unsaved")),
  );
  fields.watch(() => {
    status.className = `badge ${saving.isSaved ? "good" : "warn"}`;
    // The organiser can be chosen only before the first save, by a user who does not belong to one.
    organiser.hidden = Boolean(page.session.organiser || saving.hall.version);
    const { seats, standing } = totals(state.drawing.items);
    Object.assign(use, {
      href: `#/new?hall=${saving.hall.id}`,
      hidden: !saving.isSaved || !(seats + standing) || Boolean(page.params.then),
    });
    apply.hidden = use.hidden;
    if (saving.isSaved) fill(notice);
  });
  page.heading({
    title: fields.live(() => state.drawing.name),
    back: [t("page.halls"), "#/halls"],
    badges: status,
    actions: [
      use,
      apply,
      button([icon("download"), t("hall.export")], () => exportPlan(state.drawing)),
      page.params.then ? saveButton(view, saving, page.params.then) : save,
    ],
  });
  const name = fields.text(
    t("hall.name"),
    { get: () => state.drawing.name, set: (text, gesture) => state.edit({ ...state.drawing, name: text }, gesture) },
    { required: true },
  );
  const about = h("div", { class: "hall-about" }, name, organiser);
  return [notice, workspace(page, view, fields, save, about)];
}
