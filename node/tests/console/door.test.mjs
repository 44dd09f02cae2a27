// The door page, with and without a network.

import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { test } from "node:test";

import { Node } from "../support/node.mjs";
import { until } from "../support/program.mjs";
import { inspect, press, rig, tab, texts } from "./browser.mjs";
import { contact, offline, online, openDoor, pair, phone, scan, verdictOf } from "./door.mjs";

const HOUR_MS = 3600000;
const inHours = (hours) => new Date(Date.now() + hours * HOUR_MS).toISOString().replace(/\.\d+/, "");
const theatre = (name, node = rig.node) => node.theatre(name, { starts: inHours(240) });
const report = (id, node = rig.node) => node.call("GET", `/v1/events/${id}/gate`);

/** Returns everything that the page stores or shows, as text. */
const traces = (page) =>
  page.evaluate(async () => {
    const { read } = await import("/gate/door/storage.js");
    const { EncryptedStore } = await import("/gate/door/encrypted-store.js");
    return JSON.stringify([
      await Promise.all([read("device"), new EncryptedStore("list").read(), read("journal")]),
      localStorage,
      sessionStorage,
      document.body.innerHTML,
    ]);
  });

async function passTime(page, ms) {
  const advance = (ms) => {
    const real = Date.now;
    Date.now = () => real() + ms;
  };
  await Promise.all([page.evaluate(advance, ms), page.addInitScript(advance, ms)]);
}

function rotatingCode({ rotating_key }, id, seconds) {
  const key = createHmac("sha256", Buffer.from(rotating_key, "base64")).update(id).digest().subarray(0, 20);
  const hash = createHmac("sha1", key)
    .update(
      Math.floor(seconds / 15)
        .toString(16)
        .padStart(16, "0"),
      "hex",
    )
    .digest();
  return `${id}.${String((hash.readUInt32BE(hash[19] & 15) & 0x7fffffff) % 1e8).padStart(8, "0")}.${seconds}`;
}

test("a phone scans for an hour while the node is down, survives a reload, and uploads with its conflicts", async (t) => {
  const node = await Node.start();
  t.after(() => node.stop());
  const [id, page] = [await theatre("Carmen", node), await tab(t, { node, key: null })];
  const { tickets } = await node.sell(id, 4, { name: "Zoë Müller" });
  await pair(page, id, "North 1", node);
  assert.match(await scan(page, tickets[0].code), /✓ Enter.*Zoë Müller.*Carmen/s);

  await offline(page);
  const [late] = (await node.sell(id, 1)).tickets;
  await node.call("POST", `/v1/events/${id}/gate/redeem`, { gate: "south", code: tickets[1].code });
  await node.kill();
  assert.match(await scan(page, tickets[0].code), /✕ Stop.*Already checked in/s);
  for (const text of [tickets[1].code, tickets[2].typed_number, late.code]) {
    assert.match(await scan(page, text), /✓ Enter.*offline for Carmen/s);
  }

  await passTime(page, HOUR_MS);
  await page.reload();
  await page.getByText("3 scans to upload").waitFor();
  assert.match(await scan(page, late.code), /entered at North 1, 6\d min ago/);
  await page.getByText("Recent scans").click();
  await press(page, "Undo the scan of ticket 1-3");
  await page.fill("#text", "uell zo");
  const match = page.locator("#matches li", { hasText: "Ticket 1-4" });
  assert.match(await verdictOf(page, () => press(match, "Check in")), /✓ Enter/);
  await inspect(page, "door-offline");
  await press(page, "Close");
  await match.waitFor({ state: "detached" });

  await node.start();
  await until("the node is back", () => report(id, node).catch(() => undefined));
  await online(page);
  const { entered, conflicts } = await report(id, node);
  assert.deepEqual([entered, conflicts.map(({ ticket }) => ticket)], [4, ["1-2"]]);
  assert.match(await page.locator("#conflicts li").innerText(), /Already checked in: Zoë Müller.*south/s);
  await page.getByText("Inside: 4").click();
  await inspect(page, "door-conflict");
});

