"""Starts three nodes, a shop, the payment sandbox and an email server, and creates the event."""

import csv
import http.client
import json
import os
import re
import secrets
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

from audit import Purchase, Records, Rows
from crowd import PARTY_MAX
from mail_sink import MailSink, mail_sink
from processes import LOOPBACK, TIMEOUT_S, Child, RunError, Usage, free_ports, started, usage, when_ready

from cluster import Node, cluster

ROW_SEATS = 50
SECTION_ROWS = 40
PRICES = {"Lower tier": 120, "Middle tier": 85, "Upper tier": 55}


@dataclass(frozen=True)
class Deployment:
    nodes: list[Node]
    shop: Child
    shop_port: int
    sandbox: Child
    sandbox_port: int
    sandbox_secret: str
    sink: MailSink
    event: int

    def open_sale(self) -> float:
        """Closes the lobby in two seconds, and returns that monotonic time."""
        opens_at = time.monotonic() + 2
        self.nodes[0].ctl("queue", "move", str(self.event), "--lobby-at", after(0), "--opens-at", after(2))
        return opens_at

    def leader(self) -> Node:
        leader = self.nodes[0].request("GET", f"/v1/events/{self.event}")["leader"]
        if leader is None:
            raise RunError("the event has no leader")
        return self.nodes[int(leader) - 1]

    def check_running(self) -> None:
        for child in (self.shop, self.sandbox, *(node.child for node in self.nodes if node.is_running)):
            child.check_running()

    def pids(self) -> set[int]:
        """Returns the current processes of the nodes and the shop."""
        return {self.shop.process.pid, *(node.child.process.pid for node in self.nodes)}

    def usage(self) -> dict[str, Usage]:
        return {f"node {node.id}": node.usage() for node in self.nodes} | {
            "shop": usage(self.shop.process.pid),
            "payment sandbox": usage(self.sandbox.process.pid),
            "email server": usage(self.sink.pid),
            "load generator": usage(os.getpid()),
        }

    def records(self, seats: int, purchases: list[Purchase]) -> Records:
        def report(node: Node, name: str) -> Rows:
            path = f"/v1/reports/{name}?event={self.event}&format=csv"
            return rows(when_ready(lambda: node.request("GET", path), [node.child]))

        tickets = [report(node, "tickets") for node in self.nodes]
        statement = rows(get(self.sandbox_port, "/v1/statement", self.sandbox_secret))
        return Records(seats, purchases, report(self.nodes[0], "orders"), tickets, statement, self.sink.pdfs)


def after(seconds: float) -> str:
    return (datetime.now(UTC) + timedelta(seconds=seconds)).isoformat(timespec="milliseconds")


def rows(content: bytes) -> Rows:
    return list(csv.DictReader(content.decode("utf-8-sig").splitlines()))


def get(port: int, path: str, secret: str = "") -> bytes:
    with closing(http.client.HTTPConnection(LOOPBACK, port, timeout=TIMEOUT_S)) as connection:
        connection.request("GET", path, headers={"Authorization": f"Bearer {secret}"})
        response = connection.getresponse()
        if response.status != 200:
            raise RunError(f"GET {path} returned {response.status}")
        return response.read()


def create_event(node: Node, directory: Path, seats: int) -> int:
    """Creates a stadium whose lobby is open."""
    plan, prices = ["name = 'Stadium'"], {}
    for number, rows_left in enumerate(range(seats // ROW_SEATS, 0, -SECTION_ROWS)):
        category = list(PRICES)[number % len(PRICES)]
        prices[category] = PRICES[category]
        plan += ["[[section]]", f"name = 'Block {number + 1}'", f"category = '{category}'"]
        plan += [f"rows = {min(rows_left, SECTION_ROWS)}", f"seats = {ROW_SEATS}"]
    terms = ["currency = 'EUR'", "tax = 7", "type = { id = 'adult' }"]
    terms += ["[[fee]]", "name = 'Booking fee'", "amount = 2", "per = 'ticket'", "[prices]"]
    (directory / "plan.toml").write_text("\n".join(plan))
    (directory / "prices.toml").write_text("\n".join(terms + [f"'{name}' = {price}" for name, price in prices.items()]))
    create = f"events create --name Final --venue Stadium --plan plan.toml --starts-at {after(90 * 86400)}"
    event = int(json.loads(node.ctl(*create.split()))["event_id"])
    node.ctl("prices", "set", str(event), "prices.toml")
    enable = f"queue enable {event} --lobby-at {after(0)} --opens-at {after(3600)} --pass-tickets {PARTY_MAX}"
    node.ctl(*enable.split())
    return event


@contextmanager
def deployed(program: Path, directory: Path, seats: int, smtp_ms: float, extra: list[str]) -> Iterator[Deployment]:
    """`extra` has more lines for the configuration of every node."""
    with ExitStack() as stack:

        def start(name: str, arguments: str, **variables: str) -> Child:
            (directory / name).mkdir()
            command = [str(program), name, *arguments.split()]
            return stack.enter_context(started(command, directory / name, variables=variables))

        sink = stack.enter_context(mail_sink(directory, smtp_ms))
        [sandbox_port], secret = free_ports(1), secrets.token_hex(16)
        (directory / "master.key").touch(0o600)
        (directory / "master.key").write_text(secrets.token_hex(32))
        settings = f"""
            privacy.master_key = "{directory}/master.key"
            shop.enabled = false
            notifications.allow_private = ["{LOOPBACK}"]
            [[notifications.destinations]]
            name = "email"
            carries = "email"
            to = "smtp://{LOOPBACK}:{sink.port}"
            from = "tickets@example.org"
            connections = 64
            per_s = 1000
            [[payment.providers]]
            name = "sandbox"
            page = "http://{LOOPBACK}:{sandbox_port}"
            address = "{LOOPBACK}:{sandbox_port}"
            secret = "{secret}"
        """
        nodes = stack.enter_context(cluster(program, directory, "\n".join([*extra, settings])))
        webhooks = " ".join(f"--webhook-url http://{node.http_address}/payments/sandbox/webhook" for node in nodes)
        sandbox = start("sandbox-pay", f"--listen {LOOPBACK}:{sandbox_port} {webhooks}", ONSALE_SANDBOX_SECRET=secret)
        partner = json.loads(nodes[0].ctl("partners", "add", "Shop"))["partner_id"]
        key = re.findall(r"onsale_\w{8}_\w{32}", nodes[0].ctl("keys", "add", "--partner", str(partner)))[0]
        event = create_event(nodes[0], directory, seats)
        [shop_port] = free_ports(1)
        addresses = ",".join(node.partner_address for node in nodes)
        arguments = f"--nodes {addresses} --listen {LOOPBACK}:{shop_port} --trusted-proxies {LOOPBACK}"
        shop = start("shop", arguments, ONSALE_SHOP_KEY=key, ONSALE_SHOP_SECRETS=secrets.token_hex(32))
        when_ready(lambda: get(sandbox_port, "/v1/statement", secret), [sandbox])
        when_ready(lambda: get(shop_port, f"/en/e/{event}/room.json"), [shop])
        yield Deployment(nodes, shop, shop_port, sandbox, sandbox_port, secret, sink, event)
