"""Hosts in network namespaces, each with a root directory and a process. Used only inside the trial's own namespaces."""

import os
import re
import shutil
import signal
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
PATIENCE_S = 60


class Failure(Exception):
    """A deployment file does not do what it promises."""


def expect(holds: object, what: str) -> None:
    if not holds:
        raise Failure(f"expected: {what}")


def wait_for(what: str, holds: Callable[[], object], seconds: float = PATIENCE_S) -> None:
    deadline = time.monotonic() + seconds
    while not holds():
        expect(time.monotonic() < deadline, f"{what} within {seconds} s")
        time.sleep(0.2)


def run(*command: str | Path, env: dict[str, str] | None = None, seconds: float = 2 * PATIENCE_S) -> str:
    done = subprocess.run(command, env=env, capture_output=True, text=True, check=False, timeout=seconds)
    if done.returncode != 0:
        raise Failure(f"{' '.join(map(str, command))}: exit {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout


def below(root: Path, path: str) -> Path:
    return root / path.lstrip("/")


def bare_root(root: Path, program: str) -> Path:
    """Makes a root like that of a distroless image: one program, its libraries, and no shell."""
    source = shutil.which(program) or program
    files = {library: library for library in re.findall(r"(/\S+) \(0x", run("ldd", source))}
    for target, origin in (files | {f"/usr/bin/{program}": source}).items():
        mount(Path(origin), below(root, target), writable=False)
    (root / "etc").mkdir()
    (root / "proc").mkdir()
    return root


def mount(source: Path, target: Path, *, writable: bool) -> None:
    if source.is_dir():
        target.mkdir(parents=True, exist_ok=True)
    else:
        target.parent.mkdir(parents=True, exist_ok=True)
        target.touch()
    run("mount", "--bind", "-o", "rw" if writable else "ro", source, target)


def children(pid: int) -> list[int]:
    found = []
    for status in Path("/proc").glob("[0-9]*/status"):
        try:
            if f"\nPPid:\t{pid}\n" in status.read_text():
                found.append(int(status.parent.name))
        except OSError:
            continue  # It has ended meanwhile.
    return found


@dataclass
class Host:
    """A container or a machine. Its command runs as process 1, without privileges."""

    name: str
    root: Path
    user: tuple[int, int]
    command: list[str]
    env: dict[str, str] = field(default_factory=dict)
    tracer: list[str] = field(default_factory=list)
    address: str = ""
    process: subprocess.Popen[bytes] | None = None

    @property
    def log(self) -> Path:
        return self.root.with_suffix(".log")

    @property
    def namespace(self) -> str:
        return "n" + self.address.rpartition(".")[2]

    def inside(self, command: list[str], tracer: list[str]) -> list[str]:
        user, group = self.user
        confined = ["unshare", "--pid", "--fork", "--mount-proc", f"--root={self.root}", f"-S{user}", f"-G{group}"]
        return ["nsenter", f"--net=/run/netns/{self.namespace}", *tracer, *confined, *command]

    def start(self) -> None:
        with self.log.open("a") as log:
            command = self.inside(self.command, self.tracer)
            self.process = subprocess.Popen(command, env={"PATH": PATH} | self.env, stdout=log, stderr=log)

    def execute(self, *command: str) -> str:
        return run(*self.inside(list(command), []), env={"PATH": PATH} | self.env)

    def stop(self, how: signal.Signals, seconds: float) -> int:
        """Signals the command itself, as an engine does, and returns its exit status."""
        assert self.process
        pid = self.process.pid
        expect(self.process.poll() is None, f"{self.name} still runs")
        while found := children(pid):
            pid = found[0]
        os.kill(pid, how)
        return self.process.wait(seconds)


class Network:
    """A bridge, and the names on it. No address is given out twice."""

    def __init__(self, directory: Path) -> None:
        self.hosts: dict[str, Host] = {}
        self.last = 1
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", "bridge0", "type", "bridge")
        run("ip", "address", "add", "192.0.2.1/24", "dev", "bridge0")
        run("ip", "link", "set", "bridge0", "address", "02:00:00:00:00:01", "up")
        (directory / "hosts").touch()
        mount(directory / "hosts", Path("/etc/hosts"), writable=True)

    def attach(self, host: Host) -> None:
        self.last += 1
        host.address = f"192.0.2.{self.last}"
        name = host.namespace
        run("ip", "netns", "add", name)
        run("ip", "link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", name)
        run("ip", "link", "set", name, "master", "bridge0", "up")
        run("ip", "-n", name, "address", "add", f"{host.address}/24", "dev", "eth0")
        run("ip", "-n", name, "link", "set", "eth0", "up")
        run("ip", "-n", name, "link", "set", "lo", "up")
        self.hosts[host.name] = host
        self.publish()

    def detach(self, host: Host) -> None:
        run("ip", "link", "delete", host.namespace)
        del self.hosts[host.name]
        self.publish()

    def publish(self) -> None:
        names = "127.0.0.1 localhost\n" + "".join(f"{host.address} {name}\n" for name, host in self.hosts.items())
        for root in [Path("/"), *(host.root for host in self.hosts.values())]:
            # Each root has this file mounted, so that it can change below a read-only root.
            # It is overwritten in place, or a node that starts might find it empty.
            (root / "etc/hosts").touch()
            with (root / "etc/hosts").open("r+") as file:
                file.write(names.ljust(1024, "\n"))
                file.truncate()
