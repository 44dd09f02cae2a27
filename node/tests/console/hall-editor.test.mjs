// The hall editor as an organiser uses it, and what a node sells from the halls that it saves.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { add } from "../../interfaces/http/console/hall/arrange.js";
import { newArea, newRows, newTable } from "../../interfaces/http/console/hall/drawing.js";
import { TEMPLATES } from "../../interfaces/http/console/hall/templates.js";
import { toPlan } from "../../interfaces/http/console/hall/to-plan.js";
import { read } from "../support/node.mjs";
import { go, inspect, press, rig, tab } from "./browser.mjs";

let organiser;

async function start(t, template, options) {
  const page = await tab(t, { key: await (organiser ??= rig.node.organiser("Playhouse")), ...options });
  await go(page, template ? `#/halls/${randomUUID()}?template=${template}` : "#/halls");
  return page;
}

const field = (page, label) => page.getByLabel(label, { exact: true });
const follow = (page, name) => page.getByRole("link", { name }).first().click();
const shows = (page, text) => page.locator(".hall-status b").getByText(text).waitFor();
const hallPath = (page) => `/v1/halls/${/halls\/([\w-]+)/.exec(page.url())[1]}`;
const spelled = ({ label, seats }) =>
  `${label}: ${seats.map((seat, at) => seat.number + (seat.accessible ? "w" : seat.companion ? "c" : "") + (seat.aisle_after && seats[at + 1] ? " |" : "")).join(" ")}`;

async function keys(page, list) {
  for (const key of list.split(" ")) await page.keyboard.press(key);
}

/** Saves, and returns the seat map that the node makes of the hall. */
async function save(page) {
  await keys(page, "Control+s");
  await page.getByText("All changes saved").waitFor();
  return rig.node.call("GET", `${hallPath(page)}/layout`);
}

async function upload(page, button, name, buffer) {
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), press(page, button)]);
  await chooser.setFiles({ name, mimeType: "application/octet-stream", buffer: Buffer.from(buffer) });
}

/** Finds a seat on the screen by the line that names the seat under the pointer. */
const find = (page, name) =>
  page.getByRole("application").evaluate((canvas, name) => {
    const [{ left, top, right, bottom }, hits] = [canvas.getBoundingClientRect(), []];
    for (let y = top; y < bottom; y += 5) {
      for (let x = left; x < right; x += 5) {
        canvas.onpointermove({ offsetX: x - left, offsetY: y - top });
        if (document.querySelector(".hall-pointed").textContent.toLowerCase().includes(`${name.toLowerCase()} ·`)) {
          hits.push([x, y]);
        }
      }
    }
    return [0, 1].map((axis) => hits.reduce((sum, hit) => sum + hit[axis], 0) / hits.length);
  }, name);

async function drag(page, from, to) {
  await page.mouse.move(...from);
  await page.mouse.down();
  await page.mouse.move(...to, { steps: 3 });
  await page.mouse.up();
}

