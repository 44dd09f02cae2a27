"""The load, the stop-watch and the figures that all systems share."""

import math
import os
import time
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from processes import RunError

WARMUP_S = 2


@dataclass(frozen=True)
class Load:
    seconds: int
    concurrency: int


@dataclass(frozen=True)
class Figures:
    """The result of one run, with the field names of `onsale bench --json`."""

    ops_per_s: float
    p50_ms: float
    p99_ms: float
    server_cpu_us_per_op: float
    client_cpu_us_per_op: float


class Operation(NamedTuple):
    """An acknowledged hold and confirmation. `ended_at` is Unix time, as in pgbench's log."""

    ended_at: float
    latency_s: float


class Reading(NamedTuple):
    """The Unix time and the CPU time used up to it."""

    at: float
    server_cpu_s: float
    client_cpu_s: float


def cpu_seconds(pids: Collection[int]) -> float:
    """Returns the user and system time of the processes and their children, running or ended."""
    ticks = 0
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            fields = Path("/proc", pid, "stat").read_bytes().rpartition(b")")[2].split()
        except OSError:
            continue
        parent, times = fields[1], fields[11:15]
        if int(pid) in pids or int(parent) in pids:
            ticks += sum(map(int, times))
    return ticks / os.sysconf("SC_CLK_TCK")


def reading(server_pids: Collection[int], client_cpu_s: float) -> Reading:
    return Reading(time.time(), cpu_seconds(server_pids), client_cpu_s)


def check_stored(kind: str, stored: int, operations: Sequence[Operation]) -> None:
    """Checks that a peer stores one record for each acknowledged operation, warm-up included."""
    if stored != len(operations):
        raise RunError(f"{len(operations)} operations were counted, but {stored} {kind} are stored")


def summarize(operations: Sequence[Operation], start: Reading, stop: Reading) -> Figures:
    """Computes the figures of the operations that ended between two readings."""
    latencies = sorted(latency for ended_at, latency in operations if start.at <= ended_at < stop.at)
    if not latencies or min(operation.ended_at for operation in operations) > start.at:
        raise RunError("the load did not run throughout the measured time; try a lower --concurrency")
    count = len(latencies)
    return Figures(
        ops_per_s=count / (stop.at - start.at),
        p50_ms=latencies[math.ceil(count * 0.50) - 1] * 1e3,
        p99_ms=latencies[math.ceil(count * 0.99) - 1] * 1e3,
        server_cpu_us_per_op=(stop.server_cpu_s - start.server_cpu_s) / count * 1e6,
        client_cpu_us_per_op=(stop.client_cpu_s - start.client_cpu_s) / count * 1e6,
    )
