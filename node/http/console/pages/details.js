// An event's details: what the catalogue shows of it, its rules, quotas and policy, its blocked seats, and its end.

import { get, send, stepKey } from "../api.js";
import { action, ask, form, notify, partly, showWarnings, submit, tell } from "../ask.js";
import { copy, organiserField, zoneField } from "../create.js";
import { bar, button, card, check, field, h, input, link, quiet } from "../dom.js";
import { uploadPicture } from "../picture.js";
import { table } from "../table.js";
import { clockAt, dated, language, momentOf, money, number, t } from "../text.js";

const TIMES = /** @type {const} */ (["starts_at", "ends_at", "sale_opens_at", "sale_closes_at"]);

const POLICY = `transfer = "face value"

[returns]
refund_tiers = [{ before = "48 h", percent = 80 }]`;

/** A group of fields that can be there several times. Their names end in the group's number.
 * @template T @param {T[]} known @param {T} blank @param {string} add @param {(one: T, at: number) => Child} fields */
function several(known, blank, add, fields) {
  const groups = h("div", { class: "stack" }, known.map((one, at) => h("div", { class: "item form" }, fields(one, at))));
  return [groups, bar(button(add, () => groups.append(h("div", { class: "item form" }, fields(blank, groups.children.length)))))];
}

/** Returns the numbers of the groups whose field of this name is filled. @param {Record<string, string>} given @param {string} name */
const filled = (given, name) => Object.keys(given).filter((key) => key.startsWith(`${name}-`) && given[key].trim()).map((key) => key.slice(name.length + 1));

/** Reads lines such as `Stalls = Parkett`. @param {string} text */
function readNames(text) {
  const pairs = text.split("\n").filter((line) => line.trim()).map((line) => line.trim().split(/\s*[=＝]\s*(.*)/, 2));
  if (pairs.some(([name, shown]) => !name || !shown)) throw new Error(t("details.names.invalid"));
  return Object.fromEntries(pairs);
}

/** @param {Page} page @param {Child} fields @param {import("../ask.js").Submit} write */
function editable({ may, reload }, fields, write) {
  const manages = may("events:manage");
  return form(h("fieldset", { class: "form", disabled: !manages }, fields), manages && submit(t("save")), async (...given) => {
    await write(...given);
    notify(t("saved"));
    reload();
  });
}

