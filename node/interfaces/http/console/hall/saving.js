// Loads and saves a hall, and keeps a draft of whatever is not saved.
//
// The *drawing* is the editor's document, and the *plan* is the seating file made from it. A *draft* is a copy in the
// browser's storage. Version 0 means that the server does not have the hall yet.

/** @import { Drawing } from "./drawing.js" */
/** @import { Draft } from "./drafts.js" */
/** @import { Plan } from "./from-plan.js" */
import { get, send } from "../api.js";
import { t } from "../text.js";
import { Drafts } from "./drafts.js";
import { FORMAT } from "./drawing.js";
import { fromPlan } from "./from-plan.js";
import { toPlan } from "./to-plan.js";

const DRAFT_DELAY_MS = 800;

/** @param {string} id */
export const hallPath = (id) => /** @type {const} */ (`/v1/halls/${encodeURIComponent(id)}`);

/**
 * @param {string} id
 * @param {AbortSignal} signal
 * @returns {Promise<Draft>}
 */
export async function loadHall(id, signal) {
  const { name, version, organiser, document } = await get(hallPath(id), signal);
  const stored = /** @type {Drawing | null} */ (document);
  // A hall that was saved by another program has only its plan.
  const isOurs = stored?.format === FORMAT && Array.isArray(stored.items) && stored.bands?.length;
  const readPlan = async () => /** @type {Plan} */ (await get(`${hallPath(id)}/plan`, signal));
  const drawing = isOurs ? stored : fromPlan(await readPlan(), t("hall.word.standard"));
  return { id, version, organiser, drawing: { ...drawing, name } };
}

/**
 * @param {Draft} hall
 * @returns {Promise<{version: number}>}
 */
export const storeHall = ({ id, version, organiser, drawing }) =>
  send("PUT", hallPath(id), {
    name: drawing.name,
    version,
    organiser: organiser || undefined,
    plan: toPlan(drawing),
    document: drawing,
  });

export class Saving {
  #timer = 0;

  /**
   * @param {Page} page
   * @param {import("./state.js").State} state
   * @param {Draft} hall
   * @param {Drawing} [base] What needs no draft: the saved hall, or an untouched template.
   */
  constructor(page, state, hall, base) {
    this.page = page;
    this.state = state;
    this.hall = hall;
    this.base = base;
    this.drafts = new Drafts(page.session);
    /** The drawing that would come back after a reload. */
    this.kept = base;
    state.addEventListener("change", () => {
      clearTimeout(this.#timer);
      this.#timer = setTimeout(() => this.keep(), DRAFT_DELAY_MS);
    });
    page.guard(() => !this.keep());
    page.signal.addEventListener("abort", () => this.keep());
    document.addEventListener("visibilitychange", () => this.keep(), { signal: page.signal });
    this.keep();
  }

  get isSaved() {
    return this.hall.version > 0 && this.state.drawing === this.base;
  }

  /** Brings the draft up to date. Returns whether the page can be left without loss. */
  keep() {
    const { drawing } = this.state;
    if (drawing === this.kept) return true;
    if (drawing === this.base) this.drafts.discard(this.hall.id);
    else if (!this.drafts.keep({ ...this.hall, drawing })) return false;
    this.kept = drawing;
    return true;
  }

  discard() {
    this.drafts.discard(this.hall.id);
    this.kept = this.state.drawing;
  }

  /** @param {Partial<Draft>} target Where to save it, if not over the version that was loaded. */
  async save(target = {}) {
    const hall = { ...this.hall, drawing: this.state.drawing, ...target };
    const { version } = await storeHall(hall);
    this.drafts.discard(this.hall.id);
    if (!this.page.signal.aborted) history.replaceState(null, "", location.hash.replace(this.hall.id, hall.id));
    this.hall = { ...hall, version };
    this.base = hall.drawing;
    this.kept = hall.drawing;
    // Edits made during the request become the new draft.
    this.keep();
    // Fires `change`, so that the editor shows the hall as saved.
    this.state.set({});
  }

  /** Saves over the server's current version, even if somebody else has changed or deleted the hall. */
  async overwrite() {
    const current = await get(hallPath(this.hall.id)).catch((error) =>
      error.status === 404 ? { version: 0 } : Promise.reject(error),
    );
    await this.save({ version: current.version });
  }

  /**
   * @param {string} name
   * @param {string} id
   */
  async saveCopy(name, id) {
    this.state.edit({ ...this.state.drawing, name });
    await this.save({ id, version: 0 });
  }
}
