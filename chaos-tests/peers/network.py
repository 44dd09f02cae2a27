#!/usr/bin/env python3
"""Measures three nodes with a delay between them, and prints a table of medians. Needs root and iproute2.

The load generator reaches the leader without any delay.
"""

import argparse
import sys
import time
import tomllib
from functools import partial
from pathlib import Path
from statistics import median

# Keeps `__pycache__` out of the source tree.
sys.dont_write_bytecode = True

from delay import delayed
from onsale_bench import Onsale, report_of
from processes import TIMEOUT_S, RunError, usage, when_ready
from rounds import Report, Rounds, Runs, add_options, run_script
from table import markdown_rows

LOADS = {
    "packed": "--workload=uniform",
    # An operation takes two round trips, so at 30 ms the default of 4,096 allows only 68,000 a second.
    "deep": "--workload=uniform --concurrency=32768",
    "unary": "--workload=hot --mode=unary",
    "lone": "--workload=hot --mode=unary --concurrency=1",
}
PROBE_INTERVAL_S = 0.1


def client_ports(data: Path) -> list[int]:
    """Reads the ports of the gRPC and HTTP APIs from the configuration files that `bench` writes."""
    try:
        nodes = [tomllib.loads((data / f"node-{number}.toml").read_text())["node"] for number in (1, 2, 3)]
        return [int(node[key].rpartition(":")[2]) for node in nodes for key in ("partner_address", "http_address")]
    except (KeyError, ValueError) as error:
        raise RunError(f"a node's configuration is incomplete: {error}") from error


def measure(onsale: Onsale, options: str, round_trip_ms: int, seconds: int, directory: Path) -> Report:
    """Runs `bench`, and adds the round trip and the relay's CPU use during its last `seconds`."""
    samples: list[tuple[float, float, float]] = []
    deadline = time.monotonic() + seconds + 2 * TIMEOUT_S
    with delayed(round_trip_ms) as link, onsale.start(f"{options} --data=data", seconds, directory) as bench:
        link.exempt(when_ready(partial(client_ports, directory / "data"), [bench]))
        while not samples or (bench.process.poll() is None and time.monotonic() < deadline):
            relay_cpu_s = usage(link.relay_pid).cpu_s if link.relay_pid else 0
            samples.append((time.monotonic(), relay_cpu_s, link.round_trip_ms()))
            time.sleep(PROBE_INTERVAL_S)
        report = report_of(bench, seconds)
    _, cpu_s, round_trips_ms = zip(*(sample for sample in samples if sample[0] >= samples[-1][0] - seconds))
    return {
        **report,
        "round_trip_ms": median(round_trips_ms),
        "relay_cores": (cpu_s[-1] - cpu_s[0]) / seconds,
        "call_ms": report["p50_ms"] / 2,
    }


def markdown(runs: Runs) -> str:
    columns = {
        "in flight": "{concurrency:,.0f}",
        "measured round trip": "{round_trip_ms:.2f} ms",
        "operations/s": "{ops_per_s:,.0f}",
        "of loopback": "{share}",
        "p50 per call": "{call_ms:.2f} ms",
        "p99 per operation": "{p99_ms:.1f} ms",
        "node CPU per operation": "{server_cpu_us_per_op:,.1f} µs",
        "relay's cores": "{relay_cores:.2f}",
    }
    rows = [["load, round trip", *columns], ["---", *("--:" for _ in columns)]]
    for name, reports in runs.items():
        figures = {key: median(report[key] for report in reports) for key in reports[0]}
        loopback = runs.get(f"{name.partition(',')[0]}, 0 ms", [])
        shares = [report["ops_per_s"] / base["ops_per_s"] for report, base in zip(reports, loopback)]
        share = f"{median(shares):.2f}" if shares else ""
        rows.append([name, *(cell.format(**figures, share=share) for cell in columns.values())])
    return markdown_rows(rows)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", metavar="PROGRAM", help="the Onsale program to measure")
    parser.add_argument("--only", nargs="+", choices=LOADS, default=list(LOADS), help="measure only these loads")
    parser.add_argument(
        "--round-trips", nargs="+", type=int, default=[0, 1, 30], metavar="MS", help="0 is loopback (default: 0 1 30)"
    )
    add_options(parser)
    arguments = parser.parse_args()
    if min(arguments.round_trips) < 0:
        parser.error("a round trip cannot be negative")
    onsale = Onsale(arguments.program)
    rounds = Rounds(arguments, program=onsale.sha256())
    runs = rounds.run(
        {
            f"{load}, {round_trip_ms} ms": partial(measure, onsale, LOADS[load], round_trip_ms, arguments.seconds)
            for load in arguments.only
            for round_trip_ms in arguments.round_trips
        }
    )
    print(rounds.caption(), markdown(runs), sep="\n")


if __name__ == "__main__":
    run_script(main)
