"""Runs three real nodes as a deployment file says: main.py compose|kubernetes|machines [PACKAGE].

Needs root, and `onsale` on the PATH. Everything happens in new namespaces and ends with this process.
"""

import http.client
import json
import os
import signal
import ssl
import subprocess
import sys
import time
import uuid
from pathlib import Path
from typing import Any

from containers import DEPLOY, Compose, Deployment, Kubernetes, Probe
from machines import Machines
from sandbox import PATIENCE_S, Failure, Host, Network, expect, run, wait_for

NAMESPACES = ["unshare", "--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"]


def uuid7() -> str:
    random = int.from_bytes(os.urandom(8)) >> 2
    return str(uuid.UUID(int=time.time_ns() // 1_000_000 << 80 | 7 << 76 | 2 << 62 | random))


def persist(ctl: list[str], *words: str) -> str:
    """Runs a command of `onsale ctl`, and again with the same key while leadership moves."""
    command = [*ctl, f"--idempotency-key={uuid7()}", *words]
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        try:
            return run(*command)
        except Failure:
            time.sleep(0.5)
    return run(*command)


def request(
    connection: http.client.HTTPConnection, path: str, headers: dict[str, str] | None = None, body: object = None
) -> tuple[int, str]:
    """Returns the status and the body, or 0 and the error where there is no answer."""
    try:
        connection.request("POST" if body else "GET", path, json.dumps(body) if body else None, headers or {})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return 0, str(error)
    finally:
        connection.close()


def status(node: Host, probe: Probe) -> int:
    """Probes like the kubelet: by address, without a key, and without verifying the certificate."""
    if probe.scheme == "HTTP":
        return request(http.client.HTTPConnection(node.address, probe.port, timeout=2), probe.path)[0]
    context = ssl.create_default_context()
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return request(http.client.HTTPSConnection(node.address, probe.port, timeout=2, context=context), probe.path)[0]


class Trial:
    def __init__(self, deployment: Deployment) -> None:
        self.deployment = deployment
        self.nodes = deployment.nodes
        self.network = Network(deployment.work)
        self.trust = ssl.create_default_context(cafile=deployment.directory / "nodes.pem")
        self.key = ""
        self.event = ""
        self.sold = 0

    def start(self, host: Host) -> None:
        self.network.attach(host)
        host.start()

    def is_alive(self, node: Host) -> bool:
        return all(status(node, probe) == 200 for probe in self.deployment.alive)

    def answer(self, node: Host, probe: Probe) -> int:
        """Returns the first status that the node answers with: on a busy machine single probes time out."""
        deadline = time.monotonic() + PATIENCE_S
        while (code := status(node, probe)) == 0 and time.monotonic() < deadline:
            time.sleep(0.2)
        return code

    def await_ready(self) -> None:
        wait_for("all are ready", lambda: all(status(node, self.deployment.ready) == 200 for node in self.nodes))

    def ask(self, node: Host, path: str, body: object = None, idempotency_key: str = "") -> tuple[int, str]:
        headers = {"Authorization": f"Bearer {self.key}"}
        if body:
            headers |= {"Content-Type": "application/json", "Idempotency-Key": idempotency_key}
        return request(
            http.client.HTTPSConnection(node.name, 7200, timeout=20, context=self.trust), path, headers, body
        )

    def call(self, node: Host, path: str, body: object = None) -> Any:
        """Calls like a partner: again with the same key while leadership moves."""
        key = uuid7()
        deadline = time.monotonic() + PATIENCE_S
        code, text = self.ask(node, path, body, key)
        while code in (503, 504) and time.monotonic() < deadline:
            time.sleep(0.5)
            code, text = self.ask(node, path, body, key)
        expect(200 <= code < 300, f"{node.name} answers {path}, got {code} {text}")
        return json.loads(text)

    def sell(self, node: Host) -> None:
        counter = f"/v1/events/{self.event}/counter"
        hold = self.call(node, f"{counter}/holds", {"lines": [{"quantity": 1}]})
        # A name is sealed, so the node needs the same master key as the others.
        order = {"hold_id": hold["hold_id"], "payment_reference": "cash", "name": "A buyer"}
        self.call(node, f"{counter}/orders", order)
        self.sold += 1

    def terminate(self, node: Host) -> None:
        expect(node.stop(signal.SIGTERM, self.deployment.grace_s) == 0, f"{node.name} exits with 0 on SIGTERM")
        self.network.detach(node)

    def found(self) -> None:
        first, *others = self.nodes
        self.deployment.deliver()
        self.start(first)
        wait_for("node 1 is alive before the others have names", lambda: self.is_alive(first))
        expect(self.answer(first, self.deployment.ready) == 503, "node 1 alone is not ready")
        for node in others:
            self.start(node)
        self.await_ready()
        wait_for("node 1 makes a key", lambda: "onsale first-key" in first.log.read_text())
        self.key = first.execute("onsale", "first-key", "/var/lib/onsale").strip()
        expect(self.key not in first.log.read_text(), "the key is not in the log")
        print("node 1 is alive and unready until the others' names resolve; then all are ready")

    def ctl(self) -> list[str]:
        certificate = self.deployment.directory / "nodes.pem"
        ctl = ["onsale", "ctl", "--json", f"--url=https://{self.nodes[0].name}:7200", f"--ca-cert={certificate}"]
        return [*ctl, f"--key={self.key}"]

    def open_sale(self) -> None:
        ctl = self.ctl()
        plan = DEPLOY / "../plans/theatre.json"
        self.event = str(json.loads(persist(ctl, "events", "create", "--name=Trial", f"--plan={plan}"))["event_id"])
        persist(ctl, "events", "open", self.event)
        event = f"/v1/events/{self.event}"
        wait_for("all know the event", lambda: all(self.ask(node, event)[0] == 200 for node in self.nodes))
        for number, node in enumerate(self.nodes, 1):
            expect(self.call(node, "/readyz")["node_id"] == number, f"{node.name} is node {number}")
            node.execute("onsale", "ctl", f"--key={self.key}", "nodes", "list")
            self.sell(node)
        print("each node sells a ticket over TLS, and `onsale ctl` works beside it")

    def watch_and_renew(self) -> None:
        prometheus = self.deployment.prometheus()
        self.start(prometheus)
        run(DEPLOY / "prepare", "renew", self.deployment.directory)
        self.deployment.deliver()
        self.deployment.while_selling()

        def get(path: str) -> tuple[int, str]:
            return request(http.client.HTTPConnection(prometheus.address, 9090, timeout=5), path)

        wait_for("Prometheus scrapes all nodes", lambda: '"3"]' in get("/api/v1/query?query=sum(onsale_node_ready)")[1])
        expect("NodeDown" in get("/api/v1/rules")[1], "Prometheus has the alert rules")
        expect(get("/user/node-down.md")[0] == 200, "Prometheus serves the runbooks")
        prometheus.stop(signal.SIGKILL, 10)
        print("Prometheus scrapes all nodes over TLS, and has the alert rules and runbooks")

        def is_renewed(number: int, node: Host) -> bool:
            served = ssl.get_server_certificate((node.address, 7100), timeout=5)
            return served in (self.deployment.directory / f"node-{number}/server.pem").read_text()

        wait_for("renewed certificates", lambda: all(is_renewed(*each) for each in enumerate(self.nodes, 1)))
        print("running nodes load renewed certificates")

    def restart_in_turn(self) -> None:
        for position, node in enumerate(self.nodes):
            self.terminate(node)
            self.sell(self.nodes[position - 1])
            self.start(node)
            self.await_ready()
        print("each node exits on SIGTERM, the others sell, and it returns at a new address")

    def lose_majority(self) -> None:
        survivor, *lost = self.nodes
        for node in lost:
            # The link goes first: the survivor's connections get no reset, as when a machine loses power.
            self.network.detach(node)
            node.stop(signal.SIGKILL, 10)
        read = f"/v1/events/{self.event}?linearizable=true"
        wait_for("node 1 misses its majority", lambda: self.ask(survivor, read)[0] >= 500)
        answers = [self.answer(survivor, probe) for probe in self.deployment.alive]
        expect(all(code == 200 for code in answers), "a node without a majority is alive")
        began = time.monotonic()
        for node in lost:
            self.start(node)
        self.await_ready()
        wait_for("all have a majority", lambda: all(self.ask(node, read)[0] == 200 for node in self.nodes))
        print(f"two nodes vanish and return at new addresses: all work again after {time.monotonic() - began:.0f} s")

    def join(self, node: Host, number: int) -> None:
        self.deployment.deliver()
        self.start(node)
        persist(self.ctl(), "nodes", "promote", str(number))
        self.nodes.append(node)
        self.await_ready()
        wait_for(f"node {number} knows the event", lambda: self.ask(node, f"/v1/events/{self.event}")[0] == 200)

    def grow(self) -> None:
        if not (fourth := self.deployment.add_node()):
            return
        self.join(fourth, 4)
        print("a fourth node joins, and is promoted")
        persist(self.ctl(), "nodes", "drain", "4")
        wait_for("node 4 has no replicas", lambda: self.call(self.nodes[0], "/v1/nodes")["nodes"][3]["groups"] == 0)
        persist(self.ctl(), "nodes", "remove", "4")
        self.terminate(self.nodes.pop())
        if fifth := self.deployment.succeed_node():
            self.join(fifth, 5)
            print("node 4 is removed, and node 5 joins at its address")

    def count(self) -> None:
        for node in self.nodes:
            self.sell(node)
        event = self.call(self.nodes[1], f"/v1/events/{self.event}?linearizable=true")
        expect(event["seats"]["sold"] == self.sold, f"{self.sold} seats are sold: {event}")
        print(f"all {self.sold} tickets are still sold")

    def run(self) -> None:
        self.found()
        self.open_sale()
        self.watch_and_renew()
        self.restart_in_turn()
        self.lose_majority()
        self.grow()
        self.count()
        for node in self.nodes:
            self.terminate(node)
        self.deployment.afterwards()


def main() -> int:
    arguments = sys.argv[1:]
    if arguments not in (["compose"], ["kubernetes"]) and (arguments[:1], len(arguments)) != (["machines"], 2):
        print(__doc__, file=sys.stderr)
        return 2
    # Only the marker tells the new namespaces from a container in which this is process 1.
    if os.getpid() != 1 or "ONSALE_TRIAL" not in os.environ:
        os.execvpe("unshare", [*NAMESPACES, sys.executable, "-B", "-u", *sys.argv], os.environ | {"ONSALE_TRIAL": "1"})

    os.umask(0o022)
    run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/run")
    work = Path("/run/trial")
    work.mkdir()
    try:
        if arguments[0] == "machines":
            Trial(Machines(work, Path(arguments[1]))).run()
        else:
            Trial(Compose(work) if arguments[0] == "compose" else Kubernetes(work)).run()
    except (Failure, OSError, subprocess.TimeoutExpired) as failure:
        for log in sorted(work.glob("*.log")):
            print(f"--- {log.name}", *log.read_text().splitlines()[-8:], sep="\n")
        print(failure)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
