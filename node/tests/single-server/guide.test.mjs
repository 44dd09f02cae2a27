// Follows docs/operator/single-server.md on the disposable `machine`. `.ci/full/https` runs it.

import assert from "node:assert/strict";
import { exec, spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, readdirSync, readFileSync, statSync } from "node:fs";
import { request } from "node:https";
import { createConnection, createServer } from "node:net";
import { resolve } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "node:tls";
import { promisify } from "node:util";

import { press } from "../shop/harness.mjs";
import { appCode } from "../support/authenticator.mjs";
import { launch } from "../support/chromium.mjs";
import { each, read } from "../support/node.mjs";
import { responds, until } from "../support/program.mjs";
import { smtpServer } from "../support/smtp.mjs";
import { SECRET_KEY, Stripe, WEBHOOK_SECRET } from "../support/stripe.mjs";

const { MACHINE, PEBBLE_PID } = process.env;
assert.equal(MACHINE, "/run/machine", "this test installs a package. Run it with .ci/full/https");

const [SHOP, OFFICE] = ["https://tickets.internal", "https://office.tickets.internal"];
const CONFIG = "/etc/onsale/onsale.toml";
// The sections after the setup describe later tasks, and an alternative to it.
const [SETUP_STEPS] = read("docs/operator/single-server.md").split("\n## Get back in");
const blocks = [...SETUP_STEPS.matchAll(/```\w*\n(.*?)\n *```/gs)];
const COMMANDS = blocks.flatMap(([, code]) => code.split(/\n|&&|[;|]/));

const shell = async (command) => (await promisify(exec)(command, { cwd: MACHINE })).stdout;
const file = (path) => readFileSync(resolve(MACHINE, path), "utf8");
const addDnsRecords = (domain) => appendFileSync("/etc/hosts", `127.0.0.1 ${domain} office.${domain}\n`);
const operatorKey = () => /operator_key = "(\w+)"/.exec(file(CONFIG))[1];
const linkIn = (output) => /https:\S+#\S+/.exec(output)[0];
const redirectOf = async (url) => (await fetch(url, { redirect: "manual" })).headers.get("location");

async function api(method, path, body, origin = OFFICE) {
  const response = await fetch(origin + path, {
    method,
    headers: { authorization: `Bearer ${operatorKey()}` },
    body: typeof body === "string" ? body : JSON.stringify(body),
  });
  const content = await response.text();
  assert.ok(response.ok, `${method} ${path}: ${content}`);
  return content && JSON.parse(content);
}

/** Sends a request from `localAddress` that claims to be from 127.0.0.3. */
async function sendFrom(localAddress, method, url) {
  const headers = { "x-forwarded-for": "127.0.0.3" };
  const [response] = await once(request(url, { method, localAddress, headers }).end(), "response");
  return { status: response.statusCode, body: await text(response) };
}

/** Returns a site's certificate, which Node.js has verified against Pebble's root. */
async function certificate(url) {
  const { host } = new URL(url);
  const socket = connect({ host, servername: host, port: 443 });
  await once(socket, "secureConnect");
  const found = socket.getPeerCertificate();
  socket.destroy();
  return found;
}

/** Waits until a site has a new certificate, and returns its serial number. */
async function renewal(url, old) {
  return until("the certificate is renewed", async () => {
    await sleep(500);
    const { serialNumber } = await certificate(url);
    return serialNumber !== old.serialNumber && serialNumber;
  });
}

