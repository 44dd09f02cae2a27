// Makes a stepper count whole tables. The form works without it.

for (const product of document.querySelectorAll("[data-table]")) {
  product.querySelector("[type=number]")?.setAttribute("step", product.getAttribute("data-table") ?? "1");
}
