// A picker's running total, as the engine quotes it. The form works without it.

const bar = /** @type {HTMLElement} */ (document.getElementById("total"));
const form = /** @type {HTMLFormElement} */ (bar.closest("form"));
const [label, price, quoted] = /** @type {HTMLInputElement[]} */ ([...bar.children]);
// Wrong codes are rate-limited, so only a finished one is sent, and a wrong one only once.
let [code, wrongCode, latest] = ["", "", ""];

/** @param {Event} [event] */
async function update(event) {
  const [fields, url] = [new FormData(form), new URL(form.action)];
  if (event?.type !== "input") code = String(fields.get("code") ?? "");
  url.searchParams.set("code", code === wrongCode ? "" : code);
  url.searchParams.set("quote", "1");
  let count = 0;
  for (const [name, value] of fields) {
    if (/^(shown|quoted|code)/.test(name)) continue;
    url.searchParams.append(name, String(value));
    count += name === "seat" ? 1 : /^(n\.|quantity)/.test(name) ? Math.max(Number(value), 0) : 0;
  }
  if (url.href === latest) return;
  latest = url.href;
  label.textContent = bar.dataset.counts?.split("|")[count] ?? `${count} ×`;
  price.textContent = quoted.value = "";
  await new Promise((resolve) => setTimeout(resolve, 150));
  if (url.href !== latest || !count || !("quoted" in bar.dataset)) return;
  const quote = await fetch(url, { redirect: "error" })
    .then((response) => response.json())
    .catch(() => ({}));
  if (url.href !== latest) return;
  [price.textContent, quoted.value] = [quote.text ?? "", quote.total ?? ""];
  if (quote.is_wrong_code) {
    wrongCode = code;
    update();
  }
}

form.addEventListener("input", update);
form.addEventListener("change", update);
addEventListener("pageshow", update);
update();
