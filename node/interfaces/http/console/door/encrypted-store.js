// A store whose values are encrypted, under a key that the browser keeps but does not let any script export.
//
// The key is stored with the values, so emptying the store deletes it too. Changes are stored in the order of the calls.

import { read, storage, write } from "./storage.js";

const ALGORITHM = { name: "AES-GCM", length: 256 };
/** Text sorts after the numbers under which values are stored. */
const KEY_ID = "key";

export class EncryptedStore {
  /** @type {CryptoKey | undefined} */
  #key;
  /** @type {Promise<unknown>} */
  #last = Promise.resolve();

  /** @param {string} name */
  constructor(name) {
    this.name = name;
  }

  /**
   * Returns the values in the order of their IDs, or none if one is damaged.
   * @returns {Promise<any[]>}
   */
  async read() {
    const stored = await read(this.name);
    const key = (this.#key = stored.at(-1)?.algorithm && stored.pop());
    const decrypt = async (/** @type {any} */ value) => {
      // Release 0.4 stored objects and JSON as they are, and its phones may be offline at their first reload.
      if (!value.iv) return typeof value === "string" ? JSON.parse(value) : value;
      const plain = await crypto.subtle.decrypt({ ...ALGORITHM, iv: value.iv }, key, value.bytes);
      return JSON.parse(new TextDecoder().decode(plain));
    };
    return Promise.all(stored.map(decrypt)).catch(() => this.clear().then(() => []));
  }

  /**
   * Stores all values or none, and returns whether it did.
   * @param {[id: number, value: unknown][]} values
   */
  put(values) {
    const texts = values.map(([, value]) => new TextEncoder().encode(JSON.stringify(value)));
    return this.#inOrder(async () => {
      const key = (this.#key ??= await crypto.subtle.generateKey(ALGORITHM, false, ["encrypt", "decrypt"]));
      const encrypted = await Promise.all(
        texts.map(async (text) => {
          const iv = crypto.getRandomValues(new Uint8Array(12));
          return { iv, bytes: await crypto.subtle.encrypt({ ...ALGORITHM, iv }, key, text) };
        }),
      );
      return write(this.name, (store) => {
        values.forEach(([id], at) => store.put(encrypted[at], id));
        store.put(key, KEY_ID);
      });
    });
  }

  /** Returns whether the store is empty now. */
  clear() {
    return this.#inOrder(() => {
      this.#key = undefined;
      return write(this.name, (store) => store.clear());
    });
  }

  /** @param {() => Promise<boolean>} change */
  #inOrder(change) {
    const isStored = this.#last.then(change).catch(() => {
      storage.hasFailed = true;
      return false;
    });
    this.#last = isStored;
    return isStored;
  }
}
