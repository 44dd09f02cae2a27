// A theatre manager sets up a run of twelve performances on an empty server, and a buyer gets the first tickets.

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "../support/program.mjs";
import { PASSWORD, smtpServer } from "../support/smtp.mjs";
import { inspect, rig, tab } from "./browser.mjs";
import { setTerms } from "./terms.mjs";

const CLICKS_MAX = 60;

test("a run of twelve performances goes from an empty server to its first sale in 60 clicks", async (t) => {
  const [{ node }, smtp] = [rig, await smtpServer(t)];
  const page = await tab(t, { key: null, timezoneId: "Europe/London", origins: [node.shop] });
  // The browser counts, in the shop too. Choosing from a list takes two clicks, and text fields are reached with Tab.
  let clicks = 0;
  await page.context().exposeFunction("countClicks", (count) => (clicks += count));
  await page.context().addInitScript(() => {
    addEventListener("pointerdown", () => window.countClicks(1), true);
    addEventListener("change", ({ target }) => target.localName === "select" && window.countClicks(2), true);
  });
  const click = (role, name, within = page) =>
    within
      .getByRole(role, { name, exact: typeof name === "string" })
      .first()
      .click();
  const type = async (fields, within = page) => {
    for (const [label, text] of Object.entries(fields)) {
      await within
        .getByLabel(new RegExp(`^${label}`))
        .and(page.locator("input:visible, textarea:visible"))
        .first()
        .fill(text);
    }
  };

  await page.goto(node.link);
  await click("link", /^New event/);
  await type({
    "Event name": "Twelfth Night",
    Organiser: "Riverside Theatre",
    Venue: "Riverside Theatre",
    Address: "1 Quay Street, Bristol",
  });
  await click("radio", /^Try it in test mode/);
  await click("link", "Draw a hall");
  await click("link", /^Theatre with balcony/);
  await type({ "Hall name": "Main house" });
  await click("button", "Save and continue");

  const tuesday = new Date();
  tuesday.setUTCDate(tuesday.getUTCDate() - tuesday.getUTCDay() + 44);
  await type({ "Date and time": `${tuesday.toISOString().slice(0, 10)}T19:30` });
  await click("radio", "Weekly");
  for (const day of ["Wed", "Thu", "Fri", "Sat"]) await click("checkbox", day);
  await type({ "Number of performances": "12" });
  await inspect(page, "job-new");
  await click("button", "Create 12 performances");
  await page.getByText("0 of 7 done").waitFor();
  await inspect(page, "job-checklist");

  await click("link", "Set prices");
  await setTerms(page, { click: (locator) => locator.click(), dates: 12 });
  await click("link", "Checklist");

  await click("link", "Set up email");
  await page.getByLabel("Encryption").selectOption("none");
  await type({
    "Server name": "127.0.0.1",
    Port: String(smtp.port),
    Username: "tickets",
    Password: PASSWORD,
    "Sender address": "tickets@riverside.example",
    "Send a test email to": "manager@riverside.example",
  });
  await click("button", "Test and save");

  await click("link", "Add legal texts");
  await type({
    "Postal address": "1 Quay Street\nBristol",
    "Contact email": "box@riverside.example",
    "Terms of sale": "Latecomers wait for the interval.",
    "Privacy notice": "We use your details only for your order.",
  });
  await click("button", "Save");
  await click("button", "Start test sales for 12 dates");
  await page.getByRole("heading", { name: "Tickets are on sale" }).waitFor();
  await inspect(page, "job-on-sale");
  const [shop] = await Promise.all([page.context().waitForEvent("page"), click("link", "Open the shop")]);

  await shop.click("#buy");
  await shop.click("#continue");
  await shop.click("#codes summary");
  await shop.fill("input[name=code]", "friends");
  await shop.click("#apply");
  await shop.locator("#pay", { hasText: "75.00" }).waitFor();
  await shop.fill("input[name=name]", "Ada Lovelace");
  await shop.fill("input[name=email]", "ada@buyer.example");
  await shop.click("#pay");
  await shop.click("button[value=pay]:not(#pay)");
  await shop.locator(".ticket .qr").nth(1).waitFor();
  await shop.close();

  await click("link", "Invite your colleagues");
  for (const [Name, role] of [
    ["Clara", /^Box office/],
    ["Victor", /^Scanner/],
  ]) {
    const dialog = page.getByRole("dialog");
    await click("button", "Invite a colleague");
    await type({ Email: `${Name.toLowerCase()}@riverside.example`, Name }, dialog);
    await click("checkbox", role, dialog);
    await click("button", "Invite", dialog);
    await click("button", "Close", dialog);
  }
  t.diagnostic(`${clicks} clicks, including the hall and the buyer's`);
  assert.ok(clicks > 20 && clicks <= CLICKS_MAX, `${clicks} clicks`);

  for (const to of ["manager@", "ada@", "clara@", "victor@"]) {
    await until(`an email to ${to}`, () => smtp.messages.some((message) => message.includes(to)));
  }
  const {
    halls: [hall],
  } = await node.call("GET", "/v1/halls");
  assert.deepEqual([hall.seats, hall.wheelchair, hall.categories.length], [600, 4, 3]);
  const [{ series_id }] = (await node.call("GET", "/v1/events")).events;
  const { events } = await node.call("GET", `/v1/catalogue?series=${series_id}`);
  assert.deepEqual(
    events.map(({ starts_at }) => new Date(starts_at).getUTCDay()),
    [2, 3, 4, 5, 6, 2, 3, 4, 5, 6, 2, 3],
  );
  for (const [at, { event_id, starts_at, phase, listing, prices, seats }] of events.entries()) {
    assert.deepEqual([starts_at.slice(11, 16), phase, listing.draft, seats.sold], ["19:30", "open", false, at ? 0 : 2]);
    assert.deepEqual([prices.currency, prices.least, prices.most, prices.all_in_most], ["GBP", 1000, 4000, 4150]);
    assert.match((await node.call("GET", `/v1/events/${event_id}/prices`)).file, /tax = "?20[^]*Child[^]*Concession/i);
    const checklist = await node.call("GET", `/v1/events/${event_id}/checklist`);
    assert.deepEqual([checklist.has_refund_rule, checklist.sends_email, checklist.missing_legal], [true, true, []]);
  }
});
