// Runs a real waiting room, and opens the visitor's page with its evidence.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:http2";

import { each, read } from "../support/node.mjs";
import { until } from "../support/program.mjs";
import { rig, tab } from "./browser.mjs";

export const [EARLY, LATE, REMOVED] = [700, 5, 13];
export const key = (number) => Buffer.from(`fan ${number}`);

const varint = (number) => (number < 128 ? [number] : [128 + (number % 128), ...varint(Math.floor(number / 128))]);
const field = (tag, value) =>
  Buffer.isBuffer(value) ? [(tag << 3) | 2, value.length, ...value] : [tag << 3, ...varint(value)];

/** Returns a protobuf message's fields by number. */
function fields(bytes) {
  const found = {};
  let at = 0;
  const number = () => (bytes[at] < 128 ? bytes[at++] : bytes[at++] - 128 + 128 * number());
  while (at < bytes.length) {
    const [tag, value] = [number(), number()];
    found[tag >> 3] = tag & 2 ? bytes.subarray(at, (at += value)) : value;
  }
  return found;
}

/** Calls the waiting room as a shop does. */
async function shop(apiKey, rpc, ...request) {
  const connection = connect(`http://${rig.node.partners}`);
  const stream = connection.request({
    ":method": "POST",
    ":path": `/onsale.channel.v1.AdmissionService/${rpc}`,
    "content-type": "application/grpc",
    authorization: `Bearer ${apiKey}`,
  });
  const message = Buffer.from([0, 0, 0, 0, 0, ...request.flat(2)]);
  message.writeUInt32BE(message.length - 5, 1);
  const [head] = await once(stream.end(message), "response");
  const response = Buffer.concat(await stream.toArray());
  connection.close();
  assert.equal(head["grpc-message"], undefined);
  return fields(response.subarray(5));
}

/** Runs a waiting room with two lanes. Returns its evidence before and after the draw, and the links of visitors. */
async function runWaitingRoom() {
  const { node } = rig;
  const id = await node.theatre("Tosca", { open: false });
  const queue = `/v1/events/${id}/queue`;
  const { partner_id: partner } = await node.call("POST", "/v1/partners", { name: "Fan shop" });
  const { key: apiKey } = await node.call("POST", "/v1/keys", { partner_id: partner });
  await node.call("PUT", `/v1/events/${id}/sellers/${partner}`, {});
  const lanes = [{ class: 1, weight: 1 }, { weight: 1 }];
  await node.call("POST", queue, {
    lobby_at: "2020-01-01",
    opens_at: "2099-01-01",
    beacon: true,
    at_the_desk: 20,
    lanes,
  });
  const join = (first, count, priority) =>
    shop(
      apiKey,
      "JoinMany",
      field(1, id),
      each(count, (at) => field(2, key(first + at))),
      field(3, priority),
      each(count, (at) => field(5, 1 + (at % 3))),
    );
  const evidence = async () => (await node.fetch("GET", `${queue}/evidence`)).text();
  await join(0, 40, 1);
  await join(40, EARLY - 40, 0);
  const commitment = (await shop(apiKey, "Proof", field(1, id), field(2, key(0))))[6].toString("hex");
  const early = await evidence();
  await node.call("POST", `${queue}/removals`, { visitor: key(REMOVED).toString(), reason: 4 });
  await node.call("PUT", `${queue}/times`, {
    lobby_at: "2020-01-01",
    opens_at: new Date(Date.now() + 2000).toISOString(),
  });
  await until(
    "the beacon is taken",
    async () => (await node.fetch("PUT", `${queue}/beacon`, { beacon: randomBytes(32).toString("hex") })).ok,
  );
  await join(EARLY, LATE, 0);
  const file = await until("some are let in", async () => {
    const file = await evidence();
    return file.match(/"released_as":\d/g)?.length >= 10 && file;
  });
  const linkOf = async (number) => {
    const { 2: own = 0, 4: place } = fields((await shop(apiKey, "Status", field(1, id), field(2, key(number))))[1]);
    // Only a visitor who is waiting gets a position.
    return {
      number: own,
      visitor: JSON.parse(file).content.visitors[number].visitor,
      commitment,
      place: place ?? JSON.parse(file).content.visitors[number].place,
    };
  };
  return { early, file, linkOf };
}

let room;
export const sharedRoom = () => (room ??= runWaitingRoom());

/** Opens a phone's tab, with the page and the evidence on a static host. Returns it, and how to open a link in it. */
export async function phone(t, options = {}) {
  const page = await tab(t, { key: null, viewport: { width: 360, height: 740 }, ...options });
  let published;
  await page.route("**/place/**", (route) => {
    const name = new URL(route.request().url()).pathname.split("/place/").pop() || "index.html";
    if (name === "night.json") return route.fulfill(published ? { body: published } : { status: 404 });
    return route.fulfill({
      body: read(`node/interfaces/assets/place/${name}`),
      contentType: name.endsWith(".js") ? "text/javascript" : "text/html",
    });
  });
  const open = async (link, file) => {
    published = file;
    await page.goto("about:blank");
    await page.goto(`${rig.node.url}/place/#${new URLSearchParams({ evidence: "night.json", ...link })}`);
    return verdict(page);
  };
  return { page, open };
}

export async function verdict(page) {
  const box = await page.waitForSelector("#verdict:is(.yes, .no, .open)");
  return `${await box.getAttribute("class")}: ${await page.locator("main").innerText()}`;
}
