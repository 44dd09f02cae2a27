// The dialog that chooses the payment accounts of an event, or of all performances of a series.
//
// `is_bound` is true if the event has its own choice of accounts. An empty choice restores the organiser's default.

import { get } from "../api.js";
import { formDialog, notify, submit } from "../ask.js";
import { check, h, link, mutedText } from "../dom.js";
import { t } from "../text.js";
import { titleOf } from "./payment-account.js";
import { editDates, pathOf } from "./performances.js";

/**
 * Returns the address of an organiser's accounts, with a way back.
 * @param {string} organiser
 */
const accountsLink = (organiser) => `#/payment-accounts?${new URLSearchParams({ organiser, then: location.hash })}`;

/**
 * @param {Page} page
 * @param {import("./performances.js").Performance[]} performances
 */
export async function chooseAccounts(page, performances) {
  const { organiser, accounts, available, is_bound } = await get(
    `${pathOf(performances[0])}/payment-accounts`,
    page.signal,
  );
  if (!available.length) {
    location.hash = accountsLink(organiser);
    return;
  }
  const organiserAccounts = await get(`/v1/payment-accounts?${new URLSearchParams({ organiser })}`, page.signal);
  const titles = new Map(organiserAccounts.accounts.map((one) => [one.name, titleOf(one)]));
  const names = [...new Set([...accounts, ...available])];
  const list = h(
    "fieldset",
    { disabled: !is_bound },
    h("legend", {}, t("page.payment-accounts")),
    h(
      "div",
      { class: "form" },
      names.map((name, index) =>
        check(`${titles.get(name) ?? t("accounts.server")} (${name})`, `account-${index}`, accounts.includes(name)),
      ),
    ),
  );
  const useDefaultBox = check(t("accounts.choose.default"), "follows", !is_bound);
  useDefaultBox.onchange = () => (list.disabled = !list.disabled);
  formDialog(
    t("accounts.choose"),
    [
      mutedText(t("accounts.choose.hint")),
      useDefaultBox,
      list,
      h("p", {}, link(t("accounts.add"), accountsLink(organiser))),
    ],
    async (formData, key) => {
      const chosen = names.filter((_, index) => formData[`account-${index}`]);
      if (!formData.follows && !chosen.length) throw new Error(t("accounts.choose.none"));
      const events = performances.map(({ event_id }) => event_id);
      await editDates([{ events, edit: { payment_accounts: { accounts: chosen } } }], key);
      notify(t("saved"));
      await page.reload();
    },
    submit(t("save")),
  );
}
