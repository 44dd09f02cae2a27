"""Fails unless check.py and a node give the expected verdicts on the same codes: python compare.py PATH_TO_ONSALE

check.py runs under the same Python, which therefore needs `cryptography`.
"""

import base64
import contextlib
import datetime
import json
import os
import pathlib
import secrets
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

HERE = pathlib.Path(__file__).resolve().parent
CONFIG = HERE.parents[3] / "config"
GATE = "North-1"
TIMEOUT_S = 30
TOMORROW = (datetime.datetime.now().astimezone() + datetime.timedelta(days=1)).isoformat(timespec="seconds")
POLICY = f"""
sellers = [{{ partner = 1, kind = "point of sale" }}]
entry = [
  {{ sections = "Stalls", types = "adult", doors = "north" }},
  {{ sections = "Balcony", doors = "south" }},
  {{ sections = "Box left", from = {TOMORROW} }},
]
"""


class Node:
    """A node's HTTP API and `onsale ctl`, with the operator's key."""

    def __init__(self, onsale: pathlib.Path, folder: pathlib.Path, port: int) -> None:
        self.onsale, self.folder = onsale, folder
        self.url, self.key = f"http://127.0.0.1:{port}", f"onsale_{secrets.token_hex(24)}"

    def ctl(self, *words: object) -> str:
        env = {name: value for name, value in os.environ.items() if not name.startswith("ONSALE_")}
        env |= {"ONSALE_URL": self.url, "ONSALE_KEY": self.key}
        command = [str(word) for word in (self.onsale, "ctl", "--json", *words)]
        return subprocess.check_output(command, cwd=self.folder, env=env, text=True, timeout=TIMEOUT_S)

    def call(self, path: str, body: dict[str, str] | None = None) -> Any:
        headers = {"authorization": f"Bearer {self.key}", "content-type": "application/json"}
        request = urllib.request.Request(self.url + path, json.dumps(body).encode() if body else None, headers)
        without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with without_proxy.open(request, timeout=TIMEOUT_S) as answer:
            return answer.read()

    def is_ready(self) -> bool:
        try:
            self.call("/readyz")
            self.call("/v1/events")
        except OSError:
            return False
        return True

    def sell(self, event: int, seat: str) -> tuple[str, str]:
        """Sells a seat through a lease of its own, and returns the order and the ticket's code."""
        till = self.folder / f"{seat.replace('/', '-')}.json"
        self.ctl("leases", "take", event, till, "--partner", 1, "--until", TOMORROW, "--seats", seat)
        sold = json.loads(self.ctl("leases", "sell", till))
        self.ctl("leases", "report", till, "--last")
        return sold["lease_id"], sold["tickets"][0]["code"]

    def redeem(self, event: int, code: str) -> str:
        answer = json.loads(self.call(f"/v1/events/{event}/gate/redeem", {"gate": GATE, "code": code}))
        return "enter" if answer["passes"] else answer["reason"]


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


@contextlib.contextmanager
def serve(onsale: pathlib.Path, folder: pathlib.Path) -> Iterator[Node]:
    """Runs a cluster of one in the folder."""
    peer, partner, http = free_ports(3)
    node = Node(onsale, folder, http)
    (folder / "node.toml").write_text(f"""
        node.peer_address = "127.0.0.1:{peer}"
        node.partner_address = "127.0.0.1:{partner}"
        node.http_address = "127.0.0.1:{http}"
        node.log_filter = "error"
        cluster.sale_groups = 1
        http.operator_key = "{node.key}"
    """)
    with subprocess.Popen([onsale, "serve", "--config", "node.toml"], cwd=folder, stdout=subprocess.DEVNULL) as process:
        try:
            deadline = time.monotonic() + TIMEOUT_S
            while not node.is_ready():
                if process.poll() is not None or time.monotonic() > deadline:
                    sys.exit("the node did not become ready")
                time.sleep(0.05)
            yield node
        finally:
            process.kill()


def open_event(node: Node) -> int:
    (node.folder / "policy.toml").write_text(POLICY)
    node.ctl("partners", "add", "Box office", "--id", 1)
    made = node.ctl("events", "create", "--name", "Trial", "--plan", CONFIG / "plans/theatre.json")
    event = json.loads(made)["event_id"]
    node.ctl("prices", "put", event, CONFIG / "prices/theatre.toml")
    node.ctl("policy", "set", event, "policy.toml")
    node.ctl("events", "open", event)
    return event


def forge(code: str) -> str:
    """Returns the code with one bit of its signature flipped."""
    data = bytearray(base64.b64decode(code[::-1]))
    data[-20] ^= 1
    return base64.b64encode(data).decode()[::-1]


def compare(node: Node) -> bool:
    """Prints both verdicts of each case, and returns whether all are as expected."""
    event = open_event(node)
    _, good = node.sell(event, "Stalls/A/1")
    _, used = node.sell(event, "Stalls/A/2")
    order, returned = node.sell(event, "Stalls/A/3")
    _, wrong_door = node.sell(event, "Balcony/A/1")
    _, too_early = node.sell(event, "Box left/1/1")
    node.redeem(event, used)
    node.ctl("returns", "take-back", event, order, "--reason", "trial")
    kit = node.folder / "kit.json"
    kit.write_bytes(node.call(f"/v1/events/{event}/gate/kit"))
    _, late = node.sell(event, "Stalls/B/1")

    cases = [
        ("forged", forge(good), "invalid"),
        ("not a code", "hello", "invalid"),
        ("good", good, "enter"),
        ("repeated", good, "already_redeemed"),
        ("used before the kit", used, "already_redeemed"),
        ("returned", returned, "canceled"),
        ("wrong door", wrong_door, "rules"),
        ("too early", too_early, "invalid_time"),
        ("sold after the kit", late, "enter"),
        ("sold after the kit, repeated", late, "already_redeemed"),
    ]
    codes = "".join(f"{code}\n" for _, code, _ in cases)
    scanner = [sys.executable, str(HERE / "check.py"), str(kit), GATE]
    verdicts = subprocess.check_output(scanner, input=codes, text=True, timeout=TIMEOUT_S).splitlines()
    all_agree = True
    for (name, code, expected), offline in zip(cases, verdicts, strict=True):
        online = node.redeem(event, code)
        agree = offline == online == expected
        print(f"{'ok' if agree else 'FAILED'} {name}: expected {expected}, node {online}, check.py {offline}")
        all_agree &= agree
    return all_agree


def main(onsale: str) -> int:
    with tempfile.TemporaryDirectory() as folder, serve(pathlib.Path(onsale).resolve(), pathlib.Path(folder)) as node:
        return 0 if compare(node) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]) if len(sys.argv) == 2 else __doc__)
