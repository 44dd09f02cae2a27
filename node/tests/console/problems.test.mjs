// The platform's problems on the home page and in the banner.

import assert from "node:assert/strict";
import { test } from "node:test";

import { freeAddresses } from "../support/node.mjs";
import { go, inspect, press, rig, tab } from "./browser.mjs";

test("a failing mail server is shown to the operator on every page, and not to an organiser", async (t) => {
  const [{ node }, page] = [rig, await tab(t)];
  await go(page, "#/");
  await page.getByText("There is no backup").waitFor();
  await page.getByText("Nobody is emailed about problems").waitFor();

  const [host, port] = (await freeAddresses(1))[0].split(":");
  await node.call("PUT", "/v1/mail-server", {
    host,
    port: Number(port),
    security: "none",
    sender: "box@opera.example",
  });
  await node.sell(await node.theatre("Aida"), 1, { email: "zoe@example.org" });
  await go(page, "#/events");
  const banner = page.getByRole("link", { name: "Emails are not being sent" });
  await banner.waitFor();
  await inspect(page, "problem-banner");
  await banner.click();
  await page.getByText("fails at these mail servers: 127.0.0.1").waitFor();
  await go(page, "#/");
  assert.equal(await page.getByText("Nothing needs attention").count(), 0);
  await inspect(page, "problems");

  const organiser = await tab(t, { key: await node.organiser("Opera") });
  await go(organiser, "#/");
  assert.equal(await organiser.locator(".platform-problems, .problem-banner").count(), 0);
});

test("a clock is confirmed with the browser's time, not with its own", async (t) => {
  const page = await tab(t);
  const problems = [{ kind: "clock_provisional", urgent: true, nodes: [1], title: "Time", cause: "", remedy: "" }];
  await page.route("**/v1/problems?*", (route) =>
    route.fulfill({ json: { problems, emails: { state: "off", recipients: [] } } }),
  );
  await page.clock.setFixedTime("2020-01-01T00:00:00Z");
  await go(page, "#/");
  await press(page, "Check the time of node 1");
  const [response] = await Promise.all([page.waitForResponse("**/clock/confirm"), press(page, "Confirm the time")]);
  assert.deepEqual([response.request().postDataJSON(), response.status()], [{ time: "2020-01-01T00:00:00.000Z" }, 409]);
});
