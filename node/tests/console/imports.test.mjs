// Spreadsheets, as an organiser imports them: preview, mapping, errors by row, repeats and lost answers.

import assert from "node:assert/strict";
import { test } from "node:test";

import { figure, go, inspect, press, rig, tab, texts } from "./browser.mjs";

const choose = (page, text, encoding) =>
  page
    .locator("dialog input[type=file]")
    .setInputFiles({ name: "export.csv", mimeType: "text/csv", buffer: Buffer.from(text, encoding) });
const seats = async (id) => (await rig.node.call("GET", `/v1/events/${id}`)).seats;

async function start(t, name, options) {
  const [id, page] = [
    await rig.node.theatre(name),
    await tab(t, { key: await rig.node.organiser("Opera"), ...options }),
  ];
  await go(page, `#/events/${id}/imports`);
  return [id, page];
}

async function finish(page, label = "Done") {
  const end = page.getByRole("button", { name: label, exact: true });
  await end.evaluate(
    (button) => new Promise((opened) => (addEventListener("opened", () => opened(), { once: true }), button.click())),
  );
}

test("orders are mapped, corrected and imported once, and their barcodes admit", async (t) => {
  const [id, page] = await start(t, "Tosca");
  const file = (seat, price) =>
    [
      "Ticket sales;;",
      "",
      "Booking;EAN;Date;Section;Row;Seat;Price;Customer;Status",
      "K-17;0040063813;1.2.2099;Stalls;C;5;62,00;Zoë Groß;paid",
      `K-17;0040063820;1.2.2099;Stalls;C;${seat};31,00;Zoë Groß;paid`,
      `K-18;0040063837;1.2.2099;Balcony;A;9;${price};<b>Bo</b>;paid`,
      "K-19;0040063844;1.2.2099;Balcony;A;9;34,50;Cy;refunded",
      "Total;;;;;;127,50",
    ].join("\r\n");
  await inspect(page, "imports");
  await press(page, /^Orders/);
  await inspect(page, "imports-start");
  await choose(page, file(99, "ask"), "latin1");
  await page.getByLabel("EAN", { exact: true }).selectOption("Barcode");
  await page.getByText("The file cannot be imported yet.").waitFor();
  assert.deepEqual(await page.locator(".import-errors strong").allInnerTexts(), ["Row 5, column F", "Row 6, column G"]);
  await page.getByText("<b>Bo</b>").waitFor();
  await inspect(page, "imports-errors");

  await choose(page, file(6, "34,50"), "latin1");
  assert.equal(await figure(page, "Value"), "€127.50");
  assert.equal((await seats(id)).sold, 0);
  await inspect(page, "imports-ready");
  await press(page, "Import 3 tickets");
  await page.getByText("Imported 3 tickets").waitFor();
  await inspect(page, "imports-done");
  await finish(page);

  await press(page, /^Orders/);
  await choose(page, file(6, "34,50"));
  await page.getByText("The file has nothing new.").waitFor();
  assert.equal((await seats(id)).sold, 3);
  await go(page, `#/events/${id}/orders?q=K-17`);
  await page.getByText("Zoë Groß").first().waitFor();
  await go(page, `#/events/${id}/gate`);
  await page.fill("[name=ticket]", "0040063820");
  await page.press("[name=ticket]", "Enter");
  await page.locator(".verdict", { hasText: texts("en")["gate.passes"] }).waitFor();
});

