// An event's details: its listing, rules and quotas, and postponing, cancelling or deleting it.
//
// The *listing* is what the shop shows about the event. The API's `fate` says whether it is postponed or cancelled.
// `key` is a form's idempotency key, from which `stepKey` derives one for each further request.

import { get, send, stepKey } from "../api.js";
import { action, form, formDialog, notify, rethrowPartial, showMessage, submit } from "../ask.js";
import { panel } from "../components.js";
import { copy, organiserField, zoneField } from "../create.js";
import { bar, button, check, field, h, input, link, mutedText } from "../dom.js";
import { icon } from "../icons.js";
import { uploadPicture } from "../picture.js";
import { seriesNotice } from "../setup/overrides.js";
import { leaveTestMode } from "../setup/test-mode.js";
import { detail, language, money, nameWithDate, t, toLocalTime, toTimestamp } from "../text.js";

const TIMES = /** @type {const} */ (["starts_at", "ends_at"]);

/**
 * Returns a repeatable group of fields. Their names end in the group's number.
 * @template T
 * @param {T[]} known
 * @param {T} blank
 * @param {string} add
 * @param {(one: T, at: number) => Child} fields
 */
function repeatable(known, blank, add, fields) {
  const groups = h(
    "div",
    { class: "stack" },
    known.map((one, index) => h("div", { class: "item form" }, fields(one, index))),
  );
  return [
    groups,
    bar(
      button([icon("plus"), add], () =>
        groups.append(h("div", { class: "item form" }, fields(blank, groups.children.length))),
      ),
    ),
  ];
}

/**
 * Returns the numbers of the groups whose field of this name is filled.
 * @param {Record<string, string>} formData
 * @param {string} name
 */
const filled = (formData, name) =>
  Object.keys(formData)
    .filter((key) => key.startsWith(`${name}-`) && formData[key].trim())
    .map((key) => key.slice(name.length + 1));

/**
 * Reads lines such as `Stalls = Parkett`.
 * @param {string} text
 */
function readNames(text) {
  const pairs = text
    .split("\n")
    .filter((line) => line.trim())
    .map((line) => line.trim().split(/\s*[=＝]\s*(.*)/, 2));
  if (pairs.some(([name, shown]) => !name || !shown)) throw new Error(t("details.names.invalid"));
  return Object.fromEntries(pairs);
}

/**
 * Returns a form that only event managers can edit, and that warns before unsaved changes are lost.
 * @param {Page} page
 * @param {Child} fields
 * @param {import("../ask.js").Submit} write
 */
function editable({ may, reload, guard }, fields, write) {
  let isChanged = false;
  guard(() => isChanged);
  const manages = may("events:manage");
  return form(
    h("fieldset", { class: "form", disabled: !manages, oninput: () => (isChanged = true) }, fields),
    manages && submit(t("save")),
    async (...args) => {
      await write(...args);
      notify(t("saved"));
      reload();
    },
  );
}

