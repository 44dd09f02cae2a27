// A membership, from its creation to a presale in the shop, the counter and the door.

import { read } from "./reader.mjs";
import assert from "node:assert/strict";
import { test } from "node:test";

import { Cluster, soon } from "../shop/cluster.mjs";
import { go, inspect, picture, press, tab } from "./browser.mjs";
import { pair, scan, verdictOf } from "./door.mjs";

const EMAIL = "ada@example.org";

async function pay(shop) {
  await shop.fill("[name=name]", "Ada Byron");
  await shop.fill("[name=email]", EMAIL);
  await shop.click("#pay");
  await shop.click("button[value=pay]:not(#pay)");
  await shop.locator(".ticket .qr").first().waitFor();
}

test("members buy in a presale within their allowance, renew, and enter with their cards", async (t) => {
  const cluster = await Cluster.start();
  t.after(() => cluster.stop());
  const [node] = cluster.nodes;
  const id = await cluster.event({
    plan: '[[section]]\nname = "Hall"\nrows = 5\nseats = 10',
    prices:
      'currency = "EUR"\ntype = [{ id = "adult" }, { id = "press", codes = "EARLY" }]\nprices = { Hall = { adult = 30, press = 5 } }',
    top: 'organiser = "Playhouse"',
  });
  const page = await tab(t, { node });
  const dialog = page.locator("dialog[open]");
  const visitor = () => tab(t, { node, key: null, origins: [cluster.shop, cluster.provider.url] });
  const tickets = `${cluster.shop}/en/e/${id}/tickets`;

  await go(page, "#/members");
  await press(page, "New membership");
  await dialog.locator("[name=name]").fill("Friends");
  await dialog.getByLabel("Adult").fill("50");
  await dialog.locator("[name=entry]").selectOption("some");
  await dialog.getByRole("checkbox", { name: /^Evening/ }).check();
  await inspect(page, "members-new");
  await press(dialog, "Create membership");
  await press(page, "Import");
  const lastDay = soon(20 * 86400).slice(0, 10);
  const buffer = Buffer.from(
    `Name,Email,Expires,Card number\nAda Byron,${EMAIL},${lastDay},88001\nBo Lee,,lifetime,88002\n`,
  );
  await dialog.locator("[type=file]").setInputFiles({ name: "members.csv", mimeType: "text/csv", buffer });
  await press(dialog, "Import 2 members");
  await dialog.getByRole("alert").getByRole("button").click();
  await page.getByRole("link", { name: "Ada Byron" }).waitFor();
  await inspect(page, "members");

  await go(page, `#/events/${id}/prices?tab=members`);
  await press(page, /Tickets for Friends/);
  await page.getByLabel("Hall, Member").fill("18");
  await page.getByLabel("Public sale opens").fill(soon(10 * 86400).slice(0, 16));
  await inspect(page, "members-prices");
  await Promise.all([page.waitForResponse((it) => it.request().method() === "PATCH"), press(page, /^Save/)]);

  const [shop, guest] = [await visitor(), await visitor()];
  await guest.goto(`${tickets}?code=EARLY&quantity=1`);
  await guest.getByText(/The public sale opens on/).waitFor();
  await picture(guest, "members-public");
  await guest.click("#continue");
  await guest.locator("#pay", { hasText: /5\.00/ }).waitFor();

  await shop.goto(tickets);
  await shop.getByRole("link", { name: /Are you a member/ }).click();
  await shop.fill("[name=email]", EMAIL);
  await shop.click("main button.primary");
  await shop.waitForURL(/sign-in\/code/);
  await shop.goto((await cluster.email(EMAIL, /sign_in/)).links[0]);
  await shop.click("main button.primary");
  await shop.getByText(/Your membership covers 2 tickets/).waitFor();
  await picture(shop, "members-picker");
  await shop.goto(`${tickets}?quantity=3`);
  await shop.click("#continue");
  await shop.getByText(/Member tickets left for this event: 2/).waitFor();
  await shop.goto(`${tickets}?quantity=1`);
  await shop.click("#continue");
  await shop.locator("#pay", { hasText: /18\.00/ }).waitFor();
  await pay(shop);

  await go(page, `#/events/${id}/sell`);
  await press(page, "Find member");
  await dialog.locator("[name=q]").fill(EMAIL);
  await page.keyboard.press("Enter");
  await dialog.getByText("Member tickets available for this event: 1").waitFor();
  await inspect(page, "members-find");
  await press(dialog, "Sell to this member");
  await page.getByRole("button", { name: "Remove member" }).waitFor();
  await page.locator(".quick button").first().click();
  await page.getByRole("button", { name: /Sell 1 ticket/ }).waitFor();
  await inspect(page, "members-counter");
  await press(page, /Sell 1 ticket/);
  await page.locator(".ticket").first().waitFor();
  await shop.goto(tickets);
  await shop.getByText(/no member tickets left/).waitFor();

  await guest.goto(`${cluster.shop}/en/e/${id}`);
  await guest.getByRole("link", { name: "Join", exact: true }).click();
  await guest.getByText(/Free entry: Evening/).waitFor();
  await guest.getByRole("link", { name: "Join or renew" }).waitFor();
  await picture(guest, "members-benefits");

  await shop.goto(`${cluster.shop}/en/orders`);
  await picture(shop, "members-my-tickets");
  await shop.getByRole("link", { name: "Renew" }).click();
  await shop.getByText(/Your new card starts on/).waitFor();
  await picture(shop, "members-join");
  await shop.click("#continue");
  await pay(shop);
  await picture(shop, "members-card");
  assert.match(await shop.innerText("main"), /Not yet valid/);
  const renewalPage = shop.url();
  assert.doesNotMatch(await shop.innerText("main"), /Return tickets|Exchange tickets|Give away/);
  const [plan] = (await node.call("GET", "/v1/membership-plans")).plans;
  const [renewed] = (await node.call("GET", `/v1/events/${plan.event_id}/members`)).members;
  assert.ok(Date.parse(renewed.valid_until) - Date.parse(lastDay) >= 365 * 86_400_000);

  // The presale also keeps season tickets for members.
  const prices = `currency = "EUR"
    presale = { until = ${soon(10 * 86400).slice(0, 10)}T10:00:00Z }
    type = [{ id = "adult" }, { id = "member", members = "friends" }, { id = "season", members = "season" }]
    prices = { Hall = { adult = 30, member = 18, season = 11 } }`;
  const dates = [20, 30].map(
    (days) => `{ name = "Day ${days}", starts_at = "${soon(days * 86400).slice(0, 10)}T18:30:00Z" }`,
  );
  const [first] = await cluster.apply(
    cluster.write(`name = "Winter"
      organiser = "Playhouse"
      plan = "${cluster.write('[[section]]\nname = "Hall"\nrows = 5\nseats = 10')}"
      prices = "${cluster.write(prices)}"
      open = true
      season = [${dates.join(", ")}]`),
  );
  await guest.goto(`${cluster.shop}/en/e/${first}/season`);
  await guest.getByText(/The public sale opens on/).waitFor();
  assert.equal(await guest.locator("#continue").count(), 0);
  await shop.goto(`${cluster.shop}/en/e/${first}/season`);
  await shop.click("#continue");
  await shop.locator("#pay", { hasText: /22\.00/ }).waitFor();

  // The renewal brings no second allowance, so once the public sale is open, more seats cost the public price.
  await go(page, `#/events/${id}/prices?tab=members`);
  await page.getByLabel("Public sale opens").fill("");
  await Promise.all([page.waitForResponse((it) => it.request().method() === "PATCH"), press(page, /^Save/)]);
  await shop.goto(`${tickets}?quantity=3`);
  await shop.click("#continue");
  await shop.locator("#pay", { hasText: /90\.00/ }).waitFor();

  const phone = await tab(t, { node, key: null });
  await pair(phone, id, "Main", node);
  assert.match(await verdictOf(phone, () => read(phone, "88002", { layout: "french" })), /✓ Enter/);
  await picture(phone, "members-door");
  await go(page, "#/members");
  await page.getByRole("link", { name: "Ada Byron" }).first().click();
  await page.getByRole("heading", { name: "Memberships" }).waitFor();
  await inspect(page, "members-customer");
  await page.getByRole("button", { name: "Replace card" }).last().click();
  await press(dialog, "Replace card");
  await dialog.waitFor({ state: "hidden" });
  assert.match(await scan(phone, "88001"), /replaced/);

  const card = `/v1/events/${plan.event_id}/orders/${renewed.order_id}/tickets/1/membership`;
  await node.call("PATCH", card, { is_ended: true });
  await shop.goto(renewalPage);
  await shop.getByText("This card is not valid.").waitFor();
  assert.equal(await shop.locator(".ticket .qr").count(), 0);

  await go(page, `#/events/${plan.event_id}/sell`);
  await page.locator(".quick button").first().click();
  await page.locator(".counter [type=email]").fill(EMAIL);
  await page.locator(".counter [type=email]").blur();
  await page.getByText(/The sale renews it/).waitFor();
  assert.equal(await page.locator(".counter canvas").count(), 0);
  await inspect(page, "members-sell");
});
