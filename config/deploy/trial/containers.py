"""Turns the Dockerfile, compose.yaml and kubernetes.yaml into hosts, as an engine would."""

import json
import os
import re
import shutil
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml
from sandbox import Host, bare_root, below, expect, mount, run

DEPLOY = Path(__file__).resolve().parent.parent
NOBODY = (65534, 65534)


@dataclass
class Probe:
    path: str
    port: int = 7200
    scheme: str = "HTTPS"


class Deployment:
    """Three nodes that are prepared and not started yet."""

    def __init__(self, work: Path) -> None:
        self.work = work
        self.directory = work / "cluster"
        self.nodes: list[Host] = []
        self.alive = [Probe("/healthz")]
        self.ready = Probe("/readyz")
        self.grace_s = 0

    def deliver(self) -> None:
        """Brings the prepared files to the nodes, by the manual's steps."""

    def add_node(self) -> Host | None:
        """Prepares a fourth node, if this deployment's trial grows."""
        return None

    def succeed_node(self) -> Host | None:
        """Prepares a fifth node in the place of the removed fourth, if this deployment needs that to grow again."""
        return None

    def while_selling(self) -> None:
        """Checks what is special to this deployment while the nodes run."""

    def afterwards(self) -> None:
        """Checks what is special to this deployment after the nodes have stopped."""

    def prometheus(self) -> Host:
        """Returns this machine's Prometheus, with the arguments and mounts of compose.yaml."""
        service = compose(self.directory)["services"]["prometheus"]
        root = bare_root(self.work / "prometheus", "prometheus")
        mount_volumes(root, service["volumes"], {"/prometheus": NOBODY})
        seal(root)
        return Host("prometheus", root, NOBODY, ["prometheus", *service["command"]])


def instruction(name: str) -> str:
    """Returns the argument of the Dockerfile's last instruction of this name."""
    return str(re.findall(rf"^{name} (.*)$", (DEPLOY / "Dockerfile").read_text(), re.MULTILINE)[-1])


def owner(text: str) -> tuple[int, int]:
    user, group = text.split(":")
    return int(user), int(group)


def compose(directory: Path) -> Any:
    return yaml.safe_load(re.sub(r"\$\{ONSALE_CLUSTER[^}]*\}", str(directory), (DEPLOY / "compose.yaml").read_text()))


def volume(root: Path, target: str, user: tuple[int, int], mode: int) -> Path:
    source = root.with_name(root.name + target.replace("/", "-"))
    source.mkdir()
    os.chown(source, *user)
    source.chmod(mode)
    return source


def mount_volumes(root: Path, entries: list[str], image_directories: dict[str, tuple[int, int]]) -> None:
    for entry in entries:
        source, target, *options = entry.split(":")
        named = "/" not in source
        directory = volume(root, target, image_directories.get(target, (0, 0)), 0o755) if named else DEPLOY / source
        mount(directory, below(root, target), writable="ro" not in options)


def seal(root: Path) -> None:
    """Makes a root read-only, except for what is mounted in it."""
    hosts = root.with_suffix(".hosts")
    hosts.touch()
    mount(hosts, root / "etc/hosts", writable=True)
    run("mount", "--rbind", root, root)
    run("mount", "-o", "remount,bind,ro", root)


def expect_image(image: str) -> None:
    expect(image == run("onsale", "--version").strip().replace(" ", ":"), f"{image} has the program's version")


class Compose(Deployment):
    def __init__(self, work: Path) -> None:
        super().__init__(work)
        run(DEPLOY / "prepare", "compose", self.directory)
        expect(self.directory.stat().st_mode & 0o077 == 0, "only its owner can open the key directory")
        services = compose(self.directory)["services"]
        chown, data = re.findall(r"--chown=(\S+) \S+ (\S+)", instruction("COPY"))[0]
        command = json.loads(instruction("ENTRYPOINT")) + json.loads(instruction("CMD"))
        for number in (1, 2, 3):
            service = services[f"onsale-{number}"]
            expect_image(service["image"])
            root = bare_root(work / f"node-{number}", "onsale")
            mount_volumes(root, service["volumes"], {data: owner(chown)})
            seal(root)
            user = owner(instruction("USER"))
            self.nodes.append(Host(service["hostname"], root, user, command, service["environment"]))
            self.grace_s = int(service["stop_grace_period"].removesuffix("s"))

        for entry in services["grafana"]["volumes"]:
            expect("/" not in (source := entry.split(":")[0]) or (DEPLOY / source).exists(), f"{source} exists")
        original = (DEPLOY / "../../grafana/provisioning/datasources/prometheus.yaml").read_text()
        expect(
            yaml.safe_load((DEPLOY / "grafana-datasource.yaml").read_text())
            == yaml.safe_load(original.replace("localhost", "prometheus")),
            "grafana-datasource.yaml differs from grafana/provisioning only in its host",
        )


