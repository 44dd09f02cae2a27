// Real nodes, `sandbox-pay` and shop instances on loopback. Emails are written to a directory.

import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

import { addressSettings, freeAddresses, Node, nodeAddresses, temporaryDirectory } from "../support/node.mjs";
import { Program, responds, until } from "../support/program.mjs";

const OPERATOR_KEY = "operator-of-the-shop-tests";
const PROVIDER_SECRET = "sandbox secret 0001";
const SHOP_SECRET = "the secret of all shop instances in a test";
const SHOP_PARTNER = 60000;

/** Returns the absolute path of a file in the repository. */
export const source = (path) => fileURLToPath(new URL(`../../../${path}`, import.meta.url));

/** Returns the time `seconds` from now, in RFC 3339. */
export const soon = (seconds) => new Date(Date.now() + seconds * 1000).toISOString();

export class Cluster {
  directory = temporaryDirectory();
  programs = [];
  files = 0;
  /** An event file with the name and start of an existing event would update that one. */
  dates = 0;

  /**
   * `config` is added to each node's file, and `shop` to its `[shop]` section. Without `webhooks`, all of them are
   * lost.
   */
  static async start({ nodes = 1, config = "", shop = "limit_factor = 0", webhooks = true } = {}) {
    const cluster = new Cluster();
    const [{ http: provider }, ...addresses] = await nodeAddresses(1 + nodes);
    const identities = addresses.map((own, at) => `id = ${at + 1}\n${addressSettings(own)}\n`);
    const founders = nodes > 1 ? identities.map((identity) => `[[cluster.founders]]\n${identity}`) : [];
    const destinations = ["mail", "paper"].map((name) => {
      mkdirSync(join(cluster.directory, name));
      const carries = name === "mail" ? "email" : name;
      return `[[notifications.destinations]]\nname = "${name}"\ncarries = "${carries}"\nto = "file:${cluster.directory}/${name}"`;
    });
    cluster.nodes = addresses.map((own, at) => {
      const settings = [
        `[node]\ndata_dir = "data-${at + 1}"\n${identities[at]}`,
        `[http]\noperator_key = "${OPERATOR_KEY}"`,
        `[shop]\naddress = "${own.shop}"\nsecrets = ["${SHOP_SECRET}"]\n${shop}`,
        `[[payment.providers]]\nname = "sandbox"\npage = "http://${provider}"\naddress = "${provider}"\nsecret = "${PROVIDER_SECRET}"`,
        ...destinations,
        ...founders,
        config,
      ].join("\n");
      return new Node(cluster.directory, own, settings, { id: at + 1, key: OPERATOR_KEY });
    });
    cluster.programs.push(...cluster.nodes);
    const hooks = cluster.nodes.flatMap((node) => [
      "--webhook-url",
      `${node.url}/payments/${webhooks ? "sandbox" : "lost"}/webhook`,
    ]);
    cluster.provider = cluster.program(
      ["sandbox-pay", "--listen", provider, "--secret", PROVIDER_SECRET, ...hooks],
      `http://${provider}`,
    );
    Object.assign(cluster.provider, { url: `http://${provider}`, secret: PROVIDER_SECRET });
    cluster.shop = cluster.nodes[0].shop;
    await Promise.all(cluster.programs.map((program) => program.start()));
    await until("the shop responds", () =>
      fetch(`${cluster.shop}/healthz`).then(
        (response) => response.ok,
        () => false,
      ),
    );
    return cluster;
  }

  program(args, probe, env) {
    this.programs.push(new Program(this.directory, args, responds(probe), { env }));
    return this.programs.at(-1);
  }

  /** Starts `onsale shop` with the same partner and secret as the nodes' own shops. */
  async instance({ publicUrl, shop = "limit_factor = 0" } = {}) {
    const [address] = await freeAddresses(1);
    const url = `http://${address}`;
    this.shopKey ??= /onsale_[0-9a-f]{8}_[0-9a-f]{32}/.exec(
      await this.ctl("--json", "keys", "add", "--partner", SHOP_PARTNER),
    )[0];
    const nodes = this.nodes.map((node) => node.partners).join();
    const args = [
      "shop",
      "--nodes",
      nodes,
      "--listen",
      address,
      "--public-url",
      publicUrl ?? url,
      "--config",
      this.write(`[shop]\n${shop}`),
    ];
    const instance = this.program(args, `${url}/healthz`, {
      ONSALE_SHOP_KEY: this.shopKey,
      ONSALE_SHOP_SECRETS: SHOP_SECRET,
    });
    return Object.assign(await instance.start(), { url });
  }

