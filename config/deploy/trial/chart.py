"""Installs, grows, enlarges and restores the Helm chart on a real API server, under the restricted Pod Security level.

Needs etcd, Kubernetes' servers, kubectl, helm, promtool and openssl on the PATH.
"""

import json
import sys
from typing import Any

import yaml
from control_plane import ControlPlane
from loopback import DEPLOY, Servers, expect_refusal, main
from sandbox import expect, run, wait_for

# Not `onsale`, so that a name which ignores the release's namespace shows.
NAMESPACE = "sales"
KUBECTL = ["kubectl", f"--namespace={NAMESPACE}"]
NODES = "app.kubernetes.io/name=onsale"
SHOPS = "app.kubernetes.io/name=onsale-shop"


def get(*what: str) -> Any:
    return json.loads(run(*KUBECTL, "get", *what, "--output=json"))


def upgrade(*values: str) -> list[str]:
    release = ["onsale", str(DEPLOY / "chart"), f"--namespace={NAMESPACE}"]
    return ["helm", "upgrade", "--install", *release, "--reuse-values", *(f"--set={value}" for value in values)]


def restrict(namespace: str) -> None:
    run("kubectl", "create", "namespace", namespace)
    run("kubectl", "label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")


def placed(selector: str, count: int, namespace: str = NAMESPACE) -> Any:
    """Waits for so many pods on workers, and returns them. No two may share a worker."""

    def pods() -> Any:
        listed = get("pods", f"--selector={selector}", f"--namespace={namespace}")["items"]
        return [pod for pod in listed if "nodeName" in pod["spec"] and "deletionTimestamp" not in pod["metadata"]]

    wait_for(f"{count} pods of {selector} are placed", lambda: len(pods()) == count, 120)
    found = pods()
    expect(len({pod["spec"]["nodeName"] for pod in found}) == count, f"each pod of {selector} has its own worker")
    return found


def identities(pods: Any) -> set[str]:
    return {pod["metadata"]["uid"] for pod in pods}


def open_ports(policy: str) -> set[int]:
    """Returns the ports that a NetworkPolicy opens to anyone."""
    rules = get("networkpolicy", policy)["spec"].get("ingress", [])
    return {port["port"] for rule in rules if not rule.get("from") for port in rule["ports"]}


def install() -> None:
    restrict(NAMESPACE)
    wait_for("the namespace has its account", lambda: get("serviceaccounts")["items"])
    expect_refusal("violates PodSecurity", *KUBECTL, "run", "unconfined", "--image=onsale")
    expect_refusal("limits.cpu", *upgrade("resources.limits.cpu=2"))
    expect_refusal("replicas", *upgrade("replicas=5"))
    run(*upgrade("shop.enabled=true", "monitoring.runbooksUrl=https://wiki.example/"))
    placed(NODES, 3)
    placed(SHOPS, 2)
    expect(get("poddisruptionbudget", "shop")["spec"]["maxUnavailable"] == 1, "the shop has a disruption budget")
    expect(open_ports("onsale") == {7100} and not open_ports("shop"), "only the partners' port is open to anyone")
    run(*upgrade("access.ingress=null", "access.monitoring=null"))
    expect(open_ports("onsale") == {7100} and not open_ports("shop"), "an empty list admits nobody")
    expect(".onsale.svc" not in run("helm", "get", "manifest", "onsale", "-n", NAMESPACE), "names are in the namespace")
    print("three nodes and two shops are admitted, and each gets its own worker")


def watch(plane: ControlPlane) -> None:
    monitors = get("podmonitors")["items"]
    expect(len(monitors) == 2, "the nodes and the shop are scraped")
    for monitor in monitors:
        ((label, name),) = monitor["spec"]["selector"]["matchLabels"].items()
        (endpoint,) = monitor["spec"]["podMetricsEndpoints"]
        (container,) = get("pods", f"--selector={label}={name}")["items"][0]["spec"]["containers"]
        expect(endpoint["port"] in [port["name"] for port in container["ports"]], f"{name} has the scraped port")
        expect({"targetLabel": "job", "replacement": name} in endpoint["relabelings"], f"the job is {name}")

    rules, file = get("prometheusrule", "onsale")["spec"], plane.work / "rules.json"
    file.write_text(json.dumps(rules))
    run("promtool", "check", "rules", file)
    sources = sorted((DEPLOY / "../../grafana/alerts").glob("*.yaml"))
    texts = [source.read_text().replace("{{ $externalURL }}/user", "https://wiki.example") for source in sources]
    expect(rules["groups"] == [group for text in texts for group in yaml.safe_load(text)["groups"]], "all alerts")
    print("the Prometheus Operator gets both jobs and all alerts")


