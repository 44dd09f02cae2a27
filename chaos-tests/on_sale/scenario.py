"""The course of the on-sale: the lobby, the sale with one killed leader, and the remaining emails."""

import asyncio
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

    def run(self) -> dict[str, Any]:
        try:
            asyncio.run(self._phases())
        except ExceptionGroup as group:
            print("repeated requests:", dict(self.crowd.timings.retries), file=sys.stderr)
            self.site.check_running()
            raise group.exceptions[0] from None
        sink, purchases = self.site.sink, self.crowd.purchases
        wait_until_ready(self.site.nodes)
        audit = violations(self.site.records(self.options.seats, purchases))
        for name, used in self._usage.items():
            self.components[name]["peak_mb"] = used.peak_bytes // 1_000_000
        return self.figures | {
            "orders": len(purchases),
            "revenue_cents": sum(purchase.total for purchase in purchases),
            "repeated_emails": sink.pdfs.total() - len(sink.pdfs),
            "email_mb": sink.bytes / 1e6,
            "pages": self.crowd.timings.summary(),
            "components": self.components,
            "audit": audit,
        }

    async def _phases(self) -> None:
        crowd, options = self.crowd, self.options
        async with asyncio.TaskGroup() as group:
            share = options.poll_share / POLL_CONNECTIONS
            tasks = [group.create_task(crowd.poll(share)) for _ in range(POLL_CONNECTIONS)]
            begun, visitors = time.monotonic(), iter(range(options.visitors))
            tasks += [group.create_task(crowd.join(visitors)) for _ in range(JOIN_CONNECTIONS)]
            await self._require("places in the queue", lambda: len(crowd.places), options.visitors)
            self._end_phase("lobby", "lobby_s", begun)

            opened_at = await asyncio.to_thread(self.site.open_sale)
            ranks = await asyncio.wait_for(crowd.drawn(), options.patience_s)
            tasks += [group.create_task(crowd.buy(ranks)) for _ in range(options.buyers)]
            await self._require("tickets", lambda: crowd.tickets, options.seats // 3)
            if not options.no_kill:
                group.create_task(self._kill_leader())
            await self._require("tickets", lambda: crowd.tickets, options.seats * 99 // 100)
            self.figures["sold_99_percent_s"] = time.monotonic() - opened_at
            await self._require("tickets", lambda: crowd.tickets, options.seats)
            self._end_phase("sale", "sold_out_s", opened_at)
            for task in tasks:
                task.cancel()

            # The audit reports any email that does not arrive.
            await self._reaches(self.site.sink.update, len(crowd.purchases))
            self._end_phase("email", "last_email_s", opened_at)

    async def _kill_leader(self) -> None:
        leader = await asyncio.to_thread(when_ready, self.site.leader, [self.site.nodes[0].child])
        before = len(self.crowd.served_at)
        leader.kill()
        await asyncio.sleep(RESTART_AFTER_S)
        leader.start()
        crowd, restarted = self.crowd, len(self.crowd.served_at)
        while len(crowd.served_at) == restarted and crowd.tickets < self.options.seats:
            await asyncio.sleep(0.05)
        times = crowd.served_at[before - 1 :]
        self.figures["killed_node"] = leader.id
        self.figures["pause_after_kill_s"] = max((b - a for a, b in pairwise(times)), default=0)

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
        self.figures[figure] = time.monotonic() - since
        before, self._usage = self._usage, self.site.usage()
        for name, used in self._usage.items():
            self.components.setdefault(name, {})[f"{phase}_cpu_s"] = used.cpu_s - before[name].cpu_s
        print(f"the {phase} phase ended after {self.figures[figure]:.1f} s", file=sys.stderr)
