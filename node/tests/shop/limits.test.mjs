// Limits count people: not browsers, and not networks.

import assert from "node:assert/strict";

import { check, checkOut, hold, inspect, pay, soon } from "./harness.mjs";

const plan = '[[section]]\nname = "Hall"\nrows = 10\nseats = 10';
const prices = `currency = "EUR"
type = { id = "adult" }
prices = { Hall = 10 }
rule = { id = "welcome", kind = "percent", off = 50, codes = "HELLO", uses_per_buyer = 1 }`;
const transfer = 'bank_transfer = { account_holder = "Hall", iban = "DE89370400440532013000", pay_within = "7 days" }';
const english = { languages: ["en"] };

async function order(page, email, provider) {
  await page.fill("[name=name]", "Ada");
  await page.fill("[name=email]", email);
  if (provider) await page.check(`[name=provider][value=${provider}]`);
  await page.click("#pay");
}

/** Waits for the sign-in prompt, and follows it back to where the buyer was. */
async function signIn(page, cluster, email) {
  await page.waitForSelector("#limit");
  await inspect(page, "limit");
  await page.fill("[name=email]", email);
  await page.click("main button.primary");
  await page.waitForURL(/sign-in\/code/);
  await page.goto((await cluster.email(email, /sign_in/)).links[0]);
  await page.click("main button.primary");
  await page.waitForSelector("#pay");
}

async function enterCode(page, code) {
  await page.click("#codes summary");
  await page.fill("[name=code]", code);
  await page.click("#apply");
}

check(
  27,
  "a ticket limit follows the inbox",
  async ({ cluster, url, tab, text }) => {
    const picker = url(`/e/${await cluster.event({ plan, prices, tables: "[rules]\nbuyer_limit = 2" })}/tickets`);
    const page = await tab();
    for (const email of ["limit@münchen.test", "li-mit@münchen.test"]) {
      await hold(page, picker, 2);
      await checkOut(page, { email });
      await pay(page);
    }
    const alias = "limit+2@xn--mnchen-3ya.test";
    await hold(page, picker, 2);
    await order(page, alias);
    // The order under the other spelling may be a stranger's, so it stops only those who have not signed in.
    await signIn(page, cluster, alias);
    await page.click("#pay");
    await page.waitForURL(/\/pay\?/);
    await pay(page);
    await hold(page, picker, 1);
    await order(page, alias);
    await page.getByText(text("refusal.LIMIT_PER_BUYER")).waitFor();
  },
  english,
);

check(
  27,
  "a code works once for a person",
  async ({ cluster, url, tab, text }) => {
    const [picker, page] = [url(`/e/${await cluster.event({ plan, prices })}/tickets`), await tab()];
    const email = "once@example.org";
    for (const finish of [() => page.waitForURL(/\/pay\?/).then(() => pay(page)), () => signIn(page, cluster, email)]) {
      await hold(page, picker, 2);
      await enterCode(page, "HELLO");
      await page.locator("#pay", { hasText: "10.00" }).waitFor();
      await order(page, email);
      await finish();
    }
    await page.click("#pay");
    await page.getByText(text("refusal.DISCOUNT_USED")).waitFor();
    await inspect(page, "discount-used");
    assert.match(await page.innerText("#pay"), /20\.00/);
    await checkOut(page, { email });
    await pay(page);
  },
  english,
);

check(27, "awaited transfers lock out neither a person nor the hall", async ({ language, cluster, url, tab, text }) => {
  const id = await cluster.event({ plan, prices, policy: transfer });
  const [email, stranger, owner] = [`awaited-${language}@example.org`, await tab(), await tab()];
  const reserve = async (page, address) => {
    await hold(page, url(`/e/${id}/tickets`), 8);
    await order(page, address, "bank_transfer");
  };
  await reserve(stranger, email);
  await stranger.waitForSelector("#pending");
  await reserve(owner, email);
  await signIn(owner, cluster, email);
  await owner.click("#pay");
  await owner.waitForSelector("#replace");
  await inspect(owner, "replace-unpaid");
  await owner.click("#replace");
  await owner.waitForSelector("#pending");

  await reserve(stranger, "second@example.org");
  await stranger.waitForSelector("#pending");
  await reserve(stranger, "third@example.org");
  await stranger.getByText(text("refusal.TRANSFER_LIMIT")).waitFor();
  const { matters } = await cluster.call("GET", "/v1/attention");
  assert.equal(matters.find((it) => it.event_id === id && it.what === "awaited_at_cap").count, 16);
  await stranger.locator("[name=provider]:not([value=bank_transfer])").first().check();
  await checkOut(stranger, { email: "third@example.org" });
  await pay(stranger);
});

check(
  27,
  "a network that has used up its limits lets the next person in",
  async ({ cluster, url, tab }) => {
    const [picker, page] = [url(`/e/${await cluster.event({ plan, prices })}/tickets`), await tab()];
    const post = (to, fields) =>
      fetch(to, { method: "POST", body: new URLSearchParams(fields) }).then((it) => it.text());
    await hold(page, picker, 2);
    const contents = await page.inputValue("[name=contents]");
    for (let at = 0; at < 31; at++) await post(page.url(), { contents, do: "update", code: `WRONG${at}` });
    for (let at = 0; at < 61; at++) await post(url("/sign-in"), { email: `next+${at}@example.org` });
    assert.match(await post(url("/sign-in"), { email: "next@example.org", proof: "wrong" }), /id="challenge"/);
    await enterCode(page, "HELLO");
    await signIn(page, cluster, "next@example.org");
    await enterCode(page, "HELLO");
    await page.locator("#pay", { hasText: "10.00" }).waitFor();
  },
  { cluster: { shop: "" }, ...english },
);

check(
  27,
  "postage ends at the cut-off",
  async ({ cluster, url, tab }) => {
    for (const [setting, choices] of [
      ["", 0],
      ["post_cutoff_days = 2", 1],
    ]) {
      const id = await cluster.event({
        plan,
        prices,
        name: `Postage ${choices}`,
        starts: soon(3 * 86400),
        policy: `notifications = ["mail", "paper"]\n${setting}`,
      });
      const page = await tab();
      await hold(page, url(`/e/${id}/tickets`));
      assert.equal(await page.locator("[name=delivery][value=post]").count(), choices);
    }
  },
  english,
);
