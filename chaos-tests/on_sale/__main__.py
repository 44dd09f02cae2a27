"""Measures and audits a whole on-sale through the shop, during which the leader is killed once.

Needs Linux and Python 3.11. docs/reference/benchmarks.md describes the method.
"""

import argparse
import gc
import json
import os
import sys
import tempfile
import tomllib
from pathlib import Path
from typing import Any

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parent.parent / "peers"))

from deployment import ROW_SEATS, deployed
from processes import RunError
from rounds import run_script
from scenario import Scenario


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    add = parser.add_argument
    add("program", type=Path, help="the onsale program, preferably an optimised build")
    add("--visitors", type=int, default=1_000_000, help="visitors who join the lobby")
    add("--seats", type=int, default=80_000, help=f"seats for sale, a multiple of {ROW_SEATS}")
    add("--buyers", type=int, default=256, help="visitors who go through the shop at once")
    add("--poll-share", type=float, default=0.02, help="share of the room's polls that a CDN passes to the shop")
    add("--smtp-ms", type=float, default=30, help="delay of each SMTP reply")
    add("--set", action="append", default=[], metavar="KEY=VALUE", help="a node setting, such as node.threads=1")
    add("--no-kill", action="store_true", help="do not kill the leader")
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


def show(results: dict[str, Any]) -> None:
    def line(name: str, *values: object) -> None:
        print(f"{name:24}" + "".join(f"{v:13.2f}" if isinstance(v, float) else f"{v:>13}" for v in values))

    for name, value in results.items():
        if not isinstance(value, dict):
            line(name, value)
    for table in ("pages", "components"):
        print()
        line(table, *next(iter(results[table].values())))
        for name, row in results[table].items():
            line(name, *row.values())
    print()
    for name, count in results["audit"].items():
        line(name, count)


def main() -> None:
    options = arguments()
    # A collection would walk a million places, and its pause would count as latency.
    gc.disable()
    with (
        tempfile.TemporaryDirectory(prefix="on-sale-") as directory,
        deployed(options.program.absolute(), Path(directory), options.seats, options.smtp_ms, options.set) as site,
    ):
        results = Scenario(site, options).run()
    show(results)
    if options.json:
        options.json.write_text(json.dumps(results | {"options": vars(options)}, indent=2, default=str) + "\n")
    if any(results["audit"].values()):
        raise RunError("the audit failed")
    print("the audit passed")


if __name__ == "__main__":
    run_script(main)
