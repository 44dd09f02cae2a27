#!/usr/bin/env python3
"""Measures a build, the last release, PostgreSQL and etcd in turn, and prints medians and ratios.

Servers keep their data under TMPDIR, which should be on the disk to be measured.
"""

import argparse
import json
import sys
from collections.abc import Sequence
from dataclasses import asdict
from functools import partial
from pathlib import Path
from statistics import median

# Keeps `__pycache__` out of the source tree.
sys.dont_write_bytecode = True

import events
import network
from etcd import Etcd
from measure import Load
from onsale_bench import Onsale, executable
from postgres import Postgres
from processes import TIMEOUT_S, RunError, started
from ratios import ROWS, Row
from rounds import Measurement, Report, Rounds, Runs, add_options, positive, run_script
from table import markdown_rows

OUTSTANDING = 64
BENCH = {
    "client": f"--workload=hot --mode=client --concurrency={OUTSTANDING} --threads=1",
    "unary": f"--workload=hot --mode=unary --concurrency={OUTSTANDING} --threads=1",
    "threads": f"--workload=hot --mode=unary --concurrency={OUTSTANDING} --threads=2",
    "lone": network.LOADS["lone"],
    "page": "--workload=page --concurrency=2048",
    **{workload: f"--workload={workload}" for workload in ("checkout", "hot", "many")},
    "client-4096": "--workload=hot --mode=client --concurrency=4096",
}
NETWORK = {"deep-0": ("deep", 0), "deep-30": ("deep", 30), "lone-30": ("lone", 30)}
# Runs that a row compares are close together, because a shared machine's speed drifts.
ORDER = ["etcd", "standby", "postgresql", *BENCH, *NETWORK, "on-sale"]
# These repeat their measurement themselves.
ONCE = ["events", "failover", "failover_paused"]
COLUMNS = {"ops_per_s": "operations/s", "p50_ms": "p50, ms", "p99_ms": "p99, ms", "server_cpu_us_per_op": "CPU, µs"}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    groups = list(dict.fromkeys(row.group for row in ROWS))
    parser.add_argument("new", metavar="NEW", help="the Onsale program to measure")
    parser.add_argument("old", metavar="OLD", nargs="?", help="the program of the last release")
    parser.add_argument("--only", nargs="+", choices=groups, default=groups, metavar="ROW", help="any of: %(choices)s")
    parser.add_argument("--skip", nargs="+", choices=groups, default=[], metavar="ROW", help="leave out these rows")
    parser.add_argument("--procs", default="target/debug/procs", help="runs the failover row (default: %(default)s)")
    parser.add_argument("--kills", type=positive, default=9, help="failures of each kind (default: %(default)s)")
    parser.add_argument(
        "--idle-seconds",
        type=positive,
        default=events.IDLE_S,
        help="idle time of the events rows (default: %(default)s)",
    )
    parser.add_argument("--check", action="store_true", help="fail if a median is beyond its limit in ratios.py")
    add_options(parser)
    return parser.parse_args()


def failover(procs: Path, program: Path, scenario: str, kills: int, directory: Path) -> Report:
    options = [f"--scenario={scenario}", "--nodes=3", "--profile=default", f"--kills={kills}", "--json=report.json"]
    with started([procs, *options, f"--binary={program}"], directory) as child:
        try:
            child.output((kills + 2) * TIMEOUT_S)
        except RunError as error:
            raise RunError(f"{error}\n{child.stdout.read_text()}") from error
    [result] = json.loads((directory / "report.json").read_text())["results"]
    if result["outcome"] != "passed":
        raise RunError(f"{scenario} did not run: {result['why']}")
    return dict(result["silences"])


def on_sale(program: Path, directory: Path) -> Report:
    script = Path(__file__).resolve().parent.parent / "on_sale"
    options = ["--visitors=10000", "--seats=8000", "--json=report.json"]
    with started([sys.executable, script, program, *options], directory) as child:
        child.output(10 * TIMEOUT_S)
    report = json.loads((directory / "report.json").read_text())
    return {key: value for key, value in report.items() if isinstance(value, int | float)}


def measurement(name: str, arguments: argparse.Namespace) -> Measurement:
    """Locates the programs of a run, so that a missing one is reported before anything runs."""
    build, _, kind = name.rpartition(" ")
    if not build:
        peer = Etcd() if kind == "etcd" else Postgres(has_standby=kind == "standby")
        return lambda directory: asdict(peer.run(Load(arguments.seconds, OUTSTANDING), directory))
    onsale = Onsale(getattr(arguments, build))
    if kind == "on-sale":
        return partial(on_sale, onsale.program)
    if kind.startswith("failover"):
        return partial(failover, executable(arguments.procs), onsale.program, kind, arguments.kills)
    if kind == "events":
        return partial(events.measure, onsale.program, idle_s=arguments.idle_seconds)
    if kind in NETWORK:
        load, round_trip_ms = NETWORK[kind]
        return partial(network.measure, onsale, network.LOADS[load], round_trip_ms, arguments.seconds)
    return partial(onsale.bench, BENCH[kind], arguments.seconds)


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def figures_table(runs: Runs) -> str:
    lines = [["run", *COLUMNS.values()], ["---", *["--:"] * len(COLUMNS)]]
    for name, reports in runs.items():
        if COLUMNS.keys() <= reports[0].keys():
            lines.append([name, *(number(median(report[key] for report in reports)) for key in COLUMNS)])
    return markdown_rows(lines)


def ratios_table(rows: Sequence[Row], runs: Runs) -> str:
    lines = [["measurement", "median", "range", "figures", "limit"], ["---", *["--:"] * 3, "---"]]
    for row in rows:
        values = row.values(runs)
        figures = " ÷ ".join(number(median(figure.values(runs))) for figure in row.figures)
        spread = f"{number(min(values))} to {number(max(values))}"
        lines.append([row.title, number(median(values)), spread, figures, row.limit()])
    return markdown_rows(lines)


def check(rows: Sequence[Row], runs: Runs) -> None:
    failures = []
    for row in rows:
        if not row.least <= (value := median(row.values(runs))) <= row.most:
            failures.append(f"{row.title} is {value:,g}, but must be {row.limit()}")
    if failures:
        raise RunError("; ".join(failures))


def main() -> None:
    arguments = parse_arguments()
    rows = [row for row in ROWS if row.group in arguments.only and row.group not in arguments.skip]
    if not rows:
        raise RunError("--skip leaves no row to measure")
    names = {figure.run for row in rows for figure in row.figures}
    if not arguments.old and any(name.startswith("old ") for name in names):
        raise RunError("some rows compare with OLD: name that program, or choose other rows with --only")
    ordered = sorted(names, key=lambda name: ((ORDER + ONCE).index(name.split()[-1]), name))
    programs = {build: Onsale(path).sha256() for build in ("new", "old") if (path := getattr(arguments, build))}
    rounds = Rounds(arguments, **programs, kills=arguments.kills, idle_seconds=arguments.idle_seconds)
    runs = rounds.run({name: measurement(name, arguments) for name in ordered}, [f"new {kind}" for kind in ONCE])
    print(rounds.caption(), figures_table(runs), "", ratios_table(rows, runs), sep="\n", flush=True)
    if arguments.check:
        check(rows, runs)


if __name__ == "__main__":
    run_script(main)
