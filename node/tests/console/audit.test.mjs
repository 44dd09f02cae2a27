// An organiser finds out who changed the IBAN, and filters, pages and exports the audit log.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { Node } from "../support/node.mjs";
import { go, inspect, press, tab } from "./browser.mjs";
import { CLIENT, identityProvider } from "./identity-provider.mjs";

const [OLD, NEW] = ["DE89370400440532013000", "GB29NWBK60161331926819"];
const policy = (iban, holder) =>
  `[bank_transfer]\naccount_holder = '${holder}'\niban = "${iban}"\npay_within = "7 days"`;

test("audit log", async (t) => {
  const node = await Node.start();
  t.after(() => node.stop());
  const [aida, tosca] = [await node.theatre("=Aida"), await node.theatre("Tosca")];
  await node.call("PUT", `/v1/events/${aida}/policy`, policy(OLD, "Opera"));
  for (let count = 0; count < 26; count++) {
    for (const verb of ["pause", "resume"]) await node.call("POST", `/v1/events/${tosca}/${verb}`);
  }
  const key = await node.organiser("Opera");
  const holder = '<b>"; bic: "A" → "B"';
  await node.call("PUT", `/v1/events/${aida}/policy`, policy(NEW, holder));
  await node.call("PUT", "/v1/profile?organiser=Circus", { name: "Circus", email: "clowns@circus.example" });

  const page = await tab(t, { node, key });
  const rows = page.locator("tbody tr");
  async function afterLoad(act) {
    await page.evaluate(() => {
      globalThis.loading = new Promise((done) => addEventListener("opened", () => done(), { once: true }));
    });
    await act();
    await page.evaluate(() => globalThis.loading);
    return rows.count();
  }
  const show = () => afterLoad(() => press(page, "Show"));

  await go(page, "#/audit");
  assert.equal(await rows.count(), 50);
  assert.match(await rows.first().innerText(), /Policy changed/);
  assert.deepEqual(await rows.first().locator("del, ins").allInnerTexts(), [OLD, NEW, "Opera", holder]);
  assert.doesNotMatch(await page.innerText("main"), /circus/i);
  const person = await rows.first().getByRole("link").innerText();
  await inspect(page, "audit");
  await afterLoad(() => page.getByRole("link", { name: "Older records" }).click());
  assert.match(await rows.last().innerText(), /Event created/);

  const [file] = await Promise.all([page.waitForEvent("download"), press(page, "Export as CSV")]);
  const csv = await readFile(await file.path(), "utf8");
  assert.equal(csv.match(/Sale paused/g).length, 26);
  assert.ok(csv.includes(`IBAN: ${OLD} → ${NEW}`) && csv.includes(`"'=Aida`), csv);

  await page.selectOption("[name=kind]", "destinations");
  await page.fill("[name=person]", ` ${person.toUpperCase()} `);
  const today = new Date().toLocaleDateString("sv-SE", { timeZone: "Europe/Berlin" });
  await page.fill("[name=until]", today);
  assert.equal(await show(), 2);
  await page.selectOption("[name=event]", String(tosca));
  assert.equal(await show(), 0);
  for (const filter of ["person=nobody", "from=2098-01-01", "until=2020-01-01", "kind=money"]) {
    await go(page, `#/audit?${filter}`);
    await page.getByText("No records found").waitFor();
  }

  // A renamed route has the same text in new records and in those with its former path.
  for (const [text, ...routes] of [
    ["Accounting period closed", "ledger/close", "books/close"],
    ["Payout or fee recorded", "ledger/transfers", "books/transfers"],
    ["Tickets refunded", "orders/{order_id}/refund", "orders/{order_id}/take-back"],
  ]) {
    const names = await page.evaluate(async (routes) => {
      const { actionName } = await import("/console/audit/records.js");
      return routes.map((route) => actionName(`POST /v1/events/{event_id}/${route}`));
    }, routes);
    assert.deepEqual(names, [text, text]);
  }

  const operator = await tab(t, { node, locale: "zh-CN", viewport: { width: 390, height: 800 } });
  await go(operator, "#/audit?kind=destinations");
  await operator.getByText("回复地址: 无 → clowns@circus.example").waitFor();
  await inspect(operator, "audit-phone");
});

test("a stale session enters the password before it changes the IBAN of a series", async (t) => {
  const { issuer, serve } = await identityProvider(t);
  const node = await Node.start();
  t.after(() => node.stop());
  const [email, password] = ["owner@work.example", "correct horse battery"];
  serve(node.url, { owner: { email, email_verified: true, signedInAt: Math.floor(Date.now() / 1000) - 660 } }, "ES384");
  await node.call("PUT", "/v1/identity-provider?organiser=Opera", { name: "Work", issuer, ...CLIENT });
  const { link } = await node.call("POST", "/v1/team", { email, organiser: "Opera", roles: ["organiser"] });
  const body = JSON.stringify({ token: link.split("=").at(-1), new_password: password });
  await fetch(`${node.url}/v1/password`, { method: "POST", headers: { "x-onsale-console": "1" }, body });
  const event = `/v1/events/${await node.theatre("Aida")}`;
  await node.call("PUT", `${event}/policy`, policy(OLD, "Opera"));
  await node.call("POST", `${event}/series`, { every: "day", count: 2 });

  const page = await tab(t, { node, key: null, origins: [issuer] });
  await page.goto(`${node.url}/`);
  await press(page, "Continue with Work");
  await page.getByRole("link", { name: "owner" }).click();
  await page.waitForSelector("body.inside main:not([aria-busy]) h1");
  const save = (text) =>
    page.evaluate(
      async ([path, policy]) => {
        const { send, newKey } = await import("/console/api.js");
        const { performances } = await send("POST", path, { edits: [{ edit: { terms: { policy } } }] }, newKey());
        return performances.map((date) => date.outcome);
      },
      [`${event}/series/edits`, { base: policy(OLD, "Opera"), text }],
    );
  assert.deepEqual(await save(policy(OLD, "Opera").replace("7 days", "5 days")), ["changed", "changed"]);
  const saving = save(policy(NEW, "Opera").replace("7 days", "5 days"));
  const dialog = page.getByRole("dialog", { name: "Confirm that it is you" });
  await dialog.getByLabel(/^Password/).fill(password);
  assert.ok((await node.call("GET", `${event}/policy`)).source.includes(OLD));
  await press(dialog, "Confirm");
  assert.deepEqual(await saving, ["changed", "changed"]);
  assert.ok((await node.call("GET", `${event}/policy`)).source.includes(NEW));
});
