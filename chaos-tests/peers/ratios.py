"""The rows of the table that `compare.py` prints, and the limits that `.ci/full/speed` enforces.

Limits catch regressions, and are not goals. A median of three rounds varies by about a tenth, and a percentile by more,
so each limit is at least a fifth worse than the measured median.
"""

from dataclasses import dataclass
from math import inf
from typing import NamedTuple

from rounds import Runs


class Figure(NamedTuple):
    """A number in the report of a run."""

    run: str
    key: str = "ops_per_s"

    def values(self, runs: Runs) -> list[float]:
        return [report[self.key] for report in runs[self.run]]


@dataclass(frozen=True)
class Row:
    group: str
    title: str
    # One figure, or a figure and its divisor.
    figures: list[Figure]
    least: float = 0
    most: float = inf

    def values(self, runs: Runs) -> list[float]:
        """Returns the result of each round."""
        rounds = zip(*(figure.values(runs) for figure in self.figures), strict=True)
        return [value / divisor[0] if divisor else value for value, *divisor in rounds]

    def limit(self) -> str:
        return f"at least {self.least:,g}" if self.least else f"at most {self.most:,g}"


def own(run: str, *keys: str) -> list[Figure]:
    return [Figure(f"new {run}", key) for key in keys]


def rates(run: str, other: str) -> list[Figure]:
    return [Figure(f"new {run}"), Figure(other)]


def to_old(run: str, key: str = "ops_per_s") -> list[Figure]:
    return [Figure(f"new {run}", key), Figure(f"old {run}", key)]


ROWS = (
    Row("on-sale", "On-sale, ms of CPU for an order ÷ OLD", to_old("on-sale", "order_cpu_ms"), most=0.65),
    Row("on-sale", "On-sale, orders/s ÷ OLD", to_old("on-sale", "orders_per_s"), least=1.25),
    Row("on-sale", "On-sale, p99 of a hold in ms ÷ OLD", to_old("on-sale", "hold_p99_ms"), most=1),
    Row("on-sale", "On-sale, ms of CPU for a visitor ÷ OLD", to_old("on-sale", "visitor_cpu_ms"), most=1.1),
    Row("on-sale", "On-sale, kB of an email ÷ OLD", to_old("on-sale", "email_kb"), most=0.6),
    # The nodes use 64 connections.
    Row("on-sale", "On-sale, repeated emails", own("on-sale", "repeated_emails"), most=64),
    Row("failover", "Median pause after the leader is killed, in ms", own("failover", "p50_ms"), most=500),
    Row("failover", "Longest pause after the leader is killed, in ms", own("failover", "max_ms"), most=1000),
    Row("failover", "Median pause after the leader freezes, in ms", own("failover_paused", "p50_ms"), most=1500),
    Row("postgresql", "Rust client, 64 tasks ÷ one PostgreSQL node", rates("client", "postgresql"), least=3),
    Row("postgresql", "Unary operations/s ÷ one PostgreSQL node", rates("unary", "postgresql"), least=1.4),
    Row("standby", "Unary operations/s ÷ PostgreSQL with a standby", rates("unary", "standby"), least=1.7),
    Row("etcd", "Unary operations/s ÷ three etcd members", rates("unary", "etcd"), least=3),
    Row("client", "Rust client, 4,096 tasks ÷ packed", rates("client-4096", "new hot"), least=0.55),
    Row("unary", "Unary operations/s ÷ OLD", to_old("unary"), least=0.7),
    Row("threads", "Unary operations/s, two threads ÷ one", rates("threads", "new unary"), least=0.65),
    Row("hot", "`hot`, operations/s ÷ OLD", to_old("hot"), least=0.7),
    Row("lone", "One caller, p50 in ms ÷ OLD", to_old("lone", "p50_ms"), most=1.4),
    Row("lone", "One caller, µs of CPU per operation ÷ OLD", to_old("lone", "server_cpu_us_per_op"), most=1.4),
    Row("checkout", "Operations/s, `checkout` ÷ `hot`", rates("checkout", "new hot"), least=0.55),
    Row("page", "`page`, orders/s ÷ OLD", to_old("page", "orders_per_s"), least=0.7),
    Row("page", "`page`, p99 in ms ÷ OLD", to_old("page", "p99_ms"), most=1.7),
    Row("many", "`many`, operations/s ÷ OLD", to_old("many"), least=0.7),
    Row("events", "Idle CPU, 5,000 events ÷ 500", own("events", "idle_cpu_ratio"), most=1.5),
    Row("events", "CPU of a new event, 5,000 events ÷ 500", own("events", "create_cpu_ratio"), most=1.5),
    Row("network", "Operations/s with 32,768 in flight, 30 ms ÷ loopback", rates("deep-30", "new deep-0"), least=0.55),
    Row("network", "A lone call at 30 ms ÷ the round trip", own("lone-30", "call_ms", "round_trip_ms"), most=1.35),
)
