// The counter's single-key shortcuts.

/** Runs the action of a key while `root` is shown. Only Escape works inside a field.
 * @param {HTMLElement} root @param {AbortSignal} signal @param {Record<string, () => unknown>} actions By key, in lower case. */
export function onKeys(root, signal, actions) {
  let previous = "";
  addEventListener("keydown", (event) => {
    // Autofill sends events without a key.
    const key = event.key?.toLowerCase();
    const isTyped = document.activeElement?.matches("input:not([type=checkbox]), textarea, select");
    // The console's own shortcuts begin with g.
    const isOthers = previous === "g" || event.ctrlKey || event.metaKey || event.altKey || event.isComposing || event.defaultPrevented;
    previous = isTyped ? "" : key;
    if (!actions[key] || isOthers || (isTyped && key !== "escape") || !root.isConnected || document.querySelector("dialog[open]")) return;
    event.preventDefault();
    if (!event.repeat) actions[key]();
  }, { signal });
}
