// The funnel from an event's page in the shop to an order.

import { get } from "../api.js";
import { callout, empty } from "../components.js";
import { card, mutedText } from "../dom.js";
import { exportLinks, reportTable } from "../table.js";
import { t } from "../text.js";

/** @param {Page} page */
export async function shopFunnel(page) {
  const path = /** @type {const} */ (`${page.path}/shop-funnel`);
  const report = await get(path, page.signal);
  return card(
    t("funnel.title"),
    mutedText(t("funnel.hint")),
    report.rows.length
      ? [exportLinks(path, {}), reportTable(report, t("funnel.title"))]
      : empty("chart", t("funnel.empty")),
    callout("info", t("funnel.cdn")),
  );
}
