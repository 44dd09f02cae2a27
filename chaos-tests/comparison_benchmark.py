"""Measures the daily comparison with a payment provider: for one day's payments, for ten times as many, and for the
first day again after a long history.

One node sells, and a mock of Stripe's lists runs on loopback without a rate limit. It sends no webhooks, so only the
comparison pays the orders. Needs Linux.
"""

import argparse
import bisect
import http.client
import json
import math
import os
import sys
import tempfile
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import parse_qsl, urlsplit

sys.path.append(str(Path(__file__).resolve().parent / "peers"))

from processes import LOOPBACK, TIMEOUT_S, RunError

from cluster import Node, cluster

DAY_S, HISTORY_DAYS = 86_400, 300
PRICE, PLACES_PER_EVENT, PAGE_ROWS = 5_000, 5_000, 100
BUYERS, ROUNDS = 8, 5
# Besides the pages of charges: refunds, disputes, and two kinds of balance transactions.
OTHER_REQUESTS = 4
# How much noise the comparison of two CPU times allows.
TOLERANCE = 2


class Stripe(ThreadingHTTPServer):
    def __init__(self) -> None:
        super().__init__((LOOPBACK, 0), Lists)
        # A charge's ID is its index. Both lists are in the order of time.
        self.payments: list[str] = []
        self.times_s: list[int] = []
        # When each request of a comparison arrived.
        self.requests: list[float] = []

    def charges(self, query: dict[str, str]) -> dict[str, Any]:
        first, end = (bisect.bisect_left(self.times_s, int(query[f"created[{bound}]"])) for bound in ("gte", "lt"))
        end = int(query.get("starting_after", f"ch_{end}")[3:])
        page = range(end - 1, max(first, end - int(query["limit"])) - 1, -1)
        fields = {"status": "succeeded", "captured": True, "amount_captured": PRICE, "currency": "eur"}
        data = [{"id": f"ch_{n}", "metadata": {"order": self.payments[n]}, **fields} for n in page]
        return {"data": data, "has_more": end - len(data) > first}


class Lists(BaseHTTPRequestHandler):
    protocol_version, wbufsize = "HTTP/1.1", -1
    server: Stripe

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        query, page = dict(parse_qsl(url.query)), {"data": [], "has_more": False}
        # Other requests poll the payments that are still open.
        if "created[lt]" in query and "sessions" not in url.path:
            self.server.requests.append(time.monotonic())
            if url.path == "/v1/charges":
                page = self.server.charges(query)
        body = json.dumps({"object": "list", **page}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: Any) -> None:
        pass


class Cost(NamedTuple):
    requests: int
    seconds: float
    cpu_s: float


