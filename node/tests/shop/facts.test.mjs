// The picker, the checkout, the order page, the email, its PDF, the wallet pass and the calendar state the same facts.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { googleWallet } from "../support/google-wallet.mjs";
import { temporaryDirectory } from "../support/node.mjs";
import { check, checkOut, Cluster, hold, inspect, pay, soon, until } from "./harness.mjs";

const day = (ahead) => soon(ahead * 86400).slice(0, 10);
const words = (text) => text.replace(/\s+/g, " ");
const entry = (file) =>
  file.replaceAll("\r\n ", "").match(/^(UID|SEQUENCE|DTSTART|DTEND|SUMMARY|LOCATION|STATUS):.*/gm);
const prices = (categories) => `currency = "EUR"
  type = [{ id = "adult" }]
  prices = { ${categories.map((name) => `"${name}" = 50`)} }
  fee = [{ name = "Service", amount = 3, per = "order" }]
  rule = [{ id = "pair", kind = "percent", off = 10, min_count = 2 }, { id = "fan", kind = "percent", off = 50, codes = ["FAN"] }]`;

const KINDS = {
  seats: {
    event: { plan: '[[section]]\nname = "Stalls"\nrows = 4\nseats = 8', prices: prices(["Stalls"]) },
    field: "[name=quantity]",
    seat: /^Stalls, Row \w+, Seat \d+$/,
    times: { start: `${day(20)}T18:30:00Z`, refund: `${day(20)}T18:30:00Z` },
  },
  day: {
    event: {
      plan: '[[section]]\nname = "Friday"\nplaces = 9\n[[section]]\nname = "Saturday"\nplaces = 9',
      prices: prices(["Friday", "Saturday"]),
      policy: `entry = [{ sections = "Friday" }, { sections = "Saturday", from = ${day(21)}T10:22:00Z, until = ${day(21)}T20:44:00Z }]`,
    },
    field: "input[aria-label^=Saturday]",
    seat: /^Saturday$/,
    times: { start: `${day(21)}T10:22:00Z`, end: `${day(21)}T20:44:00Z`, refund: `${day(20)}T18:30:00Z` },
  },
};

/** Returns a pattern for a time at the venue, in any English style. */
function local(time) {
  const part = (options) => new Date(time).toLocaleString("en-GB", { timeZone: "Europe/Berlin", ...options });
  return `\\b${part({ day: "numeric" })} \\w+ \\d{4}(,| at) ${part({ timeStyle: "short" })}`;
}

/** Starts a node that stores its Google Wallet passes at a mock. */
async function startWithWallet(t, url) {
  const directory = temporaryDirectory();
  const file = join(directory, "account.json");
  const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ type: "pkcs8", format: "pem" });
  writeFileSync(file, JSON.stringify({ client_email: "passes@shop.example", private_key: key, token_uri: url }));
  const config = `[wallet]\ngoogle_issuer_id = "33"\ngoogle_api_url = "${url}"\ngoogle_key_file = "${file}"`;
  const cluster = await Cluster.start({ config });
  t.after(() => cluster.stop().then(() => rmSync(directory, { recursive: true })));
  return cluster;
}

/** Returns a function that reads an event's newest email or one of its attachments, once there are `count` emails. */
async function newestEmail(cluster, id, count) {
  const path = `/v1/events/${id}/emails`;
  const { sequence } = await until("the email exists", async () => (await cluster.call("GET", path)).emails.at(-count));
  return async (name) => {
    const response = await cluster.fetch("GET", `${path}/${sequence}${name ? `?attachment=${name}` : ""}`);
    return Buffer.from(await response.arrayBuffer());
  };
}

