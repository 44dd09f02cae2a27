// The dialog that closes, reopens or cancels sections, such as a product or the time slots of a day.

import { send } from "./api.js";
import { dialog, form, notify, submit } from "./ask.js";
import { callout, choices } from "./components.js";
import { button, fill, h, mutedText } from "./dom.js";
import { money, t } from "./text.js";

/**
 * Shows what a change affects and asks for confirmation. Resolves to whether it was made.
 * @param {number} eventId
 * @param {{status: "open" | "closed" | "cancelled", sections: number[], name: string}} change
 * @returns {Promise<boolean>}
 */
export async function changeSections(eventId, { status, sections, name }) {
  const path = /** @type {const} */ (`/v1/events/${eventId}/sections/status`);
  /** @param {boolean} keep_passes */
  const preview = (keep_passes) => send("POST", path, { status, sections, keep_passes, preview: true });
  const withPasses = await preview(false);
  const withoutPasses = withPasses.passes.length ? await preview(true) : withPasses;
  const isCancellation = status === "cancelled";

  /** @param {typeof withPasses} effects */
  function describe(effects) {
    if (status === "open") return null;
    const tickets = h("p", {}, t(`sections.${status}.tickets`, { count: effects.tickets }));
    if (!isCancellation) return tickets;
    return [
      tickets,
      effects.refund > 0 && h("p", {}, t("sections.refund", { amount: money(effects.refund, effects) })),
      effects.holds > 0 && h("p", {}, t("sections.holds", { count: effects.holds })),
    ];
  }
  const needsChoice = withoutPasses.tickets !== withPasses.tickets || withoutPasses.holds !== withPasses.holds;
  const summary = h("div", { "aria-live": "polite" }, !needsChoice && describe(withPasses));
  /** @param {Event} event */
  function onchange({ target }) {
    const keeps = target instanceof HTMLInputElement && target.value === "keep";
    fill(summary, describe(keeps ? withoutPasses : withPasses));
  }
  const passes =
    needsChoice &&
    choices(
      t("sections.passes", { names: withPasses.passes.join(", ") }),
      "passes",
      ["refund", "keep"].map((value) => ({
        value,
        label: t(`sections.passes.${value}`),
        hint: t(`sections.passes.${value}.hint`),
      })),
      "",
    );
  if (passes) for (const radio of passes.querySelectorAll("input")) radio.required = true;

  return new Promise((resolve) => {
    dialog(t(`sections.${status}`, { name }), (close) =>
      form(
        [
          mutedText(t(`sections.${status}.hint`)),
          passes && h("div", { onchange }, passes),
          summary,
          withPasses.passes.length > 0 &&
            h("p", {}, t("sections.passes.stopped", { names: withPasses.passes.join(", ") })),
          isCancellation && callout("warn", t("sections.final")),
        ],
        [
          submit(t(`sections.${status}.confirm`), isCancellation ? "danger" : "primary"),
          button(t("sections.back"), close),
        ],
        async (given, key) => {
          await send("POST", path, { status, sections, keep_passes: given.passes !== "refund" }, key);
          notify(t(`sections.${status}.done`, { name }));
          resolve(true);
          close();
        },
      ),
    );
    summary.closest("dialog")?.addEventListener("close", () => resolve(false));
  });
}
