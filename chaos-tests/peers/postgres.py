"""One PostgreSQL node, alone or with a synchronous standby, driven by pgbench."""

import os
import pwd
import secrets
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack
from pathlib import Path

from measure import WARMUP_S, Figures, Load, Operation, Reading, check_stored, cpu_seconds, reading, summarize
from processes import LOOPBACK, TIMEOUT_S, Child, RunError, free_ports, started, when_ready

HERE = Path(__file__).resolve().parent
READING_INTERVAL_S = 0.5
# pgbench's duration includes connecting, which is slow on a busy machine. Each attempt allows more time for it.
CONNECTING_S = (4, 16, 64)
SETTINGS = {
    "listen_addresses": LOOPBACK,
    "unix_socket_directories": "",
    "fsync": "on",
    "synchronous_commit": "on",
    "shared_buffers": "512MB",
    # Keeps checkpoints and vacuuming out of the measured time.
    "min_wal_size": "1GB",
    "max_wal_size": "8GB",
    "checkpoint_timeout": "1h",
    "autovacuum": "off",
    # A checkpoint must not remove what the standby has yet to fetch.
    "wal_keep_size": "1GB",
    # Plans each statement once, and by index although the tables start empty.
    "plan_cache_mode": "force_generic_plan",
    "enable_seqscan": "off",
    "jit": "off",
}


class Postgres:
    def __init__(self, *, has_standby: bool = False) -> None:
        self.programs = find_programs()
        self.has_standby = has_standby
        # PostgreSQL refuses to run as root.
        self.user = pwd.getpwnam("nobody") if os.geteuid() == 0 else None

    def run(self, load: Load, directory: Path) -> Figures:
        try:
            return self.measure(load, directory)
        except RunError as error:
            print(f"warning: repeating a failed PostgreSQL run once: {error}", file=sys.stderr)
            return self.measure(load, directory)

    def measure(self, load: Load, directory: Path) -> Figures:
        for connecting_s in CONNECTING_S:
            attempt = Path(tempfile.mkdtemp(dir=directory))
            operations, readings = self.sell(Load(connecting_s + WARMUP_S + load.seconds, load.concurrency), attempt)
            if span := measured_time(operations, readings, load.seconds):
                return summarize(operations, *span)
        raise RunError(f"pgbench needed more than {CONNECTING_S[-1]} s to connect; try a lower --concurrency")

    def sell(self, load: Load, directory: Path) -> tuple[list[Operation], list[Reading]]:
        """Runs the load on fresh servers, and checks what they stored."""
        login = {
            "PGHOST": LOOPBACK,
            "PGPORT": str(free_ports(1)[0]),
            "PGUSER": "bench",
            "PGPASSWORD": secrets.token_hex(16),
            "PGDATABASE": "postgres",
            "PGSSLMODE": "disable",
            "PGGSSENCMODE": "disable",
        }

        def psql(*arguments: str | Path) -> str:
            options = ["--no-psqlrc", "--no-align", "--tuples-only", "--set=ON_ERROR_STOP=1"]
            with started([self.programs / "psql", *options, *arguments], directory, variables=login) as client:
                return client.output()

        def require(condition: str) -> None:
            if psql("-c", f"SELECT {condition}") != "t":
                raise RunError(f"this is not true: {condition}")

        with ExitStack() as stack:
            servers = [stack.enter_context(self.primary(load, directory / "primary", login))]
            when_ready(lambda: require("true"), servers)
            if self.has_standby:
                servers.append(stack.enter_context(self.standby(load, directory / "standby", login)))
                when_ready(
                    lambda: require("EXISTS (SELECT FROM pg_stat_replication WHERE sync_state = 'sync')"), servers
                )
            psql("-f", HERE / "schema.sql")
            readings = self.drive(servers, load, directory, login)
            operations = list(logged_operations(directory))
            check_stored("orders", int(psql("-c", "SELECT count(*) FROM orders")), operations)
            check_stored("sold seats", int(psql("-c", "SELECT count(order_key) FROM holds")), operations)
        return operations, readings

    def primary(self, load: Load, home: Path, login: dict[str, str]) -> AbstractContextManager[Child]:
        """Creates a database and runs a server on it."""
        self.create_home(home)
        password = home / "password"
        password.write_text(login["PGPASSWORD"])
        password.chmod(0o644)
        options = [f"--username={login['PGUSER']}", f"--pwfile={password}", "--auth=scram-sha-256"]
        with started([self.programs / "initdb", "-Ddata", *options], home, user=self.user) as initdb:
            initdb.output()
        return self.server(load, home, port=login["PGPORT"], synchronous_standby_names="*" if self.has_standby else "")

    def standby(self, load: Load, home: Path, login: dict[str, str]) -> AbstractContextManager[Child]:
        """Copies the primary and runs a server that follows it."""
        self.create_home(home)
        command = [str(self.programs / "pg_basebackup"), "-Ddata", "--write-recovery-conf", "--checkpoint=fast"]
        with started(command, home, variables=login, user=self.user) as copy:
            copy.output()
        return self.server(load, home, port=str(free_ports(1)[0]))

    def create_home(self, home: Path) -> None:
        home.mkdir(mode=0o700)
        if self.user:
            for parent in home.parents[:2]:
                parent.chmod(0o711)
            os.chown(home, self.user.pw_uid, self.user.pw_gid)

    def server(self, load: Load, home: Path, **own: str) -> AbstractContextManager[Child]:
        settings = {**SETTINGS, **own, "max_connections": str(load.concurrency + 10)}
        command = [str(self.programs / "postgres"), "-Ddata", *(f"--{key}={value}" for key, value in settings.items())]
        return started(command, home, user=self.user, stop_signal=signal.SIGQUIT)

    def drive(self, servers: Sequence[Child], load: Load, directory: Path, login: dict[str, str]) -> list[Reading]:
        """Runs pgbench, and takes readings until it ends."""
        options = [
            f"--file={HERE / 'operation.sql'}",
            "--protocol=prepared",
            "--no-vacuum",
            f"--client={load.concurrency}",
            f"--jobs={max(1, len(os.sched_getaffinity(0)) // 2)}",
            f"--time={load.seconds}",
            "--define=turn=0",
            f"--define=clients={load.concurrency}",
            "--log",
        ]
        pids = [server.process.pid for server in servers]
        readings = []
        deadline = time.monotonic() + load.seconds + TIMEOUT_S
        with started([self.programs / "pgbench", *options], directory, variables=login) as pgbench:
            while pgbench.process.poll() is None:
                # Without its standby, the primary lets every commit wait for ever.
                for server in servers:
                    server.check_running()
                if time.monotonic() > deadline:
                    logs = "\n".join(str(server.error("logged:")) for server in servers)
                    raise pgbench.error(f"was still running {TIMEOUT_S} s after its time was up\n{logs}")
                readings.append(reading(pids, cpu_seconds([pgbench.process.pid])))
                time.sleep(READING_INTERVAL_S)
            pgbench.output()
        return readings


