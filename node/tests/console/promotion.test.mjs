// An organiser creates a referral link and a group offer, and follows what they sell in the shop.

import assert from "node:assert/strict";
import { test } from "node:test";

import { go, inspect, press, rig, tab } from "./browser.mjs";
import { control } from "./terms.mjs";

async function buyGroupTicket(page, email) {
  await page.fill('[name="n.c0.group"]', "1");
  await page.click("#continue");
  await page.fill("[name=name]", "Ada");
  await page.fill("[name=email]", email);
  await page.click("#pay");
  await page.click("button[value=pay]:not(#pay)");
}

test("an organiser follows a referral link, a group and the funnel", async (t) => {
  const { node } = rig;
  const { plan } = await node.call("POST", "/v1/plans/convert", '[[section]]\nname = "Stalls"\nrows = 4\nseats = 10');
  const event = { name: "Tosca", organiser: "Riverside", starts_at: "2099-02-01T19:30:00Z", test_mode: true, plan };
  const { event_id: id } = await node.call("POST", "/v1/events", event);
  const [path, href] = [`/v1/events/${id}`, `#/events/${id}`];
  await node.call("PUT", `${path}/prices`, 'currency = "GBP"\ntype = { id = "adult" }\nprices = { Stalls = 50 }');
  await node.call("PUT", `${path}/listing`, { kind: "opera" });
  await node.call("POST", `${path}/series`, { every: "day", count: 2 });
  await node.call("POST", `${path}/open`);
  await node.call("POST", "/v1/agents?organiser=Riverside", { name: "City Radio", email: "desk@radio.example" });

  const page = await tab(t, { key: await node.organiser("Riverside") });
  const dialog = page.getByRole("dialog");
  await go(page, `${href}/promotion`);
  await press(page, "Create a link");
  await dialog.locator("[name=code]").fill("Radio spring");
  await dialog.locator("[name=partner]").selectOption("City Radio");
  await dialog.locator("[name=percent]").fill("10");
  await inspect(page, "referral-link");
  await press(dialog, "Save");
  const address = await page.locator("td code").innerText();
  assert.equal(address, `${node.shop}/r/${id}/Radio-spring`);

  await page.getByRole("link", { name: "Set up the offer" }).click();
  await page.getByLabel("Offer a group price").check();
  await control(page, "Buyers in a group").fill("2");
  await control(page, "Stalls, Group").fill("40");
  await inspect(page, "group-offer");
  await press(page, /^Save for all/);
  await page.getByText("No unsaved changes").waitFor();

  const [founder, friend] = await Promise.all([1, 2].map(() => tab(t, { key: null, origins: [node.shop] })));
  await founder.goto(address);
  await founder.locator(`a[href$="/e/${id}/tickets"]:visible`).first().click();
  await founder.fill('[name="n.c0.adult"]', "0");
  await buyGroupTicket(founder, "founder@example.org");
  await friend.goto(await founder.getAttribute("#invitation", "href"));
  await go(page, `${href}/promotion`);
  await page.getByRole("row", { name: /Waiting for buyers.*1 of 2.*Order 1/ }).waitFor();
  await buyGroupTicket(friend, "friend@example.org");
  await friend.waitForSelector(".ticket .qr");
  await page.getByRole("link", { name: "All dates", exact: true }).last().click();
  await page.getByRole("row", { name: /Complete.*2 of 2.*Order 1.*Order 2/ }).waitFor();
  await inspect(page, "promotion");
  await press(page, "End link");
  await press(dialog, "End link");
  await page.getByRole("row", { name: /Radio-spring.*Ended.*City Radio.*£40.00.*£4.00/ }).waitFor();

  // The group's price must not outlive its condition.
  await go(page, `${href}/prices?tab=groups`);
  await page.getByLabel("Offer a group price").uncheck();
  await press(page, /^Save for all/);
  await page.getByText("No unsaved changes").waitFor();
  const { prices, policy } = await node.call("GET", `${path}/terms`);
  assert.doesNotMatch(prices.text + policy.text, /group/);

  // A shop reports its visits when it stops.
  node.killSignal = "SIGTERM";
  await node.kill();
  await node.start();
  await go(page, `${href}/reports?report=funnel`);
  const counts = page.getByRole("group", { name: "From the event's page to an order" }).locator("td:nth-child(2)");
  assert.deepEqual(await counts.allInnerTexts(), ["1", "2", "2", "2"]);
  await page.getByText("A CDN").waitFor();
  await inspect(page, "funnel");
});
