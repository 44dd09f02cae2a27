"""A real Kubernetes API server, with its controllers and its scheduler, on loopback.

There is no kubelet: the workers and volumes are only objects, so pods are admitted and placed, but never run.
"""

import json
import os
import secrets
from typing import Any

from loopback import Servers, succeeds
from sandbox import run, wait_for

CONTROLLERS = (
    "deployment,garbagecollector,job,persistentvolume-binder,pvc-protection,replicaset,serviceaccount,statefulset"
)


class ControlPlane:
    """Starts the servers, and points this process's `kubectl` and `helm` at them."""

    def __init__(self, servers: Servers) -> None:
        self.work = work = servers.work
        etcd, peers = (f"http://127.0.0.1:{servers.port()}" for _ in range(2))
        servers.start(
            "etcd",
            "etcd",
            f"--data-dir={work / 'etcd'}",
            f"--listen-client-urls={etcd}",
            f"--advertise-client-urls={etcd}",
            f"--listen-peer-urls={peers}",
            f"--initial-advertise-peer-urls={peers}",
            f"--initial-cluster=default={peers}",
        )
        port, token, signing_key = servers.port(), secrets.token_hex(16), work / "accounts.key"
        (work / "tokens.csv").write_text(f"{token},admin,admin,system:masters\n")
        run("openssl", "genrsa", "-out", signing_key, "2048")
        servers.start(
            "apiserver",
            "kube-apiserver",
            f"--etcd-servers={etcd}",
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",
            f"--secure-port={port}",
            f"--cert-dir={work / 'certificates'}",
            f"--token-auth-file={work / 'tokens.csv'}",
            "--authorization-mode=RBAC",
            "--service-account-issuer=https://kubernetes.example",
            f"--service-account-key-file={signing_key}",
            f"--service-account-signing-key-file={signing_key}",
            "--service-cluster-ip-range=192.0.2.0/24",
            # Without kubelets, no worker would ever lose the taint of being not ready.
            "--disable-admission-plugins=TaintNodesByCondition",
        )
        server = {"server": f"https://127.0.0.1:{port}", "certificate-authority": "certificates/apiserver.crt"}
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "trial", "cluster": server}],
            "users": [{"name": "admin", "user": {"token": token}}],
            "contexts": [{"name": "trial", "context": {"cluster": "trial", "user": "admin"}}],
            "current-context": "trial",
        }
        kubeconfig = work / "kubeconfig"
        kubeconfig.write_text(json.dumps(config))
        for name in [name for name in os.environ if name.startswith(("HELM_", "KUBE"))]:
            del os.environ[name]
        os.environ |= {"KUBECONFIG": str(kubeconfig), "KUBECACHEDIR": str(work / "cache")}
        wait_for("the API server is ready", lambda: succeeds("kubectl", "get", "--raw=/readyz"), 180)
        client = [f"--kubeconfig={kubeconfig}", "--leader-elect=false", "--secure-port=0"]
        servers.start("controllers", "kube-controller-manager", *client, f"--controllers={CONTROLLERS}")
        servers.start("scheduler", "kube-scheduler", *client)

    def create(self, *objects: dict[str, Any]) -> None:
        file = self.work / "objects.json"
        file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))
        run("kubectl", "create", "-f", file)

    def add_workers(self, count: int) -> None:
        """The first worker is so large that the scheduler would choose it for every pod that may go there."""
        for number in range(count):
            name, cpus = f"worker-{number}", 8 if number else 800
            capacity = {"cpu": str(cpus), "memory": f"{2 * cpus}Gi", "pods": "100"}
            metadata = {"name": name, "labels": {"kubernetes.io/hostname": name}}
            status = {"capacity": capacity, "allocatable": capacity}
            self.create({"apiVersion": "v1", "kind": "Node", "metadata": metadata, "status": status})

    def add_volumes(self, count: int) -> None:
        """Adds a default storage class that allows expansion, with volumes of 20 GiB."""
        metadata = {"name": "disks", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
        storage = {"metadata": metadata, "provisioner": "disks.example", "allowVolumeExpansion": True}
        self.create({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass"} | storage)
        for name in (f"disk-{number}" for number in range(count)):
            spec = {
                "storageClassName": "disks",
                "accessModes": ["ReadWriteOncePod"],
                "capacity": {"storage": "20Gi"},
                "csi": {"driver": "disks.example", "volumeHandle": name},
            }
            self.create({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": spec})

    def add_monitoring_kinds(self) -> None:
        """Declares the Prometheus Operator's kinds, without their schemas."""
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        for kind in ("PodMonitor", "PrometheusRule"):
            group, plural = "monitoring.coreos.com", f"{kind.lower()}s"
            version = {"name": "v1", "served": True, "storage": True, "schema": schema}
            spec = {"group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": plural}}
            definition = {"metadata": {"name": f"{plural}.{group}"}, "spec": spec | {"versions": [version]}}
            self.create({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition"} | definition)
        run("kubectl", "wait", "--for=condition=Established", "crd", "--all")
