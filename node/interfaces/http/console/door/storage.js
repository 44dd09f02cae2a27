// What the phone keeps across a reload. If the browser refuses storage, the page works from memory and says so.

const STORES = ["device", "list", "journal"];
const NAME = `onsale ${location.pathname}`;

export const storage = {
  hasFailed: false,
  /** The service worker is installed, so the page can be reloaded offline. */
  hasPage: false,
  /** This tab has ended its work, because of a wipe or because another tab has taken over. */
  isClosed: false,
};

// Two tabs would not know each other's scans, so only the newest works.
const tabs = new BroadcastChannel(NAME);
tabs.postMessage("opened");
tabs.onmessage = () => {
  storage.isClosed = true;
  dispatchEvent(new Event("replaced"));
};

/**
 * @template T
 * @param {IDBRequest<T>} request
 * @returns {Promise<T>}
 */
const result = (request) =>
  new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });

async function connect() {
  const request = indexedDB.open(NAME, 1);
  request.onupgradeneeded = () => STORES.forEach((name) => request.result.createObjectStore(name));
  return result(request);
}

let connection = connect();

/**
 * @param {string} name
 * @param {IDBTransactionMode} mode
 */
async function begin(name, mode) {
  try {
    return (await connection).transaction(name, mode).objectStore(name);
  } catch {
    // A browser may close the connection while the phone is locked.
    return (await (connection = connect())).transaction(name, mode).objectStore(name);
  }
}

/**
 * Returns a store's values in the order of their keys.
 * @param {string} name
 * @returns {Promise<any[]>}
 */
export const read = (name) =>
  begin(name, "readonly")
    .then((store) => result(store.getAll()))
    .catch(() => {
      storage.hasFailed = true;
      return [];
    });

/**
 * Runs one transaction, and returns whether it was stored.
 * @param {string} name
 * @param {(store: IDBObjectStore) => unknown} change
 */
export async function write(name, change) {
  if (storage.isClosed) return false;
  try {
    const store = await begin(name, "readwrite");
    change(store);
    await new Promise((resolve, reject) => Object.assign(store.transaction, { oncomplete: resolve, onabort: reject }));
    return true;
  } catch {
    storage.hasFailed = true;
    return false;
  }
}

/**
 * Empties stores, and ignores every later write.
 * @param {string[]} names
 */
export function clearAndClose(names = STORES) {
  const clearing = names.map((name) => write(name, (store) => store.clear()));
  storage.isClosed = true;
  return Promise.all(clearing);
}
