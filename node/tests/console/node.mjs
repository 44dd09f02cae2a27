// A real node on free ports of loopback, started as a newcomer starts it, and calls of its API.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

export const read = (path) => readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8");

export const each = (length, make) => Array.from({ length }, (_, at) => make(at));

/** A test that waits longer than this has failed. Less is quicker while a page is worked on. */
export const PATIENCE_MS = Number(process.env.PATIENCE_MS ?? 60000);

/** Waits until `look` returns something. */
export async function until(what, look) {
  for (const end = Date.now() + PATIENCE_MS; Date.now() < end; await sleep(50)) {
    const found = await look();
    if (found) return found;
  }
  throw new Error(`not reached: ${what}`);
}

export async function freeAddresses(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const addresses = servers.map((server) => `127.0.0.1:${server.address().port}`);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return addresses;
}

export class Node {
  /** `node` and `shop` are more lines for those tables of the configuration, and `config` is more tables. */
  static async start({ node: nodeLines = "", shop: shopLines = "", config = "" } = {}) {
    const node = new Node();
    const [peer, partner, http, shop] = await freeAddresses(4);
    node.folder = mkdtempSync(join(tmpdir(), "onsale-console-"));
    [node.url, node.partners, node.shop] = [http, partner, shop].map((address) => `http://${address}`);
    writeFileSync(
      join(node.folder, "node.toml"),
      [
        "[node]",
        `peer_address = "${peer}"`,
        `partner_address = "${partner}"`,
        `http_address = "${http}"`,
        nodeLines,
        "[shop]",
        `address = "${shop}"`,
        shopLines,
        config,
      ].join("\n"),
    );
    node.run();
    [, node.key, node.link] = await until("the first key is printed", () =>
      node.printed(/shown once\): (\S+)\nonsale: open (\S+)\n/),
    );
    return node;
  }

  run() {
    this.output = { stdout: "", stderr: "" };
    const child = (this.process = spawn(process.env.ONSALE, ["serve", "--config", "node.toml"], { cwd: this.folder }));
    for (const name of ["stdout", "stderr"]) child[name].on("data", (text) => (this.output[name] += text));
    this.ended = once(child, "close");
    process.once("exit", () => child.kill("SIGKILL"));
  }

  printed(pattern) {
    if (this.process.exitCode !== null) throw new Error(`the node has ended: ${this.output.stderr}`);
    return pattern.exec(this.output.stdout);
  }

  async kill() {
    this.process.kill("SIGKILL");
    await this.ended;
  }

  async stop() {
    await this.kill();
    rmSync(this.folder, { recursive: true });
  }

  fetch(method, path, body, key = this.key) {
    return fetch(this.url + path, {
      method,
      headers: { authorization: `Bearer ${key}` },
      body: typeof body === "string" ? body : JSON.stringify(body),
    });
  }

  /** Calls as the first operator, and expects success. */
  async call(method, path, body) {
    const answer = await this.fetch(method, path, body);
    const text = await answer.text();
    if (!answer.ok) throw new Error(`${method} ${path}: ${text}`);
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
    await this.call("PUT", `/v1/events/${id}/listing`, { kind: "opera", city: "Berlin", zone: "Europe/Berlin" });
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
