"""One PostgreSQL node without a standby, driven by pgbench."""

import os
import pwd
import secrets
import shutil
import signal
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from measure import WARMUP_S, Figures, Load, Operation, Reading, check_stored, cpu_seconds, reading, summarize
from processes import LOOPBACK, Child, RunError, first_line, free_ports, started, when_ready

HERE = Path(__file__).resolve().parent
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
    # Plans each statement once, and by index although the tables start empty.
    "plan_cache_mode": "force_generic_plan",
    "enable_seqscan": "off",
    "jit": "off",
}


class Postgres:
    def __init__(self) -> None:
        self.programs = find_programs()

    def version(self, folder: Path) -> str:
        return first_line([self.programs / "postgres", "--version"], folder).split()[2]

    def run(self, load: Load, folder: Path) -> Figures:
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
            with started([self.programs / "psql", *options, *arguments], folder, variables=login) as client:
                return client.output()

        with self.server(load, folder, login) as server:
            when_ready(lambda: psql("-c", "SELECT 1"), [server])
            psql("-f", HERE / "schema.sql")
            start, stop = self.drive(server, load, folder, login)
            operations = list(logged_operations(folder))
            check_stored("orders", int(psql("-c", "SELECT count(*) FROM orders")), operations)
            check_stored("sold seats", int(psql("-c", "SELECT count(order_key) FROM holds")), operations)
        return summarize(operations, start, stop)

    @contextmanager
    def server(self, load: Load, folder: Path, login: dict[str, str]) -> Iterator[Child]:
        """Creates a database and runs a server on it."""
        home = folder / "server"
        home.mkdir(mode=0o700)
        password = home / "password"
        password.write_text(login["PGPASSWORD"])
        # PostgreSQL refuses to run as root.
        user = pwd.getpwnam("nobody") if os.geteuid() == 0 else None
        if user:
            folder.chmod(0o711)
            for path in (password, home):
                os.chown(path, user.pw_uid, user.pw_gid)
        data = f"-D{home / 'data'}"
        options = [f"--username={login['PGUSER']}", f"--pwfile={password}", "--auth=scram-sha-256"]
        with started([self.programs / "initdb", data, *options], folder, user=user) as initdb:
            initdb.output()
        settings = {**SETTINGS, "port": login["PGPORT"], "max_connections": str(load.concurrency + 10)}
        command = [str(self.programs / "postgres"), data, *(f"--{key}={value}" for key, value in settings.items())]
        with started(command, folder, user=user, stop_signal=signal.SIGQUIT) as server:
            yield server

    def drive(self, server: Child, load: Load, folder: Path, login: dict[str, str]) -> tuple[Reading, Reading]:
        """Runs pgbench and returns the readings at both ends of the measured time."""
        options = [
            f"--file={HERE / 'operation.sql'}",
            "--protocol=prepared",
            "--no-vacuum",
            f"--client={load.concurrency}",
            f"--jobs={max(1, len(os.sched_getaffinity(0)) // 2)}",
            # The extra second keeps the load running during the last reading.
            f"--time={WARMUP_S + load.seconds + 1}",
            "--define=turn=0",
            f"--define=clients={load.concurrency}",
            "--log",
        ]
        with started([self.programs / "pgbench", *options], folder, variables=login) as pgbench:

            def reading_after(seconds: int) -> Reading:
                time.sleep(seconds)
                pgbench.check_running()
                return reading([server.process.pid], cpu_seconds([pgbench.process.pid]))

            readings = reading_after(WARMUP_S), reading_after(load.seconds)
            pgbench.output()
        return readings


def find_programs() -> Path:
    """Returns the folder of PostgreSQL's programs: the one on PATH, or the newest in Debian's layout."""
    folders = sorted(Path("/usr/lib/postgresql").glob("[1-9][0-9]/bin"), reverse=True)
    if on_path := shutil.which("postgres"):
        folders.insert(0, Path(on_path).resolve().parent)
    for folder in folders:
        if all((folder / name).exists() for name in ("postgres", "initdb", "psql", "pgbench")):
            return folder
    raise RunError("PostgreSQL is missing: install the package postgresql, or leave it out with --only")


def logged_operations(folder: Path) -> Iterator[Operation]:
    """Reads pgbench's logs, one for each of its threads."""
    for log in folder.glob("pgbench_log.*"):
        for line in log.read_text().splitlines():
            _client, _number, latency_us, _script, ended_s, ended_us = line.split()
            if not latency_us.isdigit():
                raise RunError(f"pgbench logged a failed operation: {line}")
            yield Operation(int(ended_s) + int(ended_us) / 1e6, int(latency_us) / 1e6)
