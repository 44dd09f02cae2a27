"""Fails unless check.py and a node give the expected verdicts on the same codes: python compare.py PATH_TO_ONSALE

check.py runs under the same Python, which therefore needs `cryptography`.
"""

import base64
import datetime
import json
import pathlib
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[4] / "chaos-tests/peers"))

from cluster import Node, cluster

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


def sell(node: Node, event: int, seat: str) -> tuple[str, str]:
    """Sells a seat through a lease of its own, and returns the order and the ticket's code."""
    till = node.directory / f"{seat.replace('/', '-')}.json"
    node.ctl("leases", "take", event, till, "--partner", 1, "--until", TOMORROW, "--seats", seat)
    sold = json.loads(node.ctl("leases", "sell", till))
    node.ctl("leases", "report", till, "--last")
    return sold["lease_id"], sold["tickets"][0]["code"]


def redeem(node: Node, event: int, code: str) -> str:
    answer = node.request("POST", f"/v1/events/{event}/gate/redeem", {"gate": GATE, "code": code})
    return "enter" if answer["passes"] else answer["reason"]


def open_event(node: Node) -> int:
    (node.directory / "policy.toml").write_text(POLICY)
    node.ctl("partners", "add", "Box office", "--id", 1)
    made = node.ctl("events", "create", "--name", "Trial", "--plan", CONFIG / "plans/theatre.json")
    event = json.loads(made)["event_id"]
    node.ctl("prices", "set", event, CONFIG / "prices/theatre.toml")
    node.ctl("policy", "set", event, node.directory / "policy.toml")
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
    _, good = sell(node, event, "Stalls/A/1")
    _, used = sell(node, event, "Stalls/A/2")
    order, returned = sell(node, event, "Stalls/A/3")
    _, wrong_door = sell(node, event, "Balcony/A/1")
    _, too_early = sell(node, event, "Box left/1/1")
    redeem(node, event, used)
    node.ctl("returns", "refund", event, order, "--reason", "trial")
    kit = node.directory / "kit.json"
    kit.write_text(json.dumps(node.request("GET", f"/v1/events/{event}/gate/bundle")))
    _, late = sell(node, event, "Stalls/B/1")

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
        online = redeem(node, event, code)
        agree = offline == online == expected
        print(f"{'ok' if agree else 'FAILED'} {name}: expected {expected}, node {online}, check.py {offline}")
        all_agree &= agree
    return all_agree


def main(onsale: str) -> int:
    with (
        tempfile.TemporaryDirectory() as directory,
        cluster(pathlib.Path(onsale), pathlib.Path(directory), "cluster.sale_groups = 1", count=1) as [node],
    ):
        return 0 if compare(node) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]) if len(sys.argv) == 2 else __doc__)
