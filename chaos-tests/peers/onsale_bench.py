"""Three Onsale nodes, started and measured by the program's own `bench`."""

import hashlib
import json
import shutil
from contextlib import AbstractContextManager
from pathlib import Path

from measure import WARMUP_S
from processes import TIMEOUT_S, Child, RunError, started
from rounds import Report


def executable(program: str) -> Path:
    found = shutil.which(Path(program).absolute()) or shutil.which(program)
    if found is None:
        raise RunError(f"{program} is not an executable program")
    return Path(found).absolute()


def report_of(bench: Child, seconds: int) -> Report:
    """Waits for `bench` to end, and returns the numbers in its report."""
    output = bench.output(4 * (seconds + TIMEOUT_S))
    try:
        report = {key: value for key, value in json.loads(output).items() if isinstance(value, int | float)}
    except (ValueError, AttributeError) as error:
        raise bench.error(f"printed no benchmark report: {error}") from error
    if not report.get("ops") and not report.get("orders"):
        raise bench.error("completed no operation")
    return report


class Onsale:
    def __init__(self, program: str) -> None:
        self.program = executable(program)

    def sha256(self) -> str:
        return hashlib.sha256(self.program.read_bytes()).hexdigest()

    def start(self, options: str, seconds: int, directory: Path) -> AbstractContextManager[Child]:
        common = [f"--seconds={seconds}", f"--warmup={WARMUP_S}", "--json=-"]
        return started([self.program, "bench", *options.split(), *common], directory)

    def bench(self, options: str, seconds: int, directory: Path) -> Report:
        with self.start(options, seconds, directory) as bench:
            return report_of(bench, seconds)
