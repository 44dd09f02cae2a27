"""The course of the on-sale: the lobby, the sale with one killed leader, and the remaining emails."""

import asyncio
import signal
import sys
import time
from argparse import Namespace
from collections.abc import Callable
from itertools import pairwise
from typing import Any

from audit import violations
from crowd import Crowd
from deployment import Deployment
from processes import RunError, when_ready

from cluster import wait_until_ready

JOIN_CONNECTIONS = 256
POLL_CONNECTIONS = 16
RESTART_AFTER_S = 5


class Scenario:
    def __init__(self, site: Deployment, options: Namespace) -> None:
        self.site, self.options = site, options
        self.crowd = Crowd(site.shop_port, site.sandbox_port, site.event)
        self.figures: dict[str, float] = {"visitors": options.visitors, "seats": options.seats}
        self.components: dict[str, dict[str, float]] = {}
        self._usage = site.usage()
        # The monotonic time at which each phase ended.
        self.ended_at: dict[str, float] = {}

    def run(self) -> dict[str, Any]:
        try:
            asyncio.run(self._phases())
        except ExceptionGroup as group:
            print("repeated requests:", dict(self.crowd.timings.retries), file=sys.stderr)
            self.site.check_running()
            raise group.exceptions[0] from None
        sink, purchases = self.site.sink, self.crowd.purchases()
        audit = violations(self.site.records(self.options.seats, purchases))
        # A repetition can arrive after the last buyer's email.
        sink.update()
        for name, used in self._usage.items():
            self.components[name]["peak_mb"] = used.peak_bytes // 1_000_000
        pages = self.crowd.timings.summary()
        return self.figures | {
            "orders": len(purchases),
            "revenue_cents": sum(purchase.total for purchase in purchases),
            "email_mb": sink.bytes / 1e6,
            "order_cpu_ms": 1000 * self._product_cpu_s("sale", "email") / len(purchases),
            "orders_per_s": len(purchases) / self.figures["last_email_s"],
            "hold_p99_ms": pages["hold"]["p99_ms"],
            "visitor_cpu_ms": 1000 * self._product_cpu_s("lobby") / self.options.visitors,
            "email_kb": sink.bytes / 1000 / max(1, sink.pdfs.total()),
            "repeated_emails": sink.pdfs.total() - len(sink.pdfs),
            "pages": pages,
            "components": self.components,
            "audit": audit,
        }

    def _product_cpu_s(self, *phases: str) -> float:
        rows = [row for name, row in self.components.items() if name.startswith(("node", "shop"))]
        return sum(row[f"{phase}_cpu_s"] for row in rows for phase in phases)

    async def _phases(self) -> None:
        crowd, options = self.crowd, self.options
        async with asyncio.TaskGroup() as group:
            share = options.poll_share / POLL_CONNECTIONS
            flows = group.create_task(crowd.flows.run())
            for _ in range(POLL_CONNECTIONS):
                crowd.flows.resume(crowd.poll(share))
            begun, visitors = time.monotonic(), iter(range(options.visitors))
            for _ in range(JOIN_CONNECTIONS):
                crowd.flows.resume(crowd.join(visitors))
            await self._require("places in the queue", lambda: len(crowd.places), options.visitors)
            self._end_phase("lobby", "lobby_s", begun)

            opened_at = await asyncio.to_thread(self.site.open_sale)
            crowd.flows.resume(crowd.buy_after_draw(options.buyers))
            await self._require("tickets", lambda: crowd.tickets, 1)
            self.figures["first_order_s"] = time.monotonic() - opened_at
            await self._require("tickets", lambda: crowd.tickets, options.seats // 3)
            before_kill = len(crowd.served_at) - 1
            if not options.no_kill:
                group.create_task(self._kill_leader())
            await self._require("tickets", lambda: crowd.tickets, options.seats * 9 // 10)
            self.figures["sold_90_percent_s"] = time.monotonic() - opened_at
            if not options.no_kill:
                # Later gaps come from buyers who look for the last seats.
                gaps = (b - a for a, b in pairwise(crowd.served_at[before_kill:]))
                self.figures["pause_after_kill_s"] = max(gaps, default=0)
            await self._require("tickets", lambda: crowd.tickets, options.seats * 99 // 100)
            self.figures["sold_99_percent_s"] = time.monotonic() - opened_at
            await self._require("tickets", lambda: crowd.tickets, options.seats)
            self._end_phase("sale", "sold_out_s", opened_at)
            flows.cancel()

            # The audit reports any email that does not arrive.
            await self._reaches(self.site.sink.update, len(crowd.orders))
            self.figures["last_email_s"] = time.monotonic() - opened_at
        # The CPU time includes the killed node's recovery, even if the sale ends before it.
        wait_until_ready(self.site.nodes)
        self._end_phase("email", "recovered_s", opened_at)

    async def _kill_leader(self) -> None:
        leader = await asyncio.to_thread(when_ready, self.site.leader, [self.site.nodes[0].child])
        self.figures["killed_node"] = leader.id
        if self.options.freeze:
            leader.child.process.send_signal(signal.SIGSTOP)
            await asyncio.sleep(RESTART_AFTER_S)
            leader.child.process.send_signal(signal.SIGCONT)
            return
        await asyncio.to_thread(leader.kill)
        await asyncio.sleep(RESTART_AFTER_S)
        await asyncio.to_thread(leader.start)

    async def _reaches(self, count: Callable[[], int], goal: int) -> bool:
        """Waits for a count to reach its goal. Returns false if it stands still for too long."""
        last, changed_at = 0, time.monotonic()
        while (current := count()) < goal:
            self.site.check_running()
            if current > last:
                last, changed_at = current, time.monotonic()
            elif time.monotonic() > changed_at + self.options.patience_s:
                return False
            await asyncio.sleep(0.05)
        return True

    async def _require(self, what: str, count: Callable[[], int], goal: int) -> None:
        if not await self._reaches(count, goal):
            raise RunError(f"the visitors have {count()} {what}, and got no more for {self.options.patience_s} s")

    def _end_phase(self, phase: str, figure: str, since: float) -> None:
        self.ended_at[phase] = time.monotonic()
        self.figures[figure] = self.ended_at[phase] - since
        before, self._usage = self._usage, self.site.usage()
        for name, used in self._usage.items():
            self.components.setdefault(name, {})[f"{phase}_cpu_s"] = used.cpu_s - before[name].cpu_s
        print(f"the {phase} phase ended after {self.figures[figure]:.1f} s", file=sys.stderr)