/** @param {Page} page */
function listingCard(page) {
  const { event, listing, path, zone } = page;
  /** @param {typeof TIMES[number]} name */
  const clock = (name) => {
    const at = event[name];
    return at ? toLocalTime(at, zone) : "";
  };
  /**
   * @param {typeof TIMES[number]} name
   * @param {string} label
   */
  const time = (name, label) => input(label, name, { type: "datetime-local", value: clock(name) });
  const texts = Object.entries(listing.texts).map(([tag, text]) => ({ tag, ...text }));
  const fields = [
    h(
      "div",
      { class: "pair" },
      input(t("event.name"), "name", { required: true, value: event.name }),
      input(t("event.kind"), "kind", { value: listing.kind }),
    ),
    organiserField(page.session, event.organiser),
    event.orders > 0 && mutedText(t("details.start.hint")),
    h("div", { class: "pair" }, time("starts_at", t("event.start")), time("ends_at", t("event.end"))),
    zoneField(zone),
    h("h3", {}, t("details.where")),
    h(
      "div",
      { class: "pair" },
      input(t("event.venue"), "venue", { value: event.venue }),
      input(t("event.city"), "city", { value: listing.city }),
    ),
    input(t("event.address"), "address", { maxlength: 200, value: event.address }),
    event.orders > 0 && check(t("details.correction"), "correction", false),
    h("h3", {}, t("details.texts")),
    repeatable(
      texts,
      { tag: texts.length ? "" : language, title: "", description: "", names: {} },
      t("details.text"),
      ({ tag, title, description, names }, at) => [
        h(
          "div",
          { class: "pair" },
          input(t("language"), `tag-${at}`, { value: tag }, t("details.tag.hint")),
          input(t("details.title"), `title-${at}`, { value: title }),
        ),
        field(
          t("details.description"),
          h("textarea", { name: `description-${at}`, rows: 3, class: "prose" }, description),
        ),
        field(
          t("details.names"),
          h(
            "textarea",
            { name: `names-${at}`, rows: 2, class: "prose" },
            Object.entries(names ?? {})
              .map((pair) => pair.join(" = "))
              .join("\n"),
          ),
          t("details.names.hint"),
        ),
      ],
    ),
    h("h3", {}, t("details.media")),
    input(
      t("details.picture"),
      "pictures",
      { type: "file", accept: "image/*", multiple: true },
      t("details.picture.hint"),
    ),
    repeatable(
      listing.media,
      { url: "", upload: "", video: false, language: "", caption: "" },
      t("details.medium"),
      (medium, at) => [
        medium.upload
          ? [
              link(t("details.picture.view"), `/v1/uploads/${medium.upload}`),
              check(t("details.picture.keep"), `url-${at}`, true),
            ]
          : input(t("details.url"), `url-${at}`, { type: "url", value: medium.url }),
        h(
          "div",
          { class: "pair" },
          input(t("details.caption"), `caption-${at}`, { value: medium.caption }),
          input(t("language"), `language-${at}`, { value: medium.language }),
        ),
        !medium.upload && check(t("details.video"), `video-${at}`, medium.video),
      ],
    ),
    check(t("details.publish"), "published", !listing.draft),
  ];
  return panel(
    { title: t("details.listing"), icon: "shop", hint: t("details.listing.hint") },
    editable(page, fields, async (formData, key, element) => {
      const { kind, city } = formData;
      /** @type {Record<string, string>} */
      const changes = {};
      for (const name of /** @type {const} */ (["name", "venue", "address", "organiser"])) {
        if (name in formData && formData[name] !== (event[name] ?? "")) changes[name] = formData[name];
      }
      // Choosing the right zone must not move an event that has buyers.
      const keepsLocalTimes = formData.zone !== zone && !event.orders;
      for (const name of TIMES) {
        if (formData[name] !== clock(name) || (keepsLocalTimes && formData[name])) {
          changes[name] = formData[name] && toTimestamp(formData[name], formData.zone);
        }
      }
      const tags = filled(formData, "tag");
      if (new Set(tags.map((at) => formData[`tag-${at}`])).size < tags.length) throw new Error(t("details.twice"));
      const texts = Object.fromEntries(
        tags.map((at) => [
          formData[`tag-${at}`],
          {
            title: formData[`title-${at}`],
            description: formData[`description-${at}`],
            names: readNames(formData[`names-${at}`]),
          },
        ]),
      );
      // For an uploaded picture, `url-N` is the checkbox that keeps it.
      const media = filled(formData, "url").map((at) => {
        const upload = listing.media[Number(at)]?.upload;
        return {
          upload,
          url: upload ? "" : formData[`url-${at}`],
          caption: formData[`caption-${at}`],
          language: formData[`language-${at}`],
          video: Boolean(formData[`video-${at}`]),
        };
      });
      for (const file of /** @type {HTMLInputElement} */ (element.elements.namedItem("pictures")).files ?? []) {
        media.push({
          upload: await uploadPicture(file, event.organiser),
          url: "",
          caption: "",
          language: "",
          video: false,
        });
      }
      // An unchanged box leaves a new event to be published when its sale opens.
      const draft = !formData.published === listing.draft ? undefined : !formData.published;
      await send("PUT", `${path}/listing`, { kind, city, zone: formData.zone, texts, media, draft }, key);
      if (!Object.keys(changes).length) return;
      const { warnings } = await send(
        "PATCH",
        path,
        { ...changes, correction: Boolean(formData.correction) },
        stepKey(key, 1),
      ).catch(rethrowPartial);
      if (warnings?.length) {
        // Saving reloads the page, so the warnings wait until it has opened again.
        addEventListener(
          "opened",
          () =>
            showMessage(
              t("saved"),
              warnings.map((warning) => h("p", { class: "sentence" }, detail(warning))),
            ),
          { once: true },
        );
      }
    }),
  );
}

