// Saves edits of products. It asks first if their preview has warnings, and shows the orders that prevent them.

import { send } from "../api.js";
import { dialog, notify, showWarnings } from "../ask.js";
import { bar, button, h } from "../dom.js";
import { revisionSummary } from "../revise/summary.js";
import { t } from "../text.js";

/** The key of the last write. Its retry skips the preview, because the write may have changed the plan. */
let sentKey = "";

/**
 * @param {Api["Revised"]} preview
 * @param {boolean} isBlocked
 * @param {number} eventId
 * @returns {Promise<boolean>}
 */
const confirmed = (preview, isBlocked, eventId) =>
  new Promise((resolve) => {
    const content = h("div", { class: "form" }, revisionSummary(preview, eventId));
    dialog(t(isBlocked ? "products.blocked" : "products.confirm"), (close) => {
      const save = () => {
        resolve(true);
        close();
      };
      content.append(bar(!isBlocked && button(t("products.anyway"), save, "primary"), button(t("close"), close)));
      return content;
    });
    content.closest("dialog")?.addEventListener("close", () => resolve(false));
  });

/**
 * Throws if nothing was saved, so that the calling form stays open.
 * @param {Pick<Page, "path" | "event">} page
 * @param {Pick<Api["ProductList"], "plan_version">} listing
 * @param {Api["ProductEditsInput"]} edits
 * @param {string} key
 */
export async function saveProducts({ path, event }, { plan_version }, edits, key) {
  const body = { ...edits, plan_version };
  /** @type {string[]} */
  let seen = [];
  if (key !== sentKey) {
    const preview = await send("POST", `${path}/products`, { ...body, preview: true });
    seen = preview.warnings;
    const isBlocked = preview.conflict_count > 0 || Object.keys(preview.overfull).length > 0;
    if ((isBlocked || preview.warnings.length) && !(await confirmed(preview, isBlocked, event.event_id))) {
      throw new Error(t(isBlocked ? "products.blocked.hint" : "products.declined"));
    }
  }
  sentKey = key;
  const revised = await send("POST", `${path}/products`, body, key);
  notify(t("products.saved"));
  showWarnings({ warnings: revised.warnings.filter((warning) => !seen.includes(warning)) });
  return revised;
}
