// An organiser connects a mock Stripe account and a bank account, and buyers pay through both in the shop.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Node, read } from "../support/node.mjs";
import { until } from "../support/program.mjs";
import { PASSWORD, smtpServer } from "../support/smtp.mjs";
import { SECRET_KEY, Stripe, WEBHOOK_SECRET } from "../support/stripe.mjs";
import { go, inspect, picture, press, tab } from "./browser.mjs";
import { control } from "./terms.mjs";

const IBAN = "DE89 3704 0044 0532 0130 00";

test("payments", async (t) => {
  const node = await Node.start({ config: '[notifications]\nallow_private = ["127.0.0.1"]' });
  t.after(() => node.stop());
  const [stripe, smtp] = [await Stripe.start(t), await smtpServer(t)];
  await node.call("PUT", "/v1/mail-server?organiser=Opera", {
    host: "127.0.0.1",
    port: smtp.port,
    security: "none",
    username: "opera",
    password: PASSWORD,
    sender: "tickets@opera.example",
  });
  const about = new URLSearchParams({
    name: "Aida",
    venue: "Große Bühne",
    organiser: "Opera",
    starts_at: "2099-02-01T19:30:00+01:00",
  });
  const { event_id: id } = await node.call("POST", `/v1/events?${about}`, read("config/plans/theatre.json"));
  const [api, hash] = [`/v1/events/${id}`, `#/events/${id}`];
  const { categories } = await node.call("GET", `${api}/terms`);
  await node.call(
    "PUT",
    `${api}/prices`,
    `currency = "EUR"\ntype = { id = "Adult" }\n[prices]\n${categories.map((name) => `"${name}" = 40`).join("\n")}`,
  );
  await node.call("PUT", `${api}/listing`, { kind: "opera", city: "Berlin", zone: "Europe/Berlin" });
  await node.call("POST", `${api}/open`);
  const office = await tab(t, { node, key: await node.organiser("Opera") });
  const dialog = office.getByRole("dialog").last();
  const device = (t) => tab(t, { node, key: null, origins: [node.shop, stripe.url] });

  async function pay(page, name, method) {
    await page.fill("input[name=name]", name);
    await page.fill("input[name=email]", `${name}@example.org`);
    await page.locator("#providers label", { hasText: method }).click();
    await page.click("#pay");
  }

  /** Orders two tickets for 80 euros. */
  async function order(page, name, method, language = "en") {
    await page.goto(`${node.shop}/${language}/e/${id}/tickets?quantity=2`);
    await page.click("#continue");
    await pay(page, name, method);
    return page;
  }

  /** Opens an email on another device, and follows its link. */
  async function followEmail(t, name, subject, ...words) {
    const isMeant = (one) => one.to === `${name}@example.org` && one.subject.startsWith(subject);
    const email = await until(`the email "${subject}"`, async () =>
      (await node.call("GET", `${api}/emails`)).emails.find(isMeant),
    );
    await until("it is delivered", () =>
      smtp.messages.some((message) => message.includes(email.to) && message.includes(`Subject: ${subject}`)),
    );
    for (const word of words) assert.ok(email.text.includes(word), email.text);
    const page = await device(t);
    await page.setContent(await (await node.fetch("GET", `${api}/emails/${email.sequence}`)).text());
    await picture(page, `payments-email-${subject.replaceAll(" ", "-")}`);
    await page.locator(`a[href^="${node.shop}"]`).click();
    return page;
  }

  const hasTickets = (page) => page.locator(".ticket .qr").nth(1).waitFor();
  const seats = (page) => page.locator("p:has(+ .totals)").innerText();
  const listed = (text) =>
    until(
      `the console shows "${text}"`,
      async () => (await go(office, `${hash}/payments`), office.locator("main").getByText(text).count()),
    );

  async function upload(...rows) {
    const today = new Date().toLocaleDateString("de-DE", { dateStyle: "medium" });
    const csv = [
      "Buchungstag;Verwendungszweck;Betrag;Währung",
      ...rows.map(([text, amount]) => `${today};${text};${amount};EUR`),
    ].join("\r\n");
    await go(office, `${hash}/payments`);
    await press(office, "Upload statement");
    await dialog
      .getByLabel("Bank statement")
      .setInputFiles({ name: "statement.csv", mimeType: "text/csv", buffer: Buffer.from(csv, "latin1") });
    await press(dialog, "Upload statement");
    await office.getByText("Payments in the statement").waitFor();
    return dialog.locator("summary").allInnerTexts();
  }

  await t.test("an organiser connects an account and sets the payment methods", async () => {
    await go(office, "#/payment-accounts");
    await press(office, "Connect an account");
    for (const [name, value] of Object.entries({
      api: stripe.url,
      secret_key: SECRET_KEY,
      webhook_secret: WEBHOOK_SECRET,
    })) {
      await dialog.locator(`[name=${name}]`).fill(value);
    }
    await press(dialog, "Save");
    const account = office.locator("[data-account]");
    stripe.webhookUrl = await account.locator("code.secret").innerText();
    await press(account, "Test");
    await account.getByText("The connection works").waitFor();
    assert.doesNotMatch(
      (await office.content()) + JSON.stringify(await node.call("GET", "/v1/payment-accounts")),
      /mockMock/,
    );

    await go(office, `${hash}/prices?tab=payments`);
    await control(office, "Statement descriptor").fill("OPERA");
    await office.getByLabel("Offer methods that take days").check();
    await office.getByLabel("Offer bank transfer").check();
    await control(office, "Account holder").fill("Große Bühne <gGmbH>");
    await control(office, "IBAN or account number").fill(IBAN.replace("89", "98"));
    await office.locator(".field").getByText("not a valid IBAN").waitFor();
    await inspect(office, "payments-settings");
    await control(office, "IBAN or account number").fill(IBAN.toLowerCase());
    await press(office, "Save");
    await office.getByText("No unsaved changes").waitFor();
  });

  await t.test("a buyer pays by card on a page in their language", async (t) => {
    const page = await order(await device(t), "fang", "银行卡", "zh");
    await press(page, "Card");
    await hasTickets(page);
    const [{ form }] = stripe.all("checkout.session");
    assert.deepEqual(
      [form.locale, form.customer_email, form["payment_intent_data[statement_descriptor_suffix]"]],
      ["zh", "fang@example.org", "OPERA"],
    );
    assert.match(form["line_items[0][price_data][product_data][name]"], /Aida/);
    assert.equal(stripe.all("charge")[0].amount_captured, 8000);
  });

  await t.test("a refused refund shows its reason, and staff record a part and retry the rest", async () => {
    stripe.refusals.set("/v1/refunds", "This charge cannot be refunded.");
    const {
      orders: [{ order_id }],
    } = await node.call("GET", `/v1/orders?event=${id}`);
    await node.call("POST", `${api}/orders/${order_id}/cancel`);
    await listed("This charge cannot be refunded.");
    await office.getByText("Request ID: req_mock").waitFor();
    await inspect(office, "payments-refund-failed");
    await press(office, "Record refund");
    await dialog.getByLabel("Amount").fill("30,00");
    await inspect(office, "payments-record-refund");
    await press(dialog, "Record refund");
    await office.getByText("The refund of €50.00 failed").waitFor();
    stripe.refusals.clear();
    await press(office, "Retry refund");
    await listed("There are no unmatched payments");
    assert.deepEqual(
      stripe.all("refund").map(({ amount }) => amount),
      [5000],
    );
    await go(office, `${hash}/orders/${order_id}`);
    await office.getByText("Refunded from your own funds · €30.00").waitFor();
    await picture(office, "payments-order");
  });

  await t.test("a refused buyer pays for the same seats by bank transfer, in two parts", async (t) => {
    stripe.refusals.set("/v1/checkout/sessions", "The account has no business name.");
    const page = await order(await device(t), "ada", "Card");
    await page.getByText("The payment was declined").waitFor();
    stripe.refusals.clear();
    await inspect(page, "payments-declined");
    const chosen = await seats(page);
    await pay(page, "ada", "Bank transfer");
    const reference = await page.innerText("#reference");
    assert.deepEqual(
      [await page.innerText("#iban"), await page.innerText("#holder"), await seats(page)],
      [IBAN, "Große Bühne <gGmbH>", chosen],
    );
    await page.locator("summary", { hasText: "QR code" }).click();
    await inspect(page, "payments-transfer");
    const later = await followEmail(t, "ada", "Please pay by bank transfer", IBAN, reference, "€80.00");
    assert.equal(await later.innerText("#reference"), reference);
    await listed("The account has no business name.");
    await inspect(office, "payments-awaited");
    for (const [buyer, count] of [
      ["ada", 1],
      ["nobody", 0],
    ]) {
      assert.equal(
        (await node.call("GET", `${api}/bank-transfers?search=${buyer}@example.org`)).transfers.length,
        count,
      );
    }

    const first = [`Karten ${reference.toLowerCase()}`, "50,00"];
    assert.deepEqual(await upload(first, ["Spende", "10,00"]), ["Paid in part (1)", "No match (1)"]);
    await inspect(office, "payments-statement");
    await press(dialog, "Close");
    const reminded = await followEmail(t, "ada", "Part of your payment", "remaining €30.00");
    assert.equal(await reminded.innerText("#amount"), "€30.00");
    assert.deepEqual(await upload(first, [reference, "30,00"]), ["Paid (1)", "Already recorded (1)"]);
    await press(dialog, "Close");
    await hasTickets(await followEmail(t, "ada", "Your order"));
    await later.reload();
    await hasTickets(later);
  });

  await t.test("a buyer changes the method, and can order again while the transfer is awaited", async (t) => {
    const page = await order(await device(t), "ben", "Card");
    await page.waitForURL(`${stripe.url}/**`);
    await page.goBack();
    await press(page, "Pay another way");
    await pay(page, "ben", "Bank transfer");
    const first = await page.innerText("#reference");
    await order(page, "ben", "Bank transfer");
    const second = await page.innerText("#reference");
    assert.notEqual(second, first);
    await page.getByText("Cancel or pay another way").click();
    await press(page, "Cancel reservation");
    await page.getByText("Please do not transfer any money").waitFor();
    await page.goto(`${node.shop}/en/orders`);
    await page.getByText("Awaiting payment").click();
    assert.equal(await page.innerText("#reference"), first);

    assert.deepEqual(await upload([second, "80,00"]), ["To be paid back (1)"]);
    await press(dialog, "Close");
    await listed("To be paid back");
    await picture(office, "payments-pay-back");
    for (const [action, done] of [
      ["Record refund", "There are no unmatched payments"],
      ["Record payment", "Awaiting payment: 0"],
    ]) {
      await press(office, action);
      await press(dialog, action);
      await office.getByText(done).waitFor();
    }
    await page.reload();
    await hasTickets(page);
  });

  await t.test("a pending debit keeps the seats, and a failed one can be replaced from its email", async (t) => {
    const page = await order(await device(t), "cleo", "Card");
    await press(page, "Debit");
    await page.getByRole("heading", { name: "Your payment is being processed" }).waitFor();
    await inspect(page, "payments-debit");
    const chosen = await seats(await followEmail(t, "cleo", "Payment in progress"));
    const [link] = (await node.call("GET", `${api}/emails`)).emails[0].text.match(/http\S+\/o\/\S+/);
    await listed("Pending debits");
    await stripe.settle(stripe.all("checkout.session")[0], false);
    const again = await followEmail(t, "cleo", "Payment failed", "pay another way by");
    await again.getByText("could not complete the payment").waitFor();
    await inspect(again, "payments-debit-failed");
    assert.equal(await seats(again), chosen);
    await pay(again, "cleo", "Card");
    await press(again, "Card");
    await hasTickets(again);
    await again.goto(link);
    await again.getByRole("heading", { name: "You have paid another way" }).waitFor();
  });

  await t.test("an unpaid transfer gets a reminder, and a notice when it ends", async (t) => {
    await node.call(
      "PUT",
      `${api}/policy`,
      `[bank_transfer]\naccount_holder = "Opera"\niban = "${IBAN}"\npay_within = "3601 seconds"\nremind_before = "1 hour"`,
    );
    const page = await order(await device(t), "dan", "Bank transfer");
    await followEmail(t, "dan", "Payment reminder", await page.innerText("#reference"));
    await go(office, `${hash}/payments`);
    await press(office, "Release seats");
    await press(dialog, "Release seats");
    const ended = await followEmail(t, "dan", "Reservation ended");
    await ended.getByRole("heading", { name: "no longer reserved" }).waitFor();
    await inspect(ended, "payments-ended");
  });
});