class Run:
    def __init__(self, node: Node, stripe: Stripe) -> None:
        self.node, self.stripe = node, stripe
        self.events: list[int] = []
        partner = node.request("POST", "/v1/partners", {"name": "Shop"})["partner_id"]
        self.key = node.request("POST", "/v1/keys", {"partner_id": partner})["key"]

    def add_event(self) -> None:
        product = {"name": "Floor", "capacity": PLACES_PER_EVENT, "prices": {"adult": str(PRICE // 100)}}
        body = {
            "event": {"name": "Concert", "venue": "Hall", "starts_at": f"{time.gmtime().tm_year + 1}-06-01T19:30:00Z"},
            "edits": {"currency": "EUR", "types": [{"id": "adult"}], "products": [product]},
        }
        self.events.append(self.node.request("POST", "/v1/events-from-products", body)["event_id"])
        self.node.request("PUT", f"/v1/events/{self.events[-1]}/sellers", {"invited_only": False})
        self.node.request("POST", f"/v1/events/{self.events[-1]}/open")

    def start_payments(self, numbers: range) -> list[str]:
        headers = {"Authorization": f"Bearer {self.key}", "Content-Type": "application/json"}
        with closing(http.client.HTTPConnection(self.node.partner_address, timeout=TIMEOUT_S)) as connection:

            def call(method: str, **fields: Any) -> Any:
                connection.request("POST", f"/onsale.channel.v1.{method}?style=plain", json.dumps(fields), headers)
                response = connection.getresponse()
                if response.status != 200:
                    raise RunError(f"{method} returned {response.status}: {response.read()!r}")
                return json.load(response)

            def start(number: int) -> str:
                order = {"event_id": self.events[number // PLACES_PER_EVENT], "reference": f"order-{number}"}
                lines = [{"general_admission": {"section": 0, "quantity": 1}}]
                hold = call("SalesService/PlaceHold", **order, buyer=f"fan-{number}", lines=lines)
                payment = call("PaymentsService/StartPayment", **order, hold_id=hold["hold_id"])["payment"]
                return f"{order['event_id']}-{uuid.UUID(payment['order_id']).hex}"

            return [start(number) for number in numbers]

    def sell_until(self, total: int) -> None:
        """Has buyers pay, a thousand at a time, and lets the comparison record it."""
        stripe = self.stripe
        while (sold := len(stripe.payments)) < total:
            end = min(total, sold + 1_000)
            while len(self.events) * PLACES_PER_EVENT < end:
                self.add_event()
            with ThreadPoolExecutor(BUYERS) as buyers:
                for payments in buyers.map(self.start_payments, (range(sold + n, end, BUYERS) for n in range(BUYERS))):
                    stripe.payments += payments
            self.date(today=end - sold)
            self.compare()
        views = (self.node.request("GET", f"/v1/events/{event}?linearizable=true") for event in self.events)
        if (paid := sum(view["seats"]["sold"] for view in views)) != total:
            raise RunError(f"{total} buyers have paid, but {paid} have tickets")

    def date(self, today: int) -> None:
        """Dates the newest payments an hour back, and spreads the others over earlier days."""
        now_s, older = int(time.time()), len(self.stripe.payments) - today
        history = [now_s - DAY_S * (2 + HISTORY_DAYS * (older - n) // older) for n in range(older)]
        self.stripe.times_s = history + [now_s - 3_600] * today

    def compare(self) -> Cost:
        """Compares the last 23 hours. The time counts from the first request to the provider."""
        since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - DAY_S + 3_600))
        requests, deadline = self.stripe.requests, time.monotonic() + TIMEOUT_S
        requests.clear()
        before = self.node.request("POST", "/v1/payment-accounts/stripe/compare", {"since": since})
        cpu_s = self.node.usage().cpu_s
        while time.monotonic() < deadline:
            if not requests:
                cpu_s = self.node.usage().cpu_s
                time.sleep(0.001)
                continue
            time.sleep(0.01)
            (state,) = self.node.request("GET", "/v1/payment-comparisons")["accounts"]
            if state.get("failure") or state["differences"]:
                raise RunError(f"the comparison has not succeeded: {state}")
            if state.get("last_at") != before.get("last_at"):
                return Cost(len(requests), time.monotonic() - requests[0], self.node.usage().cpu_s - cpu_s)
        raise RunError("the comparison does not end")

    def measure(self, today: int, history: int) -> Cost:
        self.sell_until(today + history)
        self.date(today)
        cost = Cost(*map(min, zip(*(self.compare() for _ in range(ROUNDS)), strict=True)))
        figures = f"{cost.requests} requests, {cost.seconds * 1_000:.0f} ms, {cost.cpu_s * 1_000:.0f} ms of CPU"
        print(f"{today} payments today and {history} earlier: {figures}", flush=True)
        if cost.requests > math.ceil(today / PAGE_ROWS) + OTHER_REQUESTS:
            raise RunError(f"expected one request for {PAGE_ROWS} of the day's payments, and {OTHER_REQUESTS} more")
        return cost


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath, help="the onsale program")
    parser.add_argument("--payments", type=int, default=1_000, help="payments of the small day")
    parser.add_argument("--history", type=int, default=100_000, help="earlier payments; at least ten times as many")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, Stripe() as stripe:
        threading.Thread(target=stripe.serve_forever, daemon=True).start()
        settings = f"""
            cluster.sale_groups = 1
            partner.calls_per_s = 0
            [[payment.providers]]
            name = "stripe"
            page = "http://{LOOPBACK}"
            secret = "{os.urandom(16).hex()}"
            requests_per_s = 0
            [payment.providers.account]
            kind = "stripe"
            api = "http://{LOOPBACK}:{stripe.server_port}"
            secret_key = "sk_mock"
            webhook_secret = "whsec_mock"
        """
        try:
            with cluster(Path(options.program), Path(directory), settings, count=1) as (node,):
                run, day = Run(node, stripe), options.payments
                small, large, late = run.measure(day, 0), run.measure(10 * day, 0), run.measure(day, options.history)
        except RunError as error:
            sys.exit(str(error))
    if large.cpu_s > 10 * TOLERANCE * small.cpu_s or late.cpu_s > TOLERANCE * small.cpu_s:
        sys.exit("expected that the CPU time follows only the day's payments")


if __name__ == "__main__":
    main()
