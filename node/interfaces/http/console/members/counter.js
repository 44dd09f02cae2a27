// Looks a member up at the counter, and prices the cart for them.

import { send } from "../api.js";
import { dialog, form, submit } from "../ask.js";
import { badge } from "../components.js";
import { bar, button, fill, h, input, mutedText } from "../dom.js";
import { knownReading, readingsOf } from "../door/reader.js";
import { t } from "../text.js";
import { period, statusBadge } from "./cards.js";
import { plansFor } from "./plans.js";

/**
 * @param {Page} page
 * @param {(match: Api["MemberMatch"]) => unknown} choose
 */
function findMember(page, choose) {
  const results = h("div", { class: "stack", role: "status" });
  dialog(t("members.find"), (close) => {
    /** @param {Api["MemberMatch"]} match */
    function row(match) {
      const { member, tickets_left: count } = match;
      return bar(
        h(
          "div",
          { class: "grow" },
          h(
            "p",
            {},
            h("strong", {}, member.name || member.card),
            " ",
            statusBadge(member),
            " ",
            match.admits && badge(t("members.admits"), "good"),
          ),
          mutedText([member.email, member.plan, period(member)].filter(Boolean).join(" · ")),
          member.status === "active" && mutedText(t("members.left", { count })),
        ),
        count > 0 &&
          button(t("members.choose"), () => {
            close();
            choose(match);
          }),
      );
    }
    const field = input(t("members.find.label"), "q", {
      required: true,
      autocomplete: "off",
      maxlength: 1000,
      "data-scan": true,
    });
    return form([field, results], [submit(t("find")), button(t("close"), close)], async ({ q }) => {
      fill(results);
      const find = async (/** @type {string} */ q) =>
        (await send("POST", `${page.path}/counter/members`, { q })).matches;
      const matches = await find(await knownReading(readingsOf(q), async (q) => (await find(q)).length));
      fill(results, matches.length > 0 ? matches.map(row) : mutedText(t("members.none")));
    });
  });
}

/** @param {import("../sell/extras.js").Counter} counter */
export async function memberLookup({ page, cart, allTypes }) {
  const plans = await plansFor(page);
  if (plans.length === 0) return null;
  if (plans.some(({ event_id }) => event_id === page.event.event_id)) return null;
  const find = button(t("members.find"), () => findMember(page, choose), "small");
  const element = bar(find);
  const publicType = allTypes.value;

  /** @param {Api["MemberMatch"]} match */
  async function choose({ member, tickets_left: count, ticket_types }) {
    const [type] = ticket_types;
    const isDone = await cart.change((places) => ({
      extra: { ...cart.contents.extra, member: member.card },
      places: places.map((place, at) => (type && at < count && place.type === publicType ? { ...place, type } : place)),
    }));
    if (!isDone) return;
    if (type) allTypes.value = type;
    const remove = () =>
      cart.change((places) => ({
        extra: { ...cart.contents.extra, member: undefined },
        places: places.map((place) => (ticket_types.includes(place.type) ? { ...place, type: publicType } : place)),
      }));
    fill(
      element,
      h("div", { class: "grow" }, h("strong", {}, member.name || member.card), mutedText(t("members.left", { count }))),
      button(t("members.remove"), remove, "ghost small"),
    );
  }
  cart.addEventListener("change", () => {
    if (cart.contents.extra?.member || element.contains(find)) return;
    allTypes.value = publicType;
    fill(element, find);
  });
  return element;
}
