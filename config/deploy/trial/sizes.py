"""Starts the clusters of other sizes that `prepare` writes, and adds nodes to them. Needs `onsale` on the PATH.

Each node has a loopback address of its own, because all use the same ports.
"""

import json
import random
import sys
import tomllib
from pathlib import Path
from typing import Any

import yaml
from loopback import DEPLOY, Servers, copy_with, expect_refusal, main, succeeds
from sandbox import expect, run, wait_for

PREPARE = DEPLOY / "prepare"


class Machines:
    def __init__(self, servers: Servers, name: str, founders: int, *options: str) -> None:
        self.servers = servers
        self.directory = servers.work / name
        self.network = f"127.{random.randrange(1, 255)}.{random.randrange(256)}"
        self.size = founders
        hosts = map(self.host, range(1, founders + 1))
        run(PREPARE, "machines", f"--nodes={founders}", *options, self.directory, *hosts, "tickets.example")

    def host(self, node: int) -> str:
        return f"{self.network}.{node}"

    def data(self, node: int) -> Path:
        return self.directory.with_name(f"{self.directory.name}-{node}")

    def config(self, node: int) -> Path:
        """Returns the node's configuration, with this machine's paths."""
        files = self.directory / f"node-{node}"
        paths = {"/etc/onsale": str(files), "/var/lib/onsale": str(self.data(node))}
        return copy_with(files / "onsale.toml", self.data(node).with_suffix(".toml"), paths)

    def start(self, node: int) -> None:
        self.servers.start(self.data(node).name, "onsale", "serve", "--config", self.config(node))

    def ctl(self, node: int, *words: str) -> list[str]:
        key = run("onsale", "first-key", self.data(1)).strip()
        access = [f"--url=https://{self.host(node)}:7200", f"--ca-cert={self.directory / 'nodes.pem'}", f"--key={key}"]
        return ["onsale", "ctl", "--json", *access, *words]

    def await_active(self) -> None:
        """Waits until the newest node says that all are active."""
        wait_for("node 1 makes a key", lambda: succeeds("onsale", "first-key", self.data(1)))
        listing = self.ctl(self.size, "nodes", "list")
        wait_for(f"node {self.size} answers", lambda: succeeds(*listing))
        active = ["active"] * self.size
        wait_for("all are active", lambda: [node["state"] for node in json.loads(run(*listing))["nodes"]] == active)

    def add(self, *options: str) -> None:
        self.size += 1
        run(PREPARE, "add", self.directory, self.host(self.size), *options)
        self.start(self.size)
        wait_for("the new node is promoted", lambda: succeeds(*self.ctl(1, "nodes", "promote", str(self.size))))
        self.await_active()
        expect(targets(self.directory) == [f"{self.host(n + 1)}:7200" for n in range(self.size)], "all are scraped")


def targets(directory: Path) -> Any:
    jobs = yaml.safe_load((directory / "prometheus/prometheus.yaml").read_text())["scrape_configs"]
    return next(job for job in jobs if job["job_name"] == "onsale")["static_configs"][0]["targets"]


def settings(directory: Path, node: int) -> Any:
    return tomllib.loads((directory / f"node-{node}/onsale.toml").read_text())


def five_become_six(servers: Servers) -> None:
    cluster = Machines(servers, "five", 5, "--replicas", "5")
    for node in range(1, 6):
        cluster.start(node)
    cluster.await_active()
    groups = cluster.ctl(1, "groups", "list")
    wait_for("five replicas", lambda: {len(group["replicas"]) for group in json.loads(run(*groups))["groups"]} == {5})

    edited = cluster.directory / "node-2/onsale.toml"
    edited.write_text(edited.read_text().replace("[node]", '[node]\nzone = "b"') + "\n[log]\ncache_mib = 8\n")
    cluster.add("--like", "2")
    added = settings(cluster.directory, 6)
    expect(added["log"] == {"cache_mib": 8} and "zone" not in added["node"], "settings are copied, except the zone")
    expect(added["cluster"] == {"join": f"{cluster.host(2)}:7200", "replicas": 5}, "node 6 joins through node 2")
    expect("tickets.example" in (cluster.directory / "node-6/hosts").read_text(), "node 6 has the clients' name")

    certificate = cluster.directory / "node-6/server.pem"
    before = certificate.read_text()
    run(PREPARE, "renew", cluster.directory)
    expect(certificate.read_text() != before, "an added node's certificate is renewed")

    expect_refusal("another node", PREPARE, "add", cluster.directory, cluster.host(3))
    expect_refusal("needs the host name", PREPARE, "add", cluster.directory)
    expect_refusal("does not exist", PREPARE, "add", cluster.directory, "g.example", "--like=9")
    expect(not (cluster.directory / "node-7").exists(), "a refusal writes nothing")
    print("five nodes found a cluster with five replicas, and a sixth joins")


