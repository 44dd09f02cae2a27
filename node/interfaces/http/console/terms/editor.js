// The page around the forms: their tabs, the live example, and the bar that saves them all.
//
// The forms edit an event's *terms*: its prices, policy and sales window. The *draft* is their unsaved copy, and its
// *preview* is the server's validation with worked examples. `dates` are the performances of the event's series. The
// "files" tab edits the same terms as text. The "room" tab, for the waiting room, is saved separately.

import { get } from "../api.js";
import { notify } from "../ask.js";
import { bar, button, check, fill, h, link, refill } from "../dom.js";
import { icon } from "../icons.js";
import { plansFor } from "../members/plans.js";
import { t } from "../text.js";
import { chooseDates, datesOf, decide, saveButtons } from "./dates.js";
import { discountsForm } from "./discounts.js";
import { Draft } from "./draft.js";
import { entryForm } from "./entry.js";
import { amount, exampleCard } from "./example.js";
import { feesForm } from "./fees.js";
import { elementOf, showErrors } from "./fields.js";
import { filesForm } from "./files.js";
import { groupsForm } from "./groups.js";
import { membersForm } from "./members.js";
import { paymentsForm } from "./payments.js";
import { firstPrices, pricesForm } from "./prices.js";
import { questionsForm } from "./questions.js";
import { refundsForm } from "./refunds.js";
import { windowForm } from "./sales-window.js";
import { saveDraft } from "./save.js";
import { roomForm } from "./waiting-room.js";

/**
 * @type {Record<string, {keys: string[], form?: (draft: Draft, dates: Api["EventEntry"][]) => Child}>} Each tab with
 *   the top-level keys that it edits.
 */
const TABS = {
  prices: { keys: ["currency", "type", "prices"], form: pricesForm },
  fees: { keys: ["tax", "fee"], form: feesForm },
  codes: { keys: ["rule"], form: discountsForm },
  members: { keys: [], form: membersForm },
  groups: { keys: ["groups"], form: groupsForm },
  payments: {
    keys: [
      "statement_descriptor",
      "slow_payments",
      "bank_transfer",
      "awaited_per_buyer",
      "awaited_percent",
      "post_cutoff_days",
    ],
    form: paymentsForm,
  },
  refunds: { keys: ["returns", "transfer", "waiting_list"], form: refundsForm },
  questions: { keys: ["question"], form: questionsForm },
  entry: { keys: ["entry", "time_zone", "day_begins_at_hour"], form: entryForm },
  window: { keys: ["sale_opens_at", "sale_closes_at"], form: windowForm },
  room: { keys: [] },
  files: { keys: [], form: filesForm },
};
const CONTROLS = "input:not([hidden]), select, textarea, button";

/** @param {string} tab */
const addressOf = (tab) => `${location.hash.split("?")[0]}?tab=${tab}`;

/** @param {Element | null | undefined} control */
function focus(control) {
  if (control instanceof HTMLElement) control.focus();
  if (control instanceof HTMLInputElement) control.select();
}

class Editor {
  tab = "prices";
  links = Object.keys(TABS).map((tab) =>
    h("a", {
      href: addressOf(tab),
      onclick: (/** @type {Event} */ event) => {
        event.preventDefault();
        this.open(tab);
      },
    }),
  );
  body = h("div", { class: "stack terms-form", oninput: () => this.draft.changed() });
  room = h("div");
  status = h("div", { class: "bar grow" });
  total = h("span", { class: "terms-total" });

  /**
   * @param {Draft} draft
   * @param {Api["EventEntry"][]} dates
   */
  constructor(draft, dates) {
    this.draft = draft;
    this.dates = dates;
    this.example = exampleCard(draft, () => this.showError());
    this.forms = h(
      "div",
      { class: "stack" },
      h("div", { class: "split" }, this.body, this.example.element),
      h(
        "div",
        { class: "terms-save" },
        this.status,
        this.total,
        bar(
          saveButtons(
            draft.page,
            dates,
            (...chosen) => this.save(...chosen),
            () => this.seriesOptions(),
          ),
        ),
      ),
    );
    this.element = h(
      "div",
      { class: "stack terms" },
      h("nav", { class: "chips", "aria-label": t("terms.nav") }, this.links),
      this.forms,
      this.room,
    );
    draft.addEventListener("edit", () => {
      this.example.element.ariaBusy = "true";
      this.showStatus();
    });
    draft.addEventListener("preview", () => {
      this.example.element.ariaBusy = null;
      this.showPreview();
    });
    draft.addEventListener("redraw", (event) => this.redraw(/** @type {CustomEvent} */ (event).detail));
  }

  get errors() {
    return this.draft.preview?.errors ?? [];
  }

  /**
   * Returns the tab that shows an error. The "files" tab gets those without a form, and all file errors while it is
   * open.
   * @param {Api["TermsError"]} error
   */
  tabOf({ path: [part, key] }) {
    if (part === "window") return part;
    return (this.tab !== "files" && Object.keys(TABS).find((tab) => TABS[tab].keys.includes(key))) || "files";
  }

  /** A date without its time counts as empty, which would silently remove a deadline. */
  hasHalfDate() {
    return [...this.body.querySelectorAll("input")].some(
      (control) => control.validity.badInput && !control.reportValidity(),
    );
  }

