// Companies get their invoices before or after they pay, and staff find them on the order and in the list.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { Node, read } from "../support/node.mjs";
import { smtpServer } from "../support/smtp.mjs";
import { go, inspect, press, tab } from "./browser.mjs";

const POLICY = '[bank_transfer]\naccount_holder = "Opera"\niban = "DE89370400440532013000"\npay_within = "7 days"';
const SELLER = { name: "Opera Ltd", address: "1 Old Street\n10115 Berlin", vat_number: "DE111111111" };

async function download(page, name) {
  const [file] = await Promise.all([page.waitForEvent("download"), page.getByRole("link", { name }).click()]);
  return readFile(await file.path(), "latin1");
}

test("invoices", async (t) => {
  const node = await Node.start();
  t.after(() => node.stop());
  const { port, messages } = await smtpServer(t);
  const server = { host: "127.0.0.1", port, security: "none", sender: "office@opera.example" };
  await node.call("PUT", "/v1/mail-server?organiser=Opera", server);
  const about = new URLSearchParams({ name: "Aida", organiser: "Opera", starts_at: "2099-02-01T19:30:00+01:00" });
  const { event_id: id } = await node.call("POST", `/v1/events?${about}`, read("config/plans/theatre.json"));
  const api = `/v1/events/${id}`;
  const prices = (await node.call("GET", `${api}/terms`)).categories.map((category) => `"${category}" = 40`);
  await node.call("PUT", `${api}/prices`, `currency = "EUR"\ntype = { id = "Adult" }\n[prices]\n${prices.join("\n")}`);
  await node.call("PUT", `${api}/policy`, POLICY);
  await node.call("PUT", `${api}/listing`, { kind: "opera", city: "Berlin", zone: "Europe/Berlin" });
  await node.call("POST", `${api}/open`);

  const office = await tab(t, { node, key: await node.organiser("Opera") });
  await go(office, `#/events/${id}/checklist`);
  await office.getByText("Invoices need your address and VAT number").waitFor();
  await inspect(office, "invoices-checklist");
  await node.call("PUT", "/v1/profile?organiser=Opera", SELLER);
  await office.reload();
  await office.getByRole("link", { name: "Add the reason" }).click();
  await press(office, "Reason for 0% tax");
  await office.fill("[name=reason]", "Exempt cultural service");
  await press(office.getByRole("dialog"), "Save");
  await office.getByRole("dialog").waitFor({ state: "detached" });

  async function checkOut(email, address) {
    const page = await tab(t, { node, key: null, origins: [node.shop] });
    await page.goto(`${node.shop}/en/e/${id}/tickets?quantity=2`);
    await page.click("#continue");
    await page.fill("input[name=name]", "Ada Byron");
    await page.fill("input[name=email]", email);
    if (address) {
      await page.getByText("I need an invoice").click();
      await page.fill("[name=invoice_to]", address);
      await inspect(page, "invoices-checkout");
    }
    await page.click("#pay");
    return [page, await page.innerText("#reference")];
  }

  const [buyer, reference] = await checkOut("ada@example.org", "<b>Engines</b> Ltd\n2 High Street");
  await inspect(buyer, "invoices-transfer");
  await buyer.getByRole("link", { name: "Invoice INV-00001" }).click();
  await buyer.getByText("Exempt cultural service").waitFor();
  await inspect(buyer, "invoices-document");
  const pdf = await download(buyer, "Download PDF");
  assert.match(pdf, /^%PDF.*factur-x\.xml/s);
  const xml = await download(buyer, "Download e-invoice");
  assert.match(xml, /<cbc:ID>INV-00001<.*&lt;b&gt;Engines.*DE89370400440532013000/s);

  // Another buyer asks only on the transfer's page, and then gives up.
  const [other] = await checkOut("bob@example.org");
  const transferPage = other.url();
  await other.getByRole("link", { name: "Request an invoice" }).click();
  await other.fill("[name=invoice_to]", "Looms Ltd");
  await other.click("main form button");
  await other.getByText("INV-00002").waitFor();
  const orderPage = other.url().replace(/\/invoice.*/, "");
  await other.goto(transferPage);
  await other.click("details:has(#release) summary");
  await other.click("#release");
  await other.goto(orderPage);
  await other.getByRole("link", { name: "Credit note INV-00003" }).waitFor();
  await inspect(other, "invoices-lapsed");

  await node.call(
    "POST",
    "/v1/bank/statements?organiser=Opera",
    `Date,Amount,Currency,Reference\n2026-09-04,80,EUR,${reference}`,
  );
  await node.call("PUT", "/v1/profile?organiser=Opera", { ...SELLER, vat_number: "DE222222222" });
  const { invoices } = await node.call("GET", "/v1/invoices");
  await go(office, `#/events/${id}/orders/${invoices.at(-1).order_id}`);
  assert.equal(await download(office, "PDF INV-00001"), pdf);
  assert.equal(await download(office, "XML INV-00001"), xml);
  await inspect(office, "invoices-order");

  await node.call("POST", "/v1/subjects/erase", { email: "ada@example.org" });
  await buyer.reload();
  await buyer.getByText("Your details were erased").waitFor();
  assert.equal((await fetch(`${buyer.url()}/pdf`)).status, 404);
  await go(office, "#/invoices");
  await office.getByText("<b>Engines</b> Ltd").waitFor();
  await inspect(office, "invoices-list");
  assert.equal(await download(office, "PDF INV-00001"), pdf);
  assert.equal((await download(office, "Export CSV")).trim().split("\n").length, 4);
  assert.ok(messages.some((text) => text.includes("INV-00001.pdf")));
});
