// The audit log: who changed what and when, newest first.

import { addDays } from "../accounting/days.js";
import { get, withQuery } from "../api.js";
import { action, showMessage, submit } from "../ask.js";
import { describe, toCsv } from "../audit/records.js";
import { badge, callout, empty, saveFile } from "../components.js";
import { bar, card, field, h, input, link, mutedText, select, values } from "../dom.js";
import { table } from "../table.js";
import { browserZone, nameWithDate, t, timeElement, toTimestamp } from "../text.js";

const DAY = { type: "date", min: "1970-01-01", max: "9998-12-31" };
/** A request examines this many records at most, however long the log is. */
const SCAN_MAX = 50_000;
const ONE_PAGE = { records: 50, requests: 5, allowsPartial: true };
/** A file could not show that records are missing. */
const ONE_EXPORT = { records: 50_000, requests: 500, allowsPartial: false };

/** @param {string} day Where the clocks skip midnight, it begins at one. */
function startOf(day) {
  try {
    return toTimestamp(`${day}T00:00`, browserZone);
  } catch {
    return toTimestamp(`${day}T01:00`, browserZone);
  }
}

/**
 * @param {Page} page
 * @param {typeof ONE_PAGE} limit
 * @param {string | null} [next] Where to continue.
 */
async function search({ params, signal }, limit, next) {
  const query = {
    actor: params.person?.trim(),
    event_id: params.event,
    kind: params.kind === "money" ? "money" : "changes",
    destinations: params.kind === "destinations" ? "true" : "",
    from: params.from && startOf(params.from),
    // The form's last day is inclusive, but the API's `until` is exclusive.
    until: params.until && startOf(addDays(params.until, 1)),
    max_scan: SCAN_MAX,
    allow_partial: limit.allowsPartial ? "true" : "",
  };
  /** @type {Api["AuditRecord"][]} */
  const records = [];
  let isPartial = false;
  for (let sent = 0; sent < limit.requests && records.length < limit.records; sent++) {
    const page_size = Math.min(1000, limit.records - records.length);
    const found = await get(withQuery("/v1/audit", { ...query, page: next, page_size }), signal);
    records.push(...found.records);
    isPartial ||= Boolean(found.missing_groups?.length);
    next = found.next_page;
    if (!next) break;
  }
  return { records, next, isPartial };
}

/**
 * @param {Page} page
 * @param {Map<string, string>} events
 */
function filters({ params, reload, may }, events) {
  /** @param {Event} event */
  function apply(event) {
    event.preventDefault();
    const address = withQuery("#/audit", values(form));
    if (address === location.hash) reload();
    else location.hash = address;
  }
  const kinds = ["changes", "destinations", ...(may("money:read") ? ["money"] : [])];
  const names = kinds.map((kind) => [kind, t(`audit.kind.${kind}`)]);
  const form = h(
    "form",
    { class: "accounting-filters", onsubmit: apply },
    field(t("audit.kind"), select({ name: "kind" }, names, params.kind)),
    input(t("audit.person"), "person", { value: params.person, placeholder: t("audit.person.hint") }),
    field(t("audit.event"), select({ name: "event" }, [["", t("audit.event.all")], ...events], params.event)),
    input(t("from"), "from", { ...DAY, value: params.from }),
    input(t("until"), "until", { ...DAY, value: params.until }),
    bar(submit(t("audit.show"))),
  );
  return card(null, form);
}

/**
 * @param {Page} page
 * @param {Api["AuditRecord"]} record
 * @param {string} event
 */
function row({ params }, record, event) {
  const { person, role, action, failure, notes, values, order } = describe(record);
  const byPerson = withQuery("#/audit", { ...params, person, page: "" });
  return [
    timeElement(record.at, browserZone),
    person && h("div", {}, h("div", {}, link(person, byPerson)), h("small", {}, role)),
    h("div", { title: record.change?.route }, h("div", {}, action), failure && badge(failure, "warn")),
    event,
    h(
      "div",
      { class: "audit-details" },
      notes.map((note) => h("div", {}, h("small", {}, note))),
      values.map(({ name, before, after }) =>
        h("div", {}, `${name}: `, h("del", {}, before), " → ", h("ins", {}, after)),
      ),
      order && record.event_id && link(t("audit.order"), `#/events/${record.event_id}/orders?q=${order}`),
    ),
  ];
}

/**
 * Keeps one record for the steps of a request that would look alike.
 * @param {Api["AuditRecord"][]} records
 */
function withoutRepeats(records) {
  /** @param {Api["AuditRecord"]} record */
  const key = (record) => JSON.stringify(record.change ? [record.event_id, { ...record.change, command: "" }] : record);
  return records.filter((record, at) => at === 0 || key(record) !== key(records[at - 1]));
}

/** @param {Page} page */
export async function open(page) {
  const [{ events }, { records, next, isPartial }] = await Promise.all([
    get("/v1/events", page.signal),
    search(page, ONE_PAGE, page.params.page),
  ]);
  const names = new Map(events.reverse().map((it) => [String(it.event_id), nameWithDate(it.name, it.starts_at_local)]));
  /** @param {number | null} [id] */
  const eventName = (id) => (id ? (names.get(String(id)) ?? String(id)) : "");
  async function download() {
    const all = await search(page, ONE_EXPORT);
    if (all.next) showMessage(t("audit.export"), h("p", {}, t("audit.export.long")));
    else saveFile("audit-log.csv", toCsv(all.records, eventName));
  }
  page.heading({ actions: [records.length > 0 && action(t("audit.export"), download)] });
  const older = next && link(t("audit.older"), withQuery("#/audit", { ...page.params, page: next }), "button");
  const headings = ["time", "person", "action", "event", "details"].map((name) => t(`audit.${name}`));
  const rows = withoutRepeats(records).map((record) => row(page, record, eventName(record.event_id)));
  return [
    filters(page, names),
    isPartial && callout("warn", t("audit.partial")),
    rows.length
      ? card(null, table(t("page.audit"), headings, rows), older && bar(older))
      : empty("search", t("audit.empty"), t(next ? "audit.empty.more" : "audit.empty.hint"), older),
    mutedText(t("audit.note", { zone: browserZone })),
  ];
}