  /** @param {string} tab */
  async open(tab) {
    const { draft } = this;
    if (this.hasHalfDate()) return;
    // The server converts between the forms and the text. `draft.typed` has the text that it has not parsed yet.
    if ([tab, this.tab].includes("files")) {
      await draft.refresh();
      if (draft.failure) return notify(t("terms.example.failed"));
      if (draft.typed.size) return notify(t("terms.files.invalid"));
    }
    if (draft.page.signal.aborted) return;
    history.replaceState(null, "", addressOf(tab));
    this.show(tab);
  }

  /** @param {string} tab */
  show(tab) {
    const { draft } = this;
    this.tab = tab;
    this.forms.hidden = tab === "room";
    this.room.hidden = tab !== "room";
    // Give the example order a promo code, so that it shows a discount.
    if (tab === "codes" && !draft.order.code) {
      draft.order.code = draft.rows(["prices", "rule"]).find((rule) => rule.codes)?.codes[0] ?? "";
      draft.changed();
    }
    this.redraw();
    this.showPreview();
  }

  /** @param {import("./draft.js").Path} [path] The setting that gets the focus. Otherwise it stays where it is. */
  redraw(path) {
    const controls = () => [...this.body.querySelectorAll(CONTROLS)];
    const at = controls().findIndex((control) => control === document.activeElement);
    fill(this.body, TABS[this.tab].form?.(this.draft, this.dates));
    focus(path ? elementOf(this.body, path)?.querySelector(CONTROLS) : controls()[at]);
  }

  async showRoom() {
    fill(
      this.room,
      await roomForm(this.draft.page, this.dates, () =>
        this.draft.isDirty ? this.showRoom() : this.draft.page.reload(),
      ),
    );
  }

  showPreview() {
    Object.keys(TABS).forEach((tab, index) => {
      const link = this.links[index];
      const hasErrors = this.errors.some((error) => this.tabOf(error) === tab);
      link.ariaCurrent = tab === this.tab ? "page" : null;
      refill(link, hasErrors, () => [
        t(`terms.tab.${tab}`),
        hasErrors && h("span", { class: "bad", role: "img", "aria-label": t("terms.error") }, icon("alert")),
      ]);
    });
    showErrors(
      this.body,
      this.errors.filter((error) => this.tabOf(error) === this.tab),
    );
    this.example.show(this.tab);
    const examples = this.draft.preview?.examples;
    fill(this.total, examples?.quote && t("terms.example.total", { total: amount(examples.quote.total, examples) }));
    this.showStatus();
  }

  showStatus() {
    const { isDirty, page, saved } = this.draft;
    const discard = async () =>
      (await decide(t("unsaved"), null, [["yes", t("unsaved.discard"), "danger"]])) && page.reload();
    this.forms.classList.toggle("terms-dirty", isDirty);
    refill(this.status, isDirty, () =>
      isDirty
        ? [h("strong", {}, t("terms.unsaved")), button(t("terms.discard"), discard, "ghost small")]
        : [
            h("span", { class: "quiet" }, t(saved.prices.text ? "terms.unchanged" : "prices.none")),
            page.event.phase === "announced" && link(t("terms.checklist"), `${page.href}/checklist`),
          ],
    );
  }

  async showError() {
    const [error] = this.errors;
    if (this.tabOf(error) !== this.tab) await this.open(this.tabOf(error));
    const control = elementOf(this.body, error.path)?.querySelector(CONTROLS);
    if (control instanceof HTMLTextAreaElement && error.line) {
      control.selectionStart = control.selectionEnd = control.value.split("\n", error.line).join("\n").length;
    }
    focus(control);
    this.body.querySelector(".terms-error")?.scrollIntoView({ block: "center" });
  }

  seriesOptions() {
    return ["replace", "relative"].map((name) =>
      h(
        "div",
        {},
        check(t(`terms.dates.${name}`), name, name === "replace" && !this.draft.isDirty),
        h("small", {}, t(`terms.dates.${name}.hint`)),
      ),
    );
  }

  /**
   * @param {Api["EventEntry"][]} dates
   * @param {Record<string, string>} options
   * @returns {Promise<unknown>}
   */
  async save(dates, options) {
    const { draft, body } = this;
    if (body.inert || this.hasHalfDate()) return;
    await draft.refresh();
    if (!draft.failure && this.errors.length) return this.showError();
    if (!draft.isDirty && !options.replace) {
      // Without changes, the user can only mean to copy this performance's terms to the others.
      const meansCopy = dates.length > 1 && draft.saved.prices.text && !Object.keys(options).length;
      return meansCopy
        ? chooseDates(draft.page, this.dates, (...chosen) => this.save(...chosen), this.seriesOptions())
        : notify(t("terms.unchanged"));
    }
    body.inert = true;
    await saveDraft(draft, dates, options).finally(() => (body.inert = false));
  }
}

/** @param {Page} page */
export async function termsEditor(page) {
  const [saved, dates] = await Promise.all([get(`${page.path}/terms`, page.signal), datesOf(page)]);
  const draft = new Draft(page, saved, firstPrices(page, saved.categories));
  draft.plans = await plansFor(page);
  const editor = new Editor(draft, dates);
  page.guard(() => draft.isDirty);
  await Promise.all([draft.refresh(), editor.showRoom()]);
  editor.show(Object.hasOwn(TABS, page.params.tab) ? page.params.tab : "prices");
  return editor.element;
}