/** @param {Page} page */
function rulesCard(page) {
  const { rules, note = "" } = page.event;
  /**
   * @param {string} label
   * @param {string} name
   * @param {unknown} value
   * @param {string} [hint]
   */
  const count = (label, name, value, hint) => input(t(label), name, { type: "number", min: 0, value }, hint && t(hint));
  // Two decimals are enough for any number of seconds to be saved unchanged.
  const hold = input(t("rules.hold"), "hold", {
    type: "number",
    min: 0,
    step: "any",
    value: Number((Number(rules.hold_ttl_s) / 60).toFixed(2)),
  });
  const fields = [
    h("div", { class: "pair" }, hold, count("rules.limit", "limit", rules.buyer_limit, "rules.limit.hint")),
    // A sales channel's quota: `floor` tickets are reserved for it, and it may sell at most `cap`.
    repeatable(
      /** @type {Partial<Api["Channel"]>[]} */ (rules.channels),
      {},
      t("rules.channel"),
      ({ channel, floor, cap }, at) =>
        h(
          "div",
          { class: "fields" },
          count("column.channel", `channel-${at}`, channel),
          count("rules.floor", `floor-${at}`, floor),
          count("rules.cap", `cap-${at}`, cap),
        ),
    ),
    field(t("rules.note"), h("textarea", { name: "note", rows: 2, class: "prose" }, note)),
  ];
  return panel(
    { title: t("rules"), icon: "settings" },
    editable(page, fields, async (formData, key) => {
      const channels = filled(formData, "channel").map((at) => ({
        ...rules.channels[Number(at)],
        channel: Number(formData[`channel-${at}`]),
        floor: Number(formData[`floor-${at}`]),
        cap: formData[`cap-${at}`] ? Number(formData[`cap-${at}`]) : null,
      }));
      // A partner's allotment ends only on request, so a removed row is stated too.
      for (const { channel } of rules.channels) {
        if (!channels.some((row) => row.channel === channel)) {
          channels.push({ channel, floor: 0, cap: null, hold_ttl_s: 0 });
        }
      }
      await send(
        "PUT",
        `${page.path}/rules`,
        { ...rules, hold_ttl_s: Math.round(Number(formData.hold) * 60), buyer_limit: Number(formData.limit), channels },
        key,
      );
      if (formData.note !== note) {
        await send("PUT", `${page.path}/note`, { note: formData.note.replaceAll("\r", "") }, stepKey(key, 1)).catch(
          rethrowPartial,
        );
      }
    }),
  );
}

/** @param {Page} page */
async function manageCard(page) {
  const { path, event, may, signal } = page;
  const { fate, orders_to_go, refunds_under_way, unpaid_refunds, unpaid_vouchers } = await get(
    `${path}/returns`,
    signal,
  );
  async function cancel() {
    const { columns, totals } = await get(`${path}/reports/channels`);
    const [orders, total, currency] = ["orders", "total", "currency"].map(
      (name) => totals[columns.findIndex((column) => column.name === name)],
    );
    // The report has a decimal such as "12.50", but `money` takes minor units.
    const [whole, part = ""] = String(total ?? 0).split(".");
    const sum = currency
      ? `, ${money(Number(whole + part), { currency: String(currency), decimals: part.length })}`
      : "";
    formDialog(
      t("fate.cancel"),
      [
        h("p", {}, nameWithDate(event.name, event.starts_at_local)),
        mutedText(t("fate.cancel.hint")),
        input(t("fate.cancel.name"), "name", { required: true }, event.name),
      ],
      ({ name }, key) => send("POST", `${path}/cancel`, { name }, key).then(page.reload),
      submit(t("fate.cancel.confirm", { count: Number(orders ?? 0) }) + sum, "danger"),
    );
  }
  const times = () =>
    ["start", "until"].map((name) =>
      input(t(`fate.postpone.${name}`), name, { type: "datetime-local", required: true }, page.zone),
    );
  const postpone = () =>
    formDialog(t("fate.postpone"), times(), ({ start, until }, key) =>
      send(
        "POST",
        `${path}/postpone`,
        { starts_at: toTimestamp(start, page.zone), answer_until: toTimestamp(until, page.zone) },
        key,
      ).then(page.reload),
    );
  const remove = () =>
    formDialog(
      t("fate.delete"),
      [h("p", {}, nameWithDate(event.name, event.starts_at_local)), mutedText(t("fate.delete.hint"))],
      (_, key) => send("DELETE", path, undefined, key).then(() => (location.hash = "#/events")),
      submit(t("fate.delete"), "danger"),
    );
  return panel(
    { title: t("details.manage"), icon: "calendar" },
    fate === "cancelled" &&
      h("p", {}, t("fate.cancelled", { count: orders_to_go + refunds_under_way + unpaid_refunds + unpaid_vouchers })),
    fate === "postponed" && h("p", {}, t("fate.postponed")),
    bar(
      may("events:manage") && button([icon("copy"), t("copy")], () => copy(page)),
      may("partners:read") && link([icon("shop"), t("page.sellers")], `${page.href}/sellers`, "button"),
      may("events:manage") &&
        fate !== "cancelled" &&
        event.test_mode &&
        action([icon("flask"), t("testMode.leave")], () => leaveTestMode(page)),
      may("events:manage") &&
        fate !== "cancelled" &&
        event.orders > 0 &&
        button([icon("clock"), t("fate.postpone")], postpone),
      may("money:refund") && fate !== "cancelled" && action([icon("close"), t("fate.cancel")], cancel, "bad"),
      may("events:manage") &&
        event.orders === 0 &&
        button(
          [icon("trash"), t("fate.delete")],
          ["open", "paused"].includes(event.phase)
            ? () => showMessage(t("fate.delete"), mutedText(t("fate.delete.selling")))
            : remove,
          "bad",
        ),
    ),
    mutedText(`${t("column.event_id")} ${event.event_id}`),
  );
}

/** @param {Page} page */
export async function open(page) {
  return h(
    "div",
    { class: "split" },
    h("div", { class: "stack" }, await seriesNotice(page), listingCard(page)),
    h("div", { class: "stack" }, await manageCard(page), rulesCard(page)),
  );
}