def one_becomes_two(servers: Servers) -> None:
    cluster = Machines(servers, "one", 1)
    # A node that only this machine can reach needs no request, so this one gets a public shop.
    config = cluster.config(1)
    config.write_text(config.read_text() + '\n[shop]\npublic_url = "https://tickets.example"\n')
    expect_refusal("new-cluster", "onsale", "serve", "--config", config)
    run("onsale", "new-cluster", cluster.data(1))
    servers.start("one-1", "onsale", "serve", "--config", config)
    cluster.await_active()
    cluster.add()
    print("a single node founds a cluster only on request, and a second joins")


def containers_grow(work: Path) -> None:
    directory = work / "compose"
    run(PREPARE, "compose", directory, "--nodes", "4")
    run(PREPARE, "add", directory)
    further = yaml.safe_load((directory / "compose-nodes.yaml").read_text())
    expect(list(further["services"]) == ["onsale-4", "onsale-5"], "Compose gets the nodes after the third")
    fifth = further["services"]["onsale-5"]
    expect(fifth["hostname"] == "onsale-5" and fifth["read_only"], "a further node is confined like the others")
    expect(fifth["ports"] == ["127.0.0.1:7105:7100", "127.0.0.1:7205:7200"], "it has its own ports")
    mounts = ["${ONSALE_CLUSTER}/node-5:/etc/onsale:ro", "data-5:/var/lib/onsale"]
    expect(fifth["volumes"] == mounts and "data-5" in further["volumes"], "it has its own files")
    expect((directory / "node-5/master.key").stat().st_mode & 0o004, "its container can read them")
    expect(targets(directory) == [f"onsale-{node}:7200" for node in range(1, 6)], "all are scraped")

    directory = work / "kubernetes"
    run(PREPARE, "kubernetes", directory, "--namespace", "sales")
    run(PREPARE, "add", directory)
    address = settings(directory, 4)["node"]["peer_address"]
    expect(address == "onsale-4.nodes.sales.svc.cluster.local:7300", "a further pod is in the same namespace")
    print("Compose and Kubernetes get further nodes")


def pods_are_used_again(work: Path) -> None:
    directory = work / "pods"
    run(PREPARE, "kubernetes", directory, "--nodes=4")
    expect_refusal("no node had the pod", PREPARE, "add", directory, "--pod=5")
    expect_refusal("cannot join it", PREPARE, "add", directory, "--pod=1")
    expect_refusal("only for a cluster on Kubernetes", PREPARE, "add", work / "compose", "--pod=4")
    run(PREPARE, "add", directory, "--pod=4")
    run(PREPARE, "add", directory, "--like=5")
    expect((directory / "removed-4").is_dir() and not (directory / "node-4").exists(), "node 4 is set aside")
    addresses = [f"onsale-{pod}.nodes.onsale.svc.cluster.local:7200" for pod in range(1, 6)]
    for node, pod in ((5, 4), (6, 5)):
        added = settings(directory, node)
        expect(added["node"]["http_address"] == addresses[pod - 1], f"node {node} has the address of pod {pod}")
        expect(added["tls"]["directory"] == f"/etc/onsale/onsale-{pod}", f"node {node} reads the Secret of pod {pod}")
    expect(targets(directory) == addresses, "each pod is scraped once")
    print("a new node takes the pod of a removed one, and the next node gets the next pod")


def mistakes_are_refused(work: Path) -> None:
    directory = work / "refused"
    expect_refusal("needs 5 host names", PREPARE, "machines", "--nodes=5", directory, "a", "b", "c")
    expect_refusal("must differ", PREPARE, "machines", directory, "a", "b", "A")
    expect_refusal("1 to 99", PREPARE, "kubernetes", "--nodes=0", directory)
    expect_refusal("1, 3, 5 or 7", PREPARE, "kubernetes", "--replicas=4", directory)
    expect_refusal("at least 5 nodes", PREPARE, "machines", "--nodes=2", "--replicas=5", directory, "a", "b")
    expect_refusal("at least 3", PREPARE, "compose", "--nodes=2", directory)
    expect_refusal("does not take --nodes", PREPARE, "add", "--nodes=2", directory)
    expect_refusal("has no nodes.key", PREPARE, "add", directory, "d")
    expect(not directory.exists(), "a refusal writes nothing")


def trial(servers: Servers) -> None:
    mistakes_are_refused(servers.work)
    containers_grow(servers.work)
    pods_are_used_again(servers.work)
    one_becomes_two(servers)
    five_become_six(servers)


if __name__ == "__main__":
    sys.exit(main(trial))
