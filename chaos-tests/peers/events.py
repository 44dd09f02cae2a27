#!/usr/bin/env python3
"""Measures what idle events cost three nodes: CPU time at rest, and CPU time to create and open another event.

Each number of events gets its own cluster. The clusters create their last events in turn and then rest at the same
time, so other load on the machine affects them alike. The result is one JSON object, whose ratios compare the last
cluster with the first. Needs Linux.
"""

import argparse
import http.client
import itertools
import json
import statistics
import sys
import tempfile
import time
import uuid
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

from processes import TIMEOUT_S, RunError

from cluster import Node, cluster

# The cluster map is hashed once in 128 creations, so the measurement includes that cost exactly once.
TURNS, EVENTS_PER_TURN = 4, 32
MEASURED_EVENTS = TURNS * EVENTS_PER_TURN
FILL_CLIENTS = 16
SETTLE_S = 3
INDEX_TIMEOUT_S = 600
SIZES = (500, 5000)
IDLE_S = 60


def seating_plan() -> dict[str, Any]:
    """Returns a hall of 100 seats. The cost of reading a large plan would hide the cost of the other events."""

    def row(number: int) -> dict[str, Any]:
        seats = [
            {"seat_guid": f"{number}-{n}", "seat_number": str(n), "position": {"x": 20 * n, "y": 0}, "category": "Any"}
            for n in range(1, 21)
        ]
        return {"row_number": str(number), "position": {"x": 0, "y": 20 * number}, "seats": seats}

    zone = {"name": "Stalls", "position": {"x": 0, "y": 0}, "rows": [row(number) for number in range(1, 6)]}
    return {"name": "Hall", "categories": [{"name": "Any"}], "size": {"width": 440, "height": 140}, "zones": [zone]}


EVENT = json.dumps({"name": "Concert", "venue": "Hall", "organiser": "Theatre", "plan": seating_plan()}).encode()


class Subject:
    """A cluster and its measurements."""

    def __init__(self, nodes: list[Node], events: int) -> None:
        self.nodes, self.events = nodes, events
        self.calls = itertools.count()
        self.create_cpu_s = 0.0
        self.latencies_s: list[float] = []

    def cpu_s(self) -> float:
        for node in self.nodes:
            node.child.check_running()
        return sum(node.usage().cpu_s for node in self.nodes)

    def post(self, connection: http.client.HTTPConnection, path: str, body: bytes) -> Any:
        # An event's ID derives from this UUIDv7. Random ones could collide within a millisecond.
        key = uuid.UUID(int=int(time.time() * 1000) << 80 | 7 << 76 | 2 << 62 | next(self.calls) % 2048)
        headers = {
            "Authorization": f"Bearer {self.nodes[0].operator_key}",
            "Content-Type": "application/json",
            "Idempotency-Key": str(key),
        }
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            connection.request("POST", path, body, headers)
            response = connection.getresponse()
            answer = response.read()
            if response.status < 300:
                return json.loads(answer)
            # A node returns 404 until it has heard of a new event.
            if response.status not in (404, 429, 503, 504) or time.monotonic() > deadline:
                raise RunError(f"POST {path} returned {response.status}: {answer.decode(errors='replace')}")
            time.sleep(0.05)

    def create(self, client: int, count: int) -> list[float]:
        """Creates and opens events one after another, and returns the time that each took."""
        address, latencies_s = self.nodes[client % len(self.nodes)].http_address, []
        with closing(http.client.HTTPConnection(address, timeout=TIMEOUT_S)) as connection:
            for _ in range(count):
                begun = time.monotonic()
                event = self.post(connection, "/v1/events", EVENT)["event_id"]
                self.post(connection, f"/v1/events/{event}/open", b"")
                latencies_s.append(time.monotonic() - begun)
        return latencies_s

    def fill(self) -> None:
        counts = [len(range(client, self.events - MEASURED_EVENTS, FILL_CLIENTS)) for client in range(FILL_CLIENTS)]
        with ThreadPoolExecutor(FILL_CLIENTS) as pool:
            list(pool.map(self.create, range(FILL_CLIENTS), counts))

    def wait_for_index(self) -> None:
        """The index has a low priority. Its work on earlier events must not count towards the next measurement."""
        deadline = time.monotonic() + INDEX_TIMEOUT_S
        for node in self.nodes:
            while b"\nonsale_index_sales_missing 0\n" not in node.request("GET", "/metrics"):
                if time.monotonic() > deadline:
                    raise RunError(f"node {node.id} did not index its events within {INDEX_TIMEOUT_S} s")
                time.sleep(1)

    def take_turn(self, turn: int) -> None:
        before_s = self.cpu_s()
        self.latencies_s += self.create(turn, EVENTS_PER_TURN)
        self.create_cpu_s += self.cpu_s() - before_s

    def figures(self, idle_cores: float) -> dict[str, float]:
        resident_bytes = sum(node.usage().resident_bytes for node in self.nodes)
        listed = len(self.nodes[0].request("GET", "/v1/events")["events"])
        if listed != self.events:
            raise RunError(f"{self.events} events were created, but {listed} are listed")
        return {
            "idle_cpu_ms_per_s": idle_cores * 1e3,
            "create_cpu_ms": self.create_cpu_s / MEASURED_EVENTS * 1e3,
            "create_p50_ms": statistics.median(self.latencies_s) * 1e3,
            "resident_mib": resident_bytes >> 20,
        }


