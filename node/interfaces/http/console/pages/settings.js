// An organiser's settings: branding, legal texts, languages, pictures and the mail server.

import { form, notify, submit } from "../ask.js";
import { panel, tabs } from "../components.js";
import { field, h, input, select } from "../dom.js";
import { languagesForm } from "../setup/languages.js";
import { mailServerForm } from "../setup/mail-server.js";
import { organisers, rememberOrganiser } from "../setup/organiser.js";
import { pictureList } from "../setup/pictures.js";
import { brandingForm, legalForm } from "../setup/profile.js";
import { t } from "../text.js";

/**
 * @typedef {object} Settings What a form of this page is given.
 * @property {Page} page
 * @property {string} organiser
 * @property {`?${string}`} query The query string that names the organiser to the API.
 * @property {(message: string) => Promise<void>} saved Returns to where the user came from, or reloads the page.
 */

/** @type {[string, string, (settings: Settings) => Promise<Child>][]} */
const TABS = [
  ["", "settings.branding", brandingForm],
  ["legal", "settings.legal", legalForm],
  ["languages", "settings.languages", languagesForm],
  ["pictures", "settings.pictures", pictureList],
  ["mail", "settings.mail", mailServerForm],
];

/**
 * An operator of an empty server has no organiser yet.
 * @param {Page} page
 */
const askForOrganiser = (page) =>
  h(
    "div",
    { class: "narrow" },
    panel(
      { title: t("settings.who"), icon: "users" },
      form(
        input(t("event.organiser"), "name", { required: true, maxlength: 200 }, t("new.organiser.hint")),
        submit(t("settings.continue")),
        ({ name }) => {
          rememberOrganiser(name);
          return page.reload();
        },
      ),
    ),
  );

/** @param {Page} page */
export async function open(page) {
  const { params, session } = page;
  const [part, , buildForm] = TABS.find(([known]) => known === page.parts[0]) ?? TABS[0];
  const names = await organisers(session, page.signal);
  // The empty name selects the shared mail server. The other tabs need an organiser, so null makes the page ask.
  const organiser = session.organiser || (params.organiser ?? names[0] ?? (part === "mail" ? "" : null));
  const returnAddress = params.then?.startsWith("#/") ? params.then : "";
  /**
   * @param {string} tab
   * @param {Record<string, string>} [more]
   */
  const address = (tab, more) => `#/settings/${tab}?${new URLSearchParams({ ...params, ...more })}`.replace(/\?$/, "");
  const options = [...new Set([...names, organiser ?? "", ""])].map((name) => [
    name,
    name || t(part === "mail" ? "settings.shared" : "settings.unnamed"),
  ]);
  const chooser = select(
    { onchange: () => (location.hash = address(part, { organiser: chooser.value })) },
    options,
    organiser,
  );
  page.heading({
    back: returnAddress ? [t("page.checklist"), returnAddress] : undefined,
    actions:
      !session.organiser && options.length > 1 && h("div", { class: "inline" }, field(t("event.organiser"), chooser)),
    tabs: tabs(
      t("page.settings"),
      TABS.map(([tab, label]) => [t(label), address(tab), tab === part]),
    ),
  });
  if (organiser === null) return askForOrganiser(page);

  let isDirty = false;
  page.guard(() => isDirty);
  /** @param {string} message */
  async function saved(message) {
    isDirty = false;
    notify(message);
    if (returnAddress) location.hash = returnAddress;
    else await page.reload();
  }
  /**
   * Marks the form as edited. The `language` switch only chooses which translation is visible.
   * @param {Event} event
   */
  const oninput = ({ target }) => (isDirty ||= /** @type {HTMLInputElement} */ (target).name !== "language");
  return h(
    "div",
    { class: "stack", oninput },
    await buildForm({ page, organiser, query: `?${new URLSearchParams({ organiser })}`, saved }),
  );
}
