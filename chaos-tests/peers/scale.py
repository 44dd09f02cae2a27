#!/usr/bin/env python3
"""Measures what an operation costs on 3 and on 12 real nodes, and computes what larger machines would carry.

All nodes run on this machine, so only costs are measured: processor time, bytes on the network, bytes in the log.
Other programs' traffic on loopback counts too; `unshare -rn sh -c 'ip link set lo up; scale.py …'` keeps it out.
"""

import argparse
import json
import shutil
import statistics
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

# Keeps `__pycache__` out of the source tree.
sys.dont_write_bytecode = True

from processes import TIMEOUT_S, RunError, started
from rounds import positive

# The share of processors and links that a plan may use: above it single seconds are slow.
HEADROOM = 0.5


@dataclass(frozen=True)
class Case:
    name: str
    nodes: int
    options: str
    is_one_sale: bool = False


CASES = (
    Case("one event, packed, at its leader", 3, "--workload hot", is_one_sale=True),
    Case("one event, packed, through any node", 12, "--workload hot --spread --sessions 12", is_one_sale=True),
    Case("one event, plain calls, at its leader", 3, "--workload hot --mode unary", is_one_sale=True),
    Case("one event, plain calls, through any node", 12, "--mode unary --spread --sessions 12", is_one_sale=True),
    Case("1,000 events, packed, at their leaders", 3, "--workload many"),
    Case("1,000 events, packed, at their leaders", 12, "--workload many --groups 24 --sessions 12"),
)


@dataclass(frozen=True)
class Cost:
    """The cost of one hold and its confirmation."""

    cpu_us: float
    busiest_cpu_us: float
    network_bytes: float
    log_bytes: float


def measure(program: Path, case: Case, seconds: int) -> Cost:
    options = [*case.options.split(), f"--nodes={case.nodes}", f"--seconds={seconds}", "--json=-"]
    with (
        tempfile.TemporaryDirectory(prefix="onsale-scale-") as directory,
        started([program, "bench", *options], Path(directory)) as bench,
    ):
        output = bench.output(4 * (seconds + TIMEOUT_S))
        try:
            report = json.loads(output)
            if report["ops"] == 0:
                raise bench.error("completed no operation")
            busiest = max(report["server_cpu_us_per_op_by_node"])
            return Cost(
                report["server_cpu_us_per_op"], busiest, report["loopback_bytes_per_op"], report["log_bytes_per_op"]
            )
        except (ValueError, KeyError, TypeError) as error:
            raise bench.error(f"printed no benchmark report: {error}") from error


def median(costs: list[Cost]) -> Cost:
    return Cost(*(statistics.median(column) for column in zip(*(vars(cost).values() for cost in costs))))


def carried(case: Case, cost: Cost, cores: int, gigabits: int) -> tuple[float, str]:
    """Returns operations a second and what limits them.

    One sale is one actor, so its leader's whole work is counted as if one core had to do it, and all traffic as if it
    passed that node's link. Many sales spread evenly over all cores and links.
    """
    by_link = gigabits * 1e9 / 8 / max(cost.network_bytes, 1)
    if case.is_one_sale:
        limits = {"a core of the leader": 1e6 / cost.busiest_cpu_us, "the leader's link": by_link}
    else:
        limits = {"processors": case.nodes * cores * 1e6 / cost.cpu_us, "links": case.nodes * by_link}
    least = min(limits, key=limits.__getitem__)
    return HEADROOM * limits[least], least


def row(case: Case, cost: Cost, cores: int, gigabits: int) -> str:
    rate, limit = carried(case, cost, cores, gigabits)
    writers = 3 if case.is_one_sale else case.nodes
    cells = (
        case.name,
        str(case.nodes),
        f"{cost.cpu_us:.1f}, {cost.busiest_cpu_us:.1f}",
        f"{cost.network_bytes:,.0f}, {cost.log_bytes:,.0f}",
        f"{float(f'{rate:.2g}'):,.0f}",
        limit,
        f"{rate * cost.log_bytes / writers / 1e6:.0f}",
    )
    return f"| {' | '.join(cells)} |"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", metavar="PROGRAM", help="the Onsale program to measure")
    parser.add_argument("--cores", type=positive, default=8, help="of each node that is computed for (8)")
    parser.add_argument("--gigabits", type=positive, default=10, help="of its link, a second (10)")
    parser.add_argument("--seconds", type=positive, default=4, help="of each run (4)")
    parser.add_argument("--rounds", type=positive, default=3, help="runs of each case, in turn (3)")
    given = parser.parse_args()
    found = shutil.which(Path(given.program).absolute()) or shutil.which(given.program)
    if found is None:
        parser.error(f"{given.program} is not an executable program")
    costs: dict[Case, list[Cost]] = {case: [] for case in CASES}
    try:
        for _ in range(given.rounds):
            for case in CASES:
                costs[case].append(measure(Path(found).absolute(), case, given.seconds))
                print(f"{case.name}, {case.nodes} nodes: {costs[case][-1]}", file=sys.stderr)
    except RunError as error:
        print(f"scale.py: {error}", file=sys.stderr)
        return 1
    print(
        "| work | nodes | measured: CPU of all nodes, of the busiest, us | measured: bytes on the network, in logs "
        "| computed: operations/s | limited by | computed: log of a node, MB/s |"
    )
    print("|---" * 7 + "|")
    for case in CASES:
        print(row(case, median(costs[case]), given.cores, given.gigabits))
    return 0


if __name__ == "__main__":
    sys.exit(main())
