// The form for a group offer: ticket types that become valid only once enough buyers have come together.

import { panel } from "../components.js";
import { link, mutedText } from "../dom.js";
import { t } from "../text.js";
import { nameOf, needsCode } from "./draft.js";
import { Fields, grid, group, unique } from "./fields.js";
import { replaceType } from "./prices.js";

/** @typedef {import("./draft.js").Draft} Draft */

const GROUPS = ["policy", "groups"];
const TYPES = ["prices", "type"];
const NAME = { en: "Group", zh: "拼团票", de: "Gruppe", es: "Grupo", fr: "Groupe", ja: "グループ" };

/**
 * A file may write the table as a list of one.
 * @param {Draft} draft
 */
const fieldsOf = (draft) => new Fields(draft, Array.isArray(draft.get(GROUPS)) ? [...GROUPS, 0] : GROUPS);

/** @param {Draft} draft */
function groupTypes(draft) {
  const ids = [fieldsOf(draft).get("types") ?? []].flat().map((id) => id.toLowerCase());
  return draft.types.filter(({ id }) => ids.includes(id.toLowerCase()));
}

/**
 * Starts an offer with a ticket type of its own, at the first public prices.
 * @param {Draft} draft
 */
function start(draft) {
  const id = unique(
    "group",
    draft.types.map((type) => type.id),
  );
  for (const category of draft.saved.categories) {
    const prices = new Fields(draft, ["prices", "prices", category]);
    prices.set(id, draft.types.map((type) => !type.members && !needsCode(type) && prices.get(type.id)).find(Boolean));
  }
  draft.set(TYPES, [...draft.types, { id, name: structuredClone(NAME) }]);
  draft.set(GROUPS, { types: [id], buyers: "4", within: "48 hours" });
}

/**
 * Also removes the offer's ticket types, which anybody could otherwise buy at the group's price.
 * @param {Draft} draft
 */
function end(draft) {
  const types = groupTypes(draft);
  draft.set(GROUPS, null);
  if (types.length === draft.types.length) return;
  draft.set(
    TYPES,
    draft.types.filter((type) => !types.includes(type)),
  );
  for (const { id } of types) replaceType(draft, id, null);
}

/** @param {Draft} draft */
export function groupsForm(draft) {
  const [fields, types] = [fieldsOf(draft), groupTypes(draft)];
  const isOn = Boolean(draft.get(GROUPS));
  const toggle = (/** @type {boolean} */ isWanted) => {
    (isWanted ? start : end)(draft);
    draft.redraw();
  };
  const setTypes = (/** @type {string[]} */ ids) => {
    fields.set("types", ids);
    draft.redraw();
  };
  const prices = types.flatMap((type) =>
    draft.saved.categories.map((category) =>
      new Fields(draft, ["prices", "prices", category]).amount(type.id, {
        label: `${category}, ${nameOf(type)}`,
        placeholder: "–",
      }),
    ),
  );
  return panel(
    {
      title: t("terms.tab.groups"),
      icon: "users",
      hint: t("group_offer.hint"),
      actions: link(t("group_offer.follow"), `${draft.page.href}/promotion`, "button"),
    },
    group(
      GROUPS,
      new Fields(draft, ["policy"]).check("groups", { label: t("group_offer.switch"), value: isOn, set: toggle }),
      isOn && [
        grid(
          fields.count("buyers", { placeholder: "2–100" }),
          fields.duration("within", { hint: t("group_offer.within") }),
        ),
        fields.checks(
          "types",
          draft.types.map((type) => [type.id, nameOf(type)]),
          {
            label: t("group_offer.types"),
            value: types.map(({ id }) => id),
            set: setTypes,
          },
        ),
        grid(prices),
        mutedText(t("group_offer.notes")),
      ],
    ),
  );
}
