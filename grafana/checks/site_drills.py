"""Drills of repair and of the second site. Both need a fourth node, which Prometheus does not scrape."""

import json
import socket
from collections.abc import Callable
from typing import Any

from .drill import Drill


def node_dead(drill: Drill) -> None:
    """Kills one of four nodes and lets the cluster repair itself: NodeGivenUp."""
    for node in (1, 2, 3):
        drill.set(node, cluster__repair_after_s=10)
        drill.again(node)
    add_fourth(drill)
    until_node(drill, 4, "has replicas", lambda node: node["groups"] > 0)
    drill.kill(4)
    drill.until_burns("NodeGivenUp", seconds=90)
    until_node(drill, 4, "has no replicas", lambda node: node["groups"] == 0)
    drill.ctl("nodes", "list")
    drill.ctl("audit", "search")
    drill.start(4)
    drill.until_over("NodeGivenUp")
    until_node(drill, 4, "has replicas again", lambda node: node["groups"] > 0)


def site_lost(drill: Drill) -> None:
    """Kills every node except a standby, then forces a takeover: StandbyBehind."""
    # A demo that comes to its audit stops its nodes.
    drill.hush()
    add_fourth(drill)
    drill.ctl("nodes", "drain", "3")
    until_node(drill, 3, "has no replicas", lambda node: node["groups"] == 0)
    drill.set(3, node__site='"east"')
    drill.again(3)
    drill.wait(60, "node 3 is a standby", lambda: drill.ctl("standby", "add", "3", node=1))
    drill.sleep(20)
    drill.until("onsale_cluster_standby_lag_seconds", lambda lag: lag < 10)
    for node in (1, 2, 4):
        drill.kill(node)
    drill.until_burns("StandbyBehind", seconds=150)
    drill.ctl("standby", "take-over", "east", "--force", node=3)
    since = json.loads(drill.ctl("standby", "show", "--json", node=3, quiet=True))["complete_until"]
    if not drill.ctl("standby", "take-over", "east", "--force", "--primary-is-off", "--lose-since", since, node=3):
        raise LookupError("the standby has not taken over")
    drill.until_over("StandbyBehind")
    drill.until("sum by (group) (onsale_raft_leader)", lambda leaders: leaders == 1)
    drill.start(1)
    drill.wait(60, "node 1 refuses to run", lambda: drill.started[1].poll() is not None)
    drill.say((drill.directory / "again-1.log").read_text().splitlines()[-1])


def add_fourth(drill: Drill) -> None:
    """Starts a node that joins, and promotes it."""
    addresses = {}
    with socket.socket() as peer, socket.socket() as partner, socket.socket() as http:
        for name, free in {"peer": peer, "partner": partner, "http": http}.items():
            free.bind(("127.0.0.1", 0))
            addresses[f"{name}_address"] = f"127.0.0.1:{free.getsockname()[1]}"
    first = drill.configs[0]
    sections = {
        "node": {"id": 4, "data_dir": str(drill.data / "node-4"), **addresses},
        "cluster": {"join": drill.http[0], "secret": first["cluster"]["secret"]},
        "raft": first.get("raft", {}),
        "log": first["log"],
    }
    lines = []
    for section, keys in sections.items():
        lines += [f"[{section}]", *(f"{key} = {json.dumps(value)}" for key, value in keys.items())]
    (drill.data / "node-4.toml").write_text("\n".join(lines) + "\n")
    drill.start(4)
    drill.wait(60, "node 4 is promoted", lambda: drill.ctl("nodes", "promote", "4", quiet=True))


def until_node(drill: Drill, number: int, what: str, holds: Callable[[dict[str, Any]], bool]) -> None:
    def look() -> bool:
        nodes = json.loads(drill.ctl("nodes", "list", "--json", quiet=True) or '{"nodes": []}')["nodes"]
        return any(node["node_id"] == number and holds(node) for node in nodes)

    drill.wait(180, f"node {number} {what}", look)
    drill.say(f"node {number} {what}")
