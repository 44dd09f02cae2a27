"""Three etcd members with default settings, loaded through their leader."""

import shutil
import signal
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

from etcd_api import TXN, count_keys, is_leader
from etcd_load import ORDERS, SEATS, Buyers
from grpc_client import Connection
from measure import WARMUP_S, Figures, Load, check_stored, reading, summarize
from processes import LOOPBACK, Child, RunError, free_ports, started, when_ready

MEMBERS = 3


class Etcd:
    def __init__(self) -> None:
        found = shutil.which("etcd")
        if found is None:
            raise RunError("etcd is missing: install the package etcd-server, or leave it out with --only")
        self.program = Path(found).absolute()

    def run(self, load: Load, directory: Path) -> Figures:
        with self.cluster(directory) as members:
            leader = when_ready(lambda: leader_port(list(members)), list(members.values()))
            pids = [member.process.pid for member in members.values()]
            with closing(Connection(leader, TXN)) as connection:
                buyers = Buyers(connection, load.concurrency)
                while not buyers.operations:
                    buyers.buy_for(1)
                buyers.buy_for(WARMUP_S)
                start = reading(pids, time.process_time())
                buyers.buy_for(load.seconds)
                stop = reading(pids, time.process_time())
                buyers.finish()
            for port, member in members.items():
                member.check_running()
                check_stored("orders", count_keys(port, ORDERS), buyers.operations)
                check_stored("seats", count_keys(port, SEATS), buyers.operations)
        return summarize(buyers.operations, start, stop)

    @contextmanager
    def cluster(self, directory: Path) -> Iterator[dict[int, Child]]:
        """Runs the members and yields them by client port."""
        ports = free_ports(2 * MEMBERS)
        peers = {f"member{index}": f"http://{LOOPBACK}:{port}" for index, port in enumerate(ports[MEMBERS:])}
        members = {}
        with ExitStack() as stack:
            for name, port in zip(peers, ports[:MEMBERS], strict=True):
                (directory / name).mkdir()
                command = [
                    str(self.program),
                    f"--name={name}",
                    "--data-dir=data",
                    f"--listen-client-urls=http://{LOOPBACK}:{port}",
                    f"--advertise-client-urls=http://{LOOPBACK}:{port}",
                    f"--listen-peer-urls={peers[name]}",
                    f"--initial-advertise-peer-urls={peers[name]}",
                    "--initial-cluster=" + ",".join(f"{peer}={url}" for peer, url in peers.items()),
                    "--logger=zap",
                    "--log-level=error",
                ]
                # A graceful stop would wait to hand over leadership, and the data is discarded anyway.
                members[port] = stack.enter_context(started(command, directory / name, stop_signal=signal.SIGKILL))
            yield members


def leader_port(ports: list[int]) -> int:
    """Returns the leader's client port, provided that every member answers."""
    leaders = [port for port in ports if is_leader(port)]
    if len(leaders) != 1:
        raise RunError("the members have not agreed on a leader")
    return leaders[0]
