// An organiser's choice of languages, and the forms that follow it.

import assert from "node:assert/strict";
import { test } from "node:test";

import { read } from "../support/node.mjs";
import { go, inspect, press, rig, tab } from "./browser.mjs";

test("an organiser offers German and French, and describes an event in both", async (t) => {
  const about = new URLSearchParams({ name: "Die Fledermaus", organiser: "Bühne", starts_at: "2099-02-01T19:30:00Z" });
  const { event_id: id } = await rig.node.call("POST", `/v1/events?${about}`, read("config/plans/theatre.json"));
  const page = await tab(t, { key: await rig.node.organiser("Bühne") });
  const save = () =>
    Promise.all([page.waitForResponse((response) => response.request().method() === "PUT"), press(page, "Save")]);
  await go(page, "#/settings/languages");
  await page.getByLabel("Default language").selectOption("de");
  for (const name of ["English", "Spanish", "Japanese", "Chinese"]) {
    await page.getByRole("checkbox", { name }).uncheck();
  }
  await inspect(page, "settings-languages");
  await save();
  await page.getByText("Saved").first().waitFor();
  assert.deepEqual((await rig.node.call("GET", "/v1/profile/languages?organiser=Bühne")).offered, ["de", "fr"]);

  await go(page, `#/events/${id}/checklist`);
  await press(page, "Add a description");
  await page.getByLabel("Description in German").fill("Operette in drei Akten");
  await page.getByLabel("Title in French").fill("La Chauve-Souris");
  assert.equal(await page.getByLabel("Description in Chinese").count(), 0);
  await inspect(page, "description-languages");
  await save();
  const { texts } = await rig.node.call("GET", `/v1/events/${id}/listing`);
  assert.deepEqual([texts.de.description, texts.fr.title], ["Operette in drei Akten", "La Chauve-Souris"]);
});
