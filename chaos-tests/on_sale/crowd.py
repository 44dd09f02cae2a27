"""What the visitors do: join the lobby, poll, and buy when their turn comes."""

import json
import random
import re
import time
from collections.abc import Iterator
from contextlib import closing

from audit import Purchase
from browser import Browser, expect, fields, find
from draw import rank_at
from http_client import RETRY_S, Client, Flow, Flows, Response, Timings
from processes import RunError

PARTY_MAX = 4
STATUS_POLL_S = 1
# These two are the intervals of `queue.js` and `checkout.js`.
ROOM_POLL_S = 20
PAYMENT_POLL_S = 0.5
RANK = re.compile(rb'"rank":(\d+)')
ENTRANCE = re.compile(rb'id="enter" href="([^"]+)"')
TICKET = re.compile("Ticket number</dt><dd>([^<]+)")


def party_of(visitor: int) -> int:
    return 1 + visitor % PARTY_MAX


class Crowd:
    def __init__(self, shop_port: int, sandbox_port: int, event: int) -> None:
        self._shop_port, self._sandbox_port, self._event = shop_port, sandbox_port, b"/en/e/%d" % event
        self.flows, self.timings = Flows(), Timings()
        # The visitor, URL and cookies of each place, by arrival rank.
        self.places: dict[int, tuple[int, bytes, bytes]] = {}
        # The email address, total and page of each order.
        self.orders: list[tuple[str, int, Response]] = []
        self.tickets = 0
        # The last position that is known to have had its turn.
        self._reached = -1
        # When buyers completed the steps that need the leader. Holds alone come in waves.
        self.served_at: list[float] = []

    def _connect(self, port: int) -> closing[Client]:
        return closing(Client(port, self.flows, self.timings))

    def join(self, visitors: Iterator[int]) -> Flow[None]:
        """Has visitors join on one connection. Each one's page travels with the next one's form."""
        url = self._event + b"/queue/join"
        with self._connect(self._shop_port) as shop:
            joined, place = None, b""
            for browser in map(Browser, visitors):
                form = browser.request(url, b"party=%d&email=" % party_of(browser.visitor))
                if joined:
                    page, response = yield from shop.send(("queue page", "join"), joined.request(place), form)
                    self._keep_place(joined, place, page)
                else:
                    [response] = yield from shop.send(("join",), form)
                joined, place = browser, expect("join", response, 303).location()
                browser.keep_cookies(response)
            if joined:
                self._keep_place(joined, place, (yield from joined.open(shop, "queue page", place, 200)))

    def _keep_place(self, browser: Browser, place: bytes, page: Response) -> None:
        # The shop sends the rank as a stored block, whose length precedes it. A sample of the pages is decompressed.
        start = page.body.find(b'\xff"rank":') + 1 if browser.visitor % 100 else 0
        text = page.body[start : start + page.body[start - 4]] if start else page.content()
        self.places[int(find(RANK, text))] = (browser.visitor, place, browser.cookies)

    def poll(self, share: float) -> Flow[None]:
        """Sends a share of the waiting visitors' polls on one connection, until it is cancelled."""
        request = Browser(0).request(self._event + b"/room.json")
        due, counted_at = 0.0, time.monotonic()
        with self._connect(self._shop_port) as shop:
            while True:
                yield random.uniform(0, 0.1)
                now = time.monotonic()
                due += (now - counted_at) * share * (len(self.places) - len(self.orders)) / ROOM_POLL_S
                counted_at = now
                while due >= 1:
                    expect("room poll", (yield from shop.send(("room poll",), request))[0], 200)
                    due -= 1

    def buy_after_draw(self, buyers: int) -> Flow[None]:
        """Waits for the draw, and then takes this many visitors at a time through the shop, in queue order."""
        with self._connect(self._shop_port) as shop:
            while True:
                response = yield from Browser(0).open(shop, "room poll", self._event + b"/room.json", 200)
                room = json.loads(response.content())
                if room["seed"]:
                    # No visitor signs in, so all are in the same lane.
                    count, lane = max((it["lobby_len"], at) for at, it in enumerate(room["lanes"]))
                    seed = bytes.fromhex(room["seed"])
                    ranks = enumerate(rank_at(seed, lane, count, position) for position in range(count))
                    for _ in range(buyers):
                        self.flows.resume(self._buy(ranks))
                    return
                yield 0.1

    def _buy(self, ranks: Iterator[tuple[int, int]]) -> Flow[None]:
        """Takes one visitor after another from the head of the queue through the shop."""
        with self._connect(self._shop_port) as shop, self._connect(self._sandbox_port) as sandbox:
            for position, rank in ranks:
                # A join that was repeated can leave a place that nobody knows.
                if rank not in self.places:
                    continue
                visitor, place, cookies = self.places[rank]
                browser = Browser(visitor, cookies)
                if (yield from self._wait_for_turn(shop, browser, place, position)):
                    basket, quantity = yield from self._hold(shop, browser, place)
                    self.served_at.append(time.monotonic())
                    yield from self._pay(shop, sandbox, browser, basket)
                    self.tickets += quantity

    def _wait_for_turn(self, shop: Client, browser: Browser, place: bytes, position: int) -> Flow[bool]:
        """Returns false for a party that is larger than the number of seats left."""
        while True:
            response = yield from browser.open(shop, "status poll", place + b"/status.json?check=1", 200)
            status = json.loads(response.content().decode())
            if not status["waiting"] or status["skipped"]:
                self._reached = max(self._reached, position)
                return not status["waiting"]
            # A visitor who sleeps through their turn would leave one of the generator's buyers idle.
            due_at, was_passed = time.monotonic() + STATUS_POLL_S * random.uniform(0.75, 1.25), self._reached > position
            while time.monotonic() < due_at and (was_passed or self._reached < position):
                yield 0.1

    def _hold(self, shop: Client, browser: Browser, place: bytes) -> Flow[tuple[bytes, int]]:
        """Returns the basket's URL and size. A party that is refused tries again with one ticket less."""
        # During an outage, the page shows the visitor as still waiting.
        url = place + b"?check=1"
        while b'id="ahead"' in (page := (yield from browser.open(shop, "your turn", url, 200)).content()):
            yield STATUS_POLL_S
        url, quantity = find(ENTRANCE, page), party_of(browser.visitor)
        while True:
            form = fields((yield from browser.open(shop, "seat picker", url, 200)))
            if b"category" in form:
                form |= {b"quantity": b"%d" % quantity, b"split": b"on"}
                response = yield from browser.open(shop, "hold", url, 303, 422, form=form)
                if response.status == 303:
                    return response.location(), quantity
                quantity = max(1, quantity - 1)
            yield RETRY_S

    def _pay(self, shop: Client, sandbox: Client, browser: Browser, basket: bytes) -> Flow[None]:
        form = fields((yield from browser.open(shop, "checkout", basket, 200)))
        self.served_at.append(time.monotonic())
        email = f"buyer{browser.visitor}@example.org"
        form |= {b"name": b"Buyer+%d" % browser.visitor, b"email": email.replace("@", "%40").encode(), b"do": b"pay"}
        url = (yield from browser.open(shop, "start payment", basket, 303, form=form)).location()
        if url.startswith(b"/"):
            raise RunError(f"the checkout led to {url.decode()} instead of the provider")
        self.served_at.append(time.monotonic())
        stranger = Browser(browser.visitor)
        yield from stranger.open(sandbox, "provider page", url, 200)
        url = (yield from stranger.open(sandbox, "pay", url, 303, form={b"do": b"pay"})).location()
        delay_s = PAYMENT_POLL_S
        while (response := (yield from browser.open(shop, "return", url, 200, 303))).status == 200:
            yield delay_s
            delay_s = min(1.3 * delay_s, 10)
        order = yield from browser.open(shop, "order page", response.location(), 200)
        self.served_at.append(time.monotonic())
        self.orders.append((email, int(form[b"total"]), order))

    def purchases(self) -> list[Purchase]:
        """Reads the order pages, which is left until the measurement has ended."""
        return [
            Purchase(email, total, tuple(sorted(TICKET.findall(page.content().decode()))))
            for email, total, page in self.orders
        ]
