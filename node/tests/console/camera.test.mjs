// The door page with a fake camera. Chromium plays videos of real tickets, and has no BarcodeDetector, like Safari.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { renameSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { after, test } from "node:test";

import { decode } from "../../interfaces/http/console/camera/decode.js";
import { launch } from "../support/chromium.mjs";
import { each } from "../support/node.mjs";
import { until } from "../support/program.mjs";
import { go, inspect, picture, press, rig, tab, texts } from "./browser.mjs";
import { film, SCENES, toRgba, toVideo } from "./camera/scene.mjs";
import { offline, online, pair } from "./door.mjs";

const VIDEO = resolve(process.env.PICTURES, "camera.y4m");
const PHONE = { width: 390, height: 840 };
const NOTHING = { width: 1, height: 1, data: [128] };

let browser, event;
after(() => browser?.close());

/** Replaces the video, which Chromium opens whenever the camera starts. The hand that holds the ticket trembles. */
function hold(ticket, scene = {}) {
  writeFileSync(
    `${VIDEO}.new`,
    toVideo(each(3, (seed) => film(ticket, { ...scene, seed, turn: (scene.turn ?? 0) + seed }))),
  );
  renameSync(`${VIDEO}.new`, VIDEO);
}

/** Opens a tab that records its verdicts, and how many frames the worker has decoded. */
async function phone(t, options) {
  hold(NOTHING);
  browser ??= await launch(
    "--use-fake-ui-for-media-stream",
    "--use-fake-device-for-media-stream",
    `--use-file-for-fake-video-capture=${VIDEO}`,
  );
  event ??= await rig.node.theatre("Tosca");
  const page = await tab(t, { browser, key: null, viewport: PHONE, permissions: ["camera"], ...options });
  await page.addInitScript(() => {
    delete window.BarcodeDetector;
    Object.assign(window, { verdicts: [], decoded: 0 });
    new MutationObserver(([{ target }]) => window.verdicts.push(`${target.className}: ${target.innerText}`)).observe(
      document,
      { subtree: true, attributeFilter: ["data-count"] },
    );
    window.Worker = class extends Worker {
      constructor(...given) {
        super(...given);
        this.addEventListener("message", () => window.decoded++);
      }
    };
  });
  return page;
}

