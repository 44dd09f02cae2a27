// Runs the manual's configurations on top of Debian's own, with other paths, ports and host names.
// PROXIES is a directory into which the packages nginx, nginx-common and haproxy are unpacked.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { freeAddresses, read, until } from "../node.mjs";

const { PROXIES, ONSALE } = process.env;
const directory = mkdtempSync(join(tmpdir(), "onsale-proxy-"));
// nginx's workers give up root.
chmodSync(directory, 0o755);
process.once("exit", () => rmSync(directory, { recursive: true }));

const [peer, partner, http, storefront, secure, plain] = await freeAddresses(6);
const port = secure.split(":")[1];
export const [SHOP, OFFICE, NODE, PLAIN] = [
  `https://tickets.localhost:${port}`,
  `https://office.localhost:${port}`,
  `http://${http}`,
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

async function start(program, args, isReady) {
  const child = spawn(program, args, { cwd: directory });
  const ended = once(child, "close");
  const server = { output: "", stop: () => (child.kill(), ended) };
  process.once("exit", server.stop);
  child.once("close", () => process.off("exit", server.stop));
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (server.output += text));
  await until(`${program} is ready`, () => {
    assert.equal(child.exitCode, null, server.output);
    return isReady(server.output);
  }).catch((error) => server.stop().then(() => Promise.reject(error)));
  return server;
}

const responds = () =>
  status(`${SHOP}/healthz`).then(
    (code) => code === 200,
    () => false,
  );

export function onsale() {
  write("master.key", randomBytes(32).toString("hex"));
  write(
    "onsale.toml",
    edit(
      read("config/deploy/single.toml"),
      ["/var/lib/onsale", "data"],
      ["/etc/onsale", directory],
      ["https://tickets.example", SHOP],
      ["https://office.example", OFFICE],
      ["[node]", `[node]\npeer_address = "${peer}"\npartner_address = "${partner}"\nhttp_address = "${http}"`],
      ["[shop]", `[shop]\naddress = "${storefront}"`],
    ),
  );
  return start(ONSALE, ["serve", "--config", "onsale.toml"], (output) => output.includes("onsale: open "));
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
  return { ...(await start(ONSALE, ["shop", ...options], canSell)), address, metrics: `http://${metrics}/metrics` };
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
    `${PROXIES}/usr/sbin/nginx`,
    ["-e", "stderr", "-g", "daemon off;", "-c", join(directory, "nginx.conf")],
    responds,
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
  const server = await start(`${PROXIES}/usr/sbin/haproxy`, ["-db", "-n", "200", "-f", "haproxy.cfg"], responds);
  return { stop: server.stop, log: () => server.output };
}
