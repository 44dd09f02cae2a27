// The list of an organiser's pictures.

import assert from "node:assert/strict";
import { test } from "node:test";

import { go, inspect, press, rig, tab } from "./browser.mjs";

const PIXEL = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAAAAAA6fptVAAAACklEQVR4nGM4BgAAyADHYPOUrwAAAABJRU5ErkJggg==";

test("an organiser deletes unused pictures, but not the logo", async (t) => {
  for (const name of ["old logo", "new logo", "<b>poster", "flyer"]) {
    const file = Buffer.concat([Buffer.from(PIXEL, "base64"), Buffer.from(name)]);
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