test("doubts are decided once, and an undone import makes room for the corrected file", async (t) => {
  const [id, page] = await start(t, "Aida");
  const file = (name) => `Name,Email,Aantal,RSVP\n${name},ada@example.org,2,yes\nBo Lee,,3,perhaps\n`;
  await press(page, /^Guest list/);
  await choose(page, file("Ada Biron"));
  await page.getByText("2 rows have errors").waitFor();
  await inspect(page, "imports-doubts");
  await page.getByLabel("Aantal", { exact: true }).selectOption("Number of tickets");
  await page.getByText("1 row has an error").waitFor();
  await page.getByLabel("perhaps", { exact: true }).selectOption("Skip these rows");
  assert.equal(await figure(page, "Skipped rows"), "1");
  await press(page, "Import 2 guest tickets");
  await finish(page);

  await press(page, "Undo");
  await inspect(page, "imports-undo");
  await press(page, "Undo the import");
  await page.getByText("Undone", { exact: true }).waitFor();
  assert.equal((await seats(id)).sold, 0);
  await press(page, /^Guest list/);
  await choose(page, file("Ada Byron"));
  // An undo forgets the mapping, which may have been the mistake.
  await page.getByLabel("Aantal", { exact: true }).selectOption("Number of tickets");
  await page.getByLabel("perhaps", { exact: true }).selectOption("Skip these rows");
  await press(page, "Import 2 guest tickets");
  await finish(page);
  await inspect(page, "imports-history");
  assert.equal((await seats(id)).sold, 2);
});

test("each example file imports, even if the answer is lost", async (t) => {
  const [[id, page], en] = [await start(t, "Norma"), texts("en")];
  await rig.node.call("POST", `/v1/events/${id}/series`, { every: "day", count: 2 });
  await page.route(
    /\/imports\?kind=guests/,
    async (route) => (
      await rig.node.call("POST", `/v1/events/${id}/imports?kind=guests`, en["import.guests.example"]),
      route.abort()
    ),
  );
  const results = {
    "house-seats": "36 house seats",
    orders: "2 tickets",
    "season-tickets": "1 season ticket",
    guests: "3 guest tickets",
    vouchers: "2 vouchers",
    "promo-codes": "2 promo codes",
  };
  for (const [kind, result] of Object.entries(results)) {
    const key = `import.${kind.replace("-", ".")}`;
    await press(page, new RegExp(`^${en[key]}`));
    await choose(page, en[`${key}.example`]);
    if (kind === "promo-codes") await page.getByLabel("The codes unlock").selectOption({ label: "friends" });
    await press(page, `Import ${result}`);
    await page.getByText(`Imported ${result}`).waitFor();
    await finish(page);
  }
  assert.equal((await seats(id)).sold, 6);
});

test("a seat that is taken after the preview stops the whole season, in Chinese", async (t) => {
  const [id, page] = await start(t, "魔笛", { locale: "zh-CN" });
  const ids = (await rig.node.call("POST", `/v1/events/${id}/series`, { every: "week", count: 3 })).performances.map(
    (one) => one.event_id,
  );
  const sold = () => Promise.all(ids.map(async (one) => (await seats(one)).sold));
  await press(page, /^套票/);
  await choose(page, "条码,区域,排,座位,票价,姓名\n880001,Stalls,E,1,180,王芳\n880002,Stalls,E,2,180,李波\n");
  await page.getByText("尚未导入任何内容。").waitFor();
  await rig.node.call("POST", `/v1/events/${ids[2]}/imports?kind=guests`, "Name,Seat\nAda,Stalls E2\n");
  await press(page, "导入 2 张套票");
  await page
    .locator(".import-errors")
    .getByText(/已售出/)
    .waitFor();
  assert.deepEqual(await sold(), [0, 0, 1]);
  await inspect(page, "imports-season-zh");
  await page.uncheck(`[name=event-${ids[2]}]`);
  await press(page, "导入 2 张套票");
  await finish(page, "完成");
  assert.deepEqual(await sold(), [2, 2, 1]);
});

test("a seat list with an unknown heading opens in the hall editor", async (t) => {
  const page = await tab(t, { key: await rig.node.organiser("Opera") });
  await go(page, "#/halls/new");
  await press(page, "Import seat list");
  await choose(page, texts("en")["import.seats.example"].replace("Seat,", "Chair,"));
  await page.getByText("choose the column with the seats").waitFor();
  await inspect(page, "imports-seats");
  await page.getByLabel("Chair", { exact: true }).selectOption("Seat");
  await press(page, "Import 4 seats");
  await page.locator(".hall-editor").waitFor();
});
