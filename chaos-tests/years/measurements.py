"""Measures the uses of running platforms, their maintenance, and the door's search."""

import secrets
import shutil
import statistics
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import NamedTuple

from data_set import Platform, expect, metric, wait_for
from fill import WANTED_NAME
from processes import free_ports
from uses import uses

from cluster import Node

# Longer than the shop's and the engine's caches last.
PAUSE_S = 6


class Cost(NamedTuple):
    cpu_ms: float
    wall_ms: float


def cost(node: Node, work: Callable[[], object]) -> Cost:
    cpu_s, begun = node.usage().cpu_s, time.monotonic()
    work()
    wall_s = time.monotonic() - begun
    # Some of the work follows the response.
    time.sleep(0.02)
    return Cost(1000 * (node.usage().cpu_s - cpu_s), 1000 * wall_s)


def remove_other_nodes(platform: Platform) -> None:
    def is_alone() -> bool:
        others = [it["node_id"] for it in platform.call("GET", "/v1/nodes")["nodes"] if it["node_id"] != 1]
        for number in others:
            platform.call("POST", f"/v1/nodes/{number}/drain")
            platform.call("DELETE", f"/v1/nodes/{number}")
        return not others

    wait_for(platform.node, "the other nodes have left", is_alone, 0.5)


@contextmanager
def serving(platform: Platform) -> Iterator[dict[str, Cost]]:
    """Starts a filled platform, and returns the costs of that."""
    node = platform.node
    shutil.rmtree(platform.directory / "emails", ignore_errors=True)
    (platform.directory / "emails").mkdir()
    with ExitStack() as stack:

        def start() -> None:
            stack.enter_context(platform.running(node, platform.shop_settings()))
            wait_for(node, "it is ready", lambda: node.request("GET", "/readyz"))

        ready = cost(node, start)
        platform.confirm_time()
        # An interrupted run may have left its standby node in the map.
        remove_other_nodes(platform)
        rest = cost(node, platform.wait_until_quiet)
        expect("emails sent after a restart", platform.emails_sent(), 0)
        yield {
            "start-up, until ready": ready,
            "start-up, until idle": Cost(ready.cpu_ms + rest.cpu_ms, ready.wall_ms + rest.wall_ms),
        }


def median_costs(platforms: list[Platform], repeats: int) -> list[dict[str, Cost]]:
    """The platforms take turns at each use, so that a change in the machine's speed affects them alike."""
    runs = [(platform.node, uses(platform), defaultdict[str, list[Cost]](list)) for platform in platforms]
    for repeat in range(repeats):
        time.sleep(PAUSE_S)
        for name in runs[0][1]:
            for node, works, costs in runs[:: (-1) ** repeat]:
                costs[name].append(cost(node, works[name]))
    return [{name: Cost(*map(statistics.median, zip(*it))) for name, it in costs.items()} for _, _, costs in runs]


def backup(platform: Platform) -> Cost:
    location = platform.directory / f"backup-{secrets.token_hex(4)}"
    location.mkdir()

    def run() -> None:
        platform.call("PUT", "/v1/backup", {"location": str(location)})
        wait_for(platform.node, "the backup is complete", lambda: platform.call("GET", "/v1/backup")["complete_until"])

    try:
        result, data = cost(platform.node, run), platform.data
        size = metric(platform.node, "onsale_backup_written_bytes_total")
        # An encrypted contact cannot be compressed to less than this.
        expect("the backup has all orders", size > 100 * data.organisers * data.rounds * data.orders_per_event, True)
        return result
    finally:
        platform.call("DELETE", "/v1/backup")
        shutil.rmtree(location, ignore_errors=True)


def join(platform: Platform) -> tuple[Cost, int]:
    """Adds a standby node, which receives every group's snapshot. Returns its cost and its peak memory."""
    first, data, number = platform.node, platform.data, int(time.time())
    node = Node(first.program, number, platform.directory / f"node-{number}", free_ports(3), data.secret)

    def receive() -> None:
        wait_for(node, "it has joined", lambda: len(platform.call("GET", "/v1/nodes")["nodes"]) > 1)
        platform.call("POST", f"/v1/nodes/{number}/standby")
        past = data.archived_min()
        wait_for(node, "it has all past events", lambda: metric(node, "onsale_sale_resting") >= past, 0.5)
        expect("snapshots were installed", metric(node, "onsale_raft_snapshot_install_seconds_count") > 1, True)

    try:
        with platform.running(node, f'cluster.join = "{first.http_address}"\nshop.enabled = false'):
            result = cost(node, receive)
            oldest = node.request("GET", f"/v1/events/{data.events[-1]}")
            expect("orders on the new node", oldest["orders"], data.orders_per_event)
            remove_other_nodes(platform)
        return result, node.usage().peak_bytes
    finally:
        shutil.rmtree(node.directory)


def door_search_ms(platform: Platform) -> list[float]:
    """Returns the time of each search, starting with the first after a restart."""
    times = []
    for text, buyers in [(WANTED_NAME, [WANTED_NAME]), ("egular", [WANTED_NAME]), ("Nobody Known", [])] * 3:
        begun = time.monotonic()
        found = platform.call("POST", f"/v1/events/{platform.data.events[0]}/gate/search", {"q": text})
        times.append(1000 * (time.monotonic() - begun))
        expect(f"tickets for {text!r}", [it["buyer"] for it in found["tickets"]], buyers)
    return times
