// Saved halls: their list, the ways to start a new one, and the way into the editor.
//
// A *draft* is an unsaved drawing in the browser's storage. Version 0 marks a hall that the server does not have yet.
// The `then` parameter is the address to return to from the editor.

/** @import { Draft } from "../hall/drafts.js" */
/** @import { Plan } from "../hall/from-plan.js" */
import { get, newKey, send, withQuery } from "../api.js";
import { action, formDialog, problemBox, showMessage, submit } from "../ask.js";
import { badge, callout, empty, iconButton, panel } from "../components.js";
import { bar, button, fill, h, input, link, mutedText } from "../dom.js";
import { capacity } from "../hall/describe.js";
import { Drafts } from "../hall/drafts.js";
import { editor } from "../hall/editor.js";
import { NAME_MAX } from "../hall/fields.js";
import { fromPlan } from "../hall/from-plan.js";
import { totals } from "../hall/review.js";
import { hallPath, loadHall, storeHall } from "../hall/saving.js";
import { TEMPLATES } from "../hall/templates.js";
import { thumbnail } from "../hall/thumbnail.js";
import { icon } from "../icons.js";
import { importSeatList } from "../imports/dialog.js";
import { planEditor } from "../revise/editor.js";
import { applyHall } from "../revise/hall.js";
import { hallPreview } from "../seat-map.js";
import { soleOrganiser } from "../setup/organiser.js";
import { detail, t } from "../text.js";

/**
 * @type {{hall: Draft, warnings: string[]} | undefined} An import on its way to the editor. It may be too large for a
 *   draft.
 */
let imported;

/** @param {string} name */
const template = (name) => ({
  ...TEMPLATES[name]((word) => t(`hall.word.${word}`)),
  name: t(name === "empty" ? "hall.new" : `hall.template.${name}`),
});

/** @param {Page} page */
export function open(page) {
  const [id] = page.parts;
  if (!id) return listPage(page);
  if (id === "event") return planEditor(page, Number(page.parts[1]));
  return id === "new" ? newHallPage(page) : editorPage(page, id);
}

/**
 * @param {Page} page
 * @param {string} id
 */
async function editorPage(page, id) {
  const organiser = await soleOrganiser(page.session, page.signal);
  if (imported?.hall.id === id) {
    const { hall, warnings } = imported;
    imported = undefined;
    const listed = h(
      "details",
      { open: warnings.length < 3 },
      h("summary", {}, t("hall.import.warnings", { count: warnings.length })),
      warnings.map((warning) => h("p", {}, detail(warning))),
    );
    return [warnings.length > 0 && callout("warn", listed), editor(page, { ...hall, organiser }, {})];
  }
  const draft = new Drafts(page.session).get(id);
  const hall = await loadHall(id, page.signal).catch((error) => {
    // A hall that was never saved starts from its template, or exists only as a draft.
    if (error.reason !== "UNKNOWN_HALL") throw error;
    if (Object.hasOwn(TEMPLATES, page.params.template)) {
      return { id, version: 0, organiser, drawing: template(page.params.template) };
    }
    return draft ?? Promise.reject(error);
  });
  // `base` is the drawing against which the editor detects unsaved changes.
  return editor(page, draft ?? hall, { base: hall === draft ? undefined : hall.drawing, isRestored: Boolean(draft) });
}

