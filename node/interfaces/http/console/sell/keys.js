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
      const isInField = document.activeElement?.matches("input:not([type=checkbox]), textarea, select");
      // The console's own shortcuts begin with g.
      const isHandledElsewhere =
        previous === "g" ||
        event.ctrlKey ||
        event.metaKey ||
        event.altKey ||
        event.isComposing ||
        event.defaultPrevented;
      previous = isInField ? "" : key;
      if (
        !actions[key] ||
        isHandledElsewhere ||
        (isInField && key !== "escape") ||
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
 * Buffers the keys of a cash sale (digits, separators and `c`) while the next page loads, and replays them there. If
 * the first keys were lost, the digits of a cash amount could be read as a ticket quantity.
 */
export function typeAhead() {
  /** @type {string[]} */
  const keys = [];
  /** @param {KeyboardEvent} event */
  function bufferKey(event) {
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
  addEventListener("keydown", bufferKey, true);
  addEventListener(
    "opened",
    () => {
      removeEventListener("keydown", bufferKey, true);
      for (const key of keys) {
        const target = document.activeElement;
        // A synthetic key event types nothing, so a key that no shortcut handles is appended to the field by hand.
        const isUnhandled = target?.dispatchEvent(
          new KeyboardEvent("keydown", { key, bubbles: true, cancelable: true }),
        );
        if (!isUnhandled || !(target instanceof HTMLInputElement)) continue;
        target.value += key;
        target.dispatchEvent(new Event("input"));
      }
    },
    { once: true },
  );
}
