// The counter's single-key shortcuts.

/**
 * Runs the action of a key while `root` is shown. Only Escape works inside a field.
 * @param {HTMLElement} root
 * @param {AbortSignal} signal
 * @param {Record<string, () => unknown>} actions By key, in lower case.
 */
export function onKeys(root, signal, actions) {
  let previous = "";
  addEventListener(
    "keydown",
    (event) => {
      // Autofill sends events without a key.
      const key = event.key?.toLowerCase();
      const isTyped = document.activeElement?.matches("input:not([type=checkbox]), textarea, select");
      // The console's own shortcuts begin with g.
      const isOthers =
        previous === "g" ||
        event.ctrlKey ||
        event.metaKey ||
        event.altKey ||
        event.isComposing ||
        event.defaultPrevented;
      previous = isTyped ? "" : key;
      if (
        !actions[key] ||
        isOthers ||
        (isTyped && key !== "escape") ||
        !root.isConnected ||
        document.querySelector("dialog[open]")
      ) {
        return;
      }
      event.preventDefault();
      if (!event.repeat) actions[key]();
    },
    { signal },
  );
}

/**
 * Types on the next page what is typed while it loads. Without its first digit, a cash amount would become a quantity.
 */
export function typeAhead() {
  /** @type {string[]} */
  const keys = [];
  /** @param {KeyboardEvent} event */
  function keep(event) {
    if (
      !/^[\d.,c]$/i.test(event.key) ||
      event.ctrlKey ||
      event.metaKey ||
      event.repeat ||
      event.defaultPrevented ||
      event.target instanceof HTMLInputElement
    ) {
      return;
    }
    event.preventDefault();
    keys.push(event.key);
  }
  addEventListener("keydown", keep, true);
  addEventListener(
    "opened",
    () => {
      removeEventListener("keydown", keep, true);
      for (const key of keys) {
        const target = document.activeElement;
        const isText = target?.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true, cancelable: true }));
        if (!isText || !(target instanceof HTMLInputElement)) continue;
        target.value += key;
        target.dispatchEvent(new Event("input"));
      }
    },
    { once: true },
  );
}
