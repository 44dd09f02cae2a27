// The dialog in which performances leave test mode.

import { get } from "../api.js";
import { formDialog, submit } from "../ask.js";
import { callout } from "../components.js";
import { h, mutedText } from "../dom.js";
import { nameWithDate, t } from "../text.js";
import { changeAll, ofPage, ofSeries, pathOf } from "./performances.js";

/**
 * @param {Page} page
 * @param {import("./performances.js").Performance[]} performances
 */
export async function leaveTestMode(page, performances = [ofPage(page)]) {
  const [{ name, starts_at, series_id }] = performances;
  // Fetch fresh counts of the test tickets that will be deleted: some may just have been bought in another tab.
  const current = series_id ? await ofSeries(series_id, page.signal) : [await get(pathOf(performances[0]))];
  const chosen = current.filter((one) => performances.some(({ event_id }) => event_id === one.event_id));
  const count = chosen.reduce((sum, { seats }) => sum + (seats?.sold ?? 0), 0);
  const fields = [
    h(
      "strong",
      {},
      performances.length > 1
        ? `${name} · ${t("dates.total", { count: performances.length })}`
        : nameWithDate(name, starts_at),
    ),
    callout(
      "warn",
      count > 0 && h("p", {}, h("strong", {}, t("testMode.tickets", { count }))),
      h("p", {}, t("testMode.deleted")),
    ),
    h("p", {}, t("testMode.kept")),
    mutedText(t("testMode.final")),
  ];
  formDialog(
    t("testMode.leave"),
    fields,
    () => changeAll(page, performances, { leave_test_mode: true }),
    submit(t("testMode.confirm"), "danger"),
  );
}
