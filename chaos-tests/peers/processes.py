"""Child processes that end with the block that started them."""

import os
import pwd
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple, TypeVar

LOOPBACK = "127.0.0.1"
TIMEOUT_S = 60
STOP_TIMEOUT_S = 10

T = TypeVar("T")


class RunError(Exception):
    """A failure that is reported to the user without a traceback."""


@dataclass(frozen=True)
class Child:
    """A started process and the files that receive its output."""

    name: str
    process: subprocess.Popen[bytes]
    stdout: Path
    stderr: Path

    def error(self, problem: str) -> RunError:
        return RunError(f"{self.name} {problem}\n{self.stderr.read_text(errors='replace')[-2000:]}".rstrip())

    def check_running(self) -> None:
        if self.process.poll() is not None:
            raise self.error(f"ended early with status {self.process.returncode}")

    def output(self, timeout_s: float = TIMEOUT_S) -> str:
        """Waits for a successful exit and returns the standard output."""
        try:
            status = self.process.wait(timeout_s)
        except subprocess.TimeoutExpired:
            raise self.error(f"did not end within {timeout_s} s") from None
        if status != 0:
            raise self.error(f"ended with status {status}")
        return self.stdout.read_text().strip()


class Usage(NamedTuple):
    cpu_s: float
    resident_bytes: int
    peak_bytes: int


def usage(pid: int) -> Usage:
    """Returns what a running process has used, without its children."""
    status = dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines())
    resident, peak = (int(status.get(key, "0").split()[0]) * 1024 for key in ("VmRSS", "VmHWM"))
    # This is Linux's clock_getcpuclockid. The ticks in /proc are too coarse for an idle process.
    return Usage(time.clock_gettime(~pid << 3 | 2), resident, peak)


@contextmanager
def started(
    command: Sequence[str | Path],
    directory: Path,
    *,
    variables: Mapping[str, str] | None = None,
    user: pwd.struct_passwd | None = None,
    stop_signal: signal.Signals = signal.SIGINT,
) -> Iterator[Child]:
    """Runs a command in `directory`, in a process group of its own."""
    name = Path(command[0]).name
    stdout, stderr = directory / f"{name}.out", directory / f"{name}.err"
    # The caller's settings could change durability or point a client at another server.
    inherited = {key: value for key, value in os.environ.items() if not key.startswith(("PG", "ETCD_"))}
    with stdout.open("wb") as out, stderr.open("wb") as err:
        process = subprocess.Popen(
            command,
            stdin=subprocess.DEVNULL,
            stdout=out,
            stderr=err,
            cwd=directory,
            env={**inherited, "TMPDIR": str(directory), "LC_ALL": "C", **(variables or {})},
            user=user.pw_uid if user else None,
            group=user.pw_gid if user else None,
            extra_groups=[] if user else None,
            process_group=0,
        )
    try:
        yield Child(name, process, stdout, stderr)
    finally:
        process.send_signal(stop_signal)
        try:
            with suppress(subprocess.TimeoutExpired):
                process.wait(STOP_TIMEOUT_S)
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()


def first_line(command: Sequence[str | Path], directory: Path) -> str:
    """Runs a command to its end and returns the first line it prints."""
    with started(command, directory) as child:
        return child.output().partition("\n")[0]


def when_ready(probe: Callable[[], T], servers: Sequence[Child]) -> T:
    """Repeats `probe` until it succeeds, a server ends, or the time is up."""
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        for server in servers:
            server.check_running()
        try:
            return probe()
        except (OSError, RunError) as error:
            if time.monotonic() > deadline:
                raise servers[0].error(f"was not ready within {TIMEOUT_S} s: {error}") from error
        time.sleep(0.1)


def free_ports(count: int) -> list[int]:
    """Returns distinct loopback ports that are free at this moment."""
    with ExitStack() as stack:
        return [stack.enter_context(socket.create_server((LOOPBACK, 0))).getsockname()[1] for _ in range(count)]
