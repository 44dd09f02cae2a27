// The dialog for the name, description and picture of an event or a series, and for the place of a series.

import { get, send } from "../api.js";
import { formDialog, notify, rethrowPartial, submit } from "../ask.js";
import { check, field, h, input, mutedText } from "../dom.js";
import { uploadPicture } from "../picture.js";
import { t } from "../text.js";
import { languageName, writingLanguages } from "./languages.js";
import { correctionField, fieldName } from "./overrides.js";
import { describeSeries, pathOf, showNotes } from "./performances.js";

const PLAIN = /** @type {const} */ (["name", "kind", "venue", "city", "address"]);

/**
 * @param {Page} page
 * @param {import("./performances.js").Performance} event Any performance of a series stands for the series.
 */
export async function describe(page, event) {
  const path = pathOf(event);
  const series = event.series_id ? await get(`${path}/series/details`, page.signal) : null;
  const shown = series ?? event.listing;
  const tags = await writingLanguages(event.organiser, Object.keys(shown.texts));
  const texts = tags.map((tag, index) => ({
    tag,
    title: h("input", { lang: tag, maxlength: 200, value: shown.texts[tag]?.title, placeholder: event.name }),
    area: h(
      "textarea",
      { rows: index ? 2 : 5, class: "prose", lang: tag, maxlength: 4000 },
      shown.texts[tag]?.description,
    ),
  }));
  const file = h("input", { type: "file", accept: "image/*" });
  const cover = shown.media.find(({ upload }) => upload);
  const overridden = series?.overrides.flatMap(({ fields }) => fields) ?? [];
  /** @param {typeof PLAIN[number]} name */
  const plain = (name) =>
    input(fieldName(name), name, { required: name === "name", maxlength: 200, value: series?.[name] ?? event.name });
  const fields = [
    series
      ? [
          mutedText(t("describe.all")),
          h("div", { class: "pair" }, plain("name"), plain("kind")),
          h("div", { class: "pair" }, plain("venue"), plain("city")),
          plain("address"),
          correctionField(),
        ]
      : plain("name"),
    texts.map(({ tag, title, area }) => [
      // Buyers see a title in place of the name.
      (tags.length > 1 || title.value !== "") && field(t("describe.title.in", { language: languageName(tag) }), title),
      field(t("describe.in", { language: languageName(tag) }), area),
    ]),
    mutedText(t("describe.languages")),
    cover && h("img", { class: "setup-cover", src: `/v1/uploads/${cover.upload}`, alt: "" }),
    field(t("describe.picture"), file, t("describe.picture.hint")),
    [...new Set(overridden)].map((name) =>
      check(
        t("describe.reset", { field: fieldName(name), count: overridden.filter((one) => one === name).length }),
        `reset-${name}`,
        false,
      ),
    ),
  ];

  /**
   * Applies only what was edited to the latest texts and media.
   * @param {Pick<Api["Listing"], "texts" | "media">} latest
   */
  async function edited(latest) {
    for (const { tag, title, area } of texts) {
      if (area.value !== area.defaultValue) latest.texts[tag] = { ...latest.texts[tag], description: area.value };
      if (title.value !== (shown.texts[tag]?.title ?? "")) {
        latest.texts[tag] = { ...latest.texts[tag], title: title.value };
      }
    }
    const upload = file.files?.[0] && (await uploadPicture(file.files[0], event.organiser));
    // A new picture replaces the old cover. It is filtered out too, so that a retry does not list it twice.
    const others = latest.media.filter((medium) => !medium.upload || ![cover?.upload, upload].includes(medium.upload));
    return { texts: latest.texts, ...(upload ? { media: [{ upload }, ...others] } : {}) };
  }

  formDialog(
    t(series ? "series.edit" : "checklist.description"),
    fields,
    async (formData, key) => {
      if (series) {
        const changed = PLAIN.filter((name) => formData[name] !== series[name]);
        // A new venue would otherwise lose the address that the form shows.
        if (changed.includes("venue")) changed.push("address");
        const change = {
          ...Object.fromEntries(changed.map((name) => [name, formData[name]])),
          ...(await edited(await get(`${path}/series/details`))),
          correction: Boolean(formData.correction),
          reset: series.overrides
            .map((one) => ({ ...one, fields: one.fields.filter((name) => formData[`reset-${name}`]) }))
            .filter((one) => one.fields.length),
        };
        showNotes(await describeSeries(event, change, key));
      } else {
        const listing = await get(`${path}/listing`);
        await send("PUT", `${path}/listing`, { ...listing, ...(await edited(listing)) });
        if (formData.name !== event.name) await send("PATCH", path, { name: formData.name }).catch(rethrowPartial);
      }
      notify(t("saved"));
      await page.reload();
    },
    submit(t("save")),
  );
}
