// Uses a node with the tools that partners' developers have. `.ci/full/standard-clients` installs them.

import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

import { freeAddresses, Node, read, temporaryDirectory } from "../support/node.mjs";

const require = createRequire(import.meta.url);
const { createFileRegistry, fromBinary } = require("@bufbuild/protobuf");
const { FileDescriptorSetSchema } = require("@bufbuild/protobuf/wkt");
const { Code, createClient } = require("@connectrpc/connect");
const { compressionGzip, createConnectTransport } = require("@connectrpc/connect-node");

const here = (path) => fileURLToPath(new URL(path, import.meta.url));
const cwd = temporaryDirectory();
const run = async (program, args, env = {}) =>
  (await promisify(execFile)(program, args, { cwd, env: { ...process.env, ...env } })).stdout;

await run(process.env.ONSALE, ["certs", "init", "--host", "127.0.0.1"]);
const caFile = join(cwd, "certs/nodes.pem");
const node = await Node.start({ config: `[tls]\ndirectory = "${cwd}/certs/node-1"\nallow_plaintext = true` });
after(async () => {
  await node.stop();
  rmSync(cwd, { recursive: true });
});
const { partner_id } = await node.call("POST", "/v1/partners", { name: "Reseller" });
const { key, key_id } = await node.call("POST", "/v1/keys", { role: "partner", partner_id });

async function theatre(name) {
  const id = await node.theatre(name);
  await node.call("PUT", `/v1/events/${id}/sellers/${partner_id}`, {});
  return id;
}
const event = await theatre("Aida");

function definitions(directory) {
  const args = ["build", here("../../../proto"), "--config", '{"version":"v2"}', "--output", "-"];
  const image = execFileSync("buf", [...args, "--path", here(`../../../proto/${directory}`)]);
  return createFileRegistry(fromBinary(FileDescriptorSetSchema, image));
}
const [api, errors] = ["onsale/channel", "include"].map(definitions);

for (const scheme of ["http", "https"]) {
  const baseUrl = `${scheme}://${node.partners}`;

  test(`the guide's curl commands sell one ticket over ${scheme}, even if repeated`, async () => {
    const blocks = [...read("docs/developer/sell.md").matchAll(/```sh\n(.*?)```/gs)].map((match) => match[1]);
    const env = { EVENT: await theatre(scheme), SHOP_KEY: key, PARTNER_URL: baseUrl, CURL_CA_BUNDLE: caFile };
    const sell = () => run("bash", ["-euo", "pipefail", "-c", blocks.join("")], env);
    const code = await sell();
    assert.ok(Number(JSON.parse(readFileSync(join(cwd, "hold.json"))).price.total) > 0);
    assert.equal(await sell(), code);
    const another = blocks.join("").replaceAll("ORD-1042", "ORD-1043");
    await assert.rejects(run("bash", ["-ec", another], env), { stderr: /SEAT_TAKEN/ });
    assert.ok((await node.call("POST", `/v1/events/${env.EVENT}/tickets/check`, { code: code.trim() })).is_good);
  });

  for (const [httpVersion, useBinaryFormat] of [
    ["1.1", false],
    ["1.1", true],
    ["2", false],
  ]) {
    const reference = `${useBinaryFormat ? "Protobuf" : "JSON"} over ${scheme} ${httpVersion}`;
    test(`connect-node sells and reads errors in ${reference}`, async () => {
      const transport = createConnectTransport({
        baseUrl,
        httpVersion,
        useBinaryFormat,
        nodeOptions: { ca: readFileSync(caFile) },
        sendCompression: compressionGzip,
        compressMinBytes: 1,
      });
      const client = (name) => createClient(api.getService(`onsale.channel.v1.${name}Service`), transport);
      const [sales, eventId] = [client("Sales"), BigInt(event)];
      const options = { headers: { authorization: `Bearer ${key}` }, timeoutMs: 20000 };
      assert.ok((await client("Catalogue").getSeatMap({ eventId }, options)).seatMap.sections.length > 0);
      const lines = [{ line: { case: "bestAvailable", value: { quantity: 2 } } }];
      const { holdId, seats } = await sales.placeHold({ eventId, reference, lines }, options);
      const { orderId } = await sales.confirmHold({ eventId, reference, holdId, paymentReference: reference }, options);
      assert.equal((await client("Tickets").getTickets({ eventId, orderId }, options)).tickets.length, 2);

      const sold = [
        { line: { case: "seats", value: { seats: [{ section: seats[0].section, seat: seats[0].first }] } } },
      ];
      const error = await sales.placeHold({ eventId, reference: "late", lines: sold }, options).catch((it) => it);
      const [{ reason, metadata }] = error.findDetails(errors.getMessage("google.rpc.ErrorInfo"));
      assert.deepEqual(
        [error.code, reason, metadata.retry],
        [Code.FailedPrecondition, "SEAT_TAKEN", "with_other_seats"],
      );
      await assert.rejects(sales.placeHold({ eventId, reference, lines }), { code: Code.Unauthenticated });
    });
  }
}

test("a client certificate authenticates a call over HTTP/1.1", async () => {
  await run(process.env.ONSALE, ["certs", "caller", key_id]);
  const caller = `certs/key-${key_id}/caller`;
  const tls = ["--cacert", caFile, "--cert", `${caller}.pem`, "--key", `${caller}.key`];
  const url = `https://${node.partners}/onsale.channel.v1.CatalogueService/ListEvents`;
  assert.match(await run("curl", ["--http1.1", ...tls, "--json", "{}", url]), /Aida/);
});

test("grpcurl describes every service and prints error details", async () => {
  const described = await run("grpcurl", ["-plaintext", node.partners, "describe"]);
  assert.match(described, /rpc PlaceHold/);
  assert.match(described, /v1alpha\.ServerReflection is a service/);
  const call = ["-H", `authorization: Bearer ${key}`, "-d", `{"event_id": ${event}}`, node.partners];
  await assert.rejects(run("grpcurl", ["-plaintext", ...call, "onsale.channel.v1.SalesService/PlaceHold"]), {
    stderr: /"reason": "BAD_REQUEST".*"fieldViolations"/s,
  });
});

test("grpcio reaches the node through a list of addresses", async () => {
  await run("python3", [here("address_list.py"), ...(await freeAddresses(1)), node.partners, caFile]);
});

test("openapi-python-client generates every route, and reads the responses", async () => {
  const source = ["--url", `${node.url}/v1/openapi.json`, "--meta", "none", "--output-path", "generated"];
  await run("openapi-python-client", ["generate", ...source]);
  const { paths } = await node.call("GET", "/v1/openapi.json");
  const modules = readdirSync(join(cwd, "generated/api"), { recursive: true }).map((path) => basename(path, ".py"));
  const operations = Object.values(paths).flatMap(Object.values);
  assert.deepEqual(
    operations.map((it) => it.operationId).filter((name) => !modules.includes(name)),
    [],
  );
  const { order_id } = await node.sell(event, 2, { name: "Ada" });
  await run("python3", [here("generated_client.py"), node.url, node.key, String(event), order_id], {
    PYTHONPATH: `${process.env.PYTHONPATH}:${cwd}`,
  });
});
