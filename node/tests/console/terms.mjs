// Fills in the forms of "Prices and rules" as a theatre would.

const TYPES = ["Adult", "Child", "Concession"];
const PRICES = [
  [40, 20, 30],
  [30, 15, 24],
  [20, 10, 16],
];

/** Returns the link to one of the forms. */
export const formTab = (page, name) =>
  page.getByRole("navigation", { name: "Parts of prices and rules" }).getByRole("link", { name });

export const control = (within, label) =>
  within.getByLabel(label, { exact: true }).and(within.locator("input, select, textarea"));

/** Sets three ticket types, tax, a fee, a promo code and a refund rule for an event without prices, and saves them. */
export async function setTerms(page, { click = (target) => target.click(), bands, dates = 1 } = {}) {
  const press = (name) => click(page.getByRole("button", { name, exact: true }));
  if ((await control(page, "Currency").inputValue()) !== "GBP") await control(page, "Currency").selectOption("GBP");
  bands ??= await page.locator(".terms-prices strong").allInnerTexts();
  for (const type of TYPES.slice(1)) {
    await press(type);
    await control(page, `${bands[0]}, ${type}`).waitFor();
  }
  for (const [row, band] of bands.entries()) {
    for (const [column, type] of TYPES.entries()) {
      await control(page, `${band}, ${type}`).fill(String(PRICES[Math.min(row, 2)][column]));
    }
  }
  await click(formTab(page, "Tax and fees"));
  await control(page, "Tax rate").fill("20");
  await press("Add a fee");
  await control(page, "Amount").fill("1.50");
  await click(formTab(page, "Promo codes"));
  await press("Add a promo code");
  await control(page, "Promo code").fill("FRIENDS");
  await click(formTab(page, "Refunds"));
  await click(page.getByText("Until a deadline"));
  await control(page, "Refund").waitFor();
  await press(dates > 1 ? `Save for all ${dates} dates` : "Save");
  await page.getByText("No unsaved changes").waitFor();
}