const setHidden = (page, value) =>
  page.evaluate((value) => {
    Object.defineProperty(document, "hidden", { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  }, value);

const firstVerdict = (page) => until("a verdict", () => page.evaluate(() => window.verdicts[0]));

/** Reloads the page with a ticket in front of its camera, and returns the verdict. */
async function show(page, ticket, scene) {
  await setHidden(page, true);
  hold(ticket, scene);
  await page.reload();
  return firstVerdict(page);
}

/** Points the camera at the code on a page, which is about `side` pixels wide. */
function aimed(page, side) {
  const [code] = decode(toRgba(page), 0);
  assert.ok(code, "the ticket has a QR code");
  return { ...page, aim: { x: code.x, y: code.y, side } };
}

/** Prints a PDF's first page at the 8 dots per millimetre of a thermal printer. */
function print(pdf, codeMm) {
  const file = execFileSync("pdftoppm", ["-gray", "-r", "203", "-l", "1", "-"], { input: pdf, maxBuffer: 2 ** 25 });
  const [, width, height] = file.toString("latin1", 0, 20).split(/\s/).map(Number);
  return aimed({ width, height, data: file.subarray(-width * height) }, 8 * codeMm);
}

/** Returns a tab's screen, scrolled to a QR code. */
async function screen(page, selector) {
  const code = page.locator(selector).first();
  await code.evaluate((element) => element.scrollIntoView({ block: "center", behavior: "instant" }));
  const { width, height, pixels, ratio } = await page.evaluate(
    async (png) => {
      const image = await createImageBitmap(new Blob([Uint8Array.from(atob(png), (letter) => letter.charCodeAt(0))]));
      const { width, height } = image;
      const context = new OffscreenCanvas(width, height).getContext("2d");
      context.drawImage(image, 0, 0);
      const green = context.getImageData(0, 0, width, height).data.filter((_, at) => at % 4 === 1);
      return { width, height, pixels: green.join(), ratio: devicePixelRatio };
    },
    (await page.screenshot()).toString("base64"),
  );
  return aimed({ width, height, data: Uint8Array.from(pixels.split(",")) }, ratio * (await code.boundingBox()).width);
}

/** Sells a ticket, and returns its email or an attachment. */
async function emailed(name, query = "") {
  const [path, email] = [`/v1/events/${event}/emails`, `${name.replaceAll(" ", ".").toLowerCase()}@buyer.example`];
  await rig.node.sell(event, 1, { name, email });
  const { sequence } = await until("the email is listed", async () =>
    (await rig.node.call("GET", path)).emails.find(({ to }) => to === email),
  );
  return Buffer.from(await (await rig.node.fetch("GET", `${path}/${sequence}${query}`)).arrayBuffer());
}

const paperTicket = async (name) => print(await emailed(name, "?attachment=tickets.pdf"), 69);
const admits = (name) => new RegExp(`^yes: [^]*${name}[^]*Tosca`);

test("an offline phone reads tickets on a screen and on paper, tilted and dim", async (t) => {
  const [page, buyer] = [await phone(t), await tab(t, { key: null, viewport: PHONE, deviceScaleFactor: 2 })];
  async function screenTicket(name) {
    await buyer.setContent(String(await emailed(name)));
    return screen(buyer, "img[src^='data:image/png']");
  }
  const tickets = [];
  for (const name of Object.keys(SCENES)) {
    tickets.push([name, await (/screen|mode/.test(name) ? screenTicket : paperTicket)(`Ada ${name}`)]);
  }
  await pair(page, event, "North 1");
  await offline(page);
  for (const [name, ticket] of tickets) {
    await t.test(name, async () => {
      assert.match(await show(page, ticket, SCENES[name]), admits(`Ada ${name}`));
      assert.ok(await page.evaluate(() => window.decoded), "the worker loads offline");
      await picture(page, `camera-${name.replaceAll(" ", "-")}`);
    });
  }
  await until("the last ticket has been in view for four seconds", () => page.evaluate(() => window.decoded > 50));
  assert.equal(await page.evaluate(() => window.verdicts.length), 1);
  assert.match(await show(page, tickets[0][1]), /^no: [^]*entered at North 1/i);
  await inspect(page, "camera");
  await online(page);
  assert.equal((await rig.node.call("GET", `/v1/events/${event}/gate`)).inside, tickets.length);
});

test("the camera reads a pairing code, and then a ticket from an 80 mm printer", async (t) => {
  const [page, clerk] = [await phone(t), await tab(t)];
  const { order_id } = await rig.node.sell(event, 1);
  const { qr } = await rig.node.call("POST", "/v1/gate/pairings", {
    name: "South",
    events: [event],
    doors: ["South"],
    console_url: rig.node.url,
  });
  await clerk.setContent(qr);
  hold(await screen(clerk, "svg"), SCENES["on a screen"]);
  await page.goto(`${rig.node.url}/gate`);
  await press(page, texts("en")["scanner.pair"]);
  await page.waitForSelector("#status.online");

  await clerk.addInitScript(() => (window.print = () => {}));
  await go(clerk, `#/events/${event}/orders/${order_id}`);
  await clerk.getByLabel("Paper").selectOption("roll");
  await press(clerk, "Print tickets");
  await clerk.waitForSelector(".sheet.measured", { state: "attached" });
  assert.match(await show(page, print(await clerk.pdf({ preferCSSPageSize: true }), 50), SCENES["on paper"]), /^yes: /);
});

test("the browser's detector goes first, and neither it nor the worker is needed", async (t) => {
  const page = await phone(t);
  const [
    ticket,
    {
      tickets: [{ code }],
    },
  ] = [await paperTicket("Grace"), await rig.node.sell(event, 1, { name: "Hedy" })];
  await pair(page, event, "East");
  await page.addInitScript((rawValue) => {
    window.Worker = undefined;
    window.BarcodeDetector = class {
      detect = async () =>
        sessionStorage.isBroken ? Promise.reject(new Error("no service")) : [{ rawValue, boundingBox: new DOMRect() }];
    };
  }, code);
  assert.match(await show(page, ticket), admits("Hedy"));
  await page.evaluate(() => (sessionStorage.isBroken = true));
  assert.match(await show(page, ticket), admits("Grace"));
});

test("the page explains why the camera is off, and frees it while hidden", async (t) => {
  const [page, zh] = [await phone(t, { locale: "zh-CN" }), texts("zh")];
  const trackIs = (state) =>
    until(`the camera is ${state}`, () =>
      page.evaluate((state) => document.querySelector("video").srcObject?.getTracks()[0].readyState === state, state),
    );
  await pair(page, event, "West");
  await trackIs("live");
  await setHidden(page, true);
  await trackIs("ended");
  await setHidden(page, false);
  await trackIs("live");

  await page.evaluate(() => document.querySelector("video").srcObject.getTracks()[0].stop());
  await page.getByText(zh["camera.failed"]).waitFor();
  for (const [name, state] of [
    ["NotAllowedError", "denied"],
    ["NotFoundError", "missing"],
    ["NotReadableError", "busy"],
  ]) {
    await page.evaluate(
      (name) => void (navigator.mediaDevices.getUserMedia = () => Promise.reject(new DOMException("", name))),
      name,
    );
    await press(page, zh["camera.retry"]);
    await page.getByText(zh[`camera.${state}`]).waitFor();
  }
  await inspect(page, "camera-busy");
  await page.evaluate(() => delete navigator.mediaDevices.getUserMedia);
  await press(page, zh["camera.retry"]);
  await trackIs("live");
});
