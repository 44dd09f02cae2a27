// The list of an organiser's pictures.

import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";

import { go, inspect, press, rig, tab } from "./browser.mjs";

const PIXEL = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAAAAAA6fptVAAAACklEQVR4nGM4BgAAyADHYPOUrwAAAABJRU5ErkJggg==";

/**
 * Returns the pixel with a resolution that depends on the name, because equal pictures are stored once.
 * @param {string} name
 */
function distinct(name) {
  const [pixel, chunk] = [Buffer.from(PIXEL, "base64"), Buffer.alloc(21)];
  chunk.writeUInt32BE(9);
  chunk.write("pHYs", 4);
  for (const at of [8, 12]) chunk.writeUInt32BE(crc32(name) >>> 1, at);
  chunk.writeUInt32BE(crc32(chunk.subarray(4, 17)), 17);
  return Buffer.concat([pixel.subarray(0, 33), chunk, pixel.subarray(33)]);
}

test("an organiser deletes unused pictures, but not the logo", async (t) => {
  for (const name of ["old logo", "new logo", "<b>poster", "flyer"]) {
    const file = distinct(name);
    const { upload_id } = await rig.node.call("POST", `/v1/uploads?organiser=Gallery&name=${name}`, file);
    if (name.endsWith("logo")) await rig.node.call("PUT", "/v1/profile?organiser=Gallery", { logo_id: upload_id });
  }
  const page = await tab(t, { key: await rig.node.organiser("Gallery") });
  await go(page, "#/settings/pictures");
  await page.getByText("0.2 of 2,048 MiB used").waitFor();
  await inspect(page, "settings-pictures");

  for (const name of ["Delete <b>poster", "Delete 2 unused pictures"]) {
    await press(page, name);
    await press(page.getByRole("dialog"), "Delete");
    await page.getByRole("button", { name }).waitFor({ state: "detached" });
  }
  assert.deepEqual(await page.locator(".picture-name").allInnerTexts(), ["new logo"]);
  assert.equal(await page.getByRole("button", { name: "Delete new logo" }).count(), 0);
});