def measured_time(
    operations: Sequence[Operation], readings: Sequence[Reading], seconds: int
) -> tuple[Reading, Reading] | None:
    """Returns the first readings after the warm-up that span `seconds` of load, if it lasted that long."""
    ends = [operation.ended_at for operation in operations]
    first, last = min(ends, default=0), max(ends, default=0)
    loaded = [each for each in readings if first + WARMUP_S <= each.at <= last]
    return next(((loaded[0], stop) for stop in loaded if stop.at >= loaded[0].at + seconds), None)


def find_programs() -> Path:
    """Returns the directory of PostgreSQL's programs: the one on PATH, or the newest in Debian's layout."""
    directories = sorted(Path("/usr/lib/postgresql").glob("[1-9][0-9]/bin"), reverse=True)
    if on_path := shutil.which("postgres"):
        directories.insert(0, Path(on_path).resolve().parent)
    for directory in directories:
        if all((directory / name).exists() for name in ("postgres", "initdb", "psql", "pgbench")):
            return directory
    raise RunError("PostgreSQL is missing: install the package postgresql, or leave it out with --only")


def logged_operations(directory: Path) -> Iterator[Operation]:
    """Reads pgbench's logs, one for each of its threads."""
    for log in directory.glob("pgbench_log.*"):
        for line in log.read_text().splitlines():
            _client, _number, latency_us, _script, ended_s, ended_us = line.split()
            if not latency_us.isdigit():
                raise RunError(f"pgbench logged a failed operation: {line}")
            yield Operation(int(ended_s) + int(ended_us) / 1e6, int(latency_us) / 1e6)
