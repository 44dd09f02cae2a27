// Tells the clerk who sells a membership what the sale does for a card that the buyer has already.

import { send } from "../api.js";
import { callout } from "../components.js";
import { fill, h } from "../dom.js";
import { days, t } from "../text.js";

/**
 * Returns the notice, and a function that updates it for an email address.
 * @param {Page} page
 * @param {Api["MembershipPlan"]} plan
 */
export function renewalNotice(page, { event_id, terms }) {
  const element = h("div", { role: "status" });
  let latest = "";

  /** @param {string} typed */
  async function show(typed) {
    const email = typed.trim().toLowerCase();
    if (email === latest) return;
    latest = email;
    fill(element);
    if (!email) return;
    // The sale renews a card whether or not this lookup succeeds.
    const found = await send("POST", `${page.path}/counter/members`, { q: email }).catch(() => null);
    const lastDay = (found?.matches ?? [])
      .map(({ member }) => member)
      .filter((card) => card.event_id === event_id && card.email.toLowerCase() === email)
      .filter(({ status }) => status === "active" || status === "upcoming")
      .map(({ valid_until }) => valid_until)
      .sort()
      .at(-1);
    if (email !== latest || !lastDay) return;
    const date = days(Date.parse(lastDay), Date.parse(lastDay), "UTC");
    const isRenewal = !terms.valid_until || terms.valid_until > lastDay;
    fill(
      element,
      isRenewal
        ? callout("info", t("members.sell.renews", { date }))
        : callout("warn", t("members.sell.doubles", { date })),
    );
  }

  return { element, show };
}
