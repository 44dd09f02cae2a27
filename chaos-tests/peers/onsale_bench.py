"""Three Onsale nodes, started and measured by the program's own `bench`."""

import json
import shutil
from dataclasses import fields
from pathlib import Path

from measure import WARMUP_S, Figures, Load
from processes import TIMEOUT_S, RunError, first_line, started


class Onsale:
    def __init__(self, program: str) -> None:
        found = shutil.which(Path(program).absolute()) or shutil.which(program)
        if found is None:
            raise RunError(f"{program} is not an executable program")
        self.program = Path(found).absolute()

    def version(self, folder: Path) -> str:
        return first_line([self.program, "--version"], folder).removeprefix("onsale ")

    def run(self, load: Load, folder: Path) -> Figures:
        options = ["--workload=hot", "--mode=unary", f"--concurrency={load.concurrency}"]
        options += [f"--seconds={load.seconds}", f"--warmup={WARMUP_S}", "--json=-"]
        with started([self.program, "bench", *options], folder) as bench:
            output = bench.output(WARMUP_S + load.seconds + TIMEOUT_S)
        try:
            report = json.loads(output)
            figures = Figures(**{field.name: float(report[field.name]) for field in fields(Figures)})
        except (ValueError, KeyError, TypeError) as error:
            raise bench.error(f"printed no benchmark report: {error}") from error
        if figures.ops_per_s == 0:
            raise bench.error("completed no operation")
        return figures
