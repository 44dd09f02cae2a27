// The reason for a refund, which is stored as a note on it.

import { get, send } from "./api.js";
import { input } from "./dom.js";
import { t } from "./text.js";

export const reasonField = (value = "", required = true) => input(t("order.reason"), "reason", { required, value, maxlength: 200 }, t("order.reason.hint"));

/**
 * Stores the reason for an order's latest refund, and returns whether that worked. It never fails, because an error in the
 * form would invite a second refund.
 * @param {string} path The order's path. @param {string} note
 */
export async function saveReason(path, note) {
  try {
    /** @type {Api["Case"]} */
    const { reversals } = await get(path);
    // A note that is already there belongs to a colleague's later refund.
    if (reversals?.at(-1)?.note) return false;
    if (reversals?.length) await send("PUT", `${path}/reversals/${reversals.length - 1}/note`, { note });
    return true;
  } catch {
    return false;
  }
}
