// The answers to "What do you sell?", apart from performances. Each is a module in this directory.

/**
 * @typedef {object} KindForm A kind's part of the New event form.
 * @property {Child} [element]
 * @property {readonly string[]} [uses] The standard fields that it needs: `seating`, `dates` or `currency`.
 * @property {(form: Record<string, string>) => Api["ProductEditsInput"] & {starts_at?: string, ends_at?: string}}
 *   [describe] Returns the products. Without it, the event gets the chosen hall or standing area.
 * @property {(event: Api["EventSummary"], nextKey: () => string, form: Record<string, string>) => unknown} [finish]
 * @property {(form: Record<string, string>) => string[]} [starts] Its dates in the venue's time, the earliest first.
 * @property {() => Record<string, string>} [draft] What a draft needs besides the named fields. The kind sends an
 *   `input` event when that changes.
 * @property {(event: Api["EventSummary"]) => string} [opens] The address to open, if not that of the checklist.
 */

/**
 * @typedef {object} Kind
 * @property {(page: Page, draft?: Record<string, string>) => KindForm | Promise<KindForm>} newEvent It makes the rows
 *   that a draft has, and New event fills in their named fields.
 * @property {(page: Page, listing: Api["ProductList"], reload: () => Promise<void>) => Child | Promise<Child>} [panels]
 *   Its part of the Products page. It is called for events of every kind.
 */

/** The icon of each kind. */
export const KINDS = { museum: "clock", festival: "tag", club: "users", transport: "pin" };

/**
 * @param {string} name
 * @returns {Promise<Kind>}
 */
export const loadKind = (name) => import(`./${name}.js`);
