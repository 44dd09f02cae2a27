// Forms that write, and how their failures look. A form keeps its key until the outcome is certain, so a double click or a
// repeated question has its effect once.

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
export const isUnknown = (error) => error instanceof Problem && error.reason === "UNKNOWN_OUTCOME";

/** Judges the failure of a write that was tried before without a certain answer. A refusal on the way to the sale, like a
 * missing leader, says nothing of that first try. @param {unknown} error */
export function ofRetry(error) {
  const isUndecided = error instanceof Problem && ([0, 401, 429].includes(error.status) || error.status >= 500);
  return isUndecided ? new Problem({ reason: "UNKNOWN_OUTCOME" }) : error;
}

/** Marks the failure of a form's later call. @param {Problem} error */
export const partly = (error) => Promise.reject(Object.assign(error, { isPartial: true }));

/** Explains a problem in the reader's language. Without a translation, the API's sentence is shown on request. @param {Problem} problem */
function explanation({ message, reason, inTheWay }) {
  if (!reason) return h("p", {}, message);
  // These sentences count seats and sections from 0, which means nothing to staff.
  if (inTheWay.seat_name && ["SEAT_TAKEN", "SEAT_BLOCKED"].includes(reason))
    return h("p", {}, seatName(inTheWay.seat_name));
  const text = detail(message).replace(/^([\w.]+):/, (all, field) =>
    has(`field.${field}`) ? `${t(`field.${field}`)}:` : all,
  );
  const seat = inTheWay.seat_name && ` (${seatName(inTheWay.seat_name)})`;
  if (language === "en" || detail(message) !== message) return h("p", { class: "sentence" }, text, seat);
  return h(
    "details",
    {},
    h("summary", {}, t("problem.details")),
    h("p", { lang: "en", class: "sentence" }, message, seat),
  );
}

/** Says what happened and what was changed. @param {unknown} error @param {(() => unknown) | null} again @param {boolean} wrote */
export function problemBox(error, again, wrote = false) {
  if (isUnknown(error)) {
    const ask = again && button(t("unknown.again"), again, "primary");
    return h(
      "div",
      { class: "problem unknown", role: "alert" },
      h("strong", {}, t("unknown")),
      h("p", {}, t("unknown.why")),
      ask,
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
      t(has(known) ? known : wrote && !problem.reason ? "problem.BAD_REQUEST" : "problem"),
    ),
    problem.message && explanation(problem),
    wrote && h("p", {}, t(problem.isPartial ? "problem.partly" : "problem.unchanged")),
    problem.retry === "later" && again && button(t("problem.again"), again),
  );
}

/** @typedef {(values: Record<string, string>, key: string, form: HTMLFormElement) => Promise<unknown>} Submit */

/** @param {Child} fields @param {Child} buttons @param {Submit} submit */
export function form(fields, buttons, submit) {
  const outcome = h("div");
  const element = h("form", { class: "form", onsubmit }, fields, outcome, bar(buttons));
  /** @type {{key: string, given: Record<string, string>} | null} What was sent and has no certain answer. */
  let open = null;

  /** @param {Event} [event] */
  async function onsubmit(event) {
    event?.preventDefault();
    if (element.ariaBusy) return;
    element.ariaBusy = "true";
    const isRetry = open !== null;
    open ??= { key: newKey(), given: values(element) };
    try {
      await submit(open.given, open.key, element);
      open = null;
      fill(outcome);
    } catch (failure) {
      const error = isRetry ? ofRetry(failure) : failure;
      if (!isUnknown(error)) open = null;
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

/** @param {string} label @param {string} [look] */
export const submit = (label, look = "primary") => h("button", { class: look }, label);

/** Opens a dialog that is gone once it is closed. @param {string} title @param {(close: () => void) => Child} content */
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
}

/** Shows something in a dialog. @param {string} title @param {Child[]} content */
export const tell = (title, ...content) => dialog(title, (close) => [content, bar(button(t("close"), close))]);

/** Asks in a dialog, which closes when the write is done.
 * @param {string} title @param {Child} fields @param {Submit} write @param {Child} confirm The button that says what will happen. */
export function ask(title, fields, write, confirm = submit(title)) {
  dialog(title, (close) =>
    form(fields, [confirm, button(t("cancel"), close)], async (given, key, element) => {
      await write(given, key, element);
      close();
    }),
  );
}

/** A button that writes at once. @param {Child} label @param {(key: string) => Promise<unknown>} write @param {string} [look] */
export function action(label, write, look) {
  const element = button(label, () => run(newKey()), look);
  /** @param {string} key */
  async function run(key, isRetry = false) {
    if (element.ariaBusy) return;
    element.ariaBusy = "true";
    try {
      await write(key);
    } catch (failure) {
      const error = isRetry ? ofRetry(failure) : failure;
      dialog(
        [...element.childNodes].find((part) => part.textContent)?.textContent ?? element.ariaLabel ?? "",
        (close) => {
          const again = () => (close(), run(isUnknown(error) ? key : newKey(), isUnknown(error)));
          return [problemBox(error, again, true), bar(button(t("close"), close))];
        },
      );
    } finally {
      element.ariaBusy = null;
    }
  }
  return element;
}

/** Shows the warnings about a saved file once the page has reloaded.
 * @param {Api["Applied"]} applied */
export function showWarnings({ warnings }) {
  if (!warnings?.length) return;
  addEventListener(
    "opened",
    () =>
      tell(
        t("saved.warnings"),
        warnings.map((warning) => h("p", { class: "sentence" }, detail(warning))),
      ),
    { once: true },
  );
}
