// An organiser's subscribers, and its tags with their rules and counts.

import { get, getFile, send, withQuery } from "../api.js";
import { action, formDialog, submit } from "../ask.js";
import { callout, chips, empty, panel, saveFile } from "../components.js";
import { bar, button, card, field, fill, h, input, link, mutedText, select } from "../dom.js";
import { icon } from "../icons.js";
import { soleOrganiser } from "../setup/organiser.js";
import { table } from "../table.js";
import { t, time } from "../text.js";

/** @typedef {{label: string, sample?: number, event_id?: number, series_id?: number}} Scope What a rule can cover. */

/**
 * Each scope has a sample event, whose products and ticket types are suggested.
 * @param {Api["EventEntry"][]} events Newest first.
 * @returns {Scope[]}
 */
function scopesOf(events) {
  /** @type {Map<number, Scope>} */
  const series = new Map();
  for (const { series_id, event_id, name } of events) {
    if (series_id) series.set(series_id, { label: t("tags.series", { name }), sample: event_id, series_id });
  }
  return [
    { label: t("tags.any_event"), sample: events[0]?.event_id },
    ...series.values(),
    ...events.map(({ event_id, name, starts_at, time_zone }) => ({
      label: starts_at ? `${name}, ${time(starts_at, time_zone ?? "UTC")}` : name,
      sample: event_id,
      event_id,
    })),
  ];
}

/**
 * @param {Scope[]} scopes
 * @param {(rule: Api["TagRule"], key: string) => Promise<unknown>} add
 */
function ruleDialog(scopes, add) {
  const [products, types] = ["rule-products", "rule-types"].map((id) => h("datalist", { id }));
  const choice = select(
    { name: "scope", onchange: suggest },
    scopes.map(({ label }, index) => [index, label]),
  );
  async function suggest() {
    const { sample } = scopes[Number(choice.value)];
    const list = sample ? await get(`/v1/events/${sample}/products`).catch(() => null) : null;
    fill(
      products,
      list?.products.map(({ name }) => h("option", { value: name })),
    );
    fill(
      types,
      list?.types.map(({ id, names }) => h("option", { value: names[""] ?? id })),
    );
  }
  formDialog(
    t("tags.rule.add"),
    [
      mutedText(t("tags.rule.hint")),
      field(t("column.event"), choice),
      input(t("tags.product"), "product", { list: products.id, placeholder: t("tags.any"), autocomplete: "off" }),
      input(t("tags.type"), "ticket_type", { list: types.id, placeholder: t("tags.any"), autocomplete: "off" }),
      products,
      types,
    ],
    ({ scope, product, ticket_type }, key) => {
      const { event_id = null, series_id = null } = scopes[Number(scope)];
      return add({ event_id, series_id, product, ticket_type }, key);
    },
    submit(t("add")),
  );
  return suggest();
}

/**
 * Shows the counts of a tag or of everybody, with what can be done with their subscribers.
 * @param {Page} page
 * @param {{organiser: string, tag?: string}} audience
 * @param {{customers: number, subscribers: number}} counts
 */
function audienceBar(page, audience, { customers, subscribers }) {
  const download = async () =>
    saveFile("subscribers.csv", await getFile(withQuery("/v1/subscribers/export", audience)));
  return bar(
    link(t("customers.total", { count: customers }), withQuery("#/customers", audience)),
    link(t("tags.subscribers", { count: subscribers }), withQuery("#/customers", { ...audience, subscribed: "true" })),
    subscribers > 0 && [
      page.may("events:manage") && link(t("tags.campaign"), withQuery("#/messages/new", audience), "button"),
      page.may("personal:manage") && action(t("tags.export"), download),
    ],
  );
}

/** @param {string} [value] */
const nameField = (value) => input(t("column.name"), "name", { value, required: true, autocomplete: "off" });

/**
 * @param {Page} page
 * @param {string} organiser
 * @param {Scope[]} scopes
 * @param {Api["TagSummary"]} tag
 */
function tagPanel(page, organiser, scopes, tag) {
  const { name, rules } = tag;
  const path = withQuery(/** @type {const} */ (`/v1/customer-tags/${tag.tag_id}`), { organiser });
  const mayManage = page.may("personal:manage");
  /** @type {(change: Partial<Api["SaveTagInput"]>, key: string) => Promise<unknown>} */
  const save = (change, key) => send("PUT", path, { name, rules, ...change }, key).then(page.reload);
  const rows = rules.map((rule) => [
    scopes.find(({ event_id, series_id = null }) =>
      rule.event_id ? event_id === rule.event_id : series_id === rule.series_id,
    )?.label ?? t("tags.gone"),
    rule.product || t("tags.any"),
    rule.ticket_type || t("tags.any"),
    mayManage && action(t("remove"), (key) => save({ rules: rules.filter((other) => other !== rule) }, key), "small"),
  ]);
  const rename = () => formDialog(t("tags.rename"), nameField(name), (typed, key) => save({ name: typed.name }, key));
  const remove = () =>
    formDialog(
      t("tags.delete"),
      mutedText(t("tags.delete.hint", { name })),
      (_, key) => send("DELETE", path, undefined, key).then(page.reload),
      submit(t("delete"), "danger"),
    );
  return panel(
    { title: name, icon: "tag" },
    audienceBar(page, { organiser, tag: name }, tag),
    rows.length > 0
      ? table(t("tags.rules", { name }), [t("tags.buyers_of"), t("tags.product"), t("tags.type"), ""], rows)
      : mutedText(t("tags.rule.none")),
    mayManage &&
      bar(
        button(t("tags.rule.add"), () => ruleDialog(scopes, (rule, key) => save({ rules: [...rules, rule] }, key))),
        button(t("tags.rename"), rename),
        button(t("tags.delete"), remove),
      ),
  );
}

/** @param {Page} page */
export async function open(page) {
  const { params, session, signal } = page;
  const events = (await get("/v1/events", signal)).events.sort((a, b) => b.event_id - a.event_id);
  const names = [...new Set(events.map(({ organiser }) => organiser))].sort();
  const organiser = session.organiser || (params.organiser ?? names[0] ?? (await soleOrganiser(session, signal)));
  const path = withQuery("/v1/customer-tags", { organiser });
  const list = await get(path, signal);
  const scopes = scopesOf(events.filter((event) => event.organiser === organiser));
  const create = () =>
    formDialog(
      t("tags.new"),
      nameField(),
      ({ name }, key) => send("POST", path, { name }, key).then(page.reload),
      submit(t("save")),
    );
  page.heading({
    back: [t("page.customers"), "#/customers"],
    actions: [page.may("personal:manage") && button([icon("plus"), t("tags.new")], create, "primary")],
  });
  return [
    names.length > 1 &&
      chips(
        t("customer.organiser"),
        names.map((name) => [name || "–", withQuery("#/tags", { organiser: name }), name === organiser]),
      ),
    !list.is_complete && callout("warn", t("customers.incomplete")),
    panel(
      { title: t("tags.everybody"), icon: "users", hint: t("tags.everybody.hint") },
      audienceBar(page, { organiser }, list),
    ),
    list.tags.length > 0
      ? list.tags.map((tag) => tagPanel(page, organiser, scopes, tag))
      : card(null, empty("tag", t("tags.none"), t("tags.none.hint"))),
  ];
}
