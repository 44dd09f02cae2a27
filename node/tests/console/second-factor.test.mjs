// Second factors, the confirmation of a stale session, and what ends with a member's access.

import assert from "node:assert/strict";
import { test } from "node:test";

import { appCode } from "../support/authenticator.mjs";
import { Node } from "../support/node.mjs";
import { smtpServer } from "../support/smtp.mjs";
import { go, inspect, press, rig, tab } from "./browser.mjs";
import { CLIENT, identityProvider } from "./identity-provider.mjs";

const PASSWORD = "correct horse battery";
const headers = { "x-onsale-console": "1" };

const inside = (page) => page.waitForSelector("body.inside main:not([aria-busy]) h1");
const topDialog = (page) => page.locator("dialog[open]").last();

async function enter(within, field, value, label) {
  await within.getByLabel(new RegExp(`^${field}`)).fill(value);
  await press(within, label);
}

/** Returns the tab of a new manager who has chosen a password. */
async function join(t, email, organiser, options = {}) {
  const { link } = await (options.node ?? rig.node).call("POST", "/v1/team", {
    email,
    organiser,
    roles: ["organiser"],
  });
  const page = await tab(t, { key: null, ...options });
  await page.goto(link);
  await enter(page, "New password", PASSWORD, "Join the team");
  await inside(page);
  return page;
}

async function enrol(page, look = () => {}) {
  await press(page, "Set up an authenticator app");
  const secret = await topDialog(page).locator(".secret").innerText();
  await look(page, "factor-setup");
  await enter(topDialog(page), "Six-digit", appCode(secret), "Turn on");
  await page.locator(".team-codes").waitFor();
  const recovery = await page.locator(".team-codes code").allInnerTexts();
  await look(page, "factor-recovery");
  await press(page, "I have saved them");
  await inside(page);
  return { secret, recovery };
}

test("a team requires a second factor, a reset link asks for it, and an operator resets it", async (t) => {
  const email = "owner@ballet.example";
  const page = await join(t, email, "Ballet");
  const { port, messages } = await smtpServer(t);
  await rig.node.call("PUT", "/v1/mail-server?organiser=Ballet", {
    host: "127.0.0.1",
    port,
    security: "none",
    sender: "office@ballet.example",
  });
  await go(page, "#/team");
  await press(page, "Require for everyone");
  await press(topDialog(page), "Require for everyone");
  await page.getByText("Set it up to continue").waitFor();
  await inspect(page, "factor-required");
  const { secret, recovery } = await enrol(page, inspect);

  await press(page, "Sign out");
  await page.getByLabel(/^Email/).fill(email);
  await enter(page, "Password", PASSWORD, "Sign in");
  await enter(topDialog(page), "Code", appCode(secret, -5), "Verify");
  await page.getByText("incorrect or was already used").waitFor();
  await inspect(page, "factor-code");
  await enter(topDialog(page), "Code", appCode(secret, 1), "Verify");
  await inside(page);

  await page.goto((await rig.node.call("POST", `/v1/team/${email}/link`, {})).link);
  await enter(page, "New password", `${PASSWORD} staple`, "Save and sign in");
  await enter(topDialog(page), "Code", recovery[0], "Verify");
  await inside(page);
  await go(page, "#/account");
  await page.getByText("Recovery codes left: 9").waitFor();
  await inspect(page, "factor-account");

  await press(page, "Set up again");
  await enter(topDialog(page), "Six-digit", appCode(await topDialog(page).locator(".secret").innerText()), "Turn on");
  await enter(topDialog(page), "Code", recovery[1], "Verify");
  await press(page, "I have saved them");
  await page.getByText("Recovery codes left: 10").waitFor();

  const operator = await tab(t);
  await go(operator, "#/team");
  await inspect(operator, "factor-team");
  await press(operator, `Reset two-factor authentication for ${email}`);
  await press(topDialog(operator), "Reset");
  await topDialog(operator).waitFor({ state: "detached" });
  await page.getByText("Your session has ended").waitFor();
  for (const subject of ["was set up", "recovery code was used", "password was changed", "was turned off"]) {
    assert.match(messages.join(), new RegExp(`Subject: .*${subject}`));
  }
});

