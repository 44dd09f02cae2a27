// Times the door page with 80,000 tickets and the CPU throttled four times. It fails if the first download takes
// 10 seconds, or an offline verdict 150 ms.
//
//   ONSALE=$PWD/target/release/onsale PICTURES=/tmp node node/tests/console/door-measure.mjs [TICKETS]
//
// Almost every ticket is an order with its own buyer, which is the most data per ticket. A verdict is timed from the
// submitted code until the next frame, and includes verifying the signature and storing the scan.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { each, stadium } from "../support/node.mjs";
import { rig, tab } from "./browser.mjs";
import { contact, offline, online, pair } from "./door.mjs";

const [TICKETS, SCANNED, IMPORT_ROWS] = [Number(process.argv[2] ?? 80000), 200, 10000];

async function timed(what, work) {
  const start = performance.now();
  await work();
  const ms = Math.round(performance.now() - start);
  console.log(`${what}: ${ms} ms`);
  return ms;
}

const timeVerdict = (page, code) =>
  page.evaluate(
    (code) =>
      new Promise((resolve) => {
        const [field, verdict, start] = [
          document.getElementById("text"),
          document.getElementById("verdict"),
          performance.now(),
        ];
        new MutationObserver((_, observer) => {
          observer.disconnect();
          requestAnimationFrame(() => setTimeout(() => resolve([performance.now() - start, verdict.className])));
        }).observe(verdict, { attributeFilter: ["data-count"] });
        field.value = code;
        field.form.requestSubmit();
      }),
    code,
  );

/** Times a search from the last key until the next frame after its results. */
const timeSearch = (page, query) =>
  page.evaluate(
    (query) =>
      new Promise((resolve) => {
        const [field, matches] = ["text", "matches"].map((id) => document.getElementById(id));
        const start = performance.now();
        new MutationObserver((_, observer) => {
          observer.disconnect();
          requestAnimationFrame(() => setTimeout(() => resolve([performance.now() - start, matches.textContent])));
        }).observe(matches, { childList: true });
        field.value = query;
        field.dispatchEvent(new Event("input"));
      }),
    query,
  );

test(`a door phone with ${TICKETS} tickets`, async (t) => {
  const [id, codes] = [await stadium(rig.node), []];
  const rows = each(
    TICKETS - SCANNED,
    (at) => `K${at},Field,${1 + Math.floor(at / 400)},${1 + (at % 400)},50,Zoë Müller${at}`,
  );
  while (rows.length) {
    await rig.node.call(
      "POST",
      `/v1/events/${id}/imports?kind=orders`,
      ["Order,Section,Row,Seat,Price,Name", ...rows.splice(0, IMPORT_ROWS)].join("\n"),
    );
  }
  while (codes.length < SCANNED) {
    codes.push(...(await rig.node.sell(id, 4, { name: "Ada Example" })).tickets.map(({ code }) => code));
  }

  const page = await tab(t, { key: null, viewport: { width: 390, height: 840 } });
  await page.goto(`${rig.node.url}/gate`);
  await page.getByText("Scan the pairing code").waitFor();
  await (await page.context().newCDPSession(page)).send("Emulation.setCPUThrottlingRate", { rate: 4 });
  const downloadMs = await timed("pairing and first download", () => pair(page, id, "north"));
  const responses = await page.evaluate(() =>
    performance
      .getEntriesByType("resource")
      .filter(({ name }) => name.includes("/updates"))
      .map((entry) => entry.toJSON()),
  );
  const sum = (field) => responses.reduce((total, response) => total + response[field], 0);
  console.log(
    `  ${responses.length} responses: ${(sum("encodedBodySize") / 1e6).toFixed(1)} MB, ${Math.round(sum("duration"))} ms`,
  );
  await timed("a search on the node", () => rig.node.call("POST", `/v1/events/${id}/gate/search`, { q: "xampl" }));
  await timed("a contact without changes", () => contact(page));
  await offline(page);
  await timed("offline reload", () => page.reload().then(() => page.waitForSelector("#verdict")));
  await offline(page);
  assert.equal(
    await page.evaluate(
      async () => (await import("/gate/door/list.js")).orders.flatMap((order) => order.tickets).length,
    ),
    TICKETS,
  );

  const times = [];
  for (const code of codes) {
    await sleep(50);
    const [ms, tone] = await timeVerdict(page, code);
    assert.equal(tone, "yes");
    times.push(Math.round(ms));
  }
  times.sort((one, other) => one - other);
  console.log(
    `offline verdict: median ${times[SCANNED / 2]} ms, p99 ${times[SCANNED * 0.99 - 1]} ms, longest ${times.at(-1)} ms`,
  );
  for (const [what, query, name] of [
    ["first search", "xampl", "Ada"],
    ["next search", "mueller77", "Zoë"],
  ]) {
    const [ms, shown] = await timeSearch(page, query);
    console.log(`${what}: ${Math.round(ms)} ms`);
    assert.match(shown, new RegExp(name));
  }
  await timed(`upload of ${SCANNED} scans`, () => online(page));
  assert.equal((await rig.node.call("GET", `/v1/events/${id}/gate`)).entered, SCANNED);
  assert.ok(downloadMs < 10000 && times.at(-1) < 150, "a limit is exceeded");
});
