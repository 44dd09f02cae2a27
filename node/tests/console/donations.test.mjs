// Donations, from their set-up to the donor's receipt, and a ticket whose buyer chooses the price.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { Cluster } from "../shop/cluster.mjs";
import { until } from "../support/program.mjs";
import { go, inspect, picture, press, tab } from "./browser.mjs";

const EMAIL = "ada@example.org";
const WORDING = "I am a taxpayer, and want tax reclaimed on this donation.";
const SHOW = {
  plan: '[[section]]\nname = "Hall"\nrows = 5\nseats = 10',
  prices: 'currency = "EUR"\ntype = { id = "adult", pay_up_to = 100 }\nprices = { Hall = 30 }',
  top: 'organiser = "Playhouse"',
};

async function pay(shop, total) {
  await shop.locator("#pay", { hasText: total }).waitFor();
  await shop.fill("[name=name]", "Ada Byron");
  await shop.fill("[name=email]", EMAIL);
  await shop.click("#pay");
  await shop.click("button[value=pay]:not(#pay)");
  await shop.waitForURL(/\/o\//);
}

test("a donation is given alone, with a ticket and at the counter", async (t) => {
  const cluster = await Cluster.start();
  t.after(() => cluster.stop());
  const [node] = cluster.nodes;
  const page = await tab(t, { node });
  const dialog = page.locator("dialog[open]");
  const visitor = () => tab(t, { node, key: null, origins: [cluster.shop, cluster.provider.url] });

  await go(page, "#/donations");
  await press(page, "Accept donations");
  await dialog.locator("[name=currency]").selectOption("EUR");
  await dialog.locator("[name=organiser]").fill("Playhouse");
  await dialog.locator("[name=declaration]").fill(WORDING);
  await inspect(page, "donations-new");
  await press(dialog, "Start accepting donations");
  const counter = await page.getByRole("link", { name: "Take a donation" }).getAttribute("href");
  const fund = /events\/(\d+)/.exec(counter)[1];
  const show = await cluster.event(SHOW);

  const donor = await visitor();
  await donor.goto(`${cluster.shop}/en/e/${fund}/tickets`);
  await picture(donor, "donations-amounts");
  await donor.fill("[name=amount]", "0.50");
  await press(donor, "Donate");
  await donor.getByRole("alert").getByText("Enter an amount from €1").waitFor();
  await donor.fill("[name=amount]", "12.34");
  await press(donor, "Donate");
  await donor.getByLabel(WORDING).check();
  await donor.getByLabel("Donor’s first and last name").fill("Ada Byron");
  await donor.getByLabel("Home address with postcode").fill("1 Row, N1 1AA");
  await pay(donor, /12\.34/);
  assert.match(await donor.innerText("#donation"), /12\.34[^]*taxpayer[^]*N1 1AA/);
  assert.equal(await donor.locator(".qr").count(), 0);
  assert.match((await cluster.email(EMAIL, /12\.34/)).all, /taxpayer/);

  const buyer = await visitor();
  await buyer.goto(`${cluster.shop}/en/e/${show}/tickets?quantity=1`);
  await buyer.click("#continue");
  await buyer.fill("#amount0", "42");
  await buyer.locator("#amount0").blur();
  await buyer.locator("#pay", { hasText: /42\.00/ }).waitFor();
  await picture(buyer, "donations-checkout");
  await buyer.click(`button[name=extra][value="${fund}:500"]`);
  await pay(buyer, /47\.00/);
  const receipt = await cluster.email(EMAIL, /donation of €5\.00/);

  const download = page.waitForEvent("download");
  await press(page, "Export declarations");
  const rows = (await readFile(await (await download).path(), "utf8")).split("\n").filter((it) => it.includes("EUR"));
  assert.equal(rows.length, 1);
  assert.match(rows[0], /12\.34.*Ada Byron.*N1 1AA/);

  await go(page, `#/events/${show}/sell`);
  await page.getByRole("link", { name: "Support our work" }).click();
  await press(page, "€10.00");
  await page.locator(".sell-lines input").waitFor();
  assert.equal(await page.inputValue(".sell-lines input"), "10.00");

  // The ticket and the donation share one payment, of which a cancellation refunds only the ticket.
  await cluster.call("POST", `/v1/events/${show}/cancel`, { name: "Evening" });
  await until("the ticket is refunded", async () => {
    const progress = await cluster.call("GET", `/v1/events/${show}/returns`);
    return progress.returned_tickets === 1 && progress.orders_to_go + progress.refunds_under_way === 0;
  });
  const kept = await cluster.call("GET", `/v1/events/${fund}/returns`);
  assert.deepEqual([kept.fate, kept.returned_tickets, kept.refunds_under_way], ["as planned", 0, 0]);
  await buyer.goto(receipt.links.find((link) => link.includes("/o/")));
  assert.match(await buyer.innerText("#donation"), /received your donation of €5\.00/);
});
