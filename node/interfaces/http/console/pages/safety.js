// The settings that can lose money or disclose something. The node supplies the request that fixes each.

import { get, send } from "../api.js";
import { formDialog, submit } from "../ask.js";
import { empty, panel } from "../components.js";
import { button, link, mutedText } from "../dom.js";
import { table } from "../table.js";
import { detail, t } from "../text.js";

/** @typedef {Api["UnsafeSetting"]} Setting */

/** @param {string} message A message of the API, which starts in lower case. */
const sentence = (message) => detail(message).replace(/^./, (first) => first.toUpperCase());

/**
 * Returns the button that fixes settings of one kind.
 * @param {Page} page
 * @param {string} label
 * @param {Setting[]} settings
 */
function fixButton(page, label, settings) {
  const sendAny = /** @type {(method: string, path: string, body: unknown) => Promise<unknown>} */ (send);
  const fixAll = async () => {
    // One setting that cannot be fixed must not hold up the others.
    /** @type {unknown[]} */
    const failures = [];
    for (const { fix } of settings) {
      if (fix) await sendAny(fix.method, fix.path, fix.body).catch((error) => failures.push(error));
    }
    if (failures.length) throw failures[0];
    page.reload();
  };
  return button(label, () => formDialog(label, [mutedText(sentence(settings[0].remedy))], fixAll, submit(label)));
}

/** @param {Page} page */
export async function open(page) {
  page.heading({ subtitle: t("safety.subtitle") });
  const { settings, events_elsewhere } = await get("/v1/unsafe-settings", page.signal);
  const missing = events_elsewhere.length > 0 && mutedText(t("elsewhere", { count: events_elsewhere.length }));
  if (!settings.length) return missing || empty("check", t("safety.none"), t("safety.none.hint"));
  const panels = [...new Set(settings.map(({ kind }) => kind))].map((kind) => {
    const same = settings.filter((setting) => setting.kind === kind);
    const title = sentence(same[0].risk);
    const rows = same.map((setting) => [
      setting.event_id ? link(setting.subject, `#/events/${setting.event_id}`) : setting.subject || t("safety.server"),
      setting.fix
        ? fixButton(page, t("safety.fix"), [setting])
        : /backup|recovery_file/.test(kind)
          ? link(t("backup.open"), "#/backup", "button")
          : "",
    ]);
    const actions =
      same.length > 1 && same[0].fix && fixButton(page, t("safety.fix_all", { count: same.length }), same);
    return panel(
      { title, hint: sentence(same[0].remedy), icon: "alert", actions },
      table(title, [t("safety.subject"), ""], rows),
    );
  });
  return [missing, ...panels];
}