def grow() -> None:
    template = get("statefulset", "onsale")["spec"]["template"]
    run(*upgrade("nodes=5"))
    for pod in placed(NODES, 5):
        mounts = [mount["mountPath"] for mount in pod["spec"]["containers"][0]["volumeMounts"]]
        expect(f"/etc/onsale/{pod['metadata']['name']}" in mounts, "each pod has its configuration")
    expect(get("statefulset", "onsale")["spec"]["template"] == template, "growing restarts no node")
    print("the cluster grows to five nodes without a restart")


def enlarge() -> None:
    """Follows "Enlarge the volumes" in the guide."""
    before = identities(placed(NODES, 5))
    expect_refusal("Enlarge the volumes", *upgrade("storage.size=50Gi"))
    for node in range(1, 6):
        run(
            *KUBECTL,
            "patch",
            "pvc",
            f"data-onsale-{node}",
            "-p",
            '{"spec":{"resources":{"requests":{"storage":"50Gi"}}}}',
        )
    run(*KUBECTL, "delete", "statefulset", "onsale", "--cascade=orphan")
    run(*upgrade("storage.size=50Gi"))
    wait_for("the pods are adopted", lambda: get("statefulset", "onsale")["status"].get("updatedReplicas") == 5)
    expect(identities(placed(NODES, 5)) == before, "enlarging restarts no node")
    print("the volumes are enlarged without a restart")


def restore() -> None:
    expect_refusal("stopped=true", *upgrade("restore.from=s3://tickets/onsale"))
    run(*upgrade("stopped=true"))
    placed(NODES, 0)
    # A kubelet would confirm that they have ended.
    run(*KUBECTL, "delete", "pods", f"--selector={NODES}", "--force")
    run(*upgrade("restore.from=s3://tickets/onsale"))
    (pod,) = placed("job-name=restore", 1)
    expect(pod["status"]["qosClass"] != "BestEffort", "the restore job requests resources")
    run(*upgrade("restore.from=", "stopped=false"))
    expect(not get("jobs")["items"], "the job is gone when the nodes start")
    run("helm", "uninstall", "onsale", f"--namespace={NAMESPACE}")
    claims = [claim for claim in get("pvc")["items"] if "deletionTimestamp" not in claim["metadata"]]
    expect(len(claims) == 5, "uninstalling keeps the volumes")
    print("the restore job gets node 1's volume, and uninstalling keeps all volumes")


def install_single_node() -> None:
    restrict("single")
    run("helm", "install", "onsale", DEPLOY / "chart", "--namespace=single", "--set=nodes=1,newCluster=true")
    (pod,) = placed(NODES, 1, "single")
    expect(pod["spec"]["initContainers"][0]["args"][0] == "new-cluster", "a single node may create its cluster")


def apply_plain_manifests() -> None:
    files = [DEPLOY / "kubernetes.yaml", *DEPLOY.glob("kubernetes-*.yaml")]
    run("kubectl", "apply", "--validate=strict", *(f"--filename={file}" for file in files))
    placed(SHOPS, 2, "onsale")
    # The restore job and node 1 compete for one volume, so one of them is admitted but not placed.
    wait_for("all pods are admitted", lambda: len(get("pods", "--namespace=onsale")["items"]) == 6)
    print("the plain manifests are admitted")


def trial(servers: Servers) -> None:
    plane = ControlPlane(servers)
    plane.add_workers(5)
    plane.add_volumes(9)
    plane.add_monitoring_kinds()
    install()
    watch(plane)
    grow()
    enlarge()
    restore()
    install_single_node()
    apply_plain_manifests()


if __name__ == "__main__":
    sys.exit(main(trial))
