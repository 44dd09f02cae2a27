"""Measures and audits a whole on-sale through the shop, during which the leader is killed once.

Needs Linux and Python 3.11. docs/reference/benchmarks.md describes the method.
"""

import argparse
import gc
import json
import os
import sys
import tomllib
from contextlib import nullcontext
from pathlib import Path
from statistics import median
from typing import Any

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parent.parent / "peers"))

from causes import CAUSES, by_cause, sampled
from deployment import ROW_SEATS, deployed
from processes import RunError
from rounds import positive, run_script, scratch_directory
from scenario import Scenario
from table import markdown_rows

Results = dict[str, Any]
HEADLINES = {
    "order_cpu_ms": "CPU of nodes and shop for an order, ms",
    "orders_per_s": "Orders a second, to the last email",
    "hold_p99_ms": "p99 of a hold, ms",
    "visitor_cpu_ms": "CPU of nodes and shop for a visitor who joins, ms",
    "email_kb": "Size of an email with its PDF, kB",
    "repeated_emails": "Repeated emails",
}


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    add = parser.add_argument
    add("program", type=Path, help="the onsale program, preferably an optimised build")
    add("--against", type=Path, metavar="OLD", help="run this program in turn, and print medians and ratios")
    add("--rounds", type=positive, default=3, help="runs of each program with --against")
    add("--causes", action="store_true", help="also print CPU time by cause; needs perf and root")
    add("--visitors", type=int, default=1_000_000, help="visitors who join the lobby")
    add("--seats", type=int, default=80_000, help=f"seats for sale, a multiple of {ROW_SEATS}")
    add("--buyers", type=int, default=256, help="visitors who go through the shop at once")
    add("--poll-share", type=float, default=0.02, help="share of the room's polls that a CDN passes to the shop")
    add("--smtp-ms", type=float, default=30, help="delay of each SMTP round trip")
    add("--set", action="append", default=[], metavar="KEY=VALUE", help="a node setting, such as node.threads=1")
    add("--no-kill", action="store_true", help="do not kill the leader")
    add("--freeze", action="store_true", help="suspend the leader for a while instead of killing it")
    add("--patience-s", type=float, default=150, help="fail after this long without progress")
    add("--json", type=Path, metavar="FILE", help="also write the results to this file")
    options = parser.parse_args()
    if options.seats <= 0 or options.seats % ROW_SEATS:
        parser.error(f"--seats must be a positive multiple of {ROW_SEATS}")
    if not options.seats <= options.visitors <= 1 << 24:
        parser.error(f"--visitors must be between --seats and {1 << 24}")
    if options.buyers < 1 or not 0 <= options.poll_share <= 1:
        parser.error("--buyers must be at least 1, and --poll-share between 0 and 1")
    for setting in options.set:
        try:
            tomllib.loads(setting)
        except tomllib.TOMLDecodeError as error:
            parser.error(f"--set {setting} is not KEY=VALUE with a TOML value: {error}")
    if options.json and (options.json.is_dir() or not os.access(options.json.parent, os.W_OK)):
        parser.error(f"--json {options.json} is not a file in a writable directory")
    return options


def show(results: Results) -> None:
    def line(name: str, *values: object) -> None:
        print(f"{name:34}" + "".join(f"{v:13.3f}" if isinstance(v, float) else f"{v:>13}" for v in values))

    for name, value in results.items():
        if not isinstance(value, dict):
            line(name, value)
    for table in filter(results.get, ("pages", "components", "causes")):
        print()
        line(table, *next(iter(results[table].values())))
        for name, row in results[table].items():
            line(name, *row.values())
    print()
    for name, count in results["audit"].items():
        line(name, count)


def compare(old: list[Results], new: list[Results]) -> str:
    def row(title: str, before: list[float], after: list[float]) -> list[str]:
        cells = [f"{median(values):.4g} ({min(values):.4g} to {max(values):.4g})" for values in (before, after)]
        return [title, *cells, f"{median(after) / median(before):.2f}" if median(before) else ""]

    rows = [["median (range)", "OLD", "NEW", "NEW ÷ OLD"], ["---", "--:", "--:", "--:"]]
    rows += [row(title, *([run[key] for run in runs] for runs in (old, new))) for key, title in HEADLINES.items()]
    for unit in ("order", "visitor"):
        for cause in new[0].get("causes", []):
            values = ([run["causes"][cause][f"{unit}_ms"] for run in runs] for runs in (old, new))
            rows.append(row(f"Each {unit}: {cause}, ms", *values))
    return markdown_rows(rows)


def measure(program: Path, options: argparse.Namespace) -> Results:
    with (
        scratch_directory() as directory,
        deployed(program.absolute(), directory, options.seats, options.smtp_ms, options.set) as site,
    ):
        pids = site.pids()
        with sampled(directory) if options.causes else nullcontext():
            scenario = Scenario(site, options)
            results = scenario.run()
        if options.causes:
            samples = by_cause(directory, pids | site.pids(), scenario.ended_at["lobby"], scenario.ended_at["email"])
            results["causes"] = {
                cause: {
                    f"{unit}_ms": results[f"{unit}_cpu_ms"] * counts[cause] / max(1, counts.total())
                    for unit, counts in samples.items()
                }
                for cause in ("kernel", *CAUSES, "other")
            }
    return results


def main() -> None:
    options = arguments()
    # A collection would walk a million places, and its pause would count as latency.
    gc.disable()
    runs: dict[str, list[Results]] = {"old": [], "new": []}
    # Neither program is always first.
    order = (["old", "new", "new", "old"] * options.rounds)[: 2 * options.rounds] if options.against else ["new"]
    for build in order:
        results = measure(options.against if build == "old" else options.program, options)
        runs[build].append(results)
        if options.json:
            saved = {**(runs if options.against else results), "options": vars(options)}
            options.json.write_text(json.dumps(saved, indent=2, default=str) + "\n")
        if any(results["audit"].values()):
            show(results)
            raise RunError("the audit of OLD failed" if build == "old" else "the audit failed")
        gc.collect()
    if options.against:
        print(compare(**runs), end="\n\n")
    else:
        show(results)
    print("the audit passed")


if __name__ == "__main__":
    run_script(main)
