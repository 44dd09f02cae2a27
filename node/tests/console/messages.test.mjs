// Messages to buyers: the preview, a test, sending, a scheduled campaign and the reminder's switch.

import assert from "node:assert/strict";
import { test } from "node:test";

import { smtpServer } from "../support/smtp.mjs";
import { go, inspect, press, rig, tab } from "./browser.mjs";

test("a manager writes to tonight's buyers, turns the reminder on, and stops a scheduled campaign", async (t) => {
  const id = await rig.node.theatre("Tosca", { starts: new Date(Date.now() + 7_200_000).toISOString() });
  const { port, messages } = await smtpServer(t);
  await rig.node.call("PUT", "/v1/mail-server?organiser=Opera", {
    host: "127.0.0.1",
    port,
    security: "none",
    sender: "office@opera.example",
  });
  for (const name of ["Ada", "Ada", "Bob"]) await rig.node.sell(id, 1, { name, email: `${name}@buyer.example` });
  const count = (subject) => messages.filter((message) => message.includes(`Subject: ${subject}`)).length;
  const page = await tab(t);
  const dialog = page.locator("dialog[open]");
  const row = (text, state) => page.getByRole("row").filter({ hasText: text }).getByText(state, { exact: true });
  await go(page, `#/events/${id}/messages`);
  await page.getByRole("link", { name: "Write to buyers" }).click();
  await page.getByLabel("Subject").fill("Car park closed");
  await page.locator("textarea").fill("Hello {name},\n{evnt}");
  await press(page, "Preview");
  await page.getByText("line 2: {evnt} is not a placeholder").waitFor();
  await page.locator("textarea").fill("Hello {name},\n\nPlease take the <b>bus</b> to {event}.");
  await press(page, "Add a translation");
  await inspect(page, "message-form");
  await press(page, "Preview");
  await dialog.getByText("2 recipients").waitFor();
  await dialog.getByText("take the <b>bus</b> to Tosca.").waitFor();
  await dialog.getByLabel("Address for a test").fill("office@opera.example");
  await press(dialog, "Send a test");
  await dialog.getByText("The test was sent").waitFor();
  await inspect(page, "message-preview");
  await dialog.getByRole("button", { name: "Send now" }).dblclick();
  await row("Car park closed", "Sent").waitFor();
  assert.equal(count("Car park closed"), 2);
  assert.equal(count("[TEST] Car park closed"), 1);

  await page.getByRole("switch").check();
  await row("Reminder", "Sent").waitFor();
  assert.equal(count("Reminder"), 2);
  await inspect(page, "messages");
  await page.getByRole("switch").uncheck();
  await page.getByText("The reminder is off.").waitFor();
  assert.equal((await rig.node.call("GET", `/v1/events/${id}/terms`)).policy.values.event_reminder, undefined);

  const day = `${new Date().getFullYear() + 1}-07-01`;
  await rig.node.call("PUT", "/v1/profile?organiser=Opera", { address: "Street 1" });
  await go(page, "#/messages/new");
  await page.getByLabel("Subject").fill("New season");
  await page.locator("textarea").fill("Book now.");
  await page.getByLabel("Send at").fill(`${day}T10:00`);
  await press(page, "Preview");
  await dialog.getByLabel("Address for a test").fill("office@opera.example");
  await press(dialog, "Send a test");
  await dialog.getByText("The test was sent").waitFor();
  assert.match(messages.at(-1), /List-Unsubscribe: <https:.*>\r\nList-Unsubscribe-Post: List-Unsubscribe=One-Click/);
  await dialog.getByRole("button", { name: "Schedule for" }).click();
  await row("New season", "Scheduled").waitFor();
  const { mailings } = await rig.node.call("GET", "/v1/mailings");
  assert.equal(Date.parse(mailings[0].send_at), Date.parse(`${day}T10:00+02:00`));
  await inspect(page, "campaigns");
  await press(page, "Stop this message");
  await press(dialog, "Stop this message");
  await row("New season", "Cancelled").waitFor();
});

test("the list names a message's time slot", async (t) => {
  const page = await tab(t);
  const audience = { event_id: 999, day: "2099-02-01", section: 3 };
  const mailings = [{ mailing_id: 1, texts: [], state: "sent", sent: 1, event_name: "Museum", audience }];
  const slots = [{ section: 3, time: "15:00", product: "Entry" }];
  await page.route("**/v1/mailings*", (route) => route.fulfill({ json: { organiser: "Opera", mailings } }));
  await page.route("**/v1/events/999/slots*", (route) => route.fulfill({ json: { slots } }));
  await go(page, "#/messages");
  await page.getByText("15:00 · Entry").waitFor();
});