test("a stale session is confirmed without losing its form, and single sign-on asks for the code", async (t) => {
  const { issuer, serve } = await identityProvider(t);
  const node = await Node.start();
  t.after(() => node.stop());
  const account = (name) => ({
    email: `${name}@work.example`,
    email_verified: true,
    signedInAt: Math.floor(Date.now() / 1000) - 660,
  });
  const accounts = { owner: account("owner"), deputy: account("deputy") };
  serve(node.url, accounts, "ES384");
  await node.call("PUT", "/v1/identity-provider?organiser=Opera", { name: "Work", issuer, ...CLIENT });
  await node.call("POST", "/v1/team", { email: accounts.deputy.email, organiser: "Opera", roles: ["organiser"] });
  const page = await join(t, accounts.owner.email, "Opera", { node, origins: [issuer] });
  async function signOn(name) {
    await press(page, "Sign out");
    await page.context().clearCookies();
    await press(page, "Continue with Work");
    await page.getByRole("link", { name }).click();
  }
  async function createKey(label) {
    await inside(page);
    await go(page, "#/access");
    await press(page, "Create API key");
    await enter(topDialog(page), "Label", label, "Create API key");
    await page.getByRole("dialog", { name: "Confirm that it is you" }).waitFor();
  }

  await signOn("owner");
  await createKey("Front door");
  // A forwarded request carries the session in this header.
  const { value } = (await page.context().cookies()).find(({ name }) => name.startsWith("onsale_"));
  for (const [method, path, body] of [
    ["POST", "team", { email: "new@work.example", roles: ["organiser"] }],
    ["POST", "team/owner@work.example/link", {}],
    ["PUT", "team/deputy@work.example", { roles: ["scanner"] }],
    ["DELETE", "keys/deputy@work.example"],
    ["DELETE", "identity-provider"],
    ["PUT", "second-factor-policy", { required: false }],
    ["POST", "second-factor", { secret: "", new_code: "" }],
  ]) {
    const request = { method, body: JSON.stringify(body), headers: { ...headers, authorization: `Bearer ${value}` } };
    const response = await fetch(`${node.url}/v1/${path}`, request);
    assert.equal((await response.json()).reason, "CONFIRMATION_REQUIRED", path);
  }
  await press(topDialog(page), "Cancel");
  await page.getByText("Confirmation is needed").waitFor();
  await press(topDialog(page), "Create API key");
  await enter(topDialog(page), "Password", "a guess", "Confirm");
  await page.getByText("password is incorrect").waitFor();
  await inspect(page, "confirmation");
  await enter(topDialog(page), "Password", PASSWORD, "Confirm");
  await press(topDialog(page), "Close");

  // The deputy has no password, and signs on again in another tab.
  await signOn("deputy");
  await createKey("Side door");
  delete accounts.deputy.signedInAt;
  const [popup] = await Promise.all([page.waitForEvent("popup"), press(page, "Sign in again")]);
  await press(popup, "Continue with Work");
  await Promise.all([popup.waitForEvent("close"), popup.getByRole("link", { name: "deputy" }).click()]);
  await press(topDialog(page), "Close");
  const { keys } = await node.call("GET", "/v1/keys");
  assert.deepEqual(
    keys
      .map(({ holder }) => holder)
      .filter((it) => it?.endsWith("door"))
      .sort(),
    ["Front door", "Side door"],
  );

  await go(page, "#/account");
  const { secret, recovery } = await enrol(page);
  const refusal = page.waitForResponse("**/v1/sso-session");
  await signOn("deputy");
  const { challenge } = (await (await refusal).json()).in_the_way;
  assert.equal(
    (await fetch(`${node.url}/v1/session`, { headers: { authorization: `Bearer ${challenge}` } })).status,
    401,
  );
  await enter(topDialog(page), "Code", appCode(secret, 1), "Verify");
  await press(page, "Turn off");
  await enter(topDialog(page), "Code", recovery[0], "Verify");
  await page.getByRole("button", { name: "Set up an authenticator app" }).waitFor();
});

test("a manager sees what ends with a colleague's access, and keeps the keys", async (t) => {
  const leaver = await join(t, "leaver@choir.example", "Choir");
  const post = (path, data) =>
    leaver.request.post(`${rig.node.url}/v1/${path}`, { data, headers, failOnStatusCode: true });
  const { key } = await (await post("keys", { role: "scanner", organiser: "Choir", holder: "Turnstile" })).json();
  await post("team", { email: "new@choir.example", roles: ["scanner"] });

  const page = await join(t, "owner@choir.example", "Choir");
  await go(page, "#/team");
  await press(page, "Remove leaver@choir.example");
  await page.getByText("link for new@choir.example").waitFor();
  await inspect(page, "derived-removal");
  await press(topDialog(page), "Cancel");
  await press(page, "Edit leaver@choir.example");
  await topDialog(page)
    .getByLabel(/^Organiser/)
    .uncheck();
  await topDialog(page)
    .getByLabel(/^Scanner/)
    .check();
  await press(topDialog(page), "Save");
  await page.getByText("Turnstile").waitFor();
  await page.getByLabel(/^Keep the keys/).check();
  await inspect(page, "derived-demotion");
  await press(topDialog(page), "Save");
  await page.getByText("Invitation expired").waitFor();
  assert.equal(
    (await fetch(`${rig.node.url}/v1/session`, { headers: { authorization: `Bearer ${key}` } })).status,
    200,
  );
});
