"""Describes a platform's data, and runs the node that has it."""

import http.client
import json
import secrets
import struct
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import asdict, dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, NamedTuple

from processes import LOOPBACK, RunError, free_ports

from cluster import Node

DAY_S = 86_400
# Every organiser sells one event in each round. A hundred rounds take five years.
ROUND_S = 18 * DAY_S + DAY_S // 4
ROUNDS_ON_SALE = 2
TIMEOUT_S = 1_800
# The group and the state's two lengths. See cluster/src/snapshot/format.rs.
SNAPSHOT_HEADER = struct.Struct("<10xI4xQQ")


class SnapshotBytes(NamedTuple):
    compressed: int
    plain: int


@dataclass
class DataSet:
    organisers: int
    rounds: int
    orders_per_event: int
    # The Unix time at which the history ends.
    present_s: int
    ports: list[int] = field(default_factory=lambda: free_ports(4))
    secret: str = field(default_factory=lambda: secrets.token_hex(16))
    partner: int = 0
    partner_key: str = ""
    staff_key: str = ""
    # The first organiser's events, by round. Round 0 is the newest.
    events: list[int] = field(default_factory=list)

    def sold_s(self, age: int) -> int:
        return self.present_s - age * ROUND_S

    def starts_s(self, age: int) -> int:
        return self.sold_s(age) + (120 if age < ROUNDS_ON_SALE else 10) * DAY_S

    def archived_min(self) -> int:
        # A search records in one past event that it has shown a name, which keeps that event in memory.
        return self.organisers * (self.rounds - ROUNDS_ON_SALE) - 1

    def rounds_between(self, first_day: str, end_day: str) -> int:
        return sum(first_day <= day(self.sold_s(age)) < end_day for age in range(self.rounds))


def timestamp(at_s: float) -> str:
    return datetime.fromtimestamp(at_s, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def day(at_s: float) -> str:
    return timestamp(at_s)[:10]


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        raise RunError(f"{what}: expected {wanted!r}, but found {found!r}")


def wait_for(node: Node, what: str, condition: Callable[[], object], pause_s: float = 0.1) -> None:
    deadline, failure = time.monotonic() + TIMEOUT_S, ""
    while time.monotonic() < deadline:
        node.child.check_running()
        try:
            if condition():
                return
        except (OSError, RunError) as error:
            failure = str(error)
        time.sleep(pause_s)
    raise node.child.error(f"took too long until {what}. {failure}")


def metric(node: Node, name: str) -> float:
    lines = node.request("GET", "/metrics").decode().splitlines()
    return next((float(line.split()[1]) for line in lines if line.startswith(f"{name} ")), 0)


class Platform:
    """One node with its built-in shop."""

    def __init__(self, program: Path, directory: Path, data: DataSet) -> None:
        self.directory, self.data = directory, data
        self.node = Node(program, 1, directory / "node-1", data.ports[:3], data.secret)

    def save(self) -> None:
        (self.directory / "data-set.json").write_text(json.dumps(asdict(self.data)))

    @contextmanager
    def running(self, node: Node, settings: str) -> Iterator[None]:
        """Starts a node of this platform, without waiting for it."""
        own = "\n".join(f"node.{line}" for line in node.identity())
        node.directory.mkdir(exist_ok=True)
        (node.directory / "onsale.toml").write_text(f"""{own}
            node.site = "site-{node.id}"
            http.operator_key = "{self.data.secret}"
            cluster.secret = "{self.data.secret}"
            privacy.master_key = "{self.directory}/master.key"
            log.sync_max_ms = 60000
            # One partner places years of orders in minutes.
            partner.calls_per_s = 0
            # A new node then needs snapshots, even if the data set is small.
            raft.keep_entries = 1
            {settings}
        """)
        node.start()
        try:
            yield
        finally:
            node.kill()

    def shop_settings(self) -> str:
        return f"""
            shop.address = "{LOOPBACK}:{self.data.ports[3]}"
            shop.api_key = "{self.data.partner_key}"
            shop.limit_factor = 0
            [[notifications.destinations]]
            name = "email"
            carries = "email"
            to = "file:{self.directory}/emails"
        """

    def call(self, method: str, path: str, body: object = None, key: str = "") -> Any:
        """Calls the HTTP API, by default as the operator."""
        headers = {"Authorization": f"Bearer {key or self.data.secret}", "Content-Type": "application/json"}
        with closing(http.client.HTTPConnection(self.node.http_address, timeout=TIMEOUT_S)) as connection:
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            text = response.read().decode()
        if response.status >= 300:
            raise RunError(f"{method} {path} returned {response.status}: {text}")
        return json.loads(text or "null")

    def confirm_time(self, offset_s: float = 0) -> None:
        """Waits until the node uses this machine's time plus an offset."""

        def is_confirmed() -> bool:
            clock, now_s = self.call("GET", "/v1/nodes/1/clock"), time.time() + offset_s
            if clock["state"] == "provisional":
                clock = self.call("POST", "/v1/nodes/1/clock/confirm", {"time": timestamp(now_s)})
            return abs(datetime.fromisoformat(clock["confirmed_time"]).timestamp() - now_s) < 60

        wait_for(self.node, "the time is confirmed", is_confirmed)

    def snapshot(self) -> None:
        """Waits until every group has written a snapshot."""
        groups, name = self.call("GET", "/v1/groups")["groups"], "onsale_raft_snapshot_write_seconds_count"
        written = metric(self.node, name) + len(groups)
        for group in groups:
            self.call("POST", f"/v1/groups/{group['group_id']}/snapshot")
        wait_for(self.node, "the snapshots are written", lambda: metric(self.node, name) >= written, 0.5)

    def emails_sent(self) -> float:
        """Counts the emails since the node started."""
        return metric(self.node, 'onsale_notification_attempts_total{kind="email",outcome="delivered"}')

    def snapshot_bytes(self) -> SnapshotBytes:
        """Sums the lengths in the header of each group's newest snapshot."""
        newest: dict[int, tuple[int, int]] = {}
        for path in sorted(self.node.directory.rglob("*.snap"), key=lambda it: it.stat().st_mtime_ns):
            with path.open("rb") as file:
                group, compressed, plain = SNAPSHOT_HEADER.unpack(file.read(SNAPSHOT_HEADER.size))
            newest[group] = compressed, plain
        return SnapshotBytes(sum(it[0] for it in newest.values()), sum(it[1] for it in newest.values()))

    def wait_until_quiet(self) -> None:
        """Waits until the past events are archived, and background work has caught up."""

        def is_quiet() -> bool:
            emails, before = self.emails_sent(), self.node.usage().cpu_s
            time.sleep(2)
            return (
                self.node.usage().cpu_s - before < 0.3
                # On a busy machine, a backlog of emails can stay below that limit, and would count as part of a read.
                and self.emails_sent() == emails
                and metric(self.node, "onsale_index_sales_missing") == 0
                and metric(self.node, "onsale_sale_resting") >= self.data.archived_min()
            )

        wait_for(self.node, "the past events are archived and the node is idle", is_quiet)