async function compare(cluster, google, page, name, { event, field, seat, times }) {
  const id = await cluster.event({ ...event, name, starts: `${day(20)}T18:30:00Z` });
  const get = (path) => page.request.get(new URL(path, cluster.shop).href, { maxRedirects: 0 });
  const savedEarly = entry(await (await get(`/en/e/${id}/event.ics`)).text());
  await page.goto(`${cluster.shop}/en/e/${id}/tickets`);
  await page.fill(field, "2");
  await page.locator("#total").getByText("€93.00").waitFor();
  await page.click("#continue");
  const place = await page.locator(".basket b").first().innerText();
  assert.match(place, seat);
  const checkout = await page.textContent("#summary");
  await checkOut(page);
  await pay(page);

  const email = await newestEmail(cluster, id, 1);
  const [html, input] = [String(await email()), await email("tickets.pdf")];
  const pdf = execFileSync("pdftotext", ["-", "-"], { input, encoding: "utf8" });
  assert.match(words(pdf), /Price before fees/);
  for (const [where, text] of Object.entries({ checkout, order: await page.textContent("main"), html, pdf })) {
    const deadline = `[Uu]ntil (\\w+, )?${local(times.refund)}`;
    for (const fact of [place, "Adult", local(times.start), deadline, where === "pdf" ? "€45.00" : "€93.00"]) {
      assert.match(words(text), new RegExp(fact), `${name}: the ${where} lacks ${fact}: ${words(text).slice(0, 2000)}`);
    }
  }

  const link = (await get(await page.getAttribute("a[href$='/google']", "href"))).headers().location;
  const { payload } = JSON.parse(Buffer.from(link.split(".").at(-2), "base64url"));
  const [saves] = payload.eventTicketObjects;
  const [face, pass] = [google.stored.get(saves.classId), google.stored.get(saves.id)];
  const labels = ["section", "row", "seat"].flatMap((part) => pass.seatInfo[part]?.defaultValue.value ?? []);
  assert.deepEqual(labels, place.split(/, \w+ /));
  assert.equal(pass.ticketType.defaultValue.value, "Adult");
  for (const bound of ["start", "end"]) assert.equal(Date.parse(face.dateTime[bound]), Date.parse(times[bound]));

  assert.match(await page.getAttribute("html", "style"), /--brand:#cc0033/);
  assert.ok(html.includes("background-color:#cc0033"));
  assert.equal(face.hexBackgroundColor, "#cc0033");
  const pixels = execFileSync("pdftoppm", ["-r", "48", "-singlefile", "-"], { input });
  assert.ok(pixels.includes(Buffer.from("cc0033".repeat(20), "hex")), "the PDF has no band in the colour");

  const saved = async () => entry(await (await get(await page.getAttribute("a[href$='event.ics']", "href"))).text());
  const mailed = entry(String(await email("event.ics")));
  assert.deepEqual(await saved(), mailed);
  assert.equal(mailed[2], `DTSTART:${times.start.replace(/[-:]/g, "")}`);
  assert.match(mailed[3], /^DTEND/);
  if (name === "seats") assert.deepEqual(savedEarly, mailed);
  await cluster.ctl("events", "change", id, "--venue", "Town hall");
  const moved = entry(String(await (await newestEmail(cluster, id, 2))("event.ics")));
  assert.deepEqual(moved.slice(0, 2), [mailed[0], "SEQUENCE:1"]);
  await until("the shop has the same revision", async () => String(await saved()) === String(moved));

  await page.goto(`${cluster.shop}${new URL(page.url()).pathname}/invoice`);
  await page.fill("[name=invoice_to]", "1 High Street");
  await page.click("main button.primary");
  assert.match(await page.innerText(".invoice table"), new RegExp(`Adult, ${place}`));
}

check(
  18,
  "every page and document states the same facts",
  async ({ t, tab }) => {
    const google = await googleWallet(t);
    const cluster = await startWithWallet(t, google.url);
    await cluster.call("PUT", "/v1/profile", { name: "Playhouse", color: "#cc0033" });
    for (const [name, kind] of Object.entries(KINDS)) await compare(cluster, google, await tab(), name, kind);
  },
  { cluster: null, languages: ["en"] },
);

check(18, "the picker's total follows a promo code, and tries a wrong one once", async ({ cluster, url, tab }) => {
  const [id, page, tried] = [await cluster.event(KINDS.seats.event), await tab(), []];
  const shows = (total) => page.locator("#total").getByText(total).waitFor();
  page.on("request", (sent) => /code=WRONG&quote/.test(sent.url()) && tried.push(sent));
  await page.goto(url(`/e/${id}/tickets?quantity=2&code=WRONG`));
  await shows("93.00");
  await page.fill("[name=quantity]", "1");
  await shows("53.00");
  assert.equal(tried.length, 1);
  await page.fill("[name=code]", "fan");
  await page.press("[name=code]", "Tab");
  await shows("28.00");
  await page.click("#continue");
  await page.waitForURL(/\/c\//);
  await shows("28.00");
});

check(18, "the checkout marks the seats of each event on a small plan", async ({ cluster, url, tab, text }) => {
  const categories = ["Club", "Standing", ...[1, 2, 3, 4].map((n) => `Category ${n}`)];
  const page = await tab();
  for (const event of [{}, { plan: "config/plans/bowl.json", prices: prices(categories) }]) {
    await hold(page, url(`/e/${await cluster.event(event)}/tickets`));
  }
  const maps = await page.getByRole("img", { name: text("checkout.map") }).all();
  assert.equal(maps.length, 2);
  for (const map of maps) {
    assert.equal((await map.locator(".mine").last().getAttribute("d")).match(/h0/g).length, 2);
    const picture = await page.request.get(cluster.shop + (await map.locator("image").getAttribute("href")));
    assert.ok(picture.ok() && Number(picture.headers()["content-length"]) < 4000);
  }
  assert.equal(await page.getByText(text("checkout.map_together")).count(), 2);
  assert.ok((await page.evaluate(() => performance.getEntriesByType("navigation")[0].encodedBodySize)) <= 14_000);
  await inspect(page, "checkout-maps");
});
