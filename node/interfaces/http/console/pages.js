// The console's pages, in the order of the navigation.

/**
 * @typedef {object} Route
 * @property {string} part The page's part of the address.
 * @property {string} name Its module in `pages/`. Its title is the text `page.NAME`.
 * @property {string} [right] The right that it needs.
 * @property {string} [icon] Pages with an icon are in the sidebar.
 * @property {"manage" | "system"} [group] Its group in the sidebar.
 * @property {string} [under] The part whose sidebar entry is highlighted for it. Such a page has no tab.
 * @property {string} [key] Its keyboard shortcut, after `g`.
 */

/** @type {Route[]} */
export const PAGES = [
  { part: "", name: "home", right: "events:read", icon: "home", key: "h" },
  { part: "events", name: "catalogue", right: "events:read", icon: "calendar", key: "e" },
  { part: "new", name: "new", right: "events:manage", under: "events" },
  { part: "series", name: "series", right: "events:read", under: "events" },
  { part: "orders", name: "orders", right: "orders:read", icon: "receipt", key: "o" },
  { part: "customers", name: "customers", right: "personal:read", icon: "user" },
  { part: "messages", name: "messages", right: "events:manage", icon: "mail" },
  { part: "tags", name: "tags", right: "personal:read", under: "customers" },
  { part: "members", name: "members", right: "personal:read", icon: "card" },
  { part: "bank", name: "bank", right: "money:read", icon: "sheet" },
  { part: "gift-cards", name: "gift-cards", right: "orders:read", icon: "tag" },
  { part: "donations", name: "donations", right: "orders:read", icon: "hand" },
  { part: "goods", name: "goods", right: "orders:read", icon: "shop" },
  { part: "till", name: "till", right: "orders:read", icon: "money" },
  { part: "accounting", name: "accounting", right: "money:read", icon: "chart", key: "b" },
  { part: "statement", name: "statement", right: "orders:read", under: "accounting" },
  { part: "invoices", name: "invoices", right: "money:read", icon: "file" },
  { part: "halls", name: "halls", right: "events:manage", icon: "seat", group: "manage", key: "v" },
  { part: "team", name: "team", right: "keys:read", icon: "users", group: "manage", key: "u" },
  { part: "agents", name: "agents", right: "keys:read", icon: "shop", group: "manage" },
  { part: "payment-accounts", name: "payment-accounts", right: "money:read", icon: "card", group: "manage" },
  { part: "settings", name: "settings", right: "events:manage", icon: "settings", group: "manage" },
  { part: "safety", name: "safety", right: "events:manage", icon: "alert", group: "manage" },
  { part: "audit", name: "audit", right: "audit:read", icon: "eye", group: "manage" },
  { part: "account", name: "account" },
  { part: "phone-guide", name: "phone-guide" },
  { part: "cluster", name: "cluster", right: "nodes:read", icon: "server", group: "system", key: "c" },
  { part: "backup", name: "backup", right: "nodes:read", icon: "upload", group: "system" },
  { part: "access", name: "access", right: "keys:read", icon: "key", group: "system", key: "a" },
  { part: "api", name: "api", right: "events:read", icon: "code", group: "system", key: "i" },
];

/** @type {Route[]} The tabs of an event. */
export const EVENT_PAGES = [
  { part: "", name: "now", right: "events:read", key: "n" },
  { part: "checklist", name: "checklist", right: "events:manage" },
  { part: "rehearsal", name: "rehearsal", right: "events:manage", under: "events" },
  { part: "sell", name: "sell", right: "counter:sell", key: "s" },
  { part: "orders", name: "orders", right: "orders:read", key: "l" },
  { part: "payments", name: "payments", right: "money:read" },
  { part: "products", name: "products", right: "events:read" },
  { part: "prices", name: "prices", right: "events:read", key: "p" },
  { part: "season", name: "season", right: "events:read", under: "events" },
  { part: "season-sale", name: "season-sale", right: "counter:sell", under: "events" },
  { part: "queue", name: "queue", right: "events:read", key: "w" },
  { part: "gate", name: "gate", right: "tickets:check", key: "t" },
  { part: "promotion", name: "promotion", right: "money:read" },
  { part: "reports", name: "reports", right: "money:read", key: "r" },
  { part: "messages", name: "messages", right: "events:manage" },
  { part: "emails", name: "emails", right: "personal:read", key: "m" },
  { part: "imports", name: "imports", right: "events:manage" },
  { part: "sellers", name: "sellers", right: "partners:read", under: "events" },
  { part: "details", name: "details", right: "events:read", key: "d" },
  { part: "move", name: "move", right: "events:manage", under: "" },
];

const AGENT_PAGES = ["home", "orders", "sell", "statement", "account"];

/**
 * Returns whether a session can open a page.
 * @param {Route} route
 * @param {Page["may"]} may
 */
export const isOpen = ({ name, right }, may) => may(right) && (may("staff") || AGENT_PAGES.includes(name));