def secret_name(files: Path) -> str:
    """Returns the Secret for a node's directory, by running the line of the guide that names it."""
    guide = (DEPLOY / "../../docs/operator/kubernetes.md").read_text()
    (line,) = re.findall(r"^  secret=.*$", guide, re.MULTILINE)
    return run("sh", "-c", f'files=$1\n{line}\necho "$secret"', "sh", files).strip()


class Kubernetes(Deployment):
    def __init__(self, work: Path) -> None:
        super().__init__(work)
        run(DEPLOY / "prepare", "kubernetes", self.directory)
        manifests = yaml.safe_load_all((DEPLOY / "kubernetes.yaml").read_text())
        objects = {(each["kind"], each["metadata"]["name"]): each for each in manifests}
        metadata, spec = (objects["StatefulSet", "onsale"][key] for key in ("metadata", "spec"))
        self.pod = spec["template"]["spec"]
        (self.container,) = self.pod["containers"]
        self.secrets: list[tuple[Any, Path]] = []
        self.deliveries = 0
        self.pods_made = 0

        expect_image(self.container["image"])
        expect(spec["podManagementPolicy"] == "Parallel", "pods start before the first is ready")
        headless = objects["Service", spec["serviceName"]]["spec"]
        expect(headless["publishNotReadyAddresses"], "unready pods have names")
        expect("cpu" not in self.container["resources"]["limits"], "no CPU limit")

        self.alive = [self.probe("startupProbe"), self.probe("livenessProbe")]
        self.ready = self.probe("readinessProbe")
        before_signal_s = self.container["lifecycle"]["preStop"]["sleep"]["seconds"]
        self.grace_s = self.pod["terminationGracePeriodSeconds"] - before_signal_s
        self.domain = f"{spec['serviceName']}.{metadata['namespace']}.svc.cluster.local"
        first = spec["ordinals"]["start"]
        pods = [f"{metadata['name']}-{ordinal}" for ordinal in range(first, first + spec["replicas"])]
        self.nodes = [self.host(pod) for pod in pods]

    def add_node(self) -> Host:
        """Returns the pod that the unchanged template gives when `replicas` is raised."""
        run(DEPLOY / "prepare", "add", self.directory)
        return self.host("onsale-4")

    def succeed_node(self) -> Host:
        """Returns the fourth pod again, with an empty volume."""
        run(DEPLOY / "prepare", "add", self.directory, "--pod=4")
        return self.host("onsale-4")

    def probe(self, name: str) -> Probe:
        ports = {port["name"]: port["containerPort"] for port in self.container["ports"]}
        get = self.container[name]["httpGet"]
        return Probe(get["path"], ports[get["port"]], get.get("scheme", "HTTP"))

    def host(self, pod: str) -> Host:
        env: dict[str, str] = {}

        def expand(text: str) -> str:
            return re.sub(r"\$\((\w+)\)", lambda found: env.get(found[1], found[0]), text)

        fields = {"metadata.name": pod}
        for entry in self.container["env"]:
            source = entry.get("valueFrom")
            env[entry["name"]] = fields[source["fieldRef"]["fieldPath"]] if source else expand(entry["value"])

        security = self.pod["securityContext"]
        secrets = {each["name"]: each["secret"] for each in self.pod["volumes"]}
        self.pods_made += 1
        root = bare_root(self.work / f"{pod}-{self.pods_made}", "onsale")
        for entry in self.container["volumeMounts"]:
            directory = volume(root, entry["mountPath"], (0, security["fsGroup"]), 0o2775)
            mount(directory, below(root, entry["mountPath"]), writable=not entry.get("readOnly"))
            if entry["name"] in secrets:
                self.secrets.append((secrets[entry["name"]], directory))
        seal(root)
        command = json.loads(instruction("ENTRYPOINT")) + [expand(each) for each in self.container["args"]]
        return Host(f"{pod}.{self.domain}", root, (security["runAsUser"], security["runAsGroup"]), command, env)

    def deliver(self) -> None:
        """Writes Secrets as the kubelet does: each file is a link through ..data, which changes at once."""
        self.deliveries += 1
        sources = {secret_name(files): files for files in self.directory.glob("node-*")}
        for secret, directory in self.secrets:
            if not (source := sources.get(secret["secretName"])):
                expect(secret.get("optional"), f"the Secret {secret['secretName']} exists")
                continue
            version = directory / f"..{self.deliveries}"
            version.mkdir()
            for file in source.iterdir():
                shutil.copyfile(file, version / file.name).chmod(secret["defaultMode"])
                if not (directory / file.name).is_symlink():
                    (directory / file.name).symlink_to(f"..data/{file.name}")
            (directory / "..new").symlink_to(version.name)
            (directory / "..new").replace(directory / "..data")
