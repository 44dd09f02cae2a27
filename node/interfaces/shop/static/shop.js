// Small conveniences on every page. Everything works without them.

/** @param {HTMLButtonElement} button */
function step(button) {
  const input = button.parentElement?.querySelector("input");
  if (!input || input.disabled) return;
  if (button.dataset.step === "1") input.stepUp();
  else input.stepDown();
  for (const type of ["input", "change"]) input.dispatchEvent(new Event(type, { bubbles: true }));
}

/** @param {HTMLButtonElement} button */
async function copy(button) {
  const { copy: text = "", done } = button.dataset;
  try {
    await navigator.clipboard.writeText(text);
    button.ariaLive = "polite";
    if (done) button.textContent = done;
  } catch {
    // In-app browsers and pages without HTTPS have no clipboard.
    prompt(button.innerText, text);
  }
}

function clearBusy() {
  for (const button of document.querySelectorAll(".button.busy")) button.classList.remove("busy");
}

addEventListener("click", ({ target }) => {
  const menu = document.querySelector(".languages");
  if (target instanceof Node && !menu?.contains(target)) menu?.removeAttribute("open");
  const button = target instanceof Element && target.closest("button");
  if (!button) return;
  if ("step" in button.dataset) step(button);
  if ("copy" in button.dataset) copy(button);
  if ("print" in button.dataset) print();
  if ("back" in button.dataset) history.back();
});

// Several quick changes load one page, and its fragment names the control that gets the focus back.
let submitTimer = 0;
addEventListener("change", ({ target }) => {
  if (!(target instanceof HTMLInputElement || target instanceof HTMLSelectElement)) return;
  const { form, name } = target;
  if (!form?.hasAttribute("data-auto-submit")) return;
  if (target === document.activeElement) form.action = `${form.action.split("#")[0]}#focus-${encodeURIComponent(name)}`;
  clearTimeout(submitTimer);
  submitTimer = setTimeout(() => form.requestSubmit(), 400);
});
for (const control of document.querySelectorAll("[data-auto-submit] [name]")) {
  if (
    control instanceof HTMLElement &&
    location.hash === `#focus-${encodeURIComponent(control.getAttribute("name") ?? "")}`
  ) {
    control.focus();
  }
}

addEventListener("submit", (event) => {
  const form = /** @type {HTMLFormElement} */ (event.target);
  // The form of a public page has no idempotency key, so a double click would count twice.
  if (form.matches("[method=post]") && form.querySelector(".busy") && !form.elements.namedItem("_key")) {
    event.preventDefault();
  }
  if (event.defaultPrevented) return;
  event.submitter?.classList.add("busy");
  // A form that downloads a file never leaves the page.
  setTimeout(clearBusy, 10_000);
});
addEventListener("pageshow", (event) => {
  clearBusy();
  // After Back, a browser may restore the value that led away, although the rest of the page is for the old one.
  const visit = /** @type {PerformanceNavigationTiming | undefined} */ (performance.getEntriesByType("navigation")[0]);
  if (!event.persisted && visit?.type !== "back_forward") return;
  setTimeout(() => {
    for (const form of document.forms) if (form.hasAttribute("data-auto-submit")) form.reset();
  });
});

const problem = document.querySelector("[aria-invalid=true]") ?? document.querySelector(".notice.danger");
if (problem instanceof HTMLElement) {
  problem.closest("details")?.setAttribute("open", "");
  if (problem.matches(".notice")) problem.tabIndex = -1;
  problem.focus();
}

// A CDN may raise a page's lifetime from seconds to hours. Replace such a copy from the browser's cache.
const [arrival] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType("navigation"));
if (arrival?.transferSize === 0 && arrival.type !== "reload" && !arrival.workerStart) {
  fetch(location.href, { cache: "only-if-cached", mode: "same-origin" }).then(
    ({ headers }) => Number(/max-age=(\d+)/.exec(headers.get("cache-control") ?? "")?.[1]) > 10 && location.reload(),
    () => {},
  );
}

// The random delay keeps waiting buyers from returning all at once. It extends no wait beyond 30 seconds.
const retry = document.querySelector("[data-retry-after]");
if (retry instanceof HTMLElement) {
  const advisedS = Number(retry.dataset.retryAfter);
  const delayMs = Math.max(advisedS, Math.min(advisedS + 6 * Math.random(), 30)) * 1000;
  setTimeout(() => (retry instanceof HTMLFormElement ? retry.requestSubmit() : location.reload()), delayMs);
}

// The checkout's draft must not reach the next user of a shared computer.
try {
  if (!/^\/[^/]+\/(c|sandbox)\//.test(location.pathname)) sessionStorage.removeItem("contact");
} catch {
  // Storage is switched off.
}
