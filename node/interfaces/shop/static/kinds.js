// The running total below the steppers, and steps of a whole table. The form works without them.

const total = /** @type {HTMLElement} */ (document.getElementById("total"));
const form = /** @type {HTMLFormElement} */ (total.closest("form"));
const { currency, decimals, none, one, other = "" } = total.dataset;
const amounts = new Intl.NumberFormat(document.documentElement.lang, { minimumFractionDigits: Number(decimals) });

function showTotal() {
  const fields = new FormData(form);
  let tickets = 0;
  let sum = 0;
  let orderFees = 0;
  for (const [name, value] of fields) {
    const count = Number(value);
    if (!name.startsWith("n.") || !(count > 0)) continue;
    const [price, once] = String(fields.get(`shown.${name}`))
      .split(":")
      .map(Number);
    tickets += count;
    sum += count * (price - once);
    orderFees = Math.max(orderFees, once);
  }
  const [label, price] = total.children;
  label.textContent = ([none, one][tickets] ?? other).replace("{n}", String(tickets));
  price.textContent =
    tickets && Number.isFinite(sum) ? `${amounts.format((sum + orderFees) / 10 ** Number(decimals))} ${currency}` : "";
}

for (const product of form.querySelectorAll("[data-table]")) {
  product.querySelector("[type=number]")?.setAttribute("step", product.getAttribute("data-table") ?? "1");
}
form.addEventListener("input", showTotal);
addEventListener("pageshow", showTotal);
showTotal();
