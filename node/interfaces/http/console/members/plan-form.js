// The dialog that creates a membership plan, or changes its terms.

import { get, send } from "../api.js";
import { formDialog, submit } from "../ask.js";
import { setUp, zoneField } from "../create.js";
import { check, field, h, input, mutedText, select } from "../dom.js";
import { currencyFields, defaultTypes, priceFields, readPrices } from "../products/fields.js";
import { isEvent } from "../sale-kinds.js";
import { organisers } from "../setup/organiser.js";
import { unique } from "../terms/fields.js";
import { browserZone, nameWithDate, t } from "../text.js";
import { periodFields } from "./cards.js";

/** Cards are never given back when they expire, so a plan needs room for those of many years. */
const CAPACITY = 1_000_000;

/**
 * A list of options, each of which may have fields of its own.
 * @param {string} name
 * @param {Record<string, HTMLFieldSetElement | null>} options
 * @param {string} chosen
 */
function alternatives(name, options, chosen) {
  const control = select(
    { name, onchange: update },
    Object.keys(options).map((value) => [value, t(`members.${name}.${value}`)]),
    chosen,
  );
  function update() {
    for (const [value, fields] of Object.entries(options)) {
      if (fields) fields.hidden = fields.disabled = value !== control.value;
    }
  }
  update();
  return [field(t(`members.${name}`), control), Object.values(options)];
}

/**
 * @param {Partial<Api["MembershipTerms"]>} terms
 * @param {Api["EventEntry"][]} events
 */
function termsFields(terms, events) {
  const { months, tickets_per_event = 2, entry_events = [], enters_all } = terms;
  const count = { type: "number", min: 1, required: true };
  const length = h("fieldset", {}, input(t("members.months"), "months", { ...count, max: 1200, value: months ?? 12 }));
  const boxes = events
    .filter(({ event_id, state }) => state !== "closed" || entry_events.includes(event_id))
    .map(({ event_id, name, starts_at_local }) =>
      check(nameWithDate(name, starts_at_local), `event.${event_id}`, entry_events.includes(event_id)),
    );
  const note = () => mutedText(t("members.entry.hint"));
  return [
    alternatives("term", { purchase: length, fixed: periodFields(terms) }, terms.valid_until ? "fixed" : "purchase"),
    input(t("members.limit"), "limit", { ...count, max: 1000, value: tickets_per_event }, t("members.limit.hint")),
    alternatives(
      "entry",
      {
        none: null,
        some: h("fieldset", {}, h("div", { class: "import-dates" }, boxes), note()),
        all: h("fieldset", {}, note()),
      },
      enters_all ? "all" : entry_events.length > 0 ? "some" : "none",
    ),
  ];
}

/**
 * @param {Record<string, string>} given
 * @param {string} id The plan's member class.
 * @returns {Api["MembershipTermsInput"]}
 */
function readTerms(given, id) {
  const { months, valid_from, valid_until, limit, entry } = given;
  if (valid_from > valid_until) throw new Error(t("members.reversed"));
  return {
    class: id,
    ...(months ? { months: Number(months) } : { valid_from, valid_until }),
    tickets_per_event: Number(limit),
    enters_all: entry === "all",
    entry_events: Object.keys(given)
      .filter((name) => name.startsWith("event."))
      .map((name) => Number(name.split(".")[1])),
  };
}

/**
 * @param {Record<string, string>} given
 * @param {string[]} classes Those that are taken.
 * @param {string} key
 */
async function create(given, classes, key) {
  const { organiser, zone, currency, tax } = given;
  const name = given.name.trim();
  const id =
    name
      .toLowerCase()
      .match(/[a-z\d]+/g)
      ?.join("-")
      .slice(0, 40) ?? "member";
  const terms = readTerms(given, unique(id, ["season", ...classes]));
  const types = defaultTypes();
  const prices = readPrices(given, types);
  if (!Object.values(prices).some(Boolean)) throw new Error(t("members.price.needed"));
  const event = await send(
    "POST",
    "/v1/events-from-products",
    {
      event: { name, organiser: organiser?.trim(), time_zone: zone, test_mode: Boolean(given.test) },
      edits: {
        currency,
        tax,
        types,
        products: [{ name: t("members.card"), kind: "admission", capacity: CAPACITY, prices }],
      },
    },
    key,
  );
  await setUp({ event_id: event.event_id }, key, `#/members/${event.event_id}`, async (path, nextKey) => {
    await send("PUT", `${path}/listing`, { zone }, nextKey());
    await send("PUT", `${path}/policy`, "[returns]\n", nextKey());
    await send("PUT", `${path}/membership-plan`, terms, nextKey());
    if (!given.sell) return;
    await send("PUT", `${path}/listing`, { zone }, nextKey());
    await send("POST", `${path}/open`, undefined, nextKey());
  });
}

/**
 * @param {Page} page
 * @param {Api["MembershipPlan"][]} plans
 * @param {Api["MembershipPlan"]} [plan] Without it, a new one is created.
 */
export async function planDialog(page, plans, plan) {
  const [all, names] = await Promise.all([get("/v1/events", page.signal), organisers(page.session, page.signal)]);
  const events = all.events.filter((one) => isEvent(one) && plans.every((other) => other.event_id !== one.event_id));
  if (plan) {
    const own = events.filter(({ organiser }) => organiser === plan.organiser);
    return formDialog(
      plan.name,
      [termsFields(plan.terms, own), mutedText(t("members.edit.hint"))],
      (given, key) =>
        send("PUT", `/v1/events/${plan.event_id}/membership-plan`, readTerms(given, plan.terms.class), key).then(
          page.reload,
        ),
      submit(t("save")),
    );
  }
  const zone =
    events.find(({ organiser, time_zone }) => organiser === names[0] && time_zone?.includes("/"))?.time_zone ??
    browserZone;
  formDialog(
    t("members.new"),
    [
      input(t("column.name"), "name", { required: true, maxlength: 200 }),
      !page.session.organiser &&
        input(t("event.organiser"), "organiser", { required: true, maxlength: 200, value: names[0] }),
      termsFields({}, events),
      h("fieldset", {}, h("legend", {}, t("members.price")), priceFields(defaultTypes())),
      currencyFields(zone),
      zoneField(zone),
      check(t("members.sell_now"), "sell", true),
      check(t("members.test_mode"), "test", events.length > 0 && events.every(({ test_mode }) => test_mode)),
    ],
    (given, key) =>
      create(
        given,
        plans.map(({ terms }) => terms.class),
        key,
      ),
    submit(t("members.create")),
  );
}
