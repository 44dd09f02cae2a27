// The dialog for the name, description and picture of one or more performances. It saves only what was changed.

import { get, send } from "../api.js";
import { formDialog, notify, rethrowPartial, submit } from "../ask.js";
import { field, h, input, mutedText } from "../dom.js";
import { uploadPicture } from "../picture.js";
import { language, t } from "../text.js";
import { pathOf } from "./performances.js";

/**
 * @param {Page} page
 * @param {import("./performances.js").Performance[]} performances
 */
export function describe(page, performances) {
  const [first] = performances;
  const tags = [...new Set([language, "en", "zh"])];
  const areas = tags.map((tag, index) =>
    h(
      "textarea",
      { rows: index ? 3 : 6, class: "prose", lang: tag, maxlength: 4000 },
      first.listing.texts[tag]?.description,
    ),
  );
  const file = h("input", { type: "file", accept: "image/*" });
  const cover = first.listing.media.find(({ upload }) => upload);
  const fields = [
    performances.length > 1 && mutedText(t("describe.all", { count: performances.length })),
    input(t("event.name"), "name", { required: true, maxlength: 200, value: first.name }),
    tags.map((tag, index) => field(t(`describe.${tag}`), areas[index])),
    cover && h("img", { class: "setup-cover", src: `/v1/uploads/${cover.upload}`, alt: "" }),
    field(t("describe.picture"), file, t("describe.picture.hint")),
  ];

  /**
   * @param {Http.EventPath} path
   * @param {string} name
   * @param {string} [upload]
   */
  async function save(path, name, upload) {
    const listing = await get(`${path}/listing`);
    areas.forEach(({ value, defaultValue }, index) => {
      if (value !== defaultValue) listing.texts[tags[index]] = { ...listing.texts[tags[index]], description: value };
    });
    // A new picture replaces the old cover. It is filtered out too, so that a retry does not list it twice.
    const others = listing.media.filter((medium) => !medium.upload || ![cover?.upload, upload].includes(medium.upload));
    await send("PUT", `${path}/listing`, { ...listing, media: upload ? [{ upload }, ...others] : listing.media });
    if (name !== first.name) await send("PATCH", path, { name }).catch(rethrowPartial);
  }

  formDialog(
    t("checklist.description"),
    fields,
    async ({ name }) => {
      const upload = file.files?.[0] && (await uploadPicture(file.files[0], first.organiser));
      for (const one of performances) {
        await save(pathOf(one), name, upload).catch(one === first ? null : rethrowPartial);
      }
      notify(t("saved"));
      await page.reload();
    },
    submit(t("save")),
  );
}
