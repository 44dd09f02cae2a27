// Payment accounts: Stripe Connect, the connection test, an event's choice and removal.

import assert from "node:assert/strict";
import { test } from "node:test";

import { read } from "../support/node.mjs";
import { SECRET_KEY, Stripe } from "../support/stripe.mjs";
import { go, inspect, press, rig, tab } from "./browser.mjs";

test("an operator connects an organiser through Stripe Connect, who sees the fee and binds an event", async (t) => {
  const { node } = rig;
  const stripe = await Stripe.start(t);
  stripe.reportsExpiry = true;
  const { event_id } = await node.call(
    "POST",
    "/v1/events?name=Gala&organiser=Opera&dedupe=true",
    read("node/tests/plans/hall.json"),
  );

  const operator = await tab(t);
  const dialog = operator.getByRole("dialog");
  await go(operator, "#/payment-accounts?organiser=Opera");
  await inspect(operator, "accounts-empty");
  await press(operator, "Connect an account");
  await dialog.locator("[name=kind]").selectOption("wechatpay");
  await inspect(operator, "accounts-wechatpay");
  await dialog.locator("[name=kind]").selectOption("stripe_platform");
  await dialog.getByLabel("API address").fill(stripe.url);
  await dialog.getByLabel("Secret key").fill("sk_test_wrong");
  await dialog.getByLabel("Webhook signing secret").fill("whsec_1");
  await press(dialog, "Test");
  await dialog.getByText(/req_mock/).waitFor();
  await inspect(operator, "accounts-refused");
  await dialog.getByLabel("Secret key").fill(` ${SECRET_KEY} `);
  stripe.webhookUrl = await dialog.locator("code").textContent();
  await press(dialog, "Save");
  await operator.locator("[data-account]").getByText(stripe.webhookUrl).waitFor();

  await press(operator, "Connect an account");
  await dialog.locator("[name=kind]").selectOption("stripe_connect");
  await dialog.getByLabel("Connected account ID").fill("acct_1");
  await dialog.getByLabel("Platform fee in percent").fill("2,5");
  await press(dialog, "Save");
  await operator.getByText(/fee is 2,5%/).waitFor();
  await inspect(operator, "accounts-list");

  const organiser = await tab(t, { key: await node.organiser("Opera") });
  await go(organiser, "#/payment-accounts");
  await press(organiser, "Test");
  await organiser.getByText("The connection works").waitFor();
  assert.equal(stripe.account, "acct_1");
  assert.deepEqual(await organiser.locator("[data-account] button").allTextContents(), [
    "Test",
    "Check the webhook",
    "Compare now",
  ]);
  await press(organiser, "Check the webhook");
  await organiser.getByText("Webhooks rejected: 1").waitFor();
  stripe.webhookSecret = "whsec_1";
  await press(organiser, "Check the webhook");
  await organiser.getByText("arrived with a valid signature").waitFor();
  await go(organiser, `#/events/${event_id}/checklist`);
  await press(organiser.locator("[data-item=payments].done"), "Choose accounts");
  await organiser.getByLabel("Use the organiser's default accounts").uncheck();
  await inspect(organiser, "accounts-choice");
  await press(organiser, "Save");
  await organiser.getByRole("dialog").waitFor({ state: "detached" });
  assert.ok((await node.call("GET", `/v1/events/${event_id}/payment-accounts`)).is_bound);

  await organiser.getByRole("link", { name: "Open the rehearsal" }).click();
  await press(organiser, "Rehearse now");
  await organiser.locator("[data-step=event]").getByText("The event has no prices.").waitFor();
  await organiser.locator("[data-step=backup]").getByText("Ask the operator").waitFor();
  await inspect(organiser, "rehearsal");
  await organiser.getByRole("link", { name: "Go to the checklist" }).click();
  await organiser.locator(".sticky").getByText("Rehearsed on").waitFor();
  await inspect(organiser, "rehearsal-checklist");

  await press(operator.locator("[data-account^=connect]"), "Remove");
  await press(dialog, "Remove");
  await operator.getByText("The account was deleted").waitFor();
  await organiser.reload();
  await organiser.locator("[data-item=payments].missing").waitFor();
  await organiser.getByText("Out of date").waitFor();
});
