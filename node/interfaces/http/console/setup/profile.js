// The forms for an organiser's branding and legal texts. Each saves only the fields that were changed.

import { get, send } from "../api.js";
import { form, problemBox, submit } from "../ask.js";
import { panel, segmented } from "../components.js";
import { bar, button, field, fill, h, input, mutedText, select, values } from "../dom.js";
import { icon } from "../icons.js";
import { language, t } from "../text.js";
import { languageName, writingLanguages } from "./languages.js";

/** @typedef {import("../pages/settings.js").Settings} Settings */

const DEFAULT_COLOUR = "#5b34e0";
const LOGO_BYTES_MAX = 256 << 10;

/**
 * Returns a logo as a PNG that is small enough for tickets.
 * @param {File} file
 */
async function shrinkLogo(file) {
  // Unlike `createImageBitmap`, an image element also reads SVG.
  const picture = h("img", { src: URL.createObjectURL(file) });
  await picture
    .decode()
    .catch(() => Promise.reject(new Error(t("details.picture.unreadable"))))
    .finally(() => URL.revokeObjectURL(picture.src));
  for (let scale = Math.min(900 / picture.width, 300 / picture.height); ; scale *= 0.7) {
    const canvas = new OffscreenCanvas(Math.ceil(picture.width * scale), Math.ceil(picture.height * scale));
    const context = /** @type {OffscreenCanvasRenderingContext2D} */ (canvas.getContext("2d"));
    context.imageSmoothingQuality = "high";
    context.drawImage(picture, 0, 0, canvas.width, canvas.height);
    const png = await canvas.convertToBlob();
    if (png.size <= LOGO_BYTES_MAX) return png;
  }
}

/**
 * Text areas for each language, of which one is shown. Their names are `PART:LANGUAGE`.
 * @param {Settings} settings
 * @param {Api["Profile"]} profile
 * @param {[keyof Api["ProfileText"], number, number][]} parts Name, rows and maximum length.
 */
async function translationFields({ organiser }, { texts }, parts) {
  const tags = await writingLanguages(organiser, Object.keys(texts));
  const groups = tags.map((tag) =>
    h(
      "div",
      { class: "form", hidden: tag !== tags[0] },
      parts.map(([part, rows, maxlength]) =>
        field(
          t(`profile.${part}`),
          h("textarea", { name: `${part}:${tag}`, class: "prose", rows, maxlength }, texts[tag]?.[part]),
          t(`profile.${part}.hint`),
        ),
      ),
    ),
  );
  const switcher = segmented(
    t("language"),
    "language",
    tags.map((tag) => [tag, languageName(tag, tag)]),
    tags[0],
  );
  switcher.style.flexWrap = "wrap";
  switcher.onchange = ({ target }) =>
    groups.forEach((group, index) => (group.hidden = tags[index] !== /** @type {HTMLInputElement} */ (target).value));
  return [switcher, groups];
}

/**
 * @param {Settings} settings
 * @param {Child} fields
 * @param {() => Promise<Partial<Api["Profile"]>>} [extraChanges] Returns changes that are in no field.
 */
function profileForm({ query, saved }, fields, extraChanges) {
  const element = form(fields, submit(t("save")), async (formData, key) => {
    const profile = { ...(await get(`/v1/profile${query}`)), ...(await extraChanges?.()) };
    for (const [name, value] of Object.entries(formData)) {
      if (name === "language" || value === initial[name]) continue;
      const [part, tag] = name.split(":");
      if (tag) profile.texts[tag] = { ...profile.texts[tag], [part]: value };
      else Object.assign(profile, { [name]: value });
    }
    await send("PUT", `/v1/profile${query}`, profile, key);
    dispatchEvent(new Event("branding"));
    await saved(t("saved"));
  });
  const initial = values(element);
  return element;
}

