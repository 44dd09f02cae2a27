// Times imports of 50,000 rows on one node, and fails if one takes 30 seconds.
//
//   ONSALE=$PWD/target/release/onsale node node/tests/console/import-measure.mjs [ROWS] [KIND…]
//
// It also prints the longest wait of a request for the same event during each import.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

import { each, Node } from "../support/node.mjs";

const [rows, kinds] = [Number(process.argv[2] ?? 50000), process.argv.slice(3)];
const PRICES = `currency = "EUR"\ntax = 7\ntype = { id = "adult" }\nprices = { All = 50 }
rule = { id = "vip", kind = "percent", off = 10, uses_per_code = 1 }`;

const csv = (header, row) => [header, ...each(rows, row)].join("\r\n");
const seat = (at) => `Block ${1 + Math.floor(at / 1000)};${1 + (Math.floor(at / 50) % 20)};${1 + (at % 50)}`;
const person = (at) => `Zoë Müller${at};buyer${at}@example.org`;
// Each row is an order with its own buyer, which is the most work per row.
const sold = () =>
  csv(
    "Order;Barcode;Section;Row;Seat;Price;Name;Email",
    (at) => `K${at};${4e12 + at * 7919};${seat(at)};49,50 €;${person(at)}`,
  );
const FILES = {
  orders: sold,
  "season-tickets": sold,
  guests: () => csv("Name;Email", person),
  "house-seats": () => csv("Section;Row;Seat;Reason", (at) => `${seat(at)};Sponsor ${at % 10}`),
  vouchers: () => csv("Code;Balance", (at) => `GIFT-${1e9 + at};25,00`),
  "promo-codes": () => csv("Code", (at) => `VIP-${1e9 + at}`),
};

const node = await Node.start();

/** Returns the node's CPU time in hundredths of a second. */
const ticks = () =>
  readFileSync(`/proc/${node.process.pid}/stat`, "utf8")
    .split(" ")
    .slice(13, 15)
    .reduce((sum, part) => sum + Number(part), 0);

/** Waits for an import that has outlasted its request. An empty file is refused at once, with 409 until then. */
async function outlast(error, path) {
  if (!error.message.includes("UNKNOWN_OUTCOME") || !path.includes("/imports?")) throw error;
  while ((await node.fetch("POST", path, "")).status === 409) await sleep(500);
}

async function timed(method, path, body) {
  const [start, before] = [performance.now(), ticks()];
  const response = await node.call(method, path, body).catch((error) => outlast(error, path));
  return {
    ...response,
    cpu: (ticks() - before) / 100,
    seconds: Number(((performance.now() - start) / 1000).toFixed(2)),
  };
}

try {
  const { plan, seconds } = await timed(
    "POST",
    "/v1/plans/seat-list?name=Stadium",
    csv("Section;Row;Seat;Band", (at) => `${seat(at)};All`),
  );
  console.log(`${rows} rows; seat list: ${seconds} s`);
  for (const kind of kinds.length ? kinds : Object.keys(FILES)) {
    const starts_at = `${new Date(Date.now() + 90 * 86400000).toISOString().slice(0, 10)}T19:00:00Z`;
    const path = `/v1/events/${(await node.call("POST", "/v1/events", { name: kind, plan, starts_at, time_zone: "Europe/Berlin" })).event_id}`;
    await node.call("PUT", `${path}/prices`, PRICES);
    if (kind === "season-tickets") await node.call("POST", `${path}/series`, { every: "day", count: 2 });
    const [file, waits] = [FILES[kind](), []];
    const checked = await timed("POST", `${path}/imports/check?kind=${kind}`, file);
    const importing = timed("POST", `${path}/imports?kind=${kind}`, file);
    do waits.push((await timed("GET", path)).seconds);
    while (!(await Promise.race([importing, sleep(50)])));
    const [imported, repeated] = [await importing, await timed("POST", `${path}/imports?kind=${kind}`, file)];
    console.log(
      `${kind}: check ${checked.seconds} s, import ${imported.seconds} s (CPU ${imported.cpu} s), repeat ${repeated.seconds} s, longest wait ${Math.max(...waits)} s`,
    );
    assert.deepEqual([checked.added, repeated.added, repeated.existing], [rows, 0, rows]);
    if (imported.seconds >= 30) process.exitCode = 1;
  }
} finally {
  await node.stop();
}
