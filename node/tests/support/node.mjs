// Starts real nodes on free ports of loopback, and calls their API.

import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";

import { Program, responds } from "./program.mjs";

export const read = (path) => readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8");

export const each = (length, make) => Array.from({ length }, (_, at) => make(at));

export async function freeAddresses(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const addresses = servers.map((server) => `127.0.0.1:${server.address().port}`);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return addresses;
}

/** Returns free addresses for all listeners of each of `count` nodes. */
export async function nodeAddresses(count = 1) {
  const free = await freeAddresses(4 * count);
  return each(count, (index) => {
    const [peer, partner, http, shop] = free.slice(4 * index);
    return { peer, partner, http, shop };
  });
}

/** Returns the settings of a node's addresses, as TOML. */
export const addressSettings = ({ peer, partner, http }) =>
  `peer_address = "${peer}"\npartner_address = "${partner}"\nhttp_address = "${http}"`;

export const temporaryDirectory = () => mkdtempSync(join(tmpdir(), "onsale-test-"));

export class Node extends Program {
  /**
   * Starts a single node. `node` and `shop` are more lines for those tables of the configuration, and `config` is more
   * tables.
   */
  static async start({ node = "", shop = "", config = "" } = {}) {
    const [addresses] = await nodeAddresses();
    const lines = ["[node]", addressSettings(addresses), node, "[shop]", `address = "${addresses.shop}"`, shop, config];
    return new Node(temporaryDirectory(), addresses, lines.join("\n")).start();
  }

  /** `config` is the whole configuration. Without an operator's `key`, the one that the first start makes is used. */
  constructor(directory, { partner, http, shop }, config, { id = 1, key } = {}) {
    const file = `node-${id}.toml`;
    writeFileSync(join(directory, file), config, { mode: 0o600 });
    super(directory, ["serve", "--config", file], responds(`http://${http}/readyz`));
    Object.assign(this, { id, key, url: `http://${http}`, partners: partner, shop: `http://${shop}` });
    this.hasLocalConsole = !/\[http\][^[]*public_url = "https:/.test(config);
  }

  async start() {
    await super.start();
    if (!this.key) {
      const dataDirectory = await this.printed(/onsale first-key (\S+)\n/);
      this.key = readFileSync(resolve(this.directory, dataDirectory, "first-key"), "utf8").trim();
      // A node with a public console prints no link.
      if (this.hasLocalConsole) this.link = await this.printed(/onsale: open (\S+)\n/);
    }
    return this;
  }

  async stop() {
    await this.kill();
    rmSync(this.directory, { recursive: true });
  }

  fetch(method, path, body, key = this.key) {
    return fetch(this.url + path, {
      method,
      headers: { authorization: `Bearer ${key}` },
      body: typeof body === "string" || body instanceof Uint8Array ? body : JSON.stringify(body),
    });
  }

  /** Calls as the first operator, and expects success. */
  async call(method, path, body) {
    const response = await this.fetch(method, path, body);
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${text}`);
    return text && JSON.parse(text);
  }

  /** Returns a new key with the role Organiser. */
  async organiser(organiser) {
    return (await this.call("POST", "/v1/keys", { role: "organiser", organiser })).key;
  }

  /** Makes the sample theatre in Berlin, and returns its id. */
  async theatre(name, { open = true, starts = "2099-02-01T19:30:00+01:00" } = {}) {
    const about = new URLSearchParams({
      name,
      venue: "Große Bühne",
      organiser: "Opera",
      starts_at: starts,
      test_mode: true,
    });
    const { event_id: id } = await this.call("POST", `/v1/events?${about}`, read("config/plans/theatre.json"));
    await this.call("PUT", `/v1/events/${id}/prices`, read("node/interfaces/http/console/sample/prices.toml"));
    await this.call("PUT", `/v1/events/${id}/listing`, {
      kind: "opera",
      city: "Berlin",
      zone: "Europe/Berlin",
      draft: false,
    });
    if (open) await this.call("POST", `/v1/events/${id}/open`);
    return id;
  }

  async sell(id, quantity, buyer = {}) {
    const { hold_id } = await this.call("POST", `/v1/events/${id}/counter/holds`, { lines: [{ quantity }] });
    return this.call("POST", `/v1/events/${id}/counter/orders`, { hold_id, payment_reference: "cash", ...buyer });
  }
}

/** Puts 250 rows of 400 seats on sale, and returns the event's id. */
export async function stadium(node) {
  const origin = { x: 0, y: 0 };
  const seat = (x, y) => ({
    seat_guid: `${y}-${x}`,
    seat_number: String(x + 1),
    position: { x: x * 10, y: y * 10 },
    category: "All",
  });
  const rows = each(250, (y) => ({ row_number: String(y + 1), position: origin, seats: each(400, (x) => seat(x, y)) }));
  const plan = {
    name: "Field",
    size: { width: 4000, height: 2500 },
    categories: [{ name: "All" }],
    zones: [{ name: "Field", position: origin, rows }],
  };
  const { event_id: id } = await node.call("POST", "/v1/events", {
    name: "Stadium",
    plan,
    rules: { hold_seats_max: 100 },
  });
  await node.call("PUT", `/v1/events/${id}/prices`, 'currency = "EUR"\ntype = { id = "adult" }\nprices = { All = 50 }');
  await node.call("POST", `/v1/events/${id}/open`);
  return id;
}