test("the single-server guide", async (t) => {
  const browser = await launch("--no-proxy-server", "--host-resolver-rules=MAP * 127.0.0.1");
  t.after(() => browser.close());
  const tab = () => browser.newPage({ ignoreHTTPSErrors: true, locale: "en-GB" });
  const [stripe, smtp, owner, buyer] = [await Stripe.start(t), await smtpServer(t), await tab(), await tab()];

  async function choosePassword(page, link, button) {
    await page.goto(link);
    await page.getByLabel("New password").fill(`a long password: ${button}`);
    await press(page, button);
    // An operator of a public console needs a second factor.
    await press(page, "Set up an authenticator app");
    const dialog = page.locator("dialog[open]").last();
    await dialog.getByLabel(/^Six-digit/).fill(appCode(await dialog.locator(".secret").innerText()));
    await press(dialog, "Turn on");
    await press(page, "I have saved them");
    await page.getByRole("link", { name: "Events", exact: true }).first().waitFor();
  }

  assert.ok(COMMANDS.length <= 3, COMMANDS.join("\n"));
  // Like a reader, the test names its own domain. The rehearsal reports the placeholder as a mistake.
  const setup = COMMANDS.at(-1).replace("tickets.example", "tickets.internal");
  for (const command of COMMANDS.slice(0, -1)) await shell(command);

  await t.test("a missing DNS record and a used port are explained, and change nothing", async (t) => {
    await assert.rejects(shell(setup), /no DNS record for office.tickets.internal or tickets.internal/);
    addDnsRecords("tickets.internal");
    const other = createServer().listen(80, "127.0.0.1");
    t.after(() => other.close());
    await assert.rejects(shell(setup), /:80 .* the port is in use/);
    assert.deepEqual(readdirSync("/etc/onsale"), []);
  });

  const mistyped = await shell(setup.replace("you@", "yuo@"));
  const output = await shell(setup);
  t.diagnostic(mistyped + output);
  assert.match(output, /invitation for yuo@theatre.example was withdrawn/);
  assert.doesNotMatch(JSON.stringify(await api("GET", "/v1/team")), /yuo@/);
  const firstPid = file("pid");
  const first = await certificate(SHOP);

  await t.test("a second run changes nothing, and no secret is exposed", async () => {
    const before = file(CONFIG);
    const link = linkIn(await shell("onsale setup https://Tickets.Internal/"));
    assert.deepEqual([file(CONFIG), file("pid")], [before, firstPid]);
    assert.match(file("enabled"), /^onsale\nonsale-backup-drill.timer\n/);
    for (const name of readdirSync("/etc/onsale")) assert.equal(statSync(`/etc/onsale/${name}`).mode & 0o777, 0o640);
    assert.doesNotMatch(file("journal"), new RegExp(`operator key|#invite|${operatorKey()}`));
    assert.ok(!(mistyped + output).includes(operatorKey()));
    await choosePassword(owner, link, "Join the team");
    for (const spent of [link, linkIn(output), linkIn(mistyped)]) {
      const stranger = await tab();
      await stranger.goto(spent);
      await stranger.getByText("This link no longer works").waitFor();
      await stranger.close();
    }
  });

  await t.test("the backup is set up in the browser", async () => {
    await owner.goto(`${OFFICE}/#/backup`);
    await owner.getByText("Directory", { exact: true }).click();
    await owner.getByLabel("Path on the server").fill("/var/backups/onsale/first");
    await press(owner, "Test and save");
    await owner.getByText("The backup is working").waitFor();
    const [download] = await Promise.all([owner.waitForEvent("download"), press(owner, "Download the recovery file")]);
    await download.saveAs(`${MACHINE}/recovery.json`);
    // This machine has one disk, which is not enough for a real sale.
    await press(owner, "Sell without a backup");
    await press(owner.getByRole("dialog"), "Sell without a backup");
    await owner.getByText("Before the first real sale").waitFor({ state: "hidden" });
  });

  await t.test("a buyer pays for a ticket", async (t) => {
    const mail = { host: "127.0.0.1", port: smtp.port, security: "none", sender: "tickets@theatre.example" };
    await api("PUT", "/v1/mail-server", mail);
    const largePlan = read("config/plans/theatre.json") + " ".repeat(20 << 20);
    const { event_id: id } = await api(
      "POST",
      "/v1/events?name=Aida&organiser=Opera&starts_at=2099-02-01T19:30:00Z",
      largePlan,
    );
    await api("PUT", `/v1/events/${id}/prices`, read("node/interfaces/http/console/sample/prices.toml"));
    await api("PUT", `/v1/events/${id}/listing`, { kind: "opera", city: "Berlin", zone: "Europe/Berlin" });

    await owner.goto(`${OFFICE}/#/payment-accounts?organiser=Opera`);
    await press(owner, "Connect an account");
    const dialog = owner.getByRole("dialog");
    await dialog.locator("[name=kind]").selectOption("stripe");
    await dialog.getByLabel("API address").fill(stripe.url);
    await dialog.getByLabel("Secret key").fill(SECRET_KEY);
    await dialog.getByLabel("Webhook signing secret").fill(WEBHOOK_SECRET);
    stripe.webhookUrl = await dialog.locator("code").first().textContent();
    assert.ok(stripe.webhookUrl.startsWith(OFFICE), stripe.webhookUrl);
    await press(dialog, "Save");
    await owner.locator("[data-account]").waitFor();
    await api("POST", `/v1/events/${id}/open`);

    await buyer.goto(`http://tickets.internal/en/e/${id}/tickets?quantity=1`);
    await buyer.click("#continue");
    await buyer.fill("input[name=name]", "Ada");
    await buyer.fill("input[name=email]", "ada@example.org");
    await buyer.click("#pay");
    await buyer.click("button[value=card]");
    await buyer.waitForSelector(".ticket .qr");
    assert.ok(buyer.url().startsWith(SHOP));
    assert.equal(stripe.all("charge").length, 1);
    const isTicket = (message) => message.includes("ada@example.org") && message.replaceAll("=\r\n", "").includes(SHOP);
    await until("the ticket's email arrives", () => smtp.messages.some(isTicket));

    await t.test("the rehearsal finds no fault, and sees the client's address", async () => {
      const { steps } = await api("POST", `/v1/events/${id}/checklist/rehearsal`, { to: "you@theatre.example" });
      assert.deepEqual(
        // Pebble's certificates last only 80 seconds here.
        steps.filter(({ verdict, code }) => verdict === "failed" && code !== "expiring"),
        [],
      );
      for (const step of ["console_address", "metrics", "uploads", "streams"]) {
        assert.equal(steps.find(({ name }) => name === step).verdict, "passed", JSON.stringify(steps));
      }
    });
  });

  await t.test("cookies are secure, metrics private, and the origins separate", async () => {
    for (const page of [owner, buyer]) {
      assert.deepEqual([...new Set((await page.context().cookies()).map(({ secure }) => secure))], [true]);
    }
    assert.equal((await fetch(`${OFFICE}/metrics`)).status, 401);
    assert.equal((await fetch(`${SHOP}/v1/team`)).status, 404);
    assert.equal((await fetch("http://127.0.0.1/")).status, 421);
    assert.equal(await redirectOf("http://office.tickets.internal/v1/team?a=1"), `${OFFICE}/v1/team?a=1`);
    const door = await fetch(`${OFFICE}/gate`);
    assert.ok(door.ok && door.headers.has("strict-transport-security"));
  });

  await t.test("limits apply to each client's real address", async () => {
    const burst = async (from) => {
      const responses = await Promise.all(each(50, () => sendFrom(from, "POST", `${SHOP}/en/sign-out`)));
      return responses.map(({ status }) => status);
    };
    await until("one buyer is limited", async () => (await burst("127.0.0.2")).includes(429));
    assert.deepEqual([...new Set(await burst("127.0.0.3"))], [303]);

    const idle = each(260, () =>
      createConnection({ host: "127.0.0.1", port: 443, localAddress: "127.0.0.4" }).resume(),
    );
    await until("the excess connections are closed", () => idle.filter(({ closed }) => closed).length === 4);
    assert.equal((await sendFrom("127.0.0.5", "GET", `${SHOP}/healthz`)).status, 200);
    for (const socket of idle) socket.destroy();
  });

  await t.test("certificates are renewed under an open event stream, and survive a restart", async () => {
    const live = await fetch(`${OFFICE}/v1/live?topics=nodes`, {
      headers: { authorization: `Bearer ${operatorKey()}` },
    });
    let chunks = 0;
    live.body.pipeTo(new WritableStream({ write: () => chunks++ })).catch(() => {});
    const current = await certificate(OFFICE);
    await renewal(SHOP, first);
    const renewed = await renewal(OFFICE, current);
    const earlier = chunks;
    await until("the stream continues", () => chunks > earlier);
    assert.equal(file("pid"), firstPid);

    await shell("systemctl stop onsale");
    assert.match(await shell("onsale setup"), /Sign in as you@theatre.example/);
    assert.equal((await certificate(OFFICE)).serialNumber, renewed);
    await buyer.reload();
    await buyer.waitForSelector(".ticket .qr");
  });

  await t.test("the nightly drill passes, and a lost server is restored", async () => {
    const [, drill] = /^ExecStart=(.*)/m.exec(file("/lib/systemd/system/onsale-backup-drill.service"));
    await shell(`setpriv --reuid onsale --regid onsale --clear-groups ${drill}`);
    await shell("systemctl stop onsale && rm -r /etc/onsale/* /var/lib/onsale/*");
    await shell(setup);
    const [, restore] = /## Restore a lost server.*?```sh(\s+systemctl stop.*?)```/s.exec(read("docs/operator/backup-and-restore.md"));
    await shell(`set -e${restore}`);
    await until("the shop is back", responds(`${SHOP}/healthz/sales`));
    await buyer.reload();
    await buyer.waitForSelector(".ticket .qr");
  });

  await t.test("an upgrade says how to start the new version", async () => {
    assert.match(await shell("dpkg --install ./onsale_*.deb"), /not running yet.*systemctl restart onsale/);
    await shell("systemctl restart onsale && onsale setup");
  });

  await t.test("the owner gets back in from the shell", async () => {
    await assert.rejects(shell("onsale reset-sign-in other@theatre.example"), /operators.*you@theatre.example/);
    await choosePassword(
      await tab(),
      linkIn(await shell("onsale reset-sign-in You@Theatre.Example")),
      "Save and sign in",
    );
  });

  await t.test("tickets and webhooks outlast a change of domain", async () => {
    const [masterKey, accounts] = [file("/etc/onsale/master.key"), file("pebble.log").match(/now \d+ accounts/g)];
    assert.equal(accounts.length, 2, "each server registers once");
    addDnsRecords("xn--bhne-0ra.example");
    t.diagnostic(await shell("onsale setup Bühne.example"));
    await buyer.reload();
    await buyer.waitForSelector(".ticket .qr");
    assert.equal(new URL(buyer.url()).host, "xn--bhne-0ra.example");
    for (const origin of [OFFICE, "https://office.bühne.example"]) await api("GET", "/v1/team", undefined, origin);
    assert.equal(file("/etc/onsale/master.key"), masterKey);
    assert.deepEqual(file("pebble.log").match(/now \d+ accounts/g), accounts);
  });

  await t.test("a failing renewal is reported and explained, and no unproven domain is adopted", async (t) => {
    // This authority has forgotten the account, and cannot reach port 80.
    process.kill(Number(PEBBLE_PID));
    await shell(`sed -i 's/"httpPort": 80/"httpPort": 81/' pebble.json`);
    const pebble = spawn("pebble", ["-config", "pebble.json"], { cwd: MACHINE, stdio: "ignore" });
    t.after(() => pebble.kill());
    await until("a renewal fails", () => file("journal").includes("Open port 80"));
    const problem = await until("the problem is listed", async () => {
      const { problems } = await api("GET", "/v1/problems", undefined, "http://127.0.0.1:7200");
      return problems.find(({ kind }) => kind === "certificate_failing");
    });
    assert.match(problem.cause, /\.(internal|example)/);
    await assert.rejects(shell("onsale setup"), /No certificate for .* Open port 80/);

    const before = file(CONFIG);
    addDnsRecords("mistyped.example");
    await assert.rejects(shell("onsale setup mistyped.example"), /the previous configuration stays/);
    assert.equal(file(CONFIG), before);
    assert.ok(!file("journal").includes("shop: https://mistyped.example"));
  });
});