  async stop() {
    await Promise.all(this.programs.map((program) => program.kill()));
    rmSync(this.directory, { recursive: true });
  }

  get #runningNode() {
    return this.nodes.find((node) => node.isRunning);
  }

  /** The HTTP API of a running node. */
  get url() {
    return this.#runningNode.url;
  }

  write(text, extension = "toml") {
    const file = join(this.directory, `${++this.files}.${extension}`);
    writeFileSync(file, text);
    return file;
  }

  fetch(method, path, body) {
    return this.#runningNode.fetch(method, path, body);
  }

  /** Calls the HTTP API as an operator, and expects success. */
  call(method, path, body) {
    return this.#runningNode.call(method, path, body);
  }

  async ctl(...args) {
    const env = { ...process.env, ONSALE_URL: this.url, ONSALE_KEY: OPERATOR_KEY };
    return (await promisify(execFile)(process.env.ONSALE, ["ctl", ...args.map(String)], { env })).stdout;
  }

  /** Applies an event file, and returns the IDs of the new events. */
  async apply(file) {
    const known = async () => (await this.call("GET", "/v1/events?limit=1000")).events.map((event) => event.event_id);
    const before = await known();
    await this.ctl("events", "apply", file, "--yes");
    return (await known()).filter((id) => !before.includes(id)).sort((a, b) => a - b);
  }

  /**
   * Creates a published event, and returns its ID. `plan`, `prices` and `policy` are TOML texts or paths below
   * `config/`.
   */
  async event({
    name = "Evening",
    plan = "config/plans/theatre.json",
    prices = "config/prices/theatre.toml",
    policy,
    starts = `${soon((90 + this.dates++) * 86400).slice(0, 10)}T18:30:00Z`,
    open = true,
    top = "",
    tables = "",
    listing = {},
  } = {}) {
    const parts = Object.entries({ plan, prices, policy }).filter(([, given]) => given);
    const [id] = await this.apply(
      this.write(
        [
          `name = ${JSON.stringify(name)}\nvenue = "The playhouse"\ntime_zone = "Europe/Berlin"\nanother = true\nstarts_at = ${starts}\nopen = ${open}`,
          ...parts.map(
            ([part, given]) => `${part} = "${given.startsWith("config/") ? source(given) : this.write(given)}"`,
          ),
          top,
          tables,
        ].join("\n"),
      ),
    );
    await this.call("PUT", `/v1/events/${id}/listing`, {
      kind: "theatre",
      city: "Berlin",
      zone: "Europe/Berlin",
      draft: false,
      ...listing,
    });
    return id;
  }

  /** Returns the delivered messages, oldest first. `all` has every string of a message, and `links` its URLs. */
  messages(kind = "mail") {
    const strings = (value) => (value instanceof Object ? Object.values(value).flatMap(strings) : [String(value)]);
    const files = readdirSync(join(this.directory, kind))
      .filter((name) => name.endsWith(".json"))
      .map((name) => join(this.directory, kind, name));
    return files
      .sort((a, b) => statSync(a).mtimeMs - statSync(b).mtimeMs)
      .map((file) => {
        const message = JSON.parse(readFileSync(file, "utf8"));
        const all = strings(message).join("\n");
        return { ...message, all, links: all.match(/http:\/\/127\.0\.0\.1[\w:/?=&%.-]*[\w-]/g) ?? [] };
      });
  }

  /** Waits for an email to an address, and returns the latest one that matches. */
  email(address, pattern = /./) {
    return until(`an email to ${address} matches ${pattern}`, () =>
      this.messages().findLast(({ all }) => all.includes(address) && pattern.test(all)),
    );
  }

  /** Returns whether a ticket's code is valid. */
  async accepts(id, code) {
    return (await this.call("POST", `/v1/events/${id}/tickets/check`, { code })).is_good;
  }
}
