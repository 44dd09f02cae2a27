// Consent to marketing: the box, its confirmation by email, and the ways to withdraw it.

import assert from "node:assert/strict";

import { buy, check, checkOut, each, hold, inspect, pay, press, until } from "./harness.mjs";

const organiser = "Opera <&> Co";

async function subscribeAndWithdraw({ cluster, url, tab, text }) {
  const picker = url(`/e/${await cluster.event({ top: `organiser = "${organiser}"` })}/tickets`);
  const [page, email, used] = [await tab(), "fan@example.org", new Set()];
  const count = async () =>
    (await cluster.call("GET", `/v1/customer-tags?organiser=${encodeURIComponent(organiser)}`)).subscribers;
  const shown = (topic) => page.getByRole("heading", { name: text(`consent.${topic}.title`) }).waitFor();
  /** Confirms from the newest email, and returns the address for one-click requests. */
  async function confirm() {
    const link = await until("an email asks to confirm", () =>
      cluster
        .messages()
        .flatMap(({ links }) => links)
        .find((it) => it.includes("/subscribe/") && !used.has(it)),
    );
    used.add(link);
    const elsewhere = await fetch(link, { headers: { "accept-language": "ja" } });
    assert.ok(elsewhere.url.startsWith(url("/subscribe/")), elsewhere.url);
    await page.goto(link);
    assert.equal(await count(), 0);
    await inspect(page, "consent-confirm");
    await press(page, text("consent.confirm.button"));
    await shown("active");
    return `${cluster.shop}/unsubscribe/${(await page.getAttribute("main a[href*='/unsubscribe/']", "href")).split("/").pop()}`;
  }

  await hold(page, picker, 1);
  const box = page.getByLabel(text("consent.wording", { organiser }));
  assert.equal(await box.isChecked(), false);
  await box.check();
  await page.reload();
  await page.fill("[name=name]", "-");
  await page.fill("[name=email]", email);
  await page.click("#pay");
  await page.getByText(text("checkout.name_missing")).first().waitFor();
  assert.ok(await box.isChecked());
  await inspect(page, "consent-box");
  await checkOut(page, { email });
  await pay(page);
  const oneClick = await confirm();

  await hold(page, picker, 1);
  assert.equal(await box.isChecked(), false);
  await checkOut(page, { email });
  await pay(page);
  await page.goto(oneClick);
  await shown("withdraw");
  await inspect(page, "consent-withdraw");

  const post = async (address, body) => (await fetch(address, { method: "POST", body, redirect: "manual" })).status;
  for (const body of [new URLSearchParams(), new FormData()]) {
    assert.equal(await count(), 1);
    body.set("List-Unsubscribe", "One-Click");
    assert.equal(await post(`${oneClick}?lang=de`, body), 200);
    await page.goto([...used].pop());
    await shown("ended");
    await buy(page, picker, { quantity: 1, email, optIn: true });
    await confirm();
  }

  await page.goto(url("/sign-in"));
  await page.fill("[name=email]", email);
  await page.click("main button.primary");
  await page.goto((await cluster.email(email, /sign_in/)).links[0]);
  await page.click("main button.primary");
  await press(page, text("consent.list.title"));
  await shown("list");
  await inspect(page, "consent-list");
  await press(page, text("consent.withdraw.title"));
  await shown("ended");
  assert.equal(await count(), 0);

  // One mail provider sends more than any client's allowance of forms.
  for (let round = 0; round < 16; round++) {
    assert.deepEqual(new Set(await Promise.all(each(50, () => post(oneClick)))), new Set([200]));
  }
  assert.notEqual(await post(oneClick.slice(0, -2)), 200);
}

check(56, "a buyer subscribes by confirming, and unsubscribes with one click", subscribeAndWithdraw, {
  cluster: { shop: "" },
});
