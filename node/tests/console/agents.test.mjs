// An organiser gives an agent an allotment and a commission, and the agent sells and reads the statement.

import assert from "node:assert/strict";
import { test } from "node:test";

import { go, inspect, press, rig, tab } from "./browser.mjs";

test("an organiser invites an agent to a series, and the agent sees only their own business", async (t) => {
  const { node } = rig;
  const plan = (await node.call("POST", "/v1/plans/convert", '[[section]]\nname = "Stalls"\nrows = 4\nseats = 10'))
    .plan;
  const { event_id: id } = await node.call("POST", "/v1/events", {
    name: "Tosca",
    organiser: "Riverside",
    starts_at: "2099-02-01T19:30:00Z",
    plan,
  });
  const path = `/v1/events/${id}`;
  await node.call("PUT", `${path}/prices`, 'currency = "GBP"\ntype = { id = "adult" }\nprices = { Stalls = 50 }');
  await node.call("POST", `${path}/series`, { every: "day", count: 2 });
  await node.call("POST", `${path}/open`);
  await node.sell(id, 1, { name: "Venue Buyer" });

  const manager = await tab(t, { key: await node.organiser("Riverside") });
  const dialog = manager.getByRole("dialog");
  await go(manager, "#/agents");
  await press(manager, "Invite an agent");
  await dialog.locator("[name=name]").fill("City Agent");
  await dialog.locator("[name=email]").fill("desk@agent.example");
  await press(dialog, "Invite");
  const invitation = await manager.locator(".team-link code").innerText();
  await press(dialog, "Close");
  await press(manager, "Assign events");
  await dialog.locator("[name=allotment]").fill("2");
  await dialog.locator("[name=percent]").fill("8");
  await inspect(manager, "agents-assign");
  await press(dialog, "Save");
  await manager.getByRole("link", { name: "Tosca: all dates" }).waitFor();
  await inspect(manager, "agents");

  const agent = await tab(t, { key: null });
  const refused = [];
  agent.on("response", (response) => response.status() === 403 && refused.push(response.url()));
  await agent.goto(invitation);
  await agent.getByLabel(/^New password/).fill("correct horse battery");
  await press(agent, "Join the team");
  await agent.getByRole("link", { name: "Tosca" }).nth(1).waitFor();
  await inspect(agent, "agent-home");
  await agent.getByRole("link", { name: "Tosca" }).first().click();
  await agent.locator(".quick button").nth(2).click();
  await agent.getByText("more than you have left").waitFor();
  await agent.getByText("2 of 2 left").waitFor();
  await agent.locator(".quick button").nth(1).click();
  await inspect(agent, "agent-counter");
  await press(agent, /£100/);
  await agent.locator(`a[href^="#/events/${id}/orders/"]`).click();
  await agent.getByRole("button", { name: "Reissue" }).first().waitFor();
  await inspect(agent, "agent-order");
  await go(agent, "#/orders");
  assert.equal(await agent.locator("tbody tr").count(), 1);
  assert.doesNotMatch(await agent.locator("body").innerText(), /Venue Buyer|Customers|Gift cards/);

  await go(agent, "#/statement");
  await manager.locator(".agent", { hasText: "City Agent" }).getByRole("link", { name: "Statement" }).click();
  for (const page of [agent, manager]) {
    for (const amount of ["£100.00", "£8.00", "£92.00"]) await page.getByText(amount).first().waitFor();
  }
  assert.deepEqual(refused, []);

  await go(manager, `#/events/${id}/sellers`);
  assert.match(await manager.locator("tbody").innerText(), /City Agent\s+Invited\s+2\s+2\s+8%/);
  await inspect(manager, "agents-event");
  await press(manager, "Edit");
  await dialog.locator("[name=percent]").fill("9");
  await manager.route(/\/sellers\/\d+/, (route) => route.fulfill({ status: 204 }));
  const [saved] = await Promise.all([manager.waitForRequest(/\/sellers\/\d+/), press(dialog, "Save")]);
  assert.deepEqual(saved.postDataJSON(), { percent: "9" });
  await dialog.waitFor({ state: "hidden" });
  await go(manager, "#/agents");
  await press(manager, "Remove");
  await press(dialog, "Remove");
  await manager.getByText("Removed", { exact: true }).waitFor();
  await agent.reload();
  await agent.getByRole("button", { name: "Sign in", exact: true }).waitFor();
});

test("a copy that is made in the console admits only invited partners, and wide keys are flagged", async (t) => {
  const { node } = rig;
  const { partner_id } = await node.call("POST", "/v1/partners", { name: "Kiosk" });
  await node.call("POST", "/v1/keys", { role: "box-office", organiser: "Riverside", partner_id });
  const page = await tab(t);
  const dialog = page.getByRole("dialog");
  await go(page, `#/events/${await node.theatre("Norma")}/details`);
  await press(page, "Copy event");
  await dialog.locator("[name=start]").fill("2099-06-01T19:30");
  await press(dialog, "Copy event");
  await page.waitForURL(/events\/\d+$/);
  const { sellers } = await node.call("GET", `/v1${new URL(page.url()).hash.slice(1)}/sellers`);
  assert.deepEqual(
    sellers.map(({ name, may_sell }) => [name, may_sell]),
    [["Kiosk", false]],
  );
  await node.call("POST", "/v1/keys", { role: "box-office", organiser: "Riverside", partner_id, all_orders: true });
  await go(page, "#/access");
  await page.getByText("Sees others' orders").waitFor();
  await inspect(page, "agents-keys");
});
