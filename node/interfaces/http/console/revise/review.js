// Previews a revision for one or more events, asks for missing prices, and applies it to each event in turn.

import { get, now, send, stepKey, withQuery } from "../api.js";
import { dialog, form, notify, problemBox, rethrowPartial, showWarnings, submit } from "../ask.js";
import { affix } from "../components.js";
import { button, check, field, h, mutedText } from "../dom.js";
import { typeName } from "../products/fields.js";
import { t, time } from "../text.js";
import { revisionSummary } from "./summary.js";

/** @typedef {{event_id: number, name: string, starts_at?: string | null, time_zone?: string | null}} Target */
/** @typedef {{preview?: boolean, plan_version?: number, prices?: Record<string, Record<string, string>>}} Step */
/** @typedef {(eventId: number, step: Step, key?: string) => Promise<Api["Revised"]>} Write */
/** @typedef {{event: Target, revised?: Api["Revised"], error?: unknown}} Preview */

/**
 * @param {number} eventId
 * @param {Api["RevisePlanInput"]} request
 * @param {string} [key]
 */
export const sendRevision = (eventId, request, key) =>
  send("POST", `/v1/events/${eventId}/plan/revisions`, request, key);

/**
 * Lists the events that have neither ended nor been cancelled.
 * @param {number} [series]
 */
export async function comingEvents(series) {
  const all = [];
  for (let page = ""; ;) {
    const { events, next_page } = await get(
      withQuery("/v1/catalogue", { series, order: "start", page_size: 1000, page }),
    );
    all.push(...events);
    if (next_page == null) break;
    page = next_page;
  }
  return all.filter(
    ({ phase, starts_at, ends_at }) => phase !== "cancelled" && !(Date.parse(ends_at ?? starts_at ?? "") < now()),
  );
}

/** @param {Api["EventSummary"]} event */
export const seriesChoice = (event) => (event.series_id ? check(t("revise.series"), "series", false) : null);

/** @param {{event_id: number}} event */
export const hallOf = async ({ event_id }) => (await get(`/v1/events/${event_id}/products`)).hall;

/**
 * Returns an event, and on request the coming dates of its series in the same hall.
 * @param {Api["EventSummary"]} event
 * @param {unknown} withSeries
 */
export async function targetsOf(event, withSeries) {
  const dates = withSeries && event.series_id ? await comingEvents(event.series_id) : [];
  const others = dates.filter(({ event_id, venue }) => event_id !== event.event_id && venue === event.venue);
  const [own, ...halls] = others.length ? await Promise.all([event, ...others].map(hallOf)) : [];
  return [event, ...others.filter((_, at) => halls[at] === own)];
}

/** @param {Target} event */
export const eventLabel = ({ name, starts_at, time_zone }) =>
  starts_at ? `${name} · ${time(starts_at, time_zone ?? "UTC", "start")}` : name;

/**
 * Returns the fields for the prices of new categories, and a function that reads them.
 * @param {Api["Tariff"]} tariff
 * @param {string[]} categories
 */
function priceFields({ types, currency }, categories) {
  const inputs = categories.map(() => types.map((_, at) => h("input", { inputmode: "decimal", required: !at })));
  const element = categories.map((name, row) =>
    h(
      "fieldset",
      {},
      h("legend", {}, t("revise.price", { name })),
      h(
        "div",
        { class: "fields" },
        types.map(({ ticket_type: id, names }, at) => field(typeName({ id, names }), affix(inputs[row][at], currency))),
      ),
    ),
  );
  const readRow = (/** @type {number} */ row) =>
    types.map(({ ticket_type }, at) => [ticket_type, inputs[row][at].value.trim()]).filter(([, price]) => price);
  return {
    element,
    read: () => Object.fromEntries(categories.map((name, row) => [name, Object.fromEntries(readRow(row))])),
  };
}

/**
 * Previews each event. Events with the same effects and prices form a group.
 * @param {Target[]} events
 * @param {Write} write
 */
async function previewGroups(events, write) {
  /** @type {Map<string, {previews: Preview[], prices?: ReturnType<typeof priceFields>}>} */
  const groups = new Map();
  for (const event of events) {
    /** @type {Preview} */
    const preview = await write(event.event_id, { preview: true }).then(
      (revised) => ({ event, revised }),
      (error) => (events.length > 1 ? { event, error } : Promise.reject(error)),
    );
    const unpriced = preview.revised?.unpriced ?? [];
    const tariff = unpriced.length && isReady(preview) ? await get(`/v1/events/${event.event_id}/tariff`) : undefined;
    const key = JSON.stringify([{ ...preview.revised, plan_version: 0 }, tariff, String(preview.error)]);
    const group = groups.get(key) ?? { previews: [], prices: tariff && priceFields(tariff, unpriced) };
    group.previews.push(preview);
    groups.set(key, group);
  }
  return [...groups.values()];
}

/** @param {Preview} preview */
const isReady = ({ revised }) => revised?.changed && !revised.conflict_count;

/**
 * Resolves to whether the revision was applied.
 * @param {Target[]} events
 * @param {Write} write
 * @returns {Promise<boolean>}
 */
export async function reviewRevision(events, write) {
  const groups = await previewGroups(events, write);
  const pending = groups.flatMap(({ previews, prices }) => previews.filter(isReady).map((it) => ({ ...it, prices })));
  const count = pending.length;
  const content = groups.map(({ previews: [{ event, revised, error }, ...others], prices }) => [
    h(
      "h3",
      {},
      others.length ? t("revise.events", { name: eventLabel(event), count: others.length }) : eventLabel(event),
    ),
    revised ? revisionSummary(revised, event.event_id) : problemBox(error, null),
    prices?.element,
  ]);
  /** @type {Set<string>} */
  const warnings = new Set();
  /** @param {string} key */
  async function apply(key) {
    // Another attempt continues with the event that failed.
    for (; pending.length; pending.shift()) {
      const [{ event, revised, prices }] = pending;
      const step = { plan_version: revised?.plan_version, prices: prices?.read() };
      const applied = await write(event.event_id, step, stepKey(key, (pending.length % 4095) + 1)).catch((error) =>
        pending.length < count ? rethrowPartial(error) : Promise.reject(error),
      );
      for (const warning of applied.warnings) if (!revised?.warnings.includes(warning)) warnings.add(warning);
    }
    notify(t("revise.applied", { count }));
    showWarnings({ warnings: [...warnings] });
  }
  return new Promise((resolve) => {
    dialog(t("revise.review"), (close) =>
      form(
        [content, count > 0 && count < events.length && mutedText(t("revise.partly", { count, all: events.length }))],
        [count > 0 && submit(t("revise.apply", { count })), button(t("revise.back"), close)],
        (_, key) => apply(key).then(close),
      ),
    );
    document.body.lastElementChild?.addEventListener("close", () => resolve(pending.length < count));
  });
}

/**
 * Opens a form whose change is reviewed before it is applied. The form stays open until then.
 * @param {Page} page
 * @param {string} title
 * @param {Child} fields
 * @param {(given: Record<string, string>) => Promise<boolean>} review
 */
export function revisionDialog(page, title, fields, review) {
  dialog(title, (close) =>
    form(fields, [submit(t("revise.review")), button(t("cancel"), close)], async (given) => {
      if (!(await review(given))) return;
      close();
      await page.reload();
    }),
  );
}
