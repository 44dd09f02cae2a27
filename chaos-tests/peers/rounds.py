"""Runs measurements in turn, and saves each result as it arrives."""

import argparse
import json
import os
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from processes import RunError, first_line

STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)

Report = Mapping[str, float]
# A measurement receives an empty directory.
Measurement = Callable[[Path], Report]
# The reports of each measurement, one for each round.
Runs = dict[str, list[Report]]


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"{text} is not a positive integer")
    return int(text)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--rounds", type=positive, default=3, help="runs of each measurement (default: %(default)s)")
    parser.add_argument("--seconds", type=positive, default=4, help="measured time of a run (default: %(default)s)")
    parser.add_argument("--json", type=Path, metavar="FILE", help="save all figures to this file after each run")
    parser.add_argument("--resume", action="store_true", help="make only the runs that the --json file lacks")


@contextmanager
def scratch_directory() -> Iterator[Path]:
    with tempfile.TemporaryDirectory(prefix="onsale-peers-") as directory:
        yield Path(directory).absolute()


def warn_if_in_memory() -> None:
    with scratch_directory() as directory:
        if first_line(["stat", "-f", "-c", "%T", directory], directory) in ("tmpfs", "ramfs"):
            print(f"warning: {directory.parent} is in memory, where fsync is free; set TMPDIR", file=sys.stderr)


class Rounds:
    """The runs of one command. `setup` identifies what is measured, so that a resumed file cannot mix programs."""

    def __init__(self, arguments: argparse.Namespace, **setup: object) -> None:
        self.count: int = arguments.rounds
        self.file: Path | None = arguments.json
        self.setup = {**setup, "seconds": arguments.seconds, "cores": len(os.sched_getaffinity(0))}
        self.runs: Runs = {}
        if arguments.resume:
            self.load()
        elif self.file and self.file.is_file() and self.file.stat().st_size:
            raise RunError(f"{self.file} already exists: add --resume to continue it, or name another file")

    def load(self) -> None:
        if not self.file:
            raise RunError("--resume needs --json")
        try:
            saved = json.loads(self.file.read_text())
            setup, self.runs = saved["setup"], saved["runs"]
        except (ValueError, KeyError, TypeError) as error:
            raise RunError(f"cannot resume {self.file}: it does not contain saved runs") from error
        if setup != self.setup:
            raise RunError(f"cannot resume {self.file}: it was measured with {setup}, not {self.setup}")

    def save(self) -> None:
        if self.file:
            self.file.write_text(json.dumps({"setup": self.setup, "runs": self.runs}, indent=2) + "\n")

    def run(self, measurements: Mapping[str, Measurement], once: Collection[str] = ()) -> Runs:
        """Reverses the order in every other round, so that neighbours stay together and neither is always first."""
        warn_if_in_memory()
        self.save()
        order = list(measurements)
        for number in range(1, self.count + 1):
            for name in order:
                if len(self.runs.setdefault(name, [])) < (1 if name in once else number):
                    print(f"round {number}/{self.count}, {name}: ", end="", file=sys.stderr, flush=True)
                    begun = time.monotonic()
                    with scratch_directory() as directory:
                        self.runs[name].append(measurements[name](directory))
                    self.save()
                    print(f"took {time.monotonic() - begun:.0f} s", file=sys.stderr)
            order.reverse()
        return {name: self.runs[name][: self.count] for name in measurements}

    def caption(self) -> str:
        return f"Medians of {self.count} × {self.setup['seconds']} s in turn, {self.setup['cores']} cores.\n"


def interrupt(number: int, _frame: object) -> None:
    """Unwinds the stack, which stops the servers. Further signals cannot cut that short."""
    for stop_signal in STOP_SIGNALS:
        signal.signal(stop_signal, signal.SIG_IGN)
    sys.exit(128 + number)


def run_script(main: Callable[[], None]) -> None:
    """Stops the servers on a signal, and reports expected errors without a traceback."""
    for stop_signal in STOP_SIGNALS:
        signal.signal(stop_signal, interrupt)
    try:
        main()
    except (RunError, OSError) as error:
        sys.exit(f"error: {error}")