test("a hall is drawn with the mouse, saved, and edited again", async (t) => {
  const page = await start(t);
  await inspect(page, "halls-empty");
  await follow(page, "New hall");
  await page.getByText("Already have a plan?").waitFor();
  await inspect(page, "hall-templates");
  await follow(page, /^Empty hall/);
  await field(page, "Hall name").fill("<b>Corn Exchange</b>");
  await press(page, "Rows");
  const [x, y] = await find(page, "Row E, Seat 12");
  await drag(page, [x + 15, y + 15], [x - 42, y - 18]);
  await shows(page, "40 seats");
  await field(page, "Number of rows").fill("5000");
  await page.getByText("Enter a number from 1 to 200.").waitFor();
  for (const [label, value] of [
    ["Section", "Stalls"],
    ["Number of rows", "3"],
    ["Seats per row", "8"],
    ["Curve (°)", "30"],
    ["First row", "c"],
  ]) {
    await field(page, label).fill(value);
  }
  await field(page, "Seat numbers").selectOption("centre");
  await inspect(page, "hall-rows");
  await press(page, "Aisles");
  const [one, two] = [await find(page, "Row D, Seat 1"), await find(page, "Row D, Seat 2")];
  await page.mouse.click((one[0] + two[0]) / 2, one[1]);
  await press(page, "Bands");
  await press(page, "Add band");
  await field(page, "Band name").fill("Front");
  await press(page, "Move band up");
  await drag(page, await find(page, "Row C, Seat 3"), await find(page, "Row C, Seat 4"));
  await inspect(page, "hall-bands");
  await press(page, "Wheelchair");
  await page.mouse.click(...(await find(page, "Row E, Seat 1")));
  await press(page, "Erase");
  await drag(page, await find(page, "Row D, Seat 7"), await find(page, "Row D, Seat 3"));
  await shows(page, "21 seats");
  await press(page, "Undo");
  await press(page, "Table");
  await press(page, "Duplicate");
  await press(page, "Standing area");
  await field(page, "Capacity").fill("150");
  await press(page, "Left of the stage");
  await upload(page, "Background", "plan.png", await page.screenshot());
  await field(page, "Opacity").fill("20");

  const {
    sections: [stalls, tables, standing],
    categories,
    stage,
  } = await save(page);
  assert.deepEqual(stalls.rows.map(spelled), [
    "C: 7 5 3 1 | 2 4 6 8",
    "D: 7 5 3 1 | 2 4 6 8",
    "E: 7 5 3c 1w | 2 4 6 8",
  ]);
  assert.deepEqual(
    stalls.rows[0].seats.filter(({ category }) => categories[category].name === "Front").map(({ number }) => number),
    ["3", "1", "2", "4"],
  );
  assert.deepEqual([tables.rows.map(({ label }) => label), standing.capacity, stage.label], [["1", "2"], 150, "Stage"]);

  await go(page, "#/halls");
  await inspect(page, "halls");
  await press(page, /^Preview/);
  await page.locator("dialog canvas").waitFor();
  await inspect(page, "hall-preview");
  await press(page, "Close");
  await follow(page, "<b>Corn Exchange</b>");
  await press(page, /^Stalls · C–E/);
  await field(page, "Number of rows").fill("2");
  await press(page, "Background");
  assert.equal(await field(page, "Opacity").inputValue(), "20");
  assert.equal((await save(page)).sections[0].rows.length, 2);
});

test("a hall is edited with the keyboard alone", async (t) => {
  const page = await start(t, "empty");
  await page.getByRole("button", { name: "Rows", exact: true }).press("Enter");
  await keys(page, "Shift+ArrowDown r Shift+R 4 ArrowRight Enter");
  await page
    .getByRole("status")
    .getByText(/Row A, Seat 1 · Standard · Wheelchair/i)
    .waitFor({ state: "attached" });
  await keys(page, "5 ArrowRight ArrowRight Enter 6 ArrowDown Shift+Enter Control+z End Shift+ArrowLeft 2 Home Enter");
  await field(page, "Seat number").fill("2");
  await press(page, "Save hall");
  await page.getByText(/Row B, Seat 2 exists twice/i).waitFor();
  await inspect(page, "hall-findings");
  await page.getByRole("button", { name: "Show on the plan" }).press("Enter");
  await field(page, "Seat number").fill("2a");
  await inspect(page, "hall-seat");
  assert.deepEqual((await save(page)).sections[0].rows.slice(0, 2).map(spelled), [
    "A: 1w 2c 3 | 4 5 6 7 8 9 10 11 12",
    "B: 2 2a 3 | 4 5 6 7 8 9 10",
  ]);
});

test("unsaved work survives leaving, reloading and a colleague's save", async (t) => {
  const page = await start(t, "studio");
  await field(page, "Hall name").fill("Attic");
  await go(page, "#/halls");
  await follow(page, /^Attic/);
  await press(page, "Table");
  await page.reload();
  await page.getByText("Your unsaved changes were restored").waitFor();
  await shows(page, "168 seats");
  await save(page);

  const path = hallPath(page);
  await press(page, "Table");
  await rig.node.call("PUT", path, {
    ...(await rig.node.call("GET", path).then(({ name, version, organiser }) => ({ name, version, organiser }))),
    plan: toPlan(TEMPLATES.theatre(String)),
  });
  await press(page, "Save hall");
  await press(page, "Save as a copy");
  await page.getByText("All changes saved").waitFor();
  assert.deepEqual(
    [(await rig.node.call("GET", path)).seats, (await rig.node.call("GET", hallPath(page))).seats],
    [600, 176],
  );

  await go(page, path.replace("/v1", "#"));
  await press(page, "Table");
  await page.reload();
  await press(page, "Discard changes");
  await press(page.getByRole("dialog"), "Discard changes");
  await shows(page, "600 seats");

  // Without room for a draft, the page asks before it is left.
  await page.evaluate(
    () =>
      void (Storage.prototype.setItem = () => {
        throw new DOMException("full", "QuotaExceededError");
      }),
  );
  await press(page, "Table");
  await follow(page, "Halls");
  await page.getByRole("dialog").getByRole("button").last().click();
  await press(page, "Delete Attic");
  await press(page.getByRole("dialog"), "Delete");
  await page.getByText("Attic", { exact: true }).waitFor({ state: "detached" });
});

