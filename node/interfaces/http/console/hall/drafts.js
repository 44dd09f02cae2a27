// Keeps unsaved drawings in the browser, for each user. The storage is synchronous, so it works while a tab is closing.

/**
 * @typedef {{id: string, version: number, organiser: string, drawing: import("./drawing.js").Drawing}} Draft
 *   `version` is the one it is based on.
 */

export class Drafts {
  /** @param {Api["Session"]} session */
  constructor(session) {
    this.prefix = `onsale-hall ${JSON.stringify([location.pathname, session.key_id])} `;
  }

  /**
   * @param {string} id
   * @returns {Draft | null}
   */
  get(id) {
    return JSON.parse(localStorage.getItem(this.prefix + id) ?? "null");
  }

  all() {
    return Object.keys(localStorage)
      .filter((key) => key.startsWith(this.prefix))
      .sort()
      .flatMap((key) => this.get(key.slice(this.prefix.length)) ?? []);
  }

  /**
   * Returns false if the browser has no room for it.
   * @param {Draft} draft
   */
  keep(draft) {
    try {
      localStorage.setItem(this.prefix + draft.id, JSON.stringify(draft));
      return true;
    } catch {
      return false;
    }
  }

  /** @param {string} id */
  discard(id) {
    localStorage.removeItem(this.prefix + id);
  }
}
