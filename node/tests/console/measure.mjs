// Measures lists, reports and exports on one node with 1,000 events, of which STADIUMS (10) have 100,000 orders each.
// Each figure is the median of three. `check browser` installs what it needs. Run it with a release build:
//   ONSALE=PROGRAM node node/tests/console/measure.mjs

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:http2";

import { launch } from "../support/chromium.mjs";
import { each, Node, read, stadium } from "../support/node.mjs";
import { until } from "../support/program.mjs";

const [EVENTS, STADIUMS, ORDERS, AT_ONCE] = [1000, Number(process.env.STADIUMS ?? 10), 100000, 2000];

const node = await Node.start();
const megabytes = () =>
  Math.round(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${node.process.pid}/status`, "utf8"))[1] / 1024);

/** Makes a packed call of `SessionService`. */
function packed(kind, event, key, ...body) {
  const call = Buffer.concat([Buffer.alloc(16), key, ...body]);
  call.writeUInt16LE(call.length);
  call[2] = kind;
  call.writeBigUInt64LE(BigInt(event), 8);
  return call;
}

function newKey() {
  const key = randomBytes(16);
  key.writeUIntBE(Date.now(), 0, 6);
  key[6] = 0x70;
  return key;
}

/** Sells each seat of a stadium to a buyer of its own. The same buyers come to all stadiums. */
async function sellOut(event, partnerKey) {
  const connection = connect(`http://${node.partners}`);
  const path = "/onsale.channel.v1.SessionService/Session";
  const stream = connection
    .request({
      ":method": "POST",
      ":path": path,
      "content-type": "application/grpc",
      authorization: `Bearer ${partnerKey}`,
    })
    .resume();
  for (let first = 0; first < ORDERS; first += AT_ONCE) {
    const calls = each(AT_ONCE, (at) => {
      const [hold, order, buyer, seat] = [newKey(), newKey(), Buffer.alloc(16), Buffer.alloc(4)];
      buyer.write(`buyer ${first + at}`);
      seat.writeUInt32LE(first + at);
      return [
        packed(1, event, hold, hold, buyer, Buffer.of(0, 0, 0, 0, 1, 1, 1, 0, 0, 0), seat),
        packed(4, event, order, hold, order, Buffer.from("\x04card")),
      ];
    }).flat();
    calls.forEach((call, at) => call.writeUInt32LE(2 * first + at, 4));
    const bytes = Buffer.concat(calls);
    // The head of a gRPC message, and that of protobuf's field 2 with a length of three bytes.
    const head = Buffer.of(
      0,
      0,
      0,
      0,
      0,
      0x12,
      0x80 | (bytes.length & 0x7f),
      0x80 | ((bytes.length >> 7) & 0x7f),
      bytes.length >> 14,
    );
    head.writeUInt32BE(bytes.length + 4, 1);
    stream.write(Buffer.concat([head, bytes]));
    await until(
      "the orders are placed",
      async () => (await node.call("GET", `/v1/events/${event}`)).orders === first + AT_ONCE,
    );
  }
  await once(stream.end(), "close");
  connection.close();
}

async function measure(name, work) {
  const [times, before] = [[], megabytes()];
  let [most, summary] = [before, ""];
  const watch = setInterval(() => (most = Math.max(most, megabytes())), 20);
  for (let round = 0; round < 3; round++) {
    const begun = performance.now();
    summary = await work();
    times.push(performance.now() - begun);
  }
  clearInterval(watch);
  console.log(
    `${name}: ${Math.round(times.sort((a, b) => a - b)[1])} ms, memory +${most - before} MB ${summary ?? ""}`,
  );
}

const get = (path) =>
  measure(path, async () => {
    const response = await node.fetch("GET", path);
    if (!response.ok) throw new Error(await response.text());
    let bytes = 0;
    for await (const part of response.body) bytes += part.length;
    return `(${Math.round(bytes / 1000)} kB)`;
  });

await node.call("POST", "/v1/partners", { name: "Shop" });
const { key } = await node.call("POST", "/v1/keys", { partner_id: 1 });
let event;
for (let made = 0; made < STADIUMS; made++) {
  event = await stadium(node);
  await sellOut(event, key);
}
// The newest events come first, so a list has to pass all of these.
const plan = read("config/plans/theatre.json");
for (let made = STADIUMS; made < EVENTS; made++) await node.call("POST", `/v1/events?name=Evening+${made}`, plan);
await until("the index has caught up", async () => !(await node.call("GET", "/v1/orders?page_size=1")).events_missing);
console.log(`${EVENTS} events, ${STADIUMS * ORDERS} orders, ${megabytes()} MB`);

for (const report of ["sales", "prices", "heat"]) await get(`/v1/events/${event}/reports/${report}`);
for (const format of ["xlsx", "csv", "ndjson"]) await get(`/v1/reports/orders?format=${format}`);
await get("/v1/reports/returning-buyers");

const browser = await launch();
const page = await browser.newPage({ extraHTTPHeaders: { authorization: `Bearer ${node.key}` } });
await page.goto(`${node.url}/#/api`);
await page.waitForSelector(".call");
for (const hash of [
  "#/",
  "#/events",
  "#/events?q=evening+77",
  "#/orders",
  "#/orders?q=buyer+777",
  "#/orders?q=nobody",
  `#/events/${event}/orders`,
  `#/events/${event}`,
]) {
  await measure(`page ${hash}`, async () => {
    await page.evaluate(
      (hash) =>
        new Promise((drawn) => {
          addEventListener("opened", () => requestAnimationFrame(() => setTimeout(drawn)), { once: true });
          history.replaceState(null, "", hash);
          dispatchEvent(new Event("hashchange"));
        }),
      hash,
    );
    return page.evaluate(
      () =>
        document.querySelector(".problem")?.textContent ??
        `(${document.querySelectorAll("tbody tr, .event-list li").length} rows)`,
    );
  });
}
await browser.close();
await node.stop();
