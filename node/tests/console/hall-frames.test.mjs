// The hall editor with 20,000 seats. Frame times are printed, not asserted: they depend on the machine as much as on
// the page.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";

import { go, picture, press, rig, tab } from "./browser.mjs";

test("an arena of 20,000 seats is panned, zoomed, moved and painted", async (t) => {
  const [page, id] = [await tab(t), randomUUID()];
  await go(page, `#/halls/${id}?template=arena`);
  await picture(page, "hall-arena");
  const { x, y, width, height } = await page.getByRole("application").boundingBox();
  const at = (right, down) => [x + right * width, y + down * height];
  const frame = () => page.evaluate(() => new Promise(requestAnimationFrame));
  await page.evaluate(() => {
    let last = performance.now();
    window.frameTimes = [];
    const tick = () => (window.frameTimes.push(-last + (last = performance.now())), requestAnimationFrame(tick));
    tick();
  });

  async function measure(name, act) {
    await page.evaluate(() => void (window.frameTimes = []));
    await act();
    await frame();
    const times = (await page.evaluate(() => window.frameTimes)).sort((a, b) => a - b).map(Math.round);
    t.diagnostic(`${name}: ${times.length} frames, median ${times[times.length >> 1]} ms, longest ${times.at(-1)} ms`);
  }
  async function keys(list) {
    for (const key of list.split(" ")) await page.keyboard.press(key).then(frame);
  }
  async function drag(from, to) {
    await page.mouse.move(...from);
    await page.mouse.down();
    await page.mouse.move(...to, { steps: 60 });
    await page.mouse.up();
  }

  await press(page, "Pan");
  await measure("pan", () => drag(at(0.5, 0.5), at(0.6, 0.6)));
  await keys("0");
  await page.mouse.move(...at(0.5, 0.85));
  await measure("zoom", async () => {
    for (let step = 0; step < 60; step++) await page.mouse.wheel(0, step < 30 ? -60 : 60).then(frame);
  });
  await keys("0 1");
  await measure("move a section", () => drag(at(0.5, 0.85), at(0.4, 0.6)));
  await keys("Control+z Control+a");
  await measure("move everything", () => drag(at(0.5, 0.85), at(0.55, 0.8)));
  await keys("3");
  await measure("paint", () => drag(at(0.2, 0.1), at(0.2, 0.8)));
  await page.getByLabel("Box").check();
  await measure("paint everything", () => drag(at(0.01, 0.99), at(1.1, -0.1)));
  await measure("undo and redo", () => keys("Control+z Control+z Control+z Control+y Control+y Control+y"));
  await measure("check and keep the draft", () =>
    page.waitForFunction(() => Object.values(localStorage).some((text) => text.length > 100_000), null, {
      polling: 500,
    }),
  );
  await measure("save", () => keys("Control+s").then(() => page.getByText("All changes saved").waitFor()));

  const { seats, categories } = await rig.node.call("GET", `/v1/halls/${id}`);
  assert.ok(seats >= 20_000);
  assert.deepEqual(
    categories.map(({ name }) => name),
    ["Premium"],
  );
});