test("a pretix plan keeps its seats through the editor, and is exported again", async (t) => {
  const [page, file] = [await start(t), read("config/plans/theatre.json")];
  const seatsOf = ({ sections, categories }) =>
    sections
      .map(({ name, capacity, rows = [] }) => [
        name,
        capacity,
        rows.map(spelled),
        rows.flatMap(({ seats }) =>
          seats.map((seat) => [seat.guid, seat.restricted_view, categories[seat.category].name]),
        ),
      ])
      .sort();
  const direct = async (plan) =>
    seatsOf(
      await rig.node.call(
        "GET",
        `/v1/events/${(await rig.node.call("POST", "/v1/events?name=Direct", plan)).event_id}/layout`,
      ),
    );
  await follow(page, "New hall");
  await upload(page, "Import plan", "broken.json", "{");
  await page.getByRole("alert").waitFor();
  await upload(page, "Import plan", "theatre.json", file);
  await shows(page, "seats");
  await inspect(page, "hall-imported");
  const wanted = await direct(file);
  assert.deepEqual(seatsOf(await save(page)), wanted);
  const [download] = await Promise.all([page.waitForEvent("download"), press(page, "Export for pretix")]);
  const exported = readFileSync(await download.path(), "utf8");
  assert.doesNotMatch(exported, /"(aisle_after|stage)":/);
  assert.deepEqual(await direct(exported), wanted);

  await press(page, "Seats");
  await keys(page, "ArrowDown Enter");
  await press(page, "Make these rows a new section");
  await field(page, "Section").fill("Pit");
  await press(page, "Shape");
  await press(page, "Use as the stage");
  await field(page, "Name").fill("Organ");
  const { sections, stage } = await save(page);
  assert.deepEqual([sections.at(-1).name, sections.at(-1).rows.length, stage.label], ["Pit", 1, "Organ"]);
});

test("best seats follow the drawn stage, aisles and tables", async () => {
  /** Holds seats for one party after another, and returns their names. */
  async function offers(drawing, ...parties) {
    const plan = toPlan(drawing);
    const path = `/v1/events/${(await rig.node.call("POST", "/v1/events", { name: "Best", plan })).event_id}`;
    await rig.node.call(
      "PUT",
      `${path}/prices`,
      `currency = "EUR"\ntype = { id = "adult" }\nprices = { ${drawing.bands.map(({ name }) => `${name} = 10`)} }`,
    );
    await rig.node.call("POST", `${path}/open`);
    const { sections } = await rig.node.call("GET", `${path}/layout`);
    const names = sections.map(({ rows }) =>
      rows.flatMap(({ label, seats }) => seats.map(({ number }) => label + number)),
    );
    const offered = [];
    for (const line of parties) {
      const hold = await rig.node.call("POST", `${path}/counter/holds`, { lines: [line] });
      offered.push(hold.places.map(({ section, seat }) => names[section][seat]).join(" "));
    }
    return offered;
  }
  const hall = (...items) =>
    [newArea("text", { label: "Screen", y: 900 }), newArea("stage", { label: "Altar", y: -150 }), ...items].reduce(
      add,
      { ...TEMPLATES.empty(String), items: [] },
    );
  const rows = (given) => newRows({ section: "Stalls", ...given });

  assert.deepEqual(await offers(TEMPLATES.theatre(String), { quantity: 2 }), ["A11 A12"]);
  assert.deepEqual(await offers(hall(rows({ numbering: "centre" })), { quantity: 4 }), ["A3 A1 A2 A4"]);
  // By its positions alone, this short curved row would be a table without aisles.
  assert.deepEqual(
    await offers(
      hall(rows({ rows: 1, seats: 4, aisles: [2], curve: 200 }), rows({ rows: 1, seats: 3, y: 200, firstRow: 2 })),
      { quantity: 3 },
    ),
    ["B1 B2 B3"],
  );
  const tables = [2, 6].map((seats, at) =>
    newTable({ section: "Tables", label: "ST"[at], shape: "long", seats, y: at * 150 }),
  );
  assert.deepEqual(await offers(hall(...tables), { quantity: 6 }, { quantity: 2 }), ["T1 T2 T3 T4 T5 T6", "S1 S2"]);
});

test("the editor is in Chinese", async (t) => {
  const page = await start(t, "theatre", { locale: "zh-CN" });
  await press(page, /^池座/);
  await inspect(page, "hall-zh");
});
