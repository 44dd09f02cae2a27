// The form for member tickets and a members' presale.

import { callout, empty, panel } from "../components.js";
import { bar, h, link, mutedText } from "../dom.js";
import { t } from "../text.js";
import { nameOf } from "./draft.js";
import { Fields, addButton, grid, unique } from "./fields.js";

/** @typedef {import("./draft.js").Draft} Draft */

const TYPES = ["prices", "type"];
const PRESALE = ["prices", "presale"];

/**
 * Returns a type for a plan's members, and gives it the first public prices.
 * @param {Draft} draft
 * @param {Api["MembershipPlan"]} plan
 */
function memberType(draft, { name, terms }) {
  const id = unique(
    "member",
    draft.types.map((type) => type.id),
  );
  for (const category of draft.saved.categories) {
    const prices = new Fields(draft, ["prices", "prices", category]);
    prices.set(id, draft.types.map((type) => !type.members && prices.get(type.id)).find(Boolean) || null);
  }
  return { id, name: id === "member" ? { en: "Member", zh: "会员" } : name, members: [terms.class] };
}

/** @param {Draft} draft */
const publicStart = (draft) =>
  new Fields(draft, PRESALE).time("until", {
    label: t("members.public"),
    hint: t("members.public.hint"),
    set: (until) => draft.set(PRESALE, until ? { until } : null),
  });

/** @param {Draft} draft */
export function membersForm(draft) {
  const rows = draft.types.flatMap((type, at) => {
    if (!type.members) return [];
    const fields = new Fields(draft, [...TYPES, at]);
    const prices = draft.saved.categories.map((category) =>
      new Fields(draft, ["prices", "prices", category]).amount(type.id, {
        label: `${category}, ${nameOf(type)}`,
        placeholder: "–",
      }),
    );
    return h(
      "div",
      { class: "stack" },
      h("h3", {}, nameOf(type)),
      grid(prices, fields.time("from", { label: t("terms.type.from") })),
      fields.members(),
    );
  });
  const missing = draft.plans.filter(({ terms }) => !draft.types.some((type) => type.members?.includes(terms.class)));
  return [
    panel(
      { title: t("members.tickets"), icon: "card", hint: t("members.tickets.hint") },
      rows,
      draft.plans.length + rows.length === 0 &&
        empty(
          "card",
          t("members.no_plans"),
          t("members.no_plans.hint"),
          link(t("page.members"), "#/members", "button"),
        ),
      bar(
        missing.map((plan) =>
          addButton(draft, TYPES, t("members.add_type", { name: plan.name }), () => memberType(draft, plan)),
        ),
      ),
      rows.length > 0 && mutedText(t("members.tickets.more")),
      !draft.page.event.test_mode && draft.plans.some((plan) => plan.test_mode) && callout("warn", t("members.test")),
    ),
    panel({ title: t("members.presale"), icon: "clock", hint: t("members.presale.hint") }, grid(publicStart(draft))),
  ];
}
