// Counts down the hold, updates the total without leaving the form, and waits for a payment. Buying works without it.

const WARNING_MS = 120_000;
const POLL_MS_MAX = 10_000;

const form = /** @type {HTMLFormElement | null} */ (document.getElementById("checkout"));
let deadline = 0;
let isUpdating = false;
let isOutdated = false;
/**
 * A button that was pressed during an update.
 * @type {string | undefined}
 */
let waiting;

/**
 * @param {string} selector
 * @param {string} text
 */
function setText(selector, text) {
  const element = document.querySelector(selector);
  if (element && element.textContent !== text) element.textContent = text;
}

/** @param {Response} response */
const parse = async (response) => new DOMParser().parseFromString(await response.text(), "text/html");

/**
 * Returns a selector that finds a control again after it was replaced.
 * @param {Element} control
 */
function selectorOf(control) {
  return control.id
    ? `#${control.id}`
    : ["name", "value"].map((name) => `[${name}="${CSS.escape(control.getAttribute(name) ?? "")}"]`).join("");
}

/** @param {string} selector */
const find = (selector) => /** @type {HTMLElement | null} */ (document.querySelector(selector));

function startTimer() {
  deadline = Date.now() + Number(find("#timer")?.dataset.leftMs);
  tick();
}

function tick() {
  const left = deadline - Date.now();
  if (!Number.isFinite(left)) return;
  const seconds = Math.max(0, Math.floor(left / 1000));
  setText("[role=timer]", `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`);
  find("#timer .timer")?.classList.toggle("urgent", left <= WARNING_MS);
  setText("#warning", left <= WARNING_MS ? (find("#timer")?.dataset.warning ?? "") : "");
  if (left < -1000 && navigator.onLine) {
    deadline = NaN;
    // Posting the form carries what was typed to the page that offers the same seats.
    find("#update")?.click();
  }
}

/**
 * Replaces the parts that depend on the hold, and keeps the focus.
 * @param {HTMLFormElement} form
 * @param {Document} page
 */
function show(form, page) {
  const focused = selectorOf(document.activeElement ?? form);
  const codes = form.querySelectorAll("details[id$=codes]");
  const answers = [...new FormData(form)].filter(([name]) => name.startsWith("answer-"));
  // Newer choices stay as they are, because the next update sends them.
  for (const part of form.querySelectorAll(isOutdated ? "#form-state" : "[data-live]")) {
    part.replaceWith(page.getElementById(part.id) ?? part);
  }
  // The buyer may have gone on typing during the update.
  for (const [name, value] of answers) Object.assign(document.getElementById(name) ?? {}, { value });
  for (const entry of codes) document.getElementById(entry.id)?.replaceWith(entry);
  form.action = page.getElementById("checkout")?.getAttribute("action") ?? form.action;
  history.replaceState(null, "", form.action);
  (find(focused) ?? find("[name=name]"))?.focus({ preventScroll: true });
  find("#notices [role=alert]")?.scrollIntoView({ block: "nearest" });
  if (!isOutdated) startTimer();
}

/**
 * Posts the form in the background.
 * @param {HTMLFormElement} form
 * @param {"update" | "extend"} action
 */
async function update(form, action) {
  isOutdated = isUpdating;
  if (isUpdating) return;
  isUpdating = true;
  form.ariaBusy = "true";
  const done = find(`#${action}`)?.dataset.done;
  const body = new URLSearchParams([...new FormData(form)].map(([name, value]) => [name, String(value)]));
  body.set("do", action);
  for (const field of form.querySelectorAll(".code-entry input")) body.delete(field.getAttribute("name") ?? "");
  setText("#announcement", "");
  const response = await fetch(form.action, { method: "POST", body }).catch(() => null);
  const page = response && (await parse(response).catch(() => null));
  isUpdating = false;
  form.ariaBusy = null;
  if (page?.getElementById("checkout")) {
    if (response?.url.includes("note=changed")) return location.replace(response.url);
    show(form, page);
    if (isOutdated) return update(form, "update");
    if (response?.ok) setText("#announcement", done ?? find(".totals .total")?.innerText ?? "");
    // The buyer has to see a new total before paying it.
    const isAgreed = waiting !== "#pay" || body.get("total") === new FormData(form).get("total");
    const button = waiting && isAgreed ? find(waiting) : null;
    waiting = undefined;
    button?.click();
  } else if (response?.redirected) {
    location.replace(response.url);
  } else {
    waiting = undefined;
    find("#notices")?.replaceChildren(/** @type {HTMLTemplateElement} */ (find("#not-sent")).content.cloneNode(true));
    find("#notices")?.scrollIntoView({ block: "nearest" });
  }
}

/**
 * Reloads the page when the payment has moved on.
 * @param {string} state
 * @param {number} delay
 */
function poll(state, delay) {
  setTimeout(async () => {
    const response = await fetch(location.href, { cache: "no-store" }).catch(() => null);
    const page = response?.ok && (await parse(response).catch(() => null));
    if (page && page.querySelector("[data-wait]")?.getAttribute("data-wait") !== state) {
      location.replace(location.pathname + location.search);
    } else poll(state, Math.min(delay * 1.3, POLL_MS_MAX));
  }, delay);
}

form?.addEventListener("change", ({ target }) => {
  if (target instanceof Element && target.closest("[data-update]")) update(form, "update");
});
form?.addEventListener("submit", (event) => {
  if (!isUpdating && event.submitter?.id !== "extend") return;
  event.preventDefault();
  event.stopPropagation();
  if (isUpdating) waiting = selectorOf(event.submitter ?? form);
  else update(form, "extend");
});
// Enter in the buyer's details leads to the next missing field or to the button, but never pays.
form?.addEventListener("keydown", (event) => {
  if (
    event.key !== "Enter" ||
    event.isComposing ||
    !(event.target instanceof HTMLInputElement) ||
    event.target.closest(".code-entry")
  ) {
    return;
  }
  event.preventDefault();
  (find("#checkout :is(input, select):invalid") ?? find("#pay"))?.focus();
});
// A page from the back-forward cache shows a basket that may be paid by now.
addEventListener("pageshow", (event) => event.persisted && form && update(form, "update"));

// The link has only what was posted to it. The draft covers a reload, another language and going back from the
// provider.
try {
  const draft = new URLSearchParams(sessionStorage.getItem("contact") ?? "");
  for (const name of ["name", "email", "address"]) {
    const field = /** @type {HTMLInputElement | null} */ (find(`#checkout [name=${name}]`));
    if (!field) continue;
    if (field.value === field.defaultValue) field.value = draft.get(name) ?? field.value;
    field.addEventListener("input", () => {
      draft.set(name, field.value);
      sessionStorage.setItem("contact", String(draft));
    });
  }
  // A tick belongs to one purchase, so the next one starts without it.
  const box = /** @type {HTMLInputElement | null} */ (find("[name=opt_in]"));
  if (box) {
    const key = `opt_in ${find("[data-purchase]")?.dataset.purchase}`;
    box.checked = (sessionStorage.getItem(key) ?? String(box.checked)) === "true";
    box.addEventListener("change", () => sessionStorage.setItem(key, String(box.checked)));
  }
} catch {
  // Storage is switched off.
}

startTimer();
setInterval(tick, 500);
const state = find("[data-wait]")?.dataset.wait;
if (state && !form) poll(state, 500);

export {};
