// The phone's copy of one event's tickets. It is the only place where names are stored.
//
// A *medium* is a wristband or card that is linked to a ticket. The *bundle* has the event's entry rules and keys.
// Storage holds `list` under `HEAD_KEY`, which sorts first, followed by the orders in batches (*records*).

import { ticketId } from "./codes.js";
import { EncryptedStore } from "./encrypted-store.js";
import { mediumKey, spellings } from "./fold.js";

/**
 * @typedef {{id: string, type: string, place: string, section?: number | null, holder?: string, buyer?: string,
 *   medium?: string, barcode?: string, is_blocked?: boolean, is_rotating_only?: boolean, scans?: Api["Passage"][],
 *   season_code?: string, number_generation?: number | null, number_endings?: string[],
 *   answers?: Api["QuestionAnswer"][]}} Ticket
 */
/** @typedef {{number: number, issued: number, tickets: Ticket[], returned?: string[]}} Order */
/** @typedef {Record<string, Record<string, string>>} TypeNames */

/** Larger records make the first download faster, and each change slower. */
const ORDERS_PER_RECORD = 64;
const HEAD_KEY = -1;
const MATCHES_MAX = 30;

const store = new EncryptedStore("list");

/** `completeMs` is the cluster's time of the last complete update, or 0 during the first download. */
export const list = {
  cursor: "",
  completeMs: 0,
  bundle: /** @type {Api["Kit"] | undefined} */ (undefined),
  typeNames: /** @type {TypeNames | undefined} */ (undefined),
};

/** @type {(Order | undefined)[]} By number. */
export const orders = [];
/** @type {Map<string, number>} The order that each imported barcode, and each wristband or card, last belonged to. */
const orderByIdentifier = new Map();
/** @type {Map<number, {names: string[], tickets: Ticket[]}>} The folded names of each record, and the ticket of each. */
const searchable = new Map();
/** False after a failed write: later changes must not be stored on top of the gap. */
let isStored = true;

/** @param {Order} order */
function indexOrder(order) {
  orders[order.number] = order;
  for (const barcode of order.returned ?? []) orderByIdentifier.set(barcode, order.number);
  for (const { barcode, season_code, medium } of order.tickets) {
    if (season_code) orderByIdentifier.set(season_code, order.number);
    if (barcode) orderByIdentifier.set(barcode, order.number);
    if (medium) orderByIdentifier.set(`medium ${mediumKey(medium)}`, order.number);
  }
}

/** @param {Order} order */
const recordOf = ({ number }) => number - (number % ORDERS_PER_RECORD);

/**
 * @param {number} first
 * @returns {[number, unknown]}
 */
const storedRecord = (first) => [first, orders.slice(first, first + ORDERS_PER_RECORD).filter(Boolean)];

/**
 * Prepares a record for searches. Folding its names as one text is several times faster than one by one.
 * @param {number} first
 */
function indexNames(first) {
  const [typed, tickets] = [/** @type {string[]} */ ([]), /** @type {Ticket[]} */ ([])];
  for (const order of orders.slice(first, first + ORDERS_PER_RECORD)) {
    for (const ticket of order?.tickets ?? []) {
      for (const name of [ticket.holder, ticket.buyer]) {
        if (!name) continue;
        typed.push(name.replaceAll("\n", " "));
        tickets.push(ticket);
      }
    }
  }
  const [plain, passport] = spellings(` ${typed.join(" \n ")} `).map((text) => text.split("\n"));
  // Unlike `+`, `join` makes a string that needs no copying at the first search.
  const names = passport ? plain.map((name, at) => [name, passport[at]].join("")) : plain;
  searchable.set(first, { names, tickets });
  return { names, tickets };
}

/** Prepares all records in short steps, so that a scan need not wait for them. */
function indexInBackground(first = 0) {
  const end = Math.min(orders.length, first + 16 * ORDERS_PER_RECORD);
  for (; first < end; first += ORDERS_PER_RECORD) if (!searchable.has(first)) indexNames(first);
  if (first < orders.length) setTimeout(() => indexInBackground(first));
}

export async function loadList() {
  const [head, ...records] = await store.read();
  Object.assign(list, head);
  for (const record of records) record.forEach(indexOrder);
  indexInBackground();
}

export async function clearList() {
  Object.assign(list, { cursor: "", completeMs: 0, bundle: undefined, typeNames: undefined });
  orders.length = 0;
  orderByIdentifier.clear();
  searchable.clear();
  isStored = await store.clear();
}

/** @param {Api["DoorUpdate"]} update */
export async function applyUpdate({ cursor, has_more, bundle, type_names, orders: changed }) {
  // `bundle.orders` is the event's number of orders, so any with a higher number no longer exist.
  const removed = orders.splice(bundle.orders + 1).flatMap((order) => order ?? []);
  changed.forEach(indexOrder);
  const records = new Set([...changed, ...removed].map(recordOf));
  records.forEach(indexNames);
  Object.assign(list, { cursor, bundle, typeNames: type_names }, has_more ? {} : { completeMs: bundle.made_at_ms });
  isStored &&= await store.put([[HEAD_KEY, list], ...[...records].map(storedRecord)]);
  if (!isStored) await store.clear();
}

/** @param {string} id A ticket's ID or number. */
export function byNumber(id) {
  const { order, number } = ticketId(id);
  return orders[order]?.tickets.find((ticket) => ticket.id.startsWith(`${number}-`));
}

/** @param {string} key */
export function byBarcode(key) {
  const order = orders[orderByIdentifier.get(key) ?? 0];
  return (
    order?.tickets.find(({ barcode, season_code }) => barcode === key || season_code === key) ??
    (order?.returned?.includes(key) ? /** @type {const} */ ("returned") : undefined)
  );
}

/** @param {string} id */
export const byMedium = (id) =>
  orders[orderByIdentifier.get(`medium ${mediumKey(id)}`) ?? 0]?.tickets.find(
    ({ medium }) => medium && mediumKey(medium) === mediumKey(id),
  );

/**
 * Returns a test for names that contain each term in one of its one or two spellings.
 * @param {string[][]} terms
 * @returns {(name: string) => boolean}
 */
const matcher = (terms) => (name) => {
  for (let at = 0; at < terms.length; at++) {
    const keys = terms[at];
    if (!name.includes(keys[0]) && (keys.length === 1 || !name.includes(keys[1]))) return false;
  }
  return true;
};

/**
 * Finds tickets by parts of the holder's or the buyer's name. Whole words come first.
 * @param {string} query
 */
export function byName(query) {
  const parts = query
    .split(/\s+/)
    .map(spellings)
    .filter(([plain]) => plain);
  // Names are padded with spaces, so a padded term matches only a whole word.
  const words = parts.map((keys) => keys.map((key) => ` ${key} `));
  const [hasParts, hasWords] = [parts, words].map(matcher);
  const [exact, partial] = /** @type {Set<Ticket>[]} */ ([new Set(), new Set()]);
  for (let first = 0; parts.length && first < orders.length && exact.size <= MATCHES_MAX; first += ORDERS_PER_RECORD) {
    const { names, tickets } = searchable.get(first) ?? indexNames(first);
    for (let at = 0; at < tickets.length; at++) {
      if (partial.size <= MATCHES_MAX) {
        if (!hasParts(names[at])) continue;
        partial.add(tickets[at]);
      }
      if (hasWords(names[at])) exact.add(tickets[at]);
    }
  }
  const found = [...new Set([...exact, ...partial])];
  return { tickets: found.slice(0, MATCHES_MAX), has_more: found.length > MATCHES_MAX };
}