/** @param {Page} page */
function listingCard(page) {
  const { event, listing, path, zone } = page;
  /** @param {typeof TIMES[number]} name */
  const clock = (name) => {
    const at = event[name];
    return at ? clockAt(at, zone) : "";
  };
  /** @param {typeof TIMES[number]} name @param {string} label @param {string} [hint] */
  const time = (name, label, hint) => input(label, name, { type: "datetime-local", value: clock(name) }, hint);
  const texts = Object.entries(listing.texts).map(([tag, text]) => ({ tag, ...text }));
  const fields = [
    input(t("event.name"), "name", { required: true, value: event.name }),
    event.orders > 0 && quiet(t("details.start.hint")),
    h("div", { class: "pair" }, time("starts_at", t("event.start")), time("ends_at", t("event.end"))),
    zoneField(zone),
    h("div", { class: "pair" }, time("sale_opens_at", t("event.opens"), t("event.opens.hint")), time("sale_closes_at", t("event.closes"), t("event.closes.hint"))),
    h("div", { class: "fields" }, input(t("event.venue"), "venue", { value: event.venue }), input(t("event.city"), "city", { value: listing.city }), input(t("event.kind"), "kind", { value: listing.kind })),
    input(t("event.address"), "address", { maxlength: 200, value: event.address }),
    event.orders > 0 && check(t("details.correction"), "correction", false),
    organiserField(page.session, event.organiser),
    several(texts, { tag: texts.length ? "" : language, title: "", description: "", names: {} }, t("details.text"), ({ tag, title, description, names }, at) => [
      h("div", { class: "pair" }, input(t("language"), `tag-${at}`, { value: tag }, t("details.tag.hint")), input(t("details.title"), `title-${at}`, { value: title })),
      field(t("details.description"), h("textarea", { name: `description-${at}`, rows: 3, class: "prose" }, description)),
      field(t("details.names"), h("textarea", { name: `names-${at}`, rows: 2, class: "prose" }, Object.entries(names ?? {}).map((pair) => pair.join(" = ")).join("\n")), t("details.names.hint")),
    ]),
    input(t("details.picture"), "pictures", { type: "file", accept: "image/*", multiple: true }, t("details.picture.hint")),
    several(listing.media, { url: "", upload: "", video: false, language: "", caption: "" }, t("details.medium"), (medium, at) => [
      medium.upload
        ? [link(t("details.picture.view"), `/v1/uploads/${medium.upload}`), check(t("details.picture.keep"), `url-${at}`, true)]
        : input(t("details.url"), `url-${at}`, { type: "url", value: medium.url }),
      h("div", { class: "pair" }, input(t("details.caption"), `caption-${at}`, { value: medium.caption }), input(t("language"), `language-${at}`, { value: medium.language })),
      !medium.upload && check(t("details.video"), `video-${at}`, medium.video),
    ]),
    check(t("details.publish"), "published", !listing.draft),
  ];
  return card(t("details.listing"), editable(page, fields, async (given, key, element) => {
    const { kind, city } = given;
    /** @type {Record<string, string>} */
    const changes = {};
    for (const name of /** @type {const} */ (["name", "venue", "address", "organiser"])) {
      if (name in given && given[name] !== (event[name] ?? "")) changes[name] = given[name];
    }
    // Choosing the right zone must not move an event that has buyers.
    const keepsClocks = given.zone !== zone && !event.orders;
    for (const name of TIMES) {
      if (given[name] !== clock(name) || (keepsClocks && given[name])) changes[name] = given[name] && momentOf(given[name], given.zone);
    }
    const tags = filled(given, "tag");
    if (new Set(tags.map((at) => given[`tag-${at}`])).size < tags.length) throw new Error(t("details.twice"));
    const texts = Object.fromEntries(tags.map((at) => [given[`tag-${at}`], { title: given[`title-${at}`], description: given[`description-${at}`], names: readNames(given[`names-${at}`]) }]));
    const media = filled(given, "url").map((at) => {
      const upload = listing.media[Number(at)]?.upload;
      return { upload, url: upload ? "" : given[`url-${at}`], caption: given[`caption-${at}`], language: given[`language-${at}`], video: Boolean(given[`video-${at}`]) };
    });
    for (const file of /** @type {HTMLInputElement} */ (element.elements.namedItem("pictures")).files ?? []) {
      media.push({ upload: await uploadPicture(file, event.organiser), url: "", caption: "", language: "", video: false });
    }
    await send("PUT", `${path}/listing`, { kind, city, zone: given.zone, texts, media, draft: !given.published }, key);
    if (!Object.keys(changes).length) return;
    /** @type {Api["ChangedEvent"]} */
    const { warnings } = await send("PATCH", path, { ...changes, correction: Boolean(given.correction) }, stepKey(key, 1)).catch(partly);
    if (warnings?.length) addEventListener("opened", () => tell(t("saved"), warnings.map((warning) => h("p", {}, warning))), { once: true });
  }));
}

/** @param {Page} page */
function rulesCard(page) {
  const { rules, note = "" } = page.event;
  /** @param {string} label @param {string} name @param {unknown} value @param {string} [hint] */
  const count = (label, name, value, hint) => input(t(label), name, { type: "number", min: 0, value }, hint && t(hint));
  // Two decimals are enough for any number of seconds to be saved unchanged.
  const hold = input(t("rules.hold"), "hold", { type: "number", min: 0, step: "any", value: Number((Number(rules.hold_ttl_s) / 60).toFixed(2)) });
  const fields = [
    h("div", { class: "pair" }, hold, count("rules.limit", "limit", rules.buyer_limit, "rules.limit.hint")),
    several(/** @type {Partial<Api["Channel"]>[]} */ (rules.channels), {}, t("rules.channel"), ({ channel, floor, cap }, at) =>
      h("div", { class: "fields" }, count("column.channel", `channel-${at}`, channel), count("rules.floor", `floor-${at}`, floor), count("rules.cap", `cap-${at}`, cap))),
    field(t("rules.note"), h("textarea", { name: "note", rows: 2, class: "prose" }, note)),
  ];
  return card(t("rules"), editable(page, fields, async (given, key) => {
    const channels = filled(given, "channel").map((at) =>
      ({ ...rules.channels[Number(at)], channel: Number(given[`channel-${at}`]), floor: Number(given[`floor-${at}`]), cap: given[`cap-${at}`] ? Number(given[`cap-${at}`]) : null }));
    await send("PUT", `${page.path}/rules`, { ...rules, hold_ttl_s: Math.round(Number(given.hold) * 60), buyer_limit: Number(given.limit), channels }, key);
    if (given.note !== note) await send("PUT", `${page.path}/note`, { note: given.note.replaceAll("\r", "") }, stepKey(key, 1)).catch(partly);
  }));
}

