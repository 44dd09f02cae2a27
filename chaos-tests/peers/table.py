"""Medians over the rounds, as a Markdown table."""

from collections.abc import Mapping, Sequence
from dataclasses import astuple
from statistics import median

from measure import Figures

LABELS = {
    "new": "Onsale NEW, 3 nodes",
    "new-minimal": "Onsale NEW, 3 nodes, minimal client",
    "old": "Onsale OLD, 3 nodes",
    "postgresql": "PostgreSQL, 1 node",
    "postgresql-standby": "PostgreSQL, synchronous standby",
    "etcd": "etcd, 3 members",
}
COLUMNS = ["operations/s", "p50 ms", "p99 ms", "server CPU µs/op", "load CPU µs/op", "NEW's operations/s ÷ this"]


def medians(runs: Sequence[Figures]) -> Figures:
    """Returns the median of each figure on its own."""
    return Figures(*(median(column) for column in zip(*map(astuple, runs), strict=True)))


def markdown(results: Mapping[str, Figures], versions: Mapping[str, str]) -> str:
    rows = [["system", "version", *COLUMNS], ["---", "---", *("---:" for _ in COLUMNS)]]
    new = results.get("new")
    for name, figures in results.items():
        rows.append(
            [
                LABELS[name],
                versions[name],
                f"{figures.ops_per_s:,.0f}",
                f"{figures.p50_ms:.2f}",
                f"{figures.p99_ms:.2f}",
                f"{figures.server_cpu_us_per_op:,.0f}",
                f"{figures.client_cpu_us_per_op:,.0f}",
                f"{new.ops_per_s / figures.ops_per_s:.2f}" if new else "",
            ]
        )
    return markdown_rows(rows)


def markdown_rows(rows: Sequence[Sequence[str]]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)
