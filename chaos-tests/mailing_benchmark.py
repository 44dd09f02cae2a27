"""Sends a message to the buyers of one event on three nodes, kills the leader, and audits what arrived.

Meanwhile it times ticket emails. All actors are in one group, so one node sends both kinds. The SMTP server runs on
loopback, and for a while refuses what exceeds its rate limit. Needs Linux.
"""

import argparse
import os
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

from on_sale.mail_sink import MailSink, mail_sink

sys.path.append(str(Path(__file__).resolve().parent / "peers"))

from processes import LOOPBACK, RunError, when_ready

from cluster import Node, cluster

# `onsale_domain::customers::mailings::WINDOW`.
REPEATS_MAX = 64
DELAY_S_MAX = 5
GROWTH_MIB_MAX = 150
ROWS_PER_FILE = 5_000
LIMITED_PER_S, LIMITED_S = 20, 20


def create_event(node: Node, name: str, places: int) -> int:
    blocks = range(0, places, ROWS_PER_FILE)
    products = [{"name": f"Block {first}", "capacity": ROWS_PER_FILE, "prices": {"adult": "50"}} for first in blocks]
    body = {
        "event": {"name": name, "venue": "Stadium", "starts_at": f"{time.gmtime().tm_year + 1}-06-01T19:30:00Z"},
        "edits": {"currency": "EUR", "types": [{"id": "adult"}], "products": products},
    }
    event: int = node.request("POST", "/v1/events-from-products", body)["event_id"]
    node.request("POST", f"/v1/events/{event}/open")
    return event