test("the phone gives the node's verdicts", async (t) => {
  const [id, other] = [await theatre("Norma"), await theatre("Tosca")];
  const call = (method, route, body) => rig.node.call(method, `/v1/events/${id}/${route}`, body);
  const [good, reissued, cancelled] = [
    await rig.node.sell(id, 3),
    await rig.node.sell(id, 1),
    await rig.node.sell(id, 1),
  ];
  const [stranger] = (await rig.node.sell(other, 1)).tickets;
  await call("POST", `orders/${reissued.order_id}/tickets/1/reissue`);
  await call("POST", `orders/${cancelled.order_id}/cancel`);
  await call(
    "POST",
    "imports?kind=orders",
    "Order,Barcode,Section,Row,Seat,Price,Name\nK1,00Old-1,Stalls,E,1,20,Bo Lee",
  );
  const [page, bundle, reasons] = [await phone(t, id, "North 1"), await call("GET", "gate/bundle"), new Set()];

  async function compare(by, text, exit = false) {
    await contact(page);
    const own = await page.evaluate(
      async ([claim, exit]) => {
        const [{ judge }, { list }] = await Promise.all([import("/gate/door/judge.js"), import("/gate/door/list.js")]);
        return judge(list.bundle, claim, { scan_id: 1, at_ms: Date.now(), gate: "North 1", exit });
      },
      [{ by, text }, exit],
    );
    const fromNode = await call("POST", "gate/redeem?typed=true", { gate: "North 1", [by]: text, exit });
    // The two decide at different times, and the phone always spells a gate as its door.
    const plain = (verdict) => ({
      ...verdict,
      advice: verdict.advice.replace(/\d+ (s|min)\b/g, "moments").replace("north 1", "north-1"),
    });
    assert.deepEqual(plain(own), plain(fromNode), `${by} ${text}`);
    const translated = await page.evaluate(
      async ([advice, zh]) => (await import("/gate/detail.js")).translate(advice, zh),
      [own.advice, texts("zh")],
    );
    assert.doesNotMatch(translated, /[a-z] [a-z]/i, "the advice is translated");
    reasons.add(fromNode.reason);
  }

  const [{ code }, { typed_number: number }] = good.tickets;
  const rotating = (ageS) => rotatingCode(bundle, bundle.tickets[2].id, Math.floor(Date.now() / 1000) - ageS);
  const codes = [
    rotating(0),
    rotating(600),
    `${rotating(0)}0`,
    code,
    code,
    stranger.code,
    reissued.tickets[0].code,
    cancelled.tickets[0].code,
  ];
  for (const text of [...codes, "OLD-1", "old-1", "1-2", "nonsense"]) await compare("code", text);
  for (const text of [
    `${number.slice(0, -1)}A`,
    number.toLowerCase(),
    "１ ２",
    stranger.typed_number,
    reissued.tickets[0].typed_number,
    reissued.tickets[0].number,
    (await call("GET", `orders/${reissued.order_id}/tickets`)).tickets[0].typed_number,
    "1-9",
    "3-1",
    "99-1",
    "1-1-B",
  ]) {
    await compare("number", text);
  }
  await compare("medium", "04:A2");

  const otherDay = new Date(inHours(72)).toLocaleDateString("en", { weekday: "short" }).toLowerCase();
  const any = 'times = "any"';
  // Some of these rules lock out a sold ticket, which a policy has to confirm.
  const { starts_at } = await rig.node.call("GET", `/v1/events/${id}`);
  for (const rule of [
    `${any}\ndoors = "north"`,
    `${any}\ndoors = ["south", "northern"]`,
    'pause = "330 min"',
    "times_a_day = 1",
    'types = "child"',
    `${any}\nweekdays = "${otherDay}"`,
    `${any}\nfrom = ${inHours(5.5)}`,
    `until = ${inHours(-5.5)}\n[[entry]]\n${any}\ntypes = "child"`,
    `times = 1\n[[entry]]\n${any}\ndoors = "south"`,
    "in_and_out = true",
  ]) {
    await call("PUT", "policy", `entry_times_for = ${starts_at}\ntime_zone = "Europe/Berlin"\n[[entry]]\n${rule}`);
    await compare("code", code);
    assert.equal(await page.getByText("No ticket can enter at this gate").isVisible(), rule.includes("northern"));
  }
  for (const exit of [true, false]) await compare("code", code, exit);
  await call("POST", "cancel", { name: "Norma" });
  await compare("code", code);
  assert.deepEqual([...reasons].sort(), [
    "",
    "already_redeemed",
    "canceled",
    "invalid",
    "invalid_time",
    "medium_invalid",
    "product",
    "revoked",
    "rules",
  ]);
});

