"""Compares a platform after five years with one that has the same organisers and present, and a tenth of the events.

Needs Linux, Python 3.11 and libfaketime. docs/reference/benchmarks.md describes the method.
"""

import argparse
import json
import statistics
import sys
import tempfile
import time
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parent.parent / "peers"))

from data_set import DAY_S, ROUNDS_ON_SALE, DataSet, Platform
from fill import WANTED_ORDERS, fill
from measurements import Cost, backup, cost, door_search_ms, join, median_costs, serving
from processes import RunError
from rounds import run_script

USE_RATIO_MAX = 1.5
DATA_RATIO = 10
MEMORY_BYTES_MAX = 2 * 10**9
DOOR_MS_MAX = 200
IDLE_S = 60


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the onsale program")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the 200 organisers")
    parser.add_argument("--events", type=int, default=100, help="events of each organiser: 30, 40, 50 and so on")
    parser.add_argument("--orders", type=int, default=250, help="orders of each event")
    parser.add_argument("--door-tickets", type=int, default=80_000, help="tickets in the door's search")
    parser.add_argument("--repeats", type=int, default=9, help="measurements of each use")
    parser.add_argument("--margin", type=float, default=1, help="multiplies the limits on time, to allow for noise")
    parser.add_argument("--start-only", action="store_true", help="measures only the start-up at full size")
    parser.add_argument("--keep", type=Path, help="keeps the data in this directory, and reuses it")
    options = parser.parse_args()
    if options.events % DATA_RATIO or options.events < DATA_RATIO * WANTED_ORDERS:
        parser.error("--events must be a multiple of 10, and at least 30")
    if min(options.scale, options.orders, options.door_tickets, options.repeats) <= 0:
        parser.error("--scale, --orders, --door-tickets and --repeats must be positive")
    return options


def filled(program: Path, parent: Path, organisers: int, rounds: int, orders: int) -> Platform:
    directory = parent / f"{organisers}x{rounds}x{orders}"
    saved = directory / "data-set.json"
    if not directory.exists():
        # Rounds start at 01:00, 07:00, 13:00 or 19:00, so none spans two days.
        present_s = (int(time.time()) // DAY_S - 2) * DAY_S + 3_600
        fill(Platform(program, directory, DataSet(organisers, rounds, orders, present_s)))
    data = DataSet(**json.loads(saved.read_text())) if saved.exists() else None
    if data is None or time.time() - data.present_s > 10 * DAY_S:
        raise RunError(f"cannot reuse {directory}, because it is incomplete or over a week old. Delete it")
    return Platform(program, directory, data)


def compare(small: dict[str, Cost], large: dict[str, Cost], ratio_max: float) -> list[str]:
    """Prints a row for each cost, and returns those that grew too much."""
    for name, full in large.items():
        tenth = small[name]
        cells = f"{tenth.cpu_ms:.1f} | {full.cpu_ms:.1f} | {full.cpu_ms / tenth.cpu_ms:.2f}"
        print(f"| {name} | {cells} | {tenth.wall_ms:.1f} | {full.wall_ms:.1f} |", flush=True)
    return [name for name, full in large.items() if full.cpu_ms > ratio_max * small[name].cpu_ms]


def compare_data(small: Platform, large: Platform) -> None:
    """Prints how much the data grew. Both sizes have the same events on sale, so that is not exactly `DATA_RATIO`."""
    before, after = small.snapshot_bytes(), large.snapshot_bytes()
    print("\n| data | a tenth | full | ratio |\n|---|---|---|---|")
    for name, tenth, full in [
        ("state, MB", before.plain / 1e6, after.plain / 1e6),
        ("state in snapshot files, MB", before.compressed / 1e6, after.compressed / 1e6),
    ]:
        print(f"| {name} | {tenth:.2f} | {full:.2f} | {full / tenth:.2f} |")
    few, many = (it.data.organisers * (it.data.rounds - ROUNDS_ON_SALE) for it in (small, large))
    print(f"| past events | {few} | {many} | {many / few:.2f} |", flush=True)


def measure_start(platform: Platform) -> None:
    with serving(platform) as costs:
        for name, it in costs.items():
            print(f"{name}: {it.cpu_ms:.0f} ms of CPU time in {it.wall_ms:.0f} ms")
        print(f"peak memory: {platform.node.usage().peak_bytes / 1e6:.0f} MB")


def run(options: argparse.Namespace, directory: Path) -> None:
    program, organisers = options.program.absolute(), max(1, round(200 * options.scale))
    if options.start_only:
        measure_start(filled(program, directory, organisers, options.events, options.orders))
        return
    small, large = (
        filled(program, directory, organisers, options.events // it, options.orders) for it in (DATA_RATIO, 1)
    )
    door = filled(program, directory, 1, 1, options.door_tickets)
    events, linear = organisers * options.events, DATA_RATIO * options.margin
    print(f"{organisers} organisers, {events} events, {events * options.orders} orders\n")
    print("| ms | CPU, a tenth | CPU, full | ratio | time, a tenth | time, full |\n|---|---|---|---|---|---|")
    with serving(small) as small_start, serving(large) as large_start:
        missed = compare(small_start, large_start, linear)
        peaks = {"start-up": [it.node.usage().peak_bytes for it in (small, large)]}
        small_uses, large_uses = median_costs([small, large], options.repeats)
        missed += compare(small_uses, large_uses, USE_RATIO_MAX * options.margin)
        peaks["all uses"] = [it.node.usage().peak_bytes for it in (small, large)]
        before = [it.node.usage().cpu_s for it in (small, large)]
        time.sleep(IDLE_S)
        idle = [1000 * (it.node.usage().cpu_s - cpu_s) / IDLE_S for it, cpu_s in zip((small, large), before)]
        upkeep = []
        for platform in small, large:
            costs = {"snapshots": cost(platform.node, platform.snapshot)}
            peaks.setdefault("snapshots", []).append(platform.node.usage().peak_bytes)
            costs["a new node"], peak = join(platform)
            costs["first backup"] = backup(platform)
            peaks.setdefault("the backup", []).append(platform.node.usage().peak_bytes)
            peaks.setdefault("joining, on the new node", []).append(peak)
            upkeep.append(costs)
        missed += compare(upkeep[0], upkeep[1], linear)
    compare_data(small, large)
    print(f"\nbackground CPU after the uses: {idle[0]:.0f} ms a second at a tenth, {idle[1]:.0f} at full size")
    for name, (tenth, full) in peaks.items():
        print(f"peak memory after {name}: {tenth / 1e6:.0f} MB at a tenth, {full / 1e6:.0f} MB at full size")
        if full > MEMORY_BYTES_MAX:
            missed.append(f"memory after {name}")
    with serving(door):
        times = door_search_ms(door)
    summary = f"first {times[0]:.0f} ms, median {statistics.median(times):.0f} ms, slowest {max(times):.0f} ms"
    print(f"door search in {options.door_tickets} tickets: {summary}")
    if max(times) > DOOR_MS_MAX * options.margin:
        missed.append("door search")
    if missed:
        raise RunError(f"all answers were right, but these exceed their limits: {'; '.join(missed)}")


def main() -> None:
    options = arguments()
    with tempfile.TemporaryDirectory() as directory:
        run(options, (options.keep or Path(directory)).absolute())


if __name__ == "__main__":
    run_script(main)