/** @param {Page} page */
async function policyCard(page) {
  /** @type {Api["PolicyFile"]} */
  const { source } = await get(`${page.path}/policy`, page.signal);
  const editor = field(t("policy.what"), h("textarea", { name: "source", rows: 8, spellcheck: "false", placeholder: POLICY }, source), t("policy.hint"));
  return card(t("policy"), editable(page, editor, (given, key) => send("PUT", `${page.path}/policy`, given.source, key).then(showWarnings)));
}

/** @param {Page} page */
async function blockedCard({ path, signal, may, reload }) {
  /** @type {Api["Blocked"]} */
  const { purposes, seats } = await get(`${path}/blocked`, signal);
  const rows = purposes.map(({ purpose, seats, places = [] }) => [
    h("span", {}, purpose, h("small", {}, places.slice(0, 10).map(({ name }) => name).join(", "), places.length > 10 && " …")), number(seats),
    may("events:manage") && action(t("unblock", { count: seats }), (key) => send("POST", `${path}/unblock`, { purpose }, key).then(reload)),
  ]);
  const block = () => ask(t("block.named"), [input(t("column.places"), "names", { required: true }, t("block.named.hint")), input(t("block.purpose"), "purpose", { required: true })],
    ({ names, purpose }, key) => send("POST", `${path}/block`, { names: names.split(/[,，;]/).filter((name) => name.trim()), purpose }, key).then(reload));
  return card(`${t("seat.blocked")}: ${number(seats)}`, rows.length > 0 && table(t("seat.blocked"), [t("block.purpose"), `#${t("column.places")}`, ""], rows),
    may("events:manage") && bar(button(t("block.named"), block)));
}

/** @param {Page} page */
async function fateCard(page) {
  const { path, event, may, signal } = page;
  /** @type {Api["Returns"]} */
  const { fate, orders_to_go, refunds_under_way, unpaid_refunds, unpaid_vouchers } = await get(`${path}/returns`, signal);
  async function cancel() {
    /** @type {Api["Table"]} */
    const { columns, totals } = await get(`${path}/reports/channels`);
    const [orders, total, currency] = ["orders", "total", "currency"].map((name) => totals[columns.findIndex((column) => column.name === name)]);
    const [whole, part = ""] = String(total ?? 0).split(".");
    const sum = currency ? `, ${money(Number(whole + part), { currency: String(currency), decimals: part.length })}` : "";
    ask(t("fate.cancel"), [h("p", {}, dated(event.name, event.starts_at_local)), quiet(t("fate.cancel.hint")), input(t("fate.cancel.name"), "name", { required: true }, event.name)],
      ({ name }, key) => send("POST", `${path}/cancel`, { name }, key).then(page.reload), submit(t("fate.cancel.confirm", { count: Number(orders ?? 0) }) + sum, "danger"));
  }
  const times = () => ["start", "until"].map((name) => input(t(`fate.postpone.${name}`), name, { type: "datetime-local", required: true }, page.zone));
  const postpone = () => ask(t("fate.postpone"), times(), ({ start, until }, key) =>
    send("POST", `${path}/postpone`, { starts_at: momentOf(start, page.zone), answer_until: momentOf(until, page.zone) }, key).then(page.reload));
  const remove = () => ask(t("fate.delete"), [h("p", {}, dated(event.name, event.starts_at_local)), quiet(t("fate.delete.hint"))], (_, key) => send("DELETE", path, undefined, key).then(() => (location.hash = "#/events")), submit(t("fate.delete"), "danger"));
  return card(t("column.event"), fate === "cancelled" && h("p", {}, t("fate.cancelled", { count: orders_to_go + refunds_under_way + unpaid_refunds + unpaid_vouchers })),
    bar(may("events:manage") && button(t("copy"), () => copy(page)),
      may("events:manage") && fate !== "cancelled" && event.orders > 0 && button(t("fate.postpone"), postpone),
      may("money:refund") && fate !== "cancelled" && action(t("fate.cancel"), cancel),
      may("events:manage") && event.orders === 0 && button(t("fate.delete"), remove)),
    quiet(`${t("column.event_id")} ${event.event_id}`));
}

/** @param {Page} page */
export async function open(page) {
  return h("div", { class: "halves" },
    h("div", { class: "stack" }, listingCard(page), page.may("money:read") && await policyCard(page)),
    h("div", { class: "stack" }, await fateCard(page), rulesCard(page), await blockedCard(page)));
}