test("a scan whose response is lost counts once, and an undo elsewhere reaches the phone", async (t) => {
  const id = await theatre("Fidelio");
  const [{ code, typed_number: number }] = (await rig.node.sell(id, 1)).tickets;
  const page = await phone(t, id, "north");
  await page.evaluate(() => {
    const real = window.fetch;
    window.fetch = (url, options) =>
      real(url, options).then((response) =>
        url.endsWith("/redeem") ? new Response("Log in to the Wi-Fi", { status: 401 }) : response,
      );
  });
  assert.match(await scan(page, code), /✓ Enter.*offline/s);
  await contact(page);
  const { entered, conflicts } = await report(id);
  assert.deepEqual([entered, conflicts], [1, []]);

  await rig.node.call("POST", `/v1/events/${id}/gate/undo`, { ticket: number });
  await contact(page);
  await offline(page);
  assert.match(await scan(page, code), /✓ Enter/);

  await page.evaluate(async () => {
    const { record, waiting } = await import("/gate/door/journal.js");
    await record(waiting().map((entry) => ({ ...entry, eventId: entry.eventId + 1 })));
  });
  assert.match(await scan(page, code), /✓ Enter/, "a scan of the same ID at another performance does not count");
});

test("a phone forgets a rehearsal when test mode ends", async (t) => {
  const id = await theatre("Aida");
  const { tickets } = await rig.node.sell(id, 2);
  const page = await phone(t, id, "north");
  for (const { code } of tickets) await scan(page, code);
  await offline(page);
  await page.getByText("Recent scans").click();
  await press(page, "Undo the scan of ticket 1-2");
  for (const step of ["leave-test-mode", "open"]) await rig.node.call("POST", `/v1/events/${id}/${step}`);
  const [real] = (await rig.node.sell(id, 1)).tickets;
  await online(page);
  await page.getByText("This phone has admitted nobody yet").waitFor();
  await offline(page);
  assert.match(await scan(page, tickets[0].code), /✕ Stop/);
  assert.match(await scan(page, real.typed_number), /✓ Enter/);
});

test("a real-name ticket needs its document, and each colour has its sound", async (t) => {
  const id = await theatre("Turandot");
  const { order_id, tickets } = await rig.node.sell(id, 2);
  for (const place of [1, 2]) {
    await rig.node.call("PUT", `/v1/events/${id}/orders/${order_id}/tickets/${place}/holder`, {
      holder: "Li Hua",
      document: `P77${place}X`,
    });
  }
  await rig.node.call("PATCH", `/v1/events/${id}/privacy`, { real_names: true });
  const page = await phone(t, id, "north");
  await page.evaluate(() => {
    window.notes = [];
    OscillatorNode.prototype.stop = function () {
      window.notes.push(this.frequency.value);
    };
  });
  await press(page, "Turn on sound");
  await page.getByText("Turn on sound").waitFor({ state: "hidden" });
  const identify = (number) => verdictOf(page, () => page.fill("#document", number).then(() => press(page, "Verify")));
  assert.match(await scan(page, tickets[0].code), /Check ID.*Li Hua/s);
  await inspect(page, "door-document");
  assert.match(await identify("P772X"), /✕ Stop.*does not match/s);
  assert.match(await identify("P771X"), /✓ Enter/);
  await page.selectOption("#way", "out");
  assert.match(await scan(page, tickets[0].code), /Goodbye/);
  await page.selectOption("#way", "in");
  assert.deepEqual(await page.evaluate(() => window.notes), [660, 660, 660, 330, 250, 1320, 990, 780]);
  await offline(page);
  assert.match(await scan(page, tickets[1].code), /Check ID.*Compare the name.*Li Hua/s);
  assert.doesNotMatch(await traces(page), /P77\dX/);
});

