// Forms and dialogs that send writes, and their error messages. A form keeps its idempotency key until the outcome is
// known, so a double click or a retry takes effect only once.

import { Problem, newKey } from "./api.js";
import { bar, button, fill, h, values } from "./dom.js";
import { icon } from "./icons.js";
import { detail, has, language, seatName, t } from "./text.js";

export const notices = h("div", { class: "notices", role: "status" });

/** @param {Child} text */
export function notify(text) {
  const notice = h("p", {}, text);
  fill(notices, notice);
  setTimeout(() => notice.remove(), 5000);
}

/** @param {unknown} error */
export const isUnknownOutcome = (error) => error instanceof Problem && error.reason === "UNKNOWN_OUTCOME";

/**
 * Returns the error to report when the retry of a write fails. If the retry did not reach the sale, for example for
 * lack of a leader, the outcome of the first attempt is still unknown.
 * @param {unknown} error
 */
export function retryError(error) {
  const isUndecided = error instanceof Problem && ([0, 401, 429].includes(error.status) || error.status >= 500);
  return isUndecided ? new Problem({ reason: "UNKNOWN_OUTCOME" }) : error;
}

/**
 * Rethrows an error, and notes that an earlier call of the same form has taken effect.
 * @param {Problem} error
 */
export const rethrowPartial = (error) => Promise.reject(Object.assign(error, { isPartial: true }));

/**
 * Explains a problem in the reader's language. Without a translation, the API's sentence is shown on request.
 * @param {Problem} problem
 */
function explanation({ message, reason, conflict }) {
  if (!reason) return h("p", {}, message);
  // These sentences count seats and sections from 0, which means nothing to staff.
  if (conflict.seat_name && ["SEAT_TAKEN", "SEAT_BLOCKED"].includes(reason)) {
    return h("p", {}, seatName(conflict.seat_name));
  }
  // `detail` translates the API's sentence. A leading field name is replaced with that field's label.
  const text = detail(message).replace(/^([\w.]+):/, (all, field) =>
    has(`field.${field}`) ? `${t(`field.${field}`)}:` : all,
  );
  const seat = conflict.seat_name && ` (${seatName(conflict.seat_name)})`;
  if (/^en\b/.test(language) || detail(message) !== message) return h("p", { class: "sentence" }, text, seat);
  return h(
    "details",
    {},
    h("summary", {}, t("problem.details")),
    h("p", { lang: "en", class: "sentence" }, message, seat),
  );
}

/**
 * Shows an error and, after a write, whether anything was changed.
 * @param {unknown} error
 * @param {(() => unknown) | null} retry
 * @param {boolean} isWrite
 */
export function problemBox(error, retry, isWrite = false) {
  if (isUnknownOutcome(error)) {
    const retryButton = retry && button(t("unknown.again"), retry, "primary");
    return h(
      "div",
      { class: "problem unknown", role: "alert" },
      h("strong", {}, t("unknown")),
      h("p", {}, t("unknown.why")),
      retryButton,
    );
  }
  const problem =
    error instanceof Problem
      ? error
      : new Problem({ detail: error instanceof Error ? error.message : String(error), reason: "" });
  const known = `problem.${problem.reason}`;
  return h(
    "div",
    { class: "problem", role: "alert" },
    h(
      "strong",
      {},
      icon("alert"),
      t(has(known) ? known : isWrite && !problem.reason ? "problem.BAD_REQUEST" : "problem"),
    ),
    problem.message && explanation(problem),
    isWrite && h("p", {}, t(problem.isPartial ? "problem.partly" : "problem.unchanged")),
    problem.retry === "later" && retry && button(t("problem.again"), retry),
  );
}

/** @typedef {(values: Record<string, string>, key: string, form: HTMLFormElement) => Promise<unknown>} Submit */

/**
 * @param {Child} fields
 * @param {Child} buttons
 * @param {Submit} submit
 */
export function form(fields, buttons, submit) {
  const outcome = h("div");
  const element = h("form", { class: "form", onsubmit }, fields, outcome, bar(buttons));
  /** @type {{key: string, given: Record<string, string>} | null} The submission whose outcome is still unknown. */
  let pending = null;

  /** @param {Event} [event] */
  async function onsubmit(event) {
    event?.preventDefault();
    if (element.ariaBusy) return;
    element.ariaBusy = "true";
    const isRetry = pending !== null;
    pending ??= { key: newKey(), given: values(element) };
    try {
      await submit(pending.given, pending.key, element);
      pending = null;
      fill(outcome);
    } catch (failure) {
      const error = isRetry ? retryError(failure) : failure;
      if (!isUnknownOutcome(error)) pending = null;
      fill(
        outcome,
        problemBox(error, () => onsubmit(), true),
      ).firstElementChild?.scrollIntoView({ block: "nearest" });
    } finally {
      element.ariaBusy = null;
    }
  }
  return element;
}

/**
 * @param {string} label
 * @param {string} [className]
 */
export const submit = (label, className = "primary") => h("button", { class: className }, label);

/**
 * Opens a dialog that is removed from the document when it closes.
 * @param {string} title
 * @param {(close: () => void) => Child} content
 */
export function dialog(title, content) {
  const element = h("dialog", { "aria-label": title, onclose: () => element.remove() }, h("h2", {}, title));
  element.append(
    h(
      "div",
      {},
      content(() => element.close()),
    ),
  );
  document.body.append(element);
  element.showModal();
  return element;
}

/**
 * Shows something in a dialog.
 * @param {string} title
 * @param {Child[]} content
 */
export function showMessage(title, ...content) {
  dialog(title, (close) => [content, bar(button(t("close"), close))]);
}

export const STAY_OPEN = Symbol();

/**
 * Opens a form in a dialog, which closes when the write succeeds, unless that returns `STAY_OPEN`.
 * @param {string} title
 * @param {Child} fields
 * @param {Submit} write
 * @param {Child} confirm The button that says what will happen.
 */
export function formDialog(title, fields, write, confirm = submit(title)) {
  dialog(title, (close) =>
    form(fields, [confirm, button(t("cancel"), close)], async (formData, key, element) => {
      if ((await write(formData, key, element)) !== STAY_OPEN) close();
    }),
  );
}

/**
 * Returns a button that sends a write without asking for confirmation.
 * @param {Child} label
 * @param {(key: string) => Promise<unknown>} write
 * @param {string} [className]
 */
export function action(label, write, className) {
  const element = button(label, () => run(newKey()), className);
  /** @param {string} key */
  async function run(key, isRetry = false) {
    if (element.ariaBusy) return;
    element.ariaBusy = "true";
    try {
      await write(key);
    } catch (failure) {
      const error = isRetry ? retryError(failure) : failure;
      dialog(
        [...element.childNodes].find((part) => part.textContent)?.textContent ?? element.ariaLabel ?? "",
        (close) => {
          const retry = () => {
            close();
            run(isUnknownOutcome(error) ? key : newKey(), isUnknownOutcome(error));
          };
          return [problemBox(error, retry, true), bar(button(t("close"), close))];
        },
      );
    } finally {
      element.ariaBusy = null;
    }
  }
  return element;
}

/**
 * Shows the warnings about a saved file once the page has reloaded.
 * @param {{warnings?: string[]}} applied
 */
export function showWarnings({ warnings }) {
  if (!warnings?.length) return;
  addEventListener(
    "opened",
    () =>
      showMessage(
        t("saved.warnings"),
        warnings.map((warning) => h("p", { class: "sentence" }, detail(warning))),
      ),
    { once: true },
  );
}
