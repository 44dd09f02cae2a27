#!/usr/bin/env python3
"""Measures a durable hold and its confirmation on Onsale, PostgreSQL and etcd in turn, and prints a table of medians.

Servers keep their data under TMPDIR, which should be on the disk to be measured.
"""

import argparse
import json
import os
import sys
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import asdict
from pathlib import Path

# Keeps `__pycache__` out of the source tree.
sys.dont_write_bytecode = True

from etcd import Etcd
from measure import Figures, Load, System
from onsale_bench import Onsale
from postgres import Postgres
from rounds import positive, run_script, scratch_directory, warn_if_in_memory
from table import LABELS, markdown, medians


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("new", metavar="NEW", help="the Onsale program to measure")
    parser.add_argument("--old", help="another Onsale program to compare with")
    parser.add_argument("--rounds", type=positive, default=3, help="runs of each system (default: %(default)s)")
    parser.add_argument("--seconds", type=positive, default=6, help="measured time of a run (default: %(default)s)")
    parser.add_argument("--concurrency", type=positive, default=64, help="calls outstanding (default: %(default)s)")
    parser.add_argument("--only", nargs="+", action="extend", choices=LABELS, help="measure only these systems")
    parser.add_argument("--json", type=Path, metavar="FILE", help="also write every run's figures to this file")
    arguments = parser.parse_args()
    if "old" in (arguments.only or []) and not arguments.old:
        parser.error("--only old needs --old")
    if arguments.json and (arguments.json.is_dir() or not arguments.json.parent.is_dir()):
        parser.error(f"--json: {arguments.json} is not a file in an existing directory")
    return arguments


def find_systems(arguments: argparse.Namespace) -> dict[str, System]:
    """Locates all programs first, so that a missing one is reported before anything runs."""
    constructors: dict[str, Callable[[], System]] = {
        "new": lambda: Onsale(arguments.new),
        "new-minimal": lambda: Onsale(arguments.new, "unary-minimal"),
        "old": lambda: Onsale(arguments.old),
        "postgresql": Postgres,
        "postgresql-standby": lambda: Postgres(has_standby=True),
        "etcd": Etcd,
    }
    if not arguments.old:
        del constructors["old"]
    return {name: construct() for name, construct in constructors.items() if name in (arguments.only or LABELS)}


def run_rounds(systems: Mapping[str, System], load: Load, rounds: int) -> dict[str, list[Figures]]:
    """Runs one system at a time. Each round starts with the next system."""
    runs: dict[str, list[Figures]] = {name: [] for name in systems}
    order = deque(systems)
    for number in range(1, rounds + 1):
        for name in order:
            print(f"round {number}/{rounds}, {name}: ", end="", file=sys.stderr, flush=True)
            with scratch_directory() as directory:
                figures = systems[name].run(load, directory)
            print(f"{figures.ops_per_s:,.0f} operations/s", file=sys.stderr)
            runs[name].append(figures)
        order.rotate(-1)
    return runs


def main() -> None:
    arguments = parse_arguments()
    systems = find_systems(arguments)
    with scratch_directory() as directory:
        versions = {name: system.version(directory) for name, system in systems.items()}
    warn_if_in_memory()
    load = Load(arguments.seconds, arguments.concurrency)
    runs = run_rounds(systems, load, arguments.rounds)
    results = {name: medians(figures) for name, figures in runs.items()}
    cores = len(os.sched_getaffinity(0))
    print(f"Medians of {arguments.rounds} × {load.seconds} s, {load.concurrency} outstanding, {cores} cores.\n")
    print(markdown(results, versions))
    if arguments.json:
        details = {name: {"version": versions[name], "median": results[name], "runs": runs[name]} for name in systems}
        report = {**asdict(load), "rounds": arguments.rounds, "cores": cores, "systems": details}
        arguments.json.write_text(json.dumps(report, indent=2, default=asdict) + "\n")


if __name__ == "__main__":
    run_script(main)
