"""Runs servers on loopback for the trials that need no namespaces, and ends them afterwards."""

import socket
import subprocess
import tempfile
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from sandbox import Failure

DEPLOY = Path(__file__).resolve().parent.parent


class Servers:
    """The processes of one trial, with their logs in `work`."""

    def __init__(self, work: Path, cleanup: ExitStack) -> None:
        self.work = work
        self.cleanup = cleanup

    def start(self, name: str, *command: str | Path) -> None:
        with (self.work / f"{name}.log").open("a") as log:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.cleanup.enter_context(process)
        self.cleanup.callback(process.kill)

    def port(self) -> int:
        """Reserves a port until the trial ends. It refuses connections until a server listens there."""
        reserved = self.cleanup.enter_context(socket.socket())
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        return int(reserved.getsockname()[1])


def succeeds(*command: str | Path) -> bool:
    return subprocess.run(command, capture_output=True, check=False, timeout=60).returncode == 0


def expect_refusal(reason: str, *command: str | Path) -> None:
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=60)
    if done.returncode == 0 or reason not in done.stderr:
        raise Failure(f"expected: {' '.join(map(str, command))} fails with {reason!r}\n{done.stdout}{done.stderr}")


def copy_with(source: Path, target: Path, replacements: dict[str, str]) -> Path:
    """Copies a configuration, with this trial's addresses and paths in place of the real ones."""
    text = source.read_text()
    for old, new in replacements.items():
        if old not in text:
            raise Failure(f"expected: {source.name} contains {old}")
        text = text.replace(old, new)
    target.write_text(text)
    return target


def main(trial: Callable[[Servers], None]) -> int:
    with tempfile.TemporaryDirectory(prefix="onsale-trial-") as directory, ExitStack() as cleanup:
        try:
            trial(Servers(Path(directory), cleanup))
        except (Failure, OSError, subprocess.TimeoutExpired) as failure:
            for log in sorted(Path(directory).glob("*.log")):
                print(f"--- {log.name}", *log.read_text().splitlines()[-8:], sep="\n")
            print(failure)
            return 1
    return 0