/** @param {Page} page */
function newHallPage({ heading, params: { then }, signal }) {
  heading({ title: t("hall.new"), subtitle: t("hall.new.hint"), back: [t("page.halls"), "#/halls"] });
  /**
   * @param {unknown} converted A plan that the node has validated.
   * @param {string[]} warnings
   */
  function openPlan(converted, warnings = []) {
    const plan = /** @type {Plan} */ (converted);
    if (signal.aborted) return;
    const drawing = fromPlan({ ...plan, name: plan.name.trim() || t("hall.new") }, t("hall.word.standard"));
    imported = { hall: { id: newKey(), version: 0, organiser: "", drawing }, warnings };
    location.hash = withQuery(`#/halls/${imported.hall.id}`, { then });
  }
  const chooser = h("input", { type: "file", accept: ".json,.toml", hidden: true });
  const outcome = h("div");
  const chooseFileButton = button([icon("file"), t("hall.import.plan")], () => chooser.click());
  /**
   * @param {File} file
   * @param {string} [marks] What the seats with another tool's wheelchair marks are.
   */
  async function convert(file, marks) {
    chooseFileButton.ariaBusy = "true";
    const query = { name: file.name.replace(/\.\w+$/, ""), wheelchair_marks: marks };
    await send("POST", withQuery("/v1/plans/convert", query), file)
      .then(({ plan, warnings }) => openPlan(plan, warnings))
      .catch((error) => {
        if (marks || !String(error).includes("wheelchair_marks")) return fill(outcome, problemBox(error, null));
        const choices = ["wheelchair", "ordinary"].map((it) => button(t(`hall.marks.${it}`), () => convert(file, it)));
        return fill(outcome, h("p", { role: "alert" }, t("hall.marks")), bar(...choices));
      });
    chooseFileButton.ariaBusy = null;
  }
  chooser.onchange = async () => {
    const file = chooser.files?.[0];
    if (file) await convert(file);
    chooser.value = "";
  };
  const cards = Object.keys(TEMPLATES).map((name) => {
    const drawing = template(name);
    return h(
      "li",
      {},
      link(
        [
          thumbnail(async () => drawing, signal),
          h("strong", {}, t(`hall.template.${name}`)),
          h("small", {}, capacity(totals(drawing.items))),
        ],
        withQuery(`#/halls/${newKey()}`, { template: name, then }),
      ),
    );
  });
  const actions = [
    chooseFileButton,
    button([icon("sheet"), t("hall.import.list")], () => importSeatList((plan) => openPlan(plan))),
  ];
  return [
    h("ul", { class: "hall-cards" }, cards),
    panel({ title: t("hall.import"), icon: "upload", hint: t("hall.import.hint"), actions }, chooser, outcome),
  ];
}

/**
 * @param {Page} page
 * @param {Api["HallSummary"] | undefined} saved
 * @param {Draft | undefined} draft
 */
function hallCard(page, saved, draft) {
  const { session, signal, reload } = page;
  const id = saved?.hall_id ?? draft?.id ?? "";
  const name = saved?.name ?? draft?.drawing.name ?? "";
  const load = async () => (saved || !draft ? loadHall(id, signal) : draft);
  const preview = async () =>
    showMessage(
      name,
      h(
        "div",
        { class: "wide" },
        await hallPreview(`${hallPath(id)}/layout`, signal).catch((error) => problemBox(error, null)),
      ),
    );
  const copy = () =>
    formDialog(
      t("hall.duplicate"),
      input(t("hall.name"), "name", { required: true, maxlength: NAME_MAX, value: t("hall.copy", { name }) }),
      async (formData, key) => {
        const { organiser, drawing } = await load();
        await storeHall({ id: key, version: 0, organiser, drawing: { ...drawing, name: formData.name } });
        await reload();
      },
    );
  const remove = () =>
    formDialog(
      t("hall.delete", { name }),
      mutedText(t("hall.delete.hint")),
      async (_, key) => {
        if (saved) {
          await send("DELETE", hallPath(id), undefined, key).catch(
            (error) => error.reason === "UNKNOWN_HALL" || Promise.reject(error),
          );
        }
        new Drafts(session).discard(id);
        await reload();
      },
      submit(t("delete"), "danger"),
    );
  const hasPlaces = saved && saved.seats + saved.standing > 0;
  return h(
    "li",
    {},
    link(
      [
        thumbnail(async () => (await load()).drawing, signal),
        h("strong", {}, name),
        draft && badge(t("hall.unsaved"), "warn"),
        h(
          "small",
          {},
          !session.organiser && saved?.organiser && `${saved.organiser} · `,
          capacity(saved ?? totals(draft?.drawing.items ?? [])),
        ),
      ],
      `#/halls/${id}`,
    ),
    bar(
      hasPlaces && [
        link(t("hall.use"), `#/new?hall=${id}`, "button small"),
        action(t("revise.hall"), () => applyHall(page, id), "small"),
        iconButton("eye", t("hall.preview", { name }), preview),
      ],
      saved && iconButton("copy", t("hall.duplicate.named", { name }), copy),
      iconButton("trash", t("hall.delete", { name }), remove),
    ),
  );
}

/** @param {Page} page */
async function listPage(page) {
  const { halls } = await get("/v1/halls", page.signal);
  const drafts = new Drafts(page.session).all();
  const cards = [
    ...drafts
      .filter(({ id }) => !halls.some(({ hall_id }) => hall_id === id))
      .map((draft) => hallCard(page, undefined, draft)),
    ...halls.map((hall) =>
      hallCard(
        page,
        hall,
        drafts.find(({ id }) => id === hall.hall_id),
      ),
    ),
  ];
  const newHallLink = link([icon("plus"), t("hall.new")], "#/halls/new", "button primary");
  if (!cards.length) return empty("seat", t("hall.none"), t("hall.list.hint"), newHallLink);
  page.heading({ subtitle: t("hall.list.hint"), actions: newHallLink });
  return h("ul", { class: "hall-cards saved" }, cards);
}
