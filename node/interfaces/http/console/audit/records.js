// Describes audit records in the reader's language, and writes them as CSV.

import { decimalsOf, has, money, t, word } from "../text.js";

/** One changed value in a record's subject. */
const VALUE = /(?:^|; )(\w+): ("(?:[^"\\]|\\.)*") → ("(?:[^"\\]|\\.)*")/g;

/** The texts of renamed routes. They are named after the former paths, which older records still contain. */
const TEXT_NAMES = new Map([
  ["feature-flags", "releases"],
  ["ledger.close", "books.close"],
  ["ledger.transfers", "books.transfers"],
  ["orders.refund", "orders.take-back"],
]);

/**
 * Names a request after the longest beginning of its path that has a text.
 * @param {string} route
 */
export function actionName(route) {
  const [method, path = ""] = route.split(" ");
  const parts = path.replace(/^\/v1\/(events\/\{event_id\}\/)?/, "").split("/");
  const words = parts.filter((part) => !part.startsWith("{"));
  const names = words.map((_, at) => words.slice(0, at + 1).join("."));
  const key = names.map((name) => `audit.action.${TEXT_NAMES.get(name) ?? name}`).findLast(has);
  if (!key) return route;
  if (method === "POST") return t(has(`${key}.new`) && !path.includes("{") ? `${key}.new` : key);
  return t(method === "GET" ? "audit.read" : method === "DELETE" ? "audit.removed" : "audit.changed", { name: t(key) });
}

/** @param {Api["AuditedLeg"]} leg */
function legText({ account, amount, currency }) {
  if (!/^[A-Z]{3}$/.test(currency)) return `${account} ${amount}`;
  return `${account} ${money(amount, { currency, decimals: decimalsOf(currency) })}`;
}

/** @param {Api["AuditRecord"]} record */
export function describe({ change, money: posting }) {
  const subject = change?.subject ?? "";
  const outcome = change?.outcome ?? "done";
  /** @param {string} json */
  const shown = (json) => word("audit.shown", JSON.parse(json) || "none");
  return {
    person: change?.actor ?? "",
    role: (change?.role.split("+") ?? []).map((role) => word("role", role)).join(", "),
    action: change ? actionName(change.route) : t("audit.posting", { name: word("audit.cause", posting?.cause ?? "") }),
    failure:
      outcome === "done" ? "" : outcome === "unknown" ? t("audit.unknown") : t("audit.refused", { reason: outcome }),
    notes: posting ? posting.legs.map(legText) : [subject.replace(VALUE, "")].filter(Boolean),
    values: [...subject.matchAll(VALUE)].map(([, name, before, after]) => ({
      name: word("audit.value", name),
      before: shown(before),
      after: shown(after),
    })),
    order: posting?.order_id ?? change?.object.match(/\/orders\/([\da-f-]+)/)?.[1],
  };
}

/**
 * @param {Api["AuditRecord"][]} records
 * @param {(id?: number | null) => string} eventName
 */
export function toCsv(records, eventName) {
  const columns = ["time", "person", "role", "action", "event", "order", "details", "outcome", "request"];
  const rows = records.map((record) => {
    const { person, role, action, failure, notes, values, order = "" } = describe(record);
    const details = [...notes, ...values.map(({ name, before, after }) => `${name}: ${before} → ${after}`)].join("\n");
    const { at, change, event_id } = record;
    const request = change ? [change.route.split(" ")[0], change.object, change.command].join(" ") : "";
    return [at, person, role, action, eventName(event_id), order, details, failure || t("audit.done"), request];
  });
  /** @param {string} text A spreadsheet must not read it as a formula. */
  const cell = (text) => `"${text.replace(/^\s*[=+\-@]/, "'$&").replaceAll('"', '""')}"`;
  const lines = [columns.map((name) => t(`audit.${name}`)), ...rows].map((row) => `${row.map(cell).join(",")}\r\n`);
  return new Blob(["\ufeff", ...lines], { type: "text/csv" });
}
