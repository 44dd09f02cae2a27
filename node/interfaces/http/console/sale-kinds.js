// What the console shows for each kind of sale.

/**
 * @typedef {object} SaleKind
 * @property {[name: string, address: string]} home The page that lists such sales.
 * @property {string[]} [tabs] The names of its tabs. An event has all.
 */

const COMMON = ["now", "checklist", "sell", "orders", "payments", "prices", "reports", "emails", "sellers", "details"];

/** @type {Record<Api["SaleKind"], SaleKind>} */
const SALE_KINDS = {
  event: { home: ["catalogue", "#/events"] },
  membership: { home: ["members", "#/members"], tabs: [...COMMON, "gate", "promotion", "messages", "imports"] },
  gift_cards: { home: ["gift-cards", "#/gift-cards"], tabs: COMMON },
  donations: { home: ["donations", "#/donations"], tabs: COMMON },
  goods: { home: ["goods", "#/goods"], tabs: [...COMMON, "promotion"] },
};

/** @typedef {{sale_kind?: Api["SaleKind"]}} Sale */

/** @param {Sale} sale */
export const kindOf = (sale) => SALE_KINDS[sale.sale_kind ?? "event"];

/**
 * Returns whether a sale has tickets, places and a date.
 * @param {Sale} sale
 */
export const isEvent = (sale) => kindOf(sale) === SALE_KINDS.event;

/**
 * @param {Sale} sale
 * @param {string} name
 */
export const hasTab = (sale, name) => kindOf(sale).tabs?.includes(name) ?? true;
