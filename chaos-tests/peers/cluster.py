"""Starts real nodes of a given program on loopback, for benchmarks and checks."""

import http.client
import json
import secrets
import signal
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

from processes import LOOPBACK, TIMEOUT_S, Child, RunError, Usage, free_ports, started, usage, when_ready


class Node:
    """A node that keeps its directory and ports across restarts."""

    child: Child

    def __init__(self, program: Path, number: int, directory: Path, ports: list[int], operator_key: str) -> None:
        self.program, self.id, self.directory, self.operator_key = program, number, directory, operator_key
        self.peer_address, self.partner_address, self.http_address = (f"{LOOPBACK}:{port}" for port in ports)
        self.is_running = False
        self._process = ExitStack()
        self._earlier = Usage(0, 0, 0)

    def identity(self) -> list[str]:
        """Returns the TOML keys that both `node` and `cluster.founders` have."""
        keys = ("id", "peer_address", "partner_address", "http_address")
        return [f"{key} = {json.dumps(getattr(self, key))}" for key in keys]

    def configure(self, settings: str) -> None:
        """Creates the node's directory and configuration file. See `cluster` for the form of `settings`."""
        own = [f"node.{line}" for line in self.identity()] + [f"http.operator_key = '{self.operator_key}'"]
        self.directory.mkdir()
        (self.directory / "onsale.toml").write_text("\n".join([*own, settings]))

    def start(self) -> None:
        command = [str(self.program), "serve", "--config", "onsale.toml"]
        self.child = self._process.enter_context(started(command, self.directory, stop_signal=signal.SIGKILL))
        self.is_running = True

    def kill(self) -> None:
        """Ends the process with SIGKILL."""
        with self._process:
            self._earlier = self.usage()._replace(resident_bytes=0)
            self.is_running = False

    def usage(self) -> Usage:
        """Returns the CPU time and peak memory over all starts, and the current memory."""
        if not self.is_running or self.child.process.poll() is not None:
            return self._earlier
        now, earlier = usage(self.child.process.pid), self._earlier
        return Usage(earlier.cpu_s + now.cpu_s, now.resident_bytes, max(earlier.peak_bytes, now.peak_bytes))

    def request(self, method: str, path: str, body: object = None) -> Any:
        """Calls the HTTP API as the operator. Returns decoded JSON, or the bytes of any other response."""
        headers = {"Authorization": f"Bearer {self.operator_key}", "Content-Type": "application/json"}
        content = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        with closing(http.client.HTTPConnection(self.http_address, timeout=TIMEOUT_S)) as connection:
            connection.request(method, path, content, headers)
            response = connection.getresponse()
            answer = response.read()
        if response.status >= 300:
            raise RunError(f"{method} {path} returned {response.status}: {answer.decode(errors='replace')}")
        return json.loads(answer) if response.headers.get_content_type() == "application/json" else answer

    def ctl(self, *words: object) -> str:
        """Runs `onsale ctl --json` in the cluster's directory, and returns its output."""
        variables = {"ONSALE_URL": f"http://{self.http_address}", "ONSALE_KEY": self.operator_key}
        command = [str(word) for word in (self.program, "ctl", "--json", *words)]
        done = subprocess.run(
            command, cwd=self.directory.parent, env=variables, capture_output=True, text=True, check=False
        )
        if done.returncode:
            raise RunError(f"ctl {' '.join(map(str, words))} failed: {done.stderr}")
        return done.stdout


def wait_until_ready(nodes: list[Node]) -> None:
    for node in nodes:
        when_ready(partial(node.request, "GET", "/readyz"), [node.child, *(other.child for other in nodes)])


@contextmanager
def cluster(program: Path, directory: Path, settings: str = "", count: int = 3) -> Iterator[list[Node]]:
    """Runs a new cluster below `directory`.

    `settings` is TOML for every node. It must set `node`, `cluster`, `http` and `log` with dotted keys, not tables.
    """
    ports, key, secret = free_ports(3 * count), secrets.token_hex(16), secrets.token_hex(16)
    nodes = [Node(program.absolute(), n + 1, directory / f"node-{n + 1}", ports[n::count], key) for n in range(count)]
    founders = ", ".join(f"{{ {', '.join(node.identity())} }}" for node in nodes)
    shared = [f"cluster.founders = [{founders}]", f"cluster.secret = '{secret}'"]
    # The nodes share a disk, so one long pause of it would stop them all.
    shared += ["log.sync_max_ms = 20000", settings]
    with ExitStack() as stack:
        for node in nodes:
            node.configure("\n".join(shared))
            stack.callback(node.kill)
            node.start()
        wait_until_ready(nodes)
        yield nodes
