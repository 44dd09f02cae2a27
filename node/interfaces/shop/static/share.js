// Shares the event's link through the device's share sheet, or else copies it, or else shows it.

const button = document.getElementById("share");
const link = /** @type {HTMLInputElement} */ (document.getElementById("share-link"));

button?.addEventListener("click", async () => {
  try {
    if (typeof navigator.share === "function") {
      await navigator.share({ title: button.dataset.title, url: link.value });
    } else {
      await navigator.clipboard.writeText(link.value);
      button.lastElementChild?.replaceChildren(button.dataset.copied ?? "");
    }
  } catch (error) {
    if (error instanceof DOMException && error.name === "AbortError") return;
    link.parentElement?.classList.remove("no-js-only");
    link.focus();
    link.select();
  }
});

export {};