test("an erased name leaves the phone at its next contact, and everything leaves with the pairing", async (t) => {
  const [id, page, zh] = [await theatre("魔笛"), await tab(t, { key: null, locale: "zh-CN" }), texts("zh")];
  const [{ code }] = (await rig.node.sell(id, 1, { name: "王小明", email: "wang@example.org" })).tickets;
  await rig.node.sell(id, 1, { name: "<b>李华" });
  const { key_id } = await pair(page, id, "北门");
  await offline(page);
  assert.match(await scan(page, code), /请入场.*王小明.*成人.*魔笛/s);
  assert.match(await scan(page, code), /已于 \d+ 秒前从 北门 入场/);
  await page.fill("#text", "小明");
  await page.locator("#matches li").waitFor();
  await inspect(page, "door-zh");

  await rig.node.call("POST", "/v1/subjects/erase", { email: "wang@example.org" });
  await online(page);
  await until("the name is gone", async () => !(await traces(page)).includes("王小明"));
  assert.match(await traces(page), /李华/);
  const atRest = await page.evaluate(async () => {
    const values = await (await import("/gate/door/storage.js")).read("list");
    const isExportable = values.pop().extractable;
    return { isExportable, text: values.map(({ bytes }) => new TextDecoder().decode(bytes)).join() };
  });
  assert.equal(atRest.isExportable, false);
  assert.doesNotMatch(atRest.text, /李华|rotating_key/);

  await rig.node.call("DELETE", `/v1/keys/${key_id}`);
  await page.evaluate(() => dispatchEvent(new Event("online")));
  await page.getByText(zh["scanner.ended"]).waitFor();
  assert.match(await traces(page), /^\[\[\[\],\[\],\[\]\],\{\},\{\},/);
  await inspect(page, "door-unpaired");
});

test("a phone names another night's ticket, works in one tab, and wipes itself offline when its pairing expires", async (t) => {
  const [tonight, later, page] = [
    await rig.node.theatre("Salome", { starts: inHours(3) }),
    await theatre("Elektra"),
    await tab(t, { key: null }),
  ];
  const [{ code }] = (await rig.node.sell(later, 1)).tickets;
  await rig.node.sell(tonight, 1, { name: "Ada Example" });
  const { link } = await rig.node.call("POST", "/v1/gate/pairings", {
    name: "Kim",
    events: [tonight, later],
    until: inHours(6),
    console_url: rig.node.url,
  });
  await openDoor(page, link);
  assert.match(await scan(page, code), /this ticket is for Elektra.*Scanning for Salome/s);
  const { errors, data } = await (await page.context().newCDPSession(page)).send("Page.getAppManifest");
  assert.deepEqual([errors, JSON.parse(data).display], [[], "standalone"]);

  const second = await page.context().newPage();
  await openDoor(second, link);
  await second.close();
  await press(page, "Scan here instead");
  await press(page, "Change");
  await inspect(page, "door-position");
  await press(page, "Start scanning");

  await offline(page);
  await passTime(page, 7 * HOUR_MS);
  await page.getByText("The pairing has ended").waitFor();
  assert.doesNotMatch(await traces(page), /Ada Example|Salome/);
});

test("a phone queries a ticket whose section it cannot know, and keeps that scan for its next pairing", async (t) => {
  const [id, page] = [await rig.node.theatre("Tosca", { starts: inHours(3) }), await tab(t, { key: null })];
  const { products } = await rig.node.call("GET", `/v1/events/${id}/products`);
  await rig.node.call(
    "PUT",
    `/v1/events/${id}/policy`,
    `entry.sections = ${JSON.stringify(products.map(({ name }) => name))}`,
  );
  const { key_id } = await pair(page, id, "North 1");
  await offline(page);
  const [late] = (await rig.node.sell(id, 1)).tickets;
  assert.match(await scan(page, late.code), /Check the ticket/);

  await rig.node.call("DELETE", `/v1/keys/${key_id}`);
  await page.context().setOffline(false);
  await page.getByText("Scans still to upload: 1").waitFor();
  await pair(page, id, "North 1");
  await until("the scan is uploaded", async () => (await report(id)).entered === 1);
});

test("a typed API key can check everybody out, and is not stored beyond the tab", async (t) => {
  const [id, page] = [await theatre("Lulu"), await tab(t, { key: null })];
  const [{ typed_number: number }] = (await rig.node.sell(id, 1, { name: "Ada Example" })).tickets;
  await page.goto(`${rig.node.url}/gate`);
  await page.getByLabel("API key").fill(rig.node.key);
  await press(page, "Continue");
  await page.locator("#event").selectOption(String(id));
  await page.getByLabel("Gate name").fill("west");
  await press(page, "Start scanning");
  await page.getByText("Ready to work offline").waitFor();
  assert.match(await scan(page, "1-1"), /five letters/);
  assert.doesNotMatch(await scan(page, number), /five letters/);
  await contact(page);
  await page.getByText("Inside: 1").click();
  await inspect(page, "door-inside");
  page.once("dialog", (question) => question.accept());
  await press(page, "Check everybody out");
  await page.getByText("Inside: 0").waitFor();
  await page.evaluate(() => sessionStorage.clear());
  assert.ok(!(await traces(page)).includes(rig.node.key));
  await page.evaluate(() => dispatchEvent(new Event("online")));
  await page.getByText("Your access has ended").waitFor();
  assert.doesNotMatch(await traces(page), /Ada Example/);
});

test("a phone uploads before it pairs again, marks a cancelled show, and starts another night on Entry", async (t) => {
  const [first, second, cancelled] = [
    await theatre("Otello"),
    await theatre("Falstaff"),
    await rig.node.theatre("Nabucco", { starts: inHours(3) }),
  ];
  await rig.node.call("POST", `/v1/events/${cancelled}/cancel`, { name: "Nabucco" });
  const [{ code }] = (await rig.node.sell(first, 1)).tickets;
  const page = await phone(t, first, "north");
  await offline(page);
  await scan(page, code);
  const [late] = (await rig.node.sell(first, 1, { name: "Ada Late" })).tickets;
  for (const text of [late.typed_number, "Ada Late"]) assert.match(await scan(page, text), /Not found offline/);

  await page.goto("about:blank");
  await page.context().setOffline(false);
  const { link } = await rig.node.call("POST", "/v1/gate/pairings", {
    name: "Kim",
    events: [second, cancelled],
    console_url: rig.node.url,
  });
  await openDoor(page, link);
  assert.equal((await report(first)).entered, 1);
  await page.selectOption("#way", "out");
  assert.match(await page.innerText("#verdict"), /Ready for exits.*Falstaff/s);

  await offline(page);
  await press(page, "Change");
  await page.selectOption("#event", String(cancelled));
  await press(page, "Start scanning");
  await page.getByText("Connect to the network to change").waitFor();
  await page.context().setOffline(false);
  await contact(page);
  await press(page, "Start scanning");
  await page.getByRole("heading", { name: "Cancelled: Nabucco" }).waitFor();
  assert.equal(await page.inputValue("#way"), "in");
});

test("Home leads door staff to the door page", async (t) => {
  const id = await theatre("Rusalka");
  const { key } = await rig.node.call("POST", "/v1/keys", { role: "scanner", organiser: "Opera" });
  const page = await tab(t, { key });
  await page.goto(rig.node.url);
  await page.getByRole("link", { name: "Open the door page" }).click();
  assert.match(await page.textContent(`#event [value="${id}"]`), /Rusalka/);
});
