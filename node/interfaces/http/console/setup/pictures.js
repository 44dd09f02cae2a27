// An organiser's uploaded pictures: how much of the quota they use, and which of them can be deleted.

/** @import { Settings } from "../pages/settings.js" */
import { get, send } from "../api.js";
import { formDialog, submit } from "../ask.js";
import { badge, empty, iconButton, panel } from "../components.js";
import { bar, button, fill, h, link, meter, mutedText } from "../dom.js";
import { table } from "../table.js";
import { browserZone, number, t, time } from "../text.js";

const PAGE_ROWS = 50;

/** @param {number} bytes */
const mebibytes = (bytes) => Math.ceil((10 * bytes) / 2 ** 20) / 10;

/** @param {Settings} settings */
export async function pictureList({ page, query }) {
  const [{ uploads, used_bytes, quota_bytes }, unused] = await Promise.all([
    get(`/v1/uploads${query}`, page.signal),
    get(`/v1/unused-uploads${query}`, page.signal),
  ]);
  if (!uploads.length) return empty("image", t("pictures.none"), t("pictures.none.hint"));
  const freedAt = new Map(unused.uploads.map(({ upload_id, freed_at }) => [upload_id, freed_at]));
  uploads.sort((a, b) => Number(freedAt.has(b.upload_id)) - Number(freedAt.has(a.upload_id)));

  /**
   * @param {string} title
   * @param {string[]} ids
   */
  const remove = (title, ids) =>
    formDialog(
      title,
      mutedText(t("pictures.delete.hint")),
      async () => {
        for (const id of ids) {
          await send("DELETE", `/v1/uploads/${id}`).catch(
            (error) => error.reason === "UNKNOWN_UPLOAD" || Promise.reject(error),
          );
        }
        await page.reload();
      },
      submit(t("delete"), "danger"),
    );

  /** @param {Api["UploadedPicture"]} upload */
  function row({ upload_id: id, name, width, height, bytes }) {
    const [path, at] = [`/v1/uploads/${id}`, freedAt.get(id)];
    const title = t("pictures.delete", { name: name || id });
    const status = at ? t("pictures.freed", { time: time(at, browserZone) }) : badge(t("pictures.unused"));
    return [
      link([h("img", { loading: "lazy", src: path, alt: "" }), name || id], path, "picture-name"),
      `${width} × ${height}`,
      `${number(Math.ceil(bytes / 1024))} KiB`,
      freedAt.has(id) ? status : badge(t("pictures.used"), "good"),
      freedAt.has(id) && iconButton("trash", title, () => remove(title, [id])),
    ];
  }

  const list = h("div", { class: "stack" });
  const headings = [t("pictures.picture"), `#${t("pictures.pixels")}`, `#${t("pictures.size")}`, t("pictures.use"), ""];
  /** @param {number} count */
  function show(count) {
    fill(
      list,
      table(t("settings.pictures"), headings, uploads.slice(0, count).map(row)),
      count < uploads.length && bar(button(t("pictures.more"), () => show(2 * count))),
    );
  }
  show(PAGE_ROWS);
  const removeAll = t("pictures.delete.all", { count: freedAt.size });
  return panel(
    {
      title: t("pictures.quota", { used: mebibytes(used_bytes), quota: mebibytes(quota_bytes) }),
      icon: "image",
      hint: t("pictures.hint"),
      actions: freedAt.size > 1 && button(removeAll, () => remove(removeAll, [...freedAt.keys()])),
    },
    meter(used_bytes / quota_bytes),
    list,
  );
}
