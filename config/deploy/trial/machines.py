"""Three machines with the Debian package. Each is an overlay of this machine's root, which is never written to."""

import hashlib
import os
import re
import shutil
from functools import cache
from pathlib import Path

from containers import DEPLOY, Deployment
from sandbox import PATH, Host, below, expect, mount, run

NAMES = ["a.tickets.example", "b.tickets.example", "c.tickets.example"]


def setting(name: str) -> list[str]:
    return re.findall(rf"^{name}=(.*)$", (DEPLOY / "onsale.service").read_text(), re.MULTILINE)


@cache
def system_calls(name: str) -> frozenset[str]:
    if not name.startswith("@"):
        return frozenset([name])
    members = re.findall(r"^ +([@\w-]+)$", run("systemd-analyze", "syscall-filter", name), re.MULTILINE)
    return frozenset().union(*map(system_calls, members))


def allowed_calls() -> set[str]:
    allowed: set[str] = set()
    for line in setting("SystemCallFilter"):
        calls = frozenset().union(*map(system_calls, line.removeprefix("~").split()))
        allowed = allowed - calls if line.startswith("~") else allowed | calls
    return allowed


def on(root: Path, *command: str) -> str:
    return run("chroot", root, *command, env={"PATH": PATH})


def contents(directory: Path) -> dict[Path, bytes]:
    return {file: hashlib.sha256(file.read_bytes()).digest() for file in directory.rglob("*") if file.is_file()}


class Machines(Deployment):
    def __init__(self, work: Path, package: Path) -> None:
        super().__init__(work)
        run(DEPLOY / "prepare", "machines", self.directory, *NAMES)
        self.package = package
        self.grace_s = int(setting("TimeoutStopSec")[0])
        self.nodes = [self.machine(number, name) for number, name in enumerate(NAMES, 1)]
        self.trace = work / "calls"
        self.nodes[0].tracer = ["strace", "-f", "-qq", "-Y", "-s0", "-A", "-o", str(self.trace)]

    def machine(self, number: int, name: str) -> Host:
        root, upper, scratch = (self.work / f"{part}-{number}" for part in ("node", "upper", "scratch"))
        for directory in (root, upper, scratch):
            directory.mkdir()
        run("mount", "-t", "overlay", "overlay", "-o", f"lowerdir=/,upperdir={upper},workdir={scratch}", root)
        run("mount", "-t", "tmpfs", "tmpfs", root / "run")
        mount(Path("/dev/null"), root / "dev/null", writable=True)
        for left in ("etc/onsale", "var/lib/onsale"):
            shutil.rmtree(root / left, ignore_errors=True)
        shutil.copy(self.package, root / "run/onsale.deb")
        on(root, "dpkg", "--no-triggers", "--install", "/run/onsale.deb")
        expect(not below(root, setting("ConditionPathExists")[0]).exists(), "a new installation does not start")

        user = int(on(root, "id", "-u", setting("User")[0]))
        group = int(on(root, "getent", "group", setting("Group")[0]).split(":")[2])
        env = {"ONSALE_URL": f"https://{name}:7200", "ONSALE_CA_CERT": "/etc/onsale/nodes.pem"}
        return Host(name, root, (user, group), setting("ExecStart")[0].split(), env)

    def deliver(self) -> None:
        for number, node in enumerate(self.nodes, 1):
            files = (self.directory / f"node-{number}").iterdir()
            run("install", "-m", "640", "-g", str(node.user[1]), *files, node.root / "etc/onsale")

    def while_selling(self) -> None:
        root = self.nodes[1].root
        # Compressing the program takes minutes on a busy machine.
        env = os.environ | {"DEB_VERSION": "99"}
        newer = run(DEPLOY / "debian/build", root / "usr/bin/onsale", root / "run", env=env, seconds=900)
        configured = contents(root / "etc/onsale")
        on(root, "dpkg", "--no-triggers", "--install", f"/run/{Path(newer.strip()).name}")
        expect(contents(root / "etc/onsale") == configured, "an upgrade keeps the configuration")
        print("the package is upgraded under a running node")

    def afterwards(self) -> None:
        self.check_calls()
        root = self.nodes[1].root
        kept = [root / "var/lib/onsale", root / "etc/onsale"]
        before = [contents(directory) for directory in kept]
        on(root, "dpkg", "--no-triggers", "--purge", "onsale")
        expect(not (root / "usr/bin/onsale").exists(), "a purge removes the program")
        expect(all(before) and before == [contents(directory) for directory in kept], "a purge keeps sales and keys")
        print("a purge keeps every byte of the data and the configuration")

    def check_calls(self) -> None:
        """Compares what the node asked of the kernel with what the unit allows."""
        # Each line names its thread. Those of unshare prepare the namespaces and are no part of the node.
        lines = re.findall(r"^\d+<([^>]*)> +(\w+)\((.*)$", self.trace.read_text(), re.MULTILINE)
        calls = [(call, arguments) for thread, call, arguments in lines if thread not in ("strace", "unshare")]
        made = {call for call, _ in calls}
        expect({"fdatasync", "connect", "exit_group"} <= made, "the trace covers a node's life")
        expect(made <= allowed_calls(), f"SystemCallFilter allows {made - allowed_calls()}")
        families = {arguments.split(",")[0] for call, arguments in calls if call in ("socket", "socketpair")}
        expect(families <= set(setting("RestrictAddressFamilies")[0].split()), f"the unit allows {families}")
        for call, arguments in calls:
            writable_code = call == "mprotect" or (call == "mmap" and "PROT_WRITE" in arguments)
            expect(not (writable_code and "PROT_EXEC" in arguments), f"MemoryDenyWriteExecute allows {arguments}")
        print(f"the unit allows all {len(made)} system calls and {len(families)} address families that a node used")