/** @param {Settings} settings */
export async function brandingForm(settings) {
  const { page, query, organiser } = settings;
  const profile = await get(`/v1/profile${query}`, page.signal);
  /** @type {Blob | null | undefined} A new logo, or null to remove the present one. */
  let logo;
  let logoUrl = profile.logo_id && `/v1/uploads/${profile.logo_id}`;
  const preview = h("div", { class: "setup-sample" });
  const failure = h("div");
  const file = h("input", {
    type: "file",
    accept: "image/*",
    onchange: () =>
      file.files?.[0] && shrinkLogo(file.files[0]).then(setLogo, (error) => fill(failure, problemBox(error, null))),
  });
  const removeLogoButton = button(
    [icon("trash"), t("profile.logo.remove")],
    () => {
      file.value = "";
      setLogo(null);
    },
    "ghost small",
  );
  /** @param {Blob | null} chosen */
  function setLogo(chosen) {
    URL.revokeObjectURL(logoUrl);
    [logo, logoUrl] = [chosen, chosen ? URL.createObjectURL(chosen) : ""];
    fill(failure);
    element.dispatchEvent(new Event("input", { bubbles: true }));
  }
  const element = profileForm(
    settings,
    [
      panel(
        { title: t("profile.look"), icon: "brush", hint: t("profile.look.hint") },
        h(
          "div",
          { class: "setup-when" },
          input(t("profile.name"), "name", { value: profile.name || organiser, maxlength: 200 }),
          input(t("profile.color"), "color", { type: "color", value: profile.color || DEFAULT_COLOUR }),
        ),
        field(t("profile.logo"), file, t("profile.logo.hint")),
        failure,
        bar(removeLogoButton),
      ),
      panel(
        { title: t("profile.words"), icon: "mail", hint: t("profile.fallback") },
        await translationFields(settings, profile, [
          ["message", 3, 1000],
          ["footer", 2, 1000],
        ]),
      ),
    ],
    async () =>
      logo === undefined
        ? {}
        : { logo_id: logo ? (await send("POST", `/v1/uploads${query}&name=logo.png`, logo)).upload_id : "" },
  );

  function updatePreview() {
    const formData = values(element);
    /** @type {HTMLElement} */ (removeLogoButton.parentElement).hidden = !logoUrl;
    preview.style.borderTopColor = formData.color;
    fill(
      preview,
      logoUrl && h("img", { src: logoUrl, alt: "" }),
      h("strong", {}, formData.name || organiser),
      h("hr"),
      h("h3", {}, t("profile.sample.title")),
      h("p", {}, t("profile.sample.text")),
      h("p", {}, formData[`message:${formData.language}`]),
      h("small", {}, formData[`footer:${formData.language}`]),
    );
  }
  element.addEventListener("input", updatePreview);
  updatePreview();
  return h(
    "div",
    { class: "split" },
    element,
    h("div", { class: "sticky" }, panel({ title: t("profile.sample"), icon: "eye" }, preview)),
  );
}

/** Codes that browsers name, but that ISO 3166-1 does not assign to a country. */
const OTHER_REGIONS = "AC CP CQ DG EA EU EZ IC QO TA UN XA XB ZZ".split(" ");

/** @returns {[string, string][]} Each country's code and name, sorted by name. */
function countries() {
  const names = new Intl.DisplayNames(language, { type: "region", fallback: "none" });
  const letters = [..."ABCDEFGHIJKLMNOPQRSTUVWXYZ"];
  return letters
    .flatMap((first) => letters.map((second) => first + second))
    .filter((code) => !OTHER_REGIONS.includes(code) && new Intl.Locale(`und-${code}`).region === code)
    .map((code) => /** @type {[string, string]} */ ([code, names.of(code) ?? ""]))
    .filter(([, name]) => name)
    .sort(([, a], [, b]) => a.localeCompare(b, language));
}

/** @param {Settings} settings */
export async function legalForm(settings) {
  const profile = await get(`/v1/profile${settings.query}`, settings.page.signal);
  /** @param {"email" | "phone" | "website" | "vat_number"} name */
  const textField = (name, type = "text") =>
    input(t(`profile.${name}`), name, { type, value: profile[name], maxlength: 200 });
  return h(
    "div",
    { class: "narrow" },
    profileForm(settings, [
      panel(
        { title: t("profile.seller"), icon: "pin", hint: t("profile.seller.hint") },
        field(
          t("profile.address"),
          h("textarea", { name: "address", class: "prose", rows: 3, maxlength: 300 }, profile.address),
        ),
        field(
          t("profile.country"),
          select({ name: "country" }, [["", t("profile.country.automatic")], ...countries()], profile.country),
          t("profile.country.hint"),
        ),
        h("div", { class: "pair" }, textField("email", "email"), textField("phone", "tel")),
        h("div", { class: "pair" }, textField("website"), textField("vat_number")),
      ),
      panel(
        { title: t("settings.legal"), icon: "file", hint: t("profile.legal.hint") },
        await translationFields(settings, profile, [
          ["terms", 7, 40000],
          ["privacy", 7, 40000],
          ["accessibility", 3, 40000],
        ]),
        mutedText(t("profile.fallback")),
      ),
    ]),
  );
}
