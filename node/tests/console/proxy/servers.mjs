// Runs the manual's configurations on top of Debian's own, with other paths, ports and host names.
// PROXIES is a directory into which the packages nginx, nginx-common and haproxy are unpacked.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { addressSettings, freeAddresses, Node, read } from "../../support/node.mjs";
import { Program } from "../../support/program.mjs";

const { PROXIES } = process.env;
const directory = mkdtempSync(join(tmpdir(), "onsale-proxy-"));
// nginx's workers give up root.
chmodSync(directory, 0o755);
process.once("exit", () => rmSync(directory, { recursive: true }));

const [peer, partner, http, storefront, secure, plain] = await freeAddresses(6);
const port = secure.split(":")[1];
export const [SHOP, OFFICE, PLAIN] = [
  `https://tickets.localhost:${port}`,
  `https://office.localhost:${port}`,

  `http://${plain}`,
];

export const file = (name) => readFileSync(join(directory, name), "utf8");
const write = (name, text) => writeFileSync(join(directory, name), text, { mode: 0o600 });
const debian = (path) => readFileSync(join(PROXIES, path), "utf8");

execFileSync(
  "openssl",
  [
    "req",
    "-x509",
    "-newkey",
    "rsa:2048",
    "-nodes",
    "-keyout",
    "privkey.pem",
    "-out",
    "fullchain.pem",
    "-subj",
    "/CN=Onsale test",
    "-addext",
    "subjectAltName=DNS:tickets.localhost,DNS:office.localhost",
  ],
  { cwd: directory, stdio: "pipe" },
);
write("onsale.pem", file("fullchain.pem") + file("privkey.pem"));

/** Fails if a text to replace is missing, so that no server listens on a real port after an edit of its file. */
export function edit(text, ...changes) {
  return changes.reduce((text, [from, to]) => {
    const edited = text.replaceAll(from, to);
    assert.notEqual(edited, text, `${from} is not in the configuration`);
    return edited;
  }, text);
}

const local = (text) =>
  edit(text, ["127.0.0.1:7200", http], ["127.0.0.1:7600", storefront], [".example", ".localhost"]);

/** Sends a request to the proxy, and returns the response's status. */
export function status(url, { body, headers, ...options } = {}) {
  const { host, hostname, pathname, search } = new URL(url);
  return new Promise((resolve, reject) => {
    request(
      {
        host: "127.0.0.1",
        port,
        servername: hostname,
        path: pathname + search,
        ca: file("fullchain.pem"),
        headers: { host, ...headers },
        ...options,
      },
      (response) => response.resume().on("end", () => resolve(response.statusCode)),
    )
      .on("error", reject)
      .end(body);
  });
}

async function start(args, isReady, path) {
  // SIGKILL would leave nginx's workers running.
  const program = await new Program(directory, args, isReady, { path, killSignal: "SIGTERM" }).start();
  return { stop: () => program.kill(), log: () => program.output };
}

const isProxying = () =>
  status(`${SHOP}/healthz`).then(
    (code) => code === 200,
    () => false,
  );

export function onsale() {
  write("master.key", randomBytes(32).toString("hex"));
  const addresses = { peer, partner, http, shop: storefront };
  const config = edit(
    read("config/deploy/single.toml"),
    ["/var/lib/onsale", "data"],
    ["/etc/onsale", directory],
    ["https://tickets.example", SHOP],
    ["https://office.example", OFFICE],
    ["[node]", `[node]\n${addressSettings(addresses)}`],
    ["[shop]", `[shop]\naddress = "${storefront}"`],
  );
  mkdirSync(join(directory, "data"), { recursive: true });
  write("data/new-cluster", "");
  return new Node(directory, addresses, config).start();
}

/** Starts a separate shop instance. */
export async function shop(key) {
  const [address, metrics] = await freeAddresses(2);
  const options = [
    "--nodes",
    partner,
    "--listen",
    address,
    "--metrics-listen",
    metrics,
    "--key",
    key,
    "--secrets",
    randomBytes(32).toString("hex"),
  ];
  const canSell = () =>
    fetch(`http://${address}/healthz/sales`).then(
      ({ ok }) => ok,
      () => false,
    );
  return { ...(await start(["shop", ...options], canSell)), address, metrics: `http://${metrics}/metrics` };
}

export async function nginx(site) {
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
    .map((name) => `${name}_temp_path ${directory}/${name};`)
    .join("\n");
  write(
    "nginx.conf",
    edit(
      debian("etc/nginx/nginx.conf"),
      ["include /etc/nginx/conf.d/*.conf;", () => `${temporary}\n${local(site)}`],
      ["/etc/nginx", `${PROXIES}/etc/nginx`],
      [/\/run|\/var\/log\/nginx|\/etc\/letsencrypt\/live\/onsale/g, directory],
      ["listen 443", `listen ${secure}`],
      ["listen 80", `listen ${plain}`],
    ),
  );
  const server = await start(
    ["-e", "stderr", "-g", "daemon off;", "-c", join(directory, "nginx.conf")],
    isProxying,
    `${PROXIES}/usr/sbin/nginx`,
  );
  return { stop: server.stop, log: () => file("onsale.log") };
}

export async function haproxy(site) {
  write(
    "haproxy.cfg",
    edit(
      debian("etc/haproxy/haproxy.cfg") + local(site),
      [/^\s(chroot|stats|user|group|daemon).*/gm, ""],
      ["/dev/log", "stdout"],
      ["/etc/haproxy/errors", `${PROXIES}/etc/haproxy/errors`],
      ["/etc/haproxy/onsale.pem", join(directory, "onsale.pem")],
      ["bind :443", `bind ${secure}`],
      ["bind :80", `bind ${plain}`],
    ),
  );
  return start(["-db", "-n", "200", "-f", "haproxy.cfg"], isProxying, `${PROXIES}/usr/sbin/haproxy`);
}
