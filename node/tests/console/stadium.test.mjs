// A stadium in a rush. The frame times are printed, not asserted: they are the machine's as much as the page's.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { each, stadium } from "../support/node.mjs";
import { until } from "../support/program.mjs";
import { figure, go, picture, rig, tab } from "./browser.mjs";

const [SEATS, HOLDS, HOLD_SEATS, CHANGES_PER_S] = [100000, 500, 100, 5000];

test("100,000 seats follow 5,000 changes a second", async (t) => {
  const id = await stadium(rig.node);
  // No two seats of a hold are neighbours, so each is a change of its own.
  const hold = (number) =>
    rig.node.call("POST", `/v1/events/${id}/counter/holds`, {
      lines: [{ seats: each(HOLD_SEATS, (at) => ({ section: 0, seat: ((number * HOLD_SEATS + at) * 7919) % SEATS })) }],
    });
  await hold(HOLDS);

  const page = await tab(t);
  await go(page, `#/events/${id}`);
  await page.getByText("Seats by section").click();
  const onMap = () => page.locator(".map td[data-label=Held]").innerText();
  await until("the snapshot is drawn", async () => (await onMap()) === "100");
  await page.evaluate(() => {
    window.frameTimes = [];
    let last = performance.now();
    const frame = () => (window.frameTimes.push(-last + (last = performance.now())), requestAnimationFrame(frame));
    requestAnimationFrame(frame);
  });
  const begun = Date.now();
  await Promise.all(
    each(HOLDS, (number) => sleep((number * HOLD_SEATS * 1000) / CHANGES_PER_S).then(() => hold(number))),
  );
  const rate = Math.round((HOLDS * HOLD_SEATS * 1000) / (Date.now() - begun));
  const times = (await page.evaluate(() => window.frameTimes)).sort((a, b) => a - b).map(Math.round);
  t.diagnostic(
    `${rate} changes a second, ${times.length} frames: median ${times[times.length >> 1]} ms, longest ${times.at(-1)} ms`,
  );

  await until(
    "figures and map have all",
    async () => (await figure(page, "Held")) === "50,100" && (await onMap()) === "50,100",
  );
  const amber = await page.locator("canvas").evaluate((canvas) => {
    const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
    const count = (red) => data.filter((value, at) => at % 4 === 0 && value === red).length;
    return count(0xd9) / (count(0xd9) + count(0x12));
  });
  assert.ok(Math.abs(amber - 0.501) < 0.05, `${amber} of the seats are painted as held`);
  await picture(page, "stadium");
});
