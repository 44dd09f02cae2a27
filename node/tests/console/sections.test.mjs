// One day of a festival is cancelled in the console.

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "../support/program.mjs";
import { smtpServer } from "../support/smtp.mjs";
import { go, inspect, press, rig, tab } from "./browser.mjs";

const SECTIONS = { Friday: 0, Sunday: 1, Weekend: 2 };

test("cancelling a day refunds its buyers, and emails only them and the holders of passes", async (t) => {
  const { node } = rig;
  const { port, messages } = await smtpServer(t);
  const prices = { adult: "40" };
  const day = (name, date) => ({
    name,
    capacity: 50,
    prices,
    from: `2083-07-${date}T12:00`,
    until: `2083-07-${date}T23:00`,
  });
  const { event_id: id } = await node.call("POST", "/v1/events-from-products", {
    event: { name: "Lakeside", organiser: "Opera", time_zone: "Europe/Berlin", starts_at: "2083-07-09T10:00:00Z" },
    edits: {
      currency: "EUR",
      types: [{ id: "adult" }],
      products: [
        day("Friday", "09"),
        day("Sunday", "11"),
        { name: "Weekend", kind: "pass", capacity: 9, prices, includes: ["Friday", "Sunday"] },
      ],
    },
  });
  const call = (method, path, body) => node.call(method, `/v1/events/${id}/${path}`, body);
  await node.call("PUT", "/v1/mail-server?organiser=Opera", {
    host: "127.0.0.1",
    port,
    security: "none",
    sender: "office@opera.example",
  });
  await call("POST", "open");
  for (const [name, ...products] of [
    ["ada", "Friday", "Sunday"],
    ["bo", "Friday"],
    ["cy", "Weekend"],
  ]) {
    const lines = products.map((product) => ({ section: SECTIONS[product], quantity: 1 }));
    const { hold_id } = await call("POST", "counter/holds", { lines });
    await call("POST", "counter/orders", { hold_id, payment_reference: "cash", name, email: `${name}@buyer.example` });
  }
  await until("the confirmations are sent", () => messages.length === 3);

  const page = await tab(t);
  const dialog = page.getByRole("dialog");
  await go(page, `#/events/${id}/products`);
  await press(page, "Cancel and refund Sunday");
  const refundPasses = dialog.getByRole("radio", { name: /^Cancel them too/ });
  assert.equal(await refundPasses.isChecked(), false);
  await refundPasses.click();
  await dialog.getByText("Tickets to cancel: 2").waitFor();
  await inspect(page, "sections-cancel");
  await dialog.getByRole("radio", { name: /^Keep them valid/ }).click();
  await dialog.getByText("Tickets to cancel: 1").waitFor();
  await press(dialog, "Cancel and refund");

  await until("the buyers are notified", () => messages.length > 4);
  await until("nothing waits", async () => (await call("GET", "notifications")).destinations[0].waiting === 0);
  assert.equal(messages.length, 5);
  const lastTo = (name) => messages.findLast((message) => message.includes(`${name}@buyer.example`));
  assert.match(lastTo("ada"), /Subject: Tickets cancelled.*11 Jul/s);
  assert.match(lastTo("cy"), /Subject: Change to your pass/);
  assert.deepEqual(await call("GET", "sections/status"), {
    closed: [2],
    cancelled: [1],
    retired: [],
    orders_to_refund: 0,
  });
  const { rows } = await node.call("GET", `/v1/reports/tickets?event=${id}`);
  assert.deepEqual(rows.map(([, place]) => place.split(":")[0]).sort(), ["Friday", "Friday", "Weekend"]);
});
