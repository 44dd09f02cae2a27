// Questions at checkout: from the organiser's form through the shop and the counter to exports and the door.

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "../support/program.mjs";
import { go, inspect, picture, press, rig, tab } from "./browser.mjs";
import { offline, pair, scan } from "./door.mjs";

const PRICES = `currency = "EUR"
type = [{ id = "adult", name = "Adult" }, { id = "child", name = "Child" }]
prices = { "Stalls front" = 10, Stalls = 10, Boxes = 10, Balcony = 10 }`;
const POLICY = `question = [
  { id = "company", label = "Company" },
  { id = "plate", label = "Number plate", per = "ticket", required = true, show_at_door = true },
]`;

async function event(name, policy) {
  const starts = new Date(Date.now() + 10 * 86_400_000).toISOString().replace(/\.\d+/, "");
  const id = await rig.node.theatre(name, { starts, open: false });
  await rig.node.call("PUT", `/v1/events/${id}/prices`, PRICES);
  if (policy) await rig.node.call("PUT", `/v1/events/${id}/policy`, policy);
  await rig.node.call("POST", `/v1/events/${id}/open`);
  return id;
}

const exported = async (id, key) =>
  (await rig.node.fetch("GET", `/v1/reports/tickets?event=${id}&format=csv`, undefined, key)).text();

test("questions from the console are asked in the shop by ticket type, and exported", async (t) => {
  const [id, page] = [await event("Conference"), await tab(t, { origins: [rig.node.shop] })];
  await go(page, `#/events/${id}/prices?tab=questions`);
  for (const [label, kind, per] of [
    ["Company", "text", "order"],
    ["Diet", "choice", "ticket"],
    ["Date of birth", "date", "ticket"],
    ["Dinner?", "yes_no", "order"],
  ]) {
    await press(page, "Add a question");
    const row = page.locator(".terms-row").last();
    await row.getByLabel("Question", { exact: true }).fill(label);
    await row.getByLabel("Type of answer").selectOption(kind);
    await row.getByLabel("Ask", { exact: true }).selectOption(per);
    await row.getByLabel("An answer is required").check();
    if (kind === "choice") await row.getByLabel("Choices").fill("Fish, grilled\nVegan");
    if (kind === "date") await row.getByLabel("Child").check();
  }
  // Where filling in leaves the page varies, and axe rejects a checkbox that is partly under the sticky Save bar.
  await page.evaluate(() => scrollTo(0, 0));
  await inspect(page, "questions-form");
  await press(page.locator(".terms-save"), /^Save/);
  await until(
    "the questions are saved",
    async () => (await rig.node.call("GET", `/v1/events/${id}/questions`)).questions[3],
  );

  await page.goto(`${rig.node.shop}/en/e/${id}/tickets?quantity=2`);
  await page.click("#continue");
  await page.fill("[name=name]", "Ada");
  await page.fill("[name=email]", "ada@example.org");
  await page.getByLabel("Company").fill("=Engines <b>");
  await page.getByLabel("Diet").first().selectOption("Vegan");
  await page.getByLabel("Diet").last().selectOption("Fish, grilled");
  await page.selectOption("#type1", "child");
  await page.getByLabel("Date of birth").waitFor();
  await page.reload();
  await page.getByLabel("Date of birth").fill("2020-02-29");
  // The server insists too.
  await page.evaluate(() => (document.getElementById("checkout").noValidate = true));
  await page.click("#pay");
  await page.getByText("Please answer this question.").waitFor();
  await picture(page, "questions-checkout");
  await page.getByLabel("Dinner?").selectOption("no");
  await page.click("#pay");
  await page.click("button[value=pay]:not(#pay)");
  await page.getByText("Your answers").click();
  await page.getByText("=Engines <b>").waitFor();

  assert.match(
    await exported(id),
    /answer_date_of_birth,.*"\t=Engines <b>","Vegan",,"no",.*"Fish, grilled","2020-02-29"/s,
  );
  await rig.node.call("PUT", `/v1/events/${id}/policy`, 'question = { id = "company", label = "School" }');
  assert.match(await exported(id), /"Company: =Engines <b>","Dinner\?: no \| Diet: Vegan"/);
  const { key } = await rig.node.call("POST", "/v1/keys", { role: "auditor" });
  assert.match(await exported(id, key), /"Company: \*\*\*"/);
});

test("answers from the counter can be corrected, and the chosen ones appear at the door", async (t) => {
  const [id, page] = [await event("Drive-in", POLICY), await tab(t)];
  await go(page, `#/events/${id}/sell`);
  await page.keyboard.type("1");
  await page.getByLabel("Company").fill("Engines");
  await page.getByLabel("Number plate").fill("B-AB 12");
  await inspect(page, "questions-counter");
  const [response] = await Promise.all([page.waitForResponse("**/counter/orders"), press(page, /^Sell 1/)]);
  const { order_id, tickets } = await response.json();

  await go(page, `#/events/${id}/orders/${order_id}`);
  await press(page, "Edit answers");
  await page.getByLabel("Number plate").fill("B-AB 21");
  await press(page.locator("dialog"), "Save");
  await page.getByText("B-AB 21").waitFor();
  await inspect(page, "questions-order");

  const phone = await tab(t, { key: null });
  await pair(phone, id, "North", rig.node);
  await offline(phone);
  const verdict = await scan(phone, tickets[0].code);
  assert.ok(verdict.includes("Number plate: B-AB 21") && !verdict.includes("Engines"), verdict);

  await go(page, `#/events/${id}/gate`);
  await page.locator("main form input").first().fill(tickets[0].code);
  await page.keyboard.press("Enter");
  await page.getByText("Number plate: B-AB 21").waitFor();
});

test("answers follow their ticket to another date", async () => {
  const [from, to] = [await event("Friday", POLICY), await event("Saturday", POLICY)];
  const answers = ["Engines", "ONE", "TWO"].map((value, place) => ({
    question_id: place ? "plate" : "company",
    place,
    value,
  }));
  const { order_id } = await rig.node.sell(from, 2, { name: "Ada", answers });
  const { hold_id } = await rig.node.call("POST", `/v1/events/${to}/counter/holds`, { lines: [{ quantity: 1 }] });
  await rig.node.call("POST", `/v1/events/${from}/orders/${order_id}/exchange`, {
    places: [2],
    other_event: { event_id: to, hold_id, total: 1000 },
    method: "cash",
  });
  assert.match(await exported(to), /"Engines","TWO"/);
});
