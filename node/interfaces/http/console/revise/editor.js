// Edits the seating plan of an existing event in the hall editor.

/** @import { Drawing } from "../hall/drawing.js" */
/** @import { Plan } from "../hall/from-plan.js" */
import { get, newKey, send } from "../api.js";
import { action, dialog } from "../ask.js";
import { bar, button, h } from "../dom.js";
import { canvasView, findings, workspace } from "../hall/editor.js";
import { Fields } from "../hall/fields.js";
import { fromPlan } from "../hall/from-plan.js";
import { review } from "../hall/review.js";
import { State } from "../hall/state.js";
import { toPlan } from "../hall/to-plan.js";
import { t } from "../text.js";
import { eventLabel, reviewRevision, sendRevision, seriesChoice, targetsOf } from "./review.js";

/**
 * Returns the new names of standing areas by their old ones. They have no seats by which the server could know them.
 * @param {Drawing} drawing
 */
const renamedAreas = ({ items }) =>
  Object.fromEntries(
    items
      .flatMap((item) =>
        item.kind === "standing" && item.origin?.id === item.id ? [[item.origin.label, item.label]] : [],
      )
      .filter(([before, after]) => before !== after),
  );

/**
 * @param {Page} page
 * @param {number} id
 */
export async function planEditor(page, id) {
  const path = /** @type {const} */ (`/v1/events/${id}`);
  // The version is read first, so that it is never newer than the plan.
  const { plan_version } = await get(`${path}/products`, page.signal);
  const [event, file] = await Promise.all([get(path, page.signal), get(`${path}/plan`, page.signal)]);
  // The conversion states the aisles and the stage.
  const { plan } = await send("POST", "/v1/plans/convert", JSON.stringify(file.plan));
  const drawing = fromPlan(/** @type {Plan} */ (plan), t("hall.word.standard"));
  for (const item of drawing.items) if (item.kind === "standing") item.origin = { id: item.id, label: item.label };
  const state = new State(drawing);
  const view = canvasView(page, state);
  const series = seriesChoice(event);
  const knownFindings = review(drawing).length;
  // New seats must not get the ID of a seat that the event has.
  const prefix = `${newKey().slice(-8)}.`;
  let isApplied = false;

  async function apply() {
    const request = { plan: toPlan(state.drawing, prefix), renames: renamedAreas(state.drawing) };
    const events = await targetsOf(event, series?.querySelector("input")?.checked);
    isApplied = await reviewRevision(events, (eventId, step, key) =>
      sendRevision(eventId, { ...request, ...step, ...(eventId === id && { plan_version, match_ids: true }) }, key),
    );
    if (isApplied) location.hash = `#/events/${id}`;
  }
  async function confirm() {
    const invalid = document.querySelector(".hall-editor [aria-invalid]");
    if (invalid instanceof HTMLElement) return invalid.focus();
    if (review(state.drawing).length <= knownFindings) return apply();
    dialog(t("hall.findings"), (close) => [
      findings(view, close),
      bar(
        button(t("hall.save.back"), close, "primary"),
        action(t("revise.anyway"), () => apply().then(close)),
      ),
    ]);
  }
  const save = action(t("revise.review"), confirm, "primary");
  page.guard(() => !isApplied && state.drawing !== drawing);
  page.heading({ title: t("revise.edit"), back: [eventLabel(event), `#/events/${id}`], actions: [series, save] });
  return workspace(
    page,
    view,
    new Fields(),
    save,
    h("div", { class: "hall-about" }, h("small", {}, t("revise.edit.hint"))),
  );
}