class Run:
    def __init__(self, nodes: list[Node], sink: MailSink, customers: int, limit_s: float) -> None:
        self.nodes, self.sink, self.customers = nodes, sink, customers
        self.deadline = time.monotonic() + limit_s
        self.final, self.other = create_event(nodes[0], "Final", customers), create_event(nodes[0], "Other", 5_000)
        self.peak_mib = 0

    def call(self, method: str, path: str, body: object = None) -> Any:
        return next(node for node in self.nodes if node.is_running).request(method, path, body)

    def pause(self) -> None:
        time.sleep(0.05)
        self.sink.update()
        self.peak_mib = max(self.peak_mib, *(node.usage().resident_bytes >> 20 for node in self.nodes))
        if time.monotonic() > self.deadline:
            raise RunError(f"out of time after {len(self.sink.others)} recipients: {self.call('GET', '/v1/mailings')}")

    def wait_for(self, more: int) -> None:
        recipients = min(self.customers, len(self.sink.others) + more)
        while len(self.sink.others) < recipients:
            self.pause()

    def import_orders(self) -> None:
        for first in range(0, self.customers, ROWS_PER_FILE):
            numbers = range(first, min(first + ROWS_PER_FILE, self.customers))
            rows = "".join(f"K{n};B{n:012};Block {first};50;Fan;fan{n}@example.org\n" for n in numbers)
            file = f"Order;Barcode;Section;Price;Name;Email\n{rows}".encode()
            self.call("POST", f"/v1/events/{self.final}/imports?kind=orders", file)

    def time_ticket(self) -> float:
        """Returns the seconds from an order to its email."""
        counter, address = f"/v1/events/{self.other}/counter", f"buyer{len(self.sink.pdfs)}@example.org"
        hold = self.call("POST", f"{counter}/holds", {"lines": [{"section": 0, "quantity": 1}]})["hold_id"]
        begun = time.monotonic()
        self.call("POST", f"{counter}/orders", {"hold_id": hold, "payment_reference": "cash", "email": address})
        while address not in self.sink.pdfs:
            self.pause()
        return time.monotonic() - begun

    def slowest_ticket(self, recipients: int, seconds: float = float("inf"), pauses: int = 60) -> float:
        """Sells tickets until the message has reached this many people, or the time is up."""
        until, slowest = time.monotonic() + seconds, 0.0
        while time.monotonic() < until:
            slowest = max(slowest, self.time_ticket())
            for _ in range(pauses):
                self.pause()
                if len(self.sink.others) >= recipients:
                    return slowest
        return slowest

    def measure(self) -> None:
        begun, customers = time.monotonic(), self.customers
        self.import_orders()
        text = {"subject": "The car park is closed", "body": "Hello {name},\n\nPlease take the bus to {event}."}
        message = {"audience": {"event_id": self.final}, "texts": [text]}
        preview = when_ready(lambda: self.call("POST", "/v1/mailings/preview", message), [self.nodes[0].child])
        alone_s, before_mib = min(self.time_ticket() for _ in range(3)), self.peak_mib
        print(f"setup: {preview['recipients']} recipients in {time.monotonic() - begun:.0f} s", flush=True)

        begun = time.monotonic()
        self.call("POST", "/v1/mailings", message)
        busy_s = self.slowest_ticket(customers // 3)
        # A node remembers a rate limit for minutes, so this comes just before its end.
        self.sink.per_s.value = LIMITED_PER_S
        limited_s = self.slowest_ticket(customers * 3 // 4, LIMITED_S, pauses=7)
        self.sink.per_s.value = 0
        self.wait_for(REPEATS_MAX // 2)
        self.nodes[self.call("GET", f"/v1/events/{self.final}")["leader"] - 1].kill()
        killed_at = len(self.sink.others)
        print(f"leader killed after {killed_at} recipients and {time.monotonic() - begun:.0f} s", flush=True)
        self.wait_for(4 * REPEATS_MAX)
        busy_s = max(busy_s, self.slowest_ticket(customers))
        while (mailing := self.call("GET", "/v1/mailings")["mailings"][0])["state"] != "sent":
            self.pause()
        self.pause()

        received = self.sink.others
        repeats = sum(map(len, received.values())) - len(received)
        print(f"message: {len(received)} recipients and {repeats} repeats in {time.monotonic() - begun:.0f} s")
        print(f"ticket email: {alone_s:.1f} s alone, at most {busy_s:.1f} s during, {limited_s:.1f} s at the limit")
        print(f"largest node: {before_mib} MiB before, at most {self.peak_mib} MiB during")
        claims = {
            "the leader was killed while it was sending": killed_at < customers,
            "everybody got the message": received.keys() == {f"fan{n}@example.org" for n in range(customers)},
            "the counts are exact": preview["recipients"] == mailing["sent"] == customers,
            f"at most {REPEATS_MAX} emails were repeated": repeats <= REPEATS_MAX,
            "each recipient has one Message-ID": len({id for ids in received.values() for id in ids}) == customers,
            f"tickets waited at most {DELAY_S_MAX} s longer": max(busy_s, limited_s) <= alone_s + DELAY_S_MAX,
            f"memory grew by at most {GROWTH_MIB_MAX} MiB": self.peak_mib <= before_mib + GROWTH_MIB_MAX,
        }
        if failed := [claim for claim, holds in claims.items() if not holds]:
            raise RunError(f"expected that {', and that '.join(failed)}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath, help="the onsale program")
    parser.add_argument("--customers", type=int, default=100_000, help="recipients of the message; at least 2,000")
    parser.add_argument("--per-s", type=int, default=10_000, help="the destination's `per_s`")
    parser.add_argument("--limit-s", type=float, default=900, help="fail if the run takes longer")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, mail_sink(Path(directory), 0) as sink:
        master_key = Path(directory, "master.key")
        master_key.touch(0o600)
        master_key.write_text(os.urandom(32).hex())
        settings = f"""
            cluster.sale_groups = 1
            privacy.master_key = "{master_key}"
            notifications.allow_private = ["{LOOPBACK}"]
            [[notifications.destinations]]
            name = "email"
            carries = "email"
            to = "smtp://{LOOPBACK}:{sink.port}"
            from = "tickets@example.org"
            per_s = {options.per_s}
            per_day = 0
        """
        try:
            with cluster(Path(options.program), Path(directory), settings) as nodes:
                Run(nodes, sink, options.customers, options.limit_s).measure()
        except RunError as error:
            sys.exit(str(error))


if __name__ == "__main__":
    main()