def settle(subjects: list[Subject]) -> None:
    for subject in subjects:
        subject.wait_for_index()
    time.sleep(SETTLE_S)


def compare(subjects: list[Subject], idle_s: float) -> dict[str, float]:
    print("filling", file=sys.stderr)
    for subject in subjects:
        subject.fill()
    settle(subjects)
    print("measuring creation", file=sys.stderr)
    for turn in range(TURNS):
        for subject in subjects[:: -1 if turn % 2 else 1]:
            subject.take_turn(turn)
    settle(subjects)
    print("measuring idle nodes", file=sys.stderr)
    before_s = [subject.cpu_s() for subject in subjects]
    time.sleep(idle_s)
    cores = [(subject.cpu_s() - before) / idle_s for subject, before in zip(subjects, before_s, strict=True)]
    sizes = list(map(Subject.figures, subjects, cores))
    ratios = {"idle_cpu": "idle_cpu_ms_per_s", "create_cpu": "create_cpu_ms", "create_p50": "create_p50_ms"}
    result = {f"{name}_ratio": sizes[-1][key] / sizes[0][key] for name, key in ratios.items()}
    for subject, figures in zip(subjects, sizes, strict=True):
        result |= {f"{key}_{subject.events}": value for key, value in figures.items()}
    return result


def measure(program: Path, directory: Path, sizes: Sequence[int] = SIZES, idle_s: float = IDLE_S) -> dict[str, float]:
    with ExitStack() as stack:
        clusters = [stack.enter_context(cluster(program, Path(tempfile.mkdtemp(dir=directory)))) for _ in sizes]
        return compare(list(map(Subject, clusters, sizes)), idle_s)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the onsale program, preferably a release build")
    parser.add_argument("--events", type=int, nargs="+", default=SIZES, help="the events of each cluster")
    parser.add_argument(
        "--idle-seconds",
        type=float,
        default=IDLE_S,
        help="less than 60 may miss or overstate work that runs once a minute",
    )
    options = parser.parse_args()
    if min(options.events) < MEASURED_EVENTS or options.idle_seconds <= 0:
        parser.error(f"--events must be at least {MEASURED_EVENTS}, and --idle-seconds must be positive")
    try:
        with tempfile.TemporaryDirectory() as directory:
            print(json.dumps(measure(options.program, Path(directory), options.events, options.idle_seconds)))
    except (OSError, RunError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
