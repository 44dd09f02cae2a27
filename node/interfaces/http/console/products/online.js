// The link of an online event, and the products whose tickets get it.

import { get, send } from "../api.js";
import { action, formDialog, submit } from "../ask.js";
import { callout, choices, panel } from "../components.js";
import { bar, button, check, field, h, input, mutedText } from "../dom.js";
import { t } from "../text.js";

/**
 * @param {Page} page
 * @param {Api["Product"][]} products
 * @param {Api["OnlineStatus"]} status
 */
async function edit(page, products, status) {
  const { url, note } = await get(`${page.path}/online/link`);
  const boxes = products.map(({ name }, at) => check(name, `product.${at}`, isChosen(products[at], status)));
  const isForSome = status.sections.length > 0;
  const list = h("div", { class: "bar", hidden: !isForSome }, boxes);
  /** @param {Event} event */
  function onchange({ target }) {
    if (target instanceof HTMLInputElement) list.hidden = target.value !== "some";
    requireProduct();
  }
  function requireProduct() {
    const inputs = [...list.querySelectorAll("input")];
    const isMissing = !list.hidden && !inputs.some((box) => box.checked);
    inputs[0]?.setCustomValidity(isMissing ? t("online.choose") : "");
  }
  list.addEventListener("change", requireProduct);
  requireProduct();
  /**
   * @param {string} name
   * @param {string[]} values
   * @param {string} chosen
   */
  const radios = (name, values, chosen) =>
    choices(
      t(`online.${name}`),
      name,
      values.map((value) => ({ value, label: t(`online.${name}.${value}`) })),
      chosen,
    );
  formDialog(
    t("online.title"),
    [
      input(t("online.url"), "url", { type: "url", value: url, maxlength: 2000 }, t("online.url.hint")),
      field(t("online.note"), h("textarea", { name: "note", rows: 3, maxlength: 500 }, note), t("online.note.hint")),
      h("div", { onchange }, radios("scope", ["all", "some"], isForSome ? "some" : "all")),
      list,
      radios("venue", ["no", "yes"], status.admits_at_venue ? "yes" : "no"),
    ],
    async (form, key) => {
      const chosen = products.filter((_, at) => form.scope === "some" && form[`product.${at}`]);
      const sections = chosen.flatMap((product) => product.sections);
      const body = { url: form.url, note: form.note, sections, admits_at_venue: form.venue === "yes" };
      await send("PATCH", `${page.path}/online`, body, key);
      await page.reload();
    },
    submit(t("save")),
  );
}

/**
 * @param {Api["Product"]} product
 * @param {Api["OnlineStatus"]} status
 */
const isChosen = (product, status) => product.sections.some((section) => status.sections.includes(section));

/**
 * @param {Page} page
 * @param {Api["ProductList"]} listing
 */
export async function onlinePanel(page, listing) {
  const status = await get(`${page.path}/online`, page.signal);
  const products = listing.products.filter(({ sections }) => sections.length > 0);
  const isOnline = status.attendance !== "in_person";
  const names = products.filter((product) => isChosen(product, status)).map(({ name }) => name);
  const remove = () =>
    formDialog(t("online.remove"), mutedText(t("online.remove.hint")), async (_, key) => {
      await send("DELETE", `${page.path}/online`, undefined, key);
      await page.reload();
    });
  return panel(
    { title: t("online.title"), icon: "external", hint: t("online.hint") },
    isOnline && [
      h("p", {}, status.sections.length ? t("online.for", { names: names.join(", ") }) : t("online.for_all")),
      mutedText(t(status.admits_at_venue ? "online.at_venue" : "online.not_at_venue")),
      !status.has_url && callout("warn", t("online.missing")),
    ],
    page.may("events:manage") &&
      bar(
        action(t(isOnline ? "online.change" : "online.add"), () => edit(page, products, status)),
        isOnline && button(t("online.remove"), remove),
      ),
  );
}
