"""What the visitors do: join the lobby, poll, and buy when their turn comes."""

import asyncio
import json
import random
import re
import time
from collections.abc import Iterator
from contextlib import closing

from audit import Purchase
from browser import Browser, expect, fields, find
from draw import rank_at
from http_client import RETRY_S, Client, Timings
from processes import RunError

PARTY_MAX = 4
STATUS_POLL_S = 1
# These two are the intervals of `queue.js` and `checkout.js`.
ROOM_POLL_S = 20
PAYMENT_POLL_S = 0.5


def party_of(visitor: int) -> int:
    return 1 + visitor % PARTY_MAX


class Crowd:
    def __init__(self, shop_port: int, sandbox_port: int, event: int) -> None:
        self._shop_port, self._sandbox_port, self._event = shop_port, sandbox_port, b"/en/e/%d" % event
        self.timings = Timings()
        # The visitor, URL and cookies of each place, by arrival rank.
        self.places: dict[int, tuple[int, bytes, bytes]] = {}
        self.purchases: list[Purchase] = []
        self.tickets = 0
        # When buyers completed the steps that need the leader. Holds alone come in waves.
        self.served_at: list[float] = []

    def _connect(self, port: int) -> closing[Client]:
        return closing(Client(port, self.timings))

    async def join(self, visitors: Iterator[int]) -> None:
        """Has visitors join on one connection. Each one's page travels with the next one's form."""
        url = self._event + b"/queue/join"
        joined, place = None, b""
        with self._connect(self._shop_port) as shop:
            while (visitor := next(visitors, None)) is not None or joined:
                pages = [("queue page", joined.request(place))] if joined else []
                browser = None if visitor is None else Browser(visitor)
                if browser:
                    pages.append(("join", browser.request(url, b"party=%d&email=" % party_of(browser.visitor))))
                responses = await shop.send(*pages)
                if joined:
                    rank = int(find(rb'"rank":(\d+)', responses[0]))
                    self.places[rank] = (joined.visitor, place, joined.cookies)
                if browser:
                    place = expect("join", responses[-1], 303).location()
                    browser.keep_cookies(responses[-1])
                joined = browser

    async def poll(self, share: float) -> None:
        """Sends a share of the waiting visitors' polls on one connection, until it is cancelled."""
        page = ("room poll", Browser(0).request(self._event + b"/room.json"))
        due, counted_at = 0.0, time.monotonic()
        with self._connect(self._shop_port) as shop:
            while True:
                await asyncio.sleep(random.uniform(0, 0.1))
                now = time.monotonic()
                due += (now - counted_at) * share * (len(self.places) - len(self.purchases)) / ROOM_POLL_S
                counted_at = now
                while due >= 1:
                    expect("room poll", (await shop.send(page))[0], 200)
                    due -= 1

    async def drawn(self) -> Iterator[int]:
        """Waits for the draw, and returns the ranks in queue order."""
        with self._connect(self._shop_port) as shop:
            while True:
                response = await Browser(0).open(shop, "room poll", self._event + b"/room.json", 200)
                room = json.loads(response.content())
                if room["seed"]:
                    seed, count = bytes.fromhex(room["seed"]), room["lanes"][0]["lobby_len"]
                    return (rank_at(seed, count, position) for position in range(count))
                await asyncio.sleep(0.1)

    async def buy(self, ranks: Iterator[int]) -> None:
        """Takes one visitor after another from the head of the queue through the shop."""
        with self._connect(self._shop_port) as shop, self._connect(self._sandbox_port) as sandbox:
            # A join that was repeated can leave a place that nobody knows.
            for visitor, place, cookies in filter(None, map(self.places.get, ranks)):
                browser = Browser(visitor, cookies)
                if await self._wait_for_turn(shop, browser, place):
                    basket = await self._hold(shop, browser, place)
                    self.served_at.append(time.monotonic())
                    self.purchases.append(await self._pay(shop, sandbox, browser, basket))
                    self.tickets += len(self.purchases[-1].tickets)

    async def _wait_for_turn(self, shop: Client, browser: Browser, place: bytes) -> bool:
        """Returns false for a party that is larger than the number of seats left."""
        while True:
            response = await browser.open(shop, "status poll", place + b"/status.json?check=1", 200)
            status = json.loads(response.content())
            if not status["waiting"] or status["skipped"]:
                return not status["waiting"]
            await asyncio.sleep(STATUS_POLL_S * random.uniform(0.75, 1.25))

    async def _hold(self, shop: Client, browser: Browser, place: bytes) -> bytes:
        """Returns the basket's URL. A party that is refused tries again with one ticket less."""
        # During an outage, the page shows the visitor as still waiting.
        while b'id="ahead"' in (page := await browser.open(shop, "your turn", place + b"?check=1", 200)).content():
            await asyncio.sleep(STATUS_POLL_S)
        url, quantity = find(rb'id="enter" href="([^"]+)"', page), party_of(browser.visitor)
        while True:
            form = fields(await browser.open(shop, "seat picker", url, 200))
            if "category" in form:
                form |= {"quantity": str(quantity), "split": "on"}
                response = await browser.open(shop, "hold", url, 303, 422, form=form)
                if response.status == 303:
                    return response.location()
                quantity = max(1, quantity - 1)
            await asyncio.sleep(RETRY_S)

    async def _pay(self, shop: Client, sandbox: Client, browser: Browser, basket: bytes) -> Purchase:
        form = fields(await browser.open(shop, "checkout", basket, 200))
        self.served_at.append(time.monotonic())
        form |= {"name": f"Buyer {browser.visitor}", "email": f"buyer{browser.visitor}@example.org", "do": "pay"}
        url = (await browser.open(shop, "start payment", basket, 303, form=form)).location()
        if url.startswith(b"/"):
            raise RunError(f"the checkout led to {url.decode()} instead of the provider")
        self.served_at.append(time.monotonic())
        stranger = Browser(browser.visitor)
        await stranger.open(sandbox, "provider page", url, 200)
        url = (await stranger.open(sandbox, "pay", url, 303, form={"do": "pay"})).location()
        delay_s = PAYMENT_POLL_S
        while (response := await browser.open(shop, "return", url, 200, 303)).status == 200:
            await asyncio.sleep(delay_s)
            delay_s = min(1.3 * delay_s, 10)
        order = await browser.open(shop, "order page", response.location(), 200)
        self.served_at.append(time.monotonic())
        tickets = re.findall("Ticket number</dt><dd>([^<]+)", order.content().decode())
        if not tickets:
            raise RunError(f"the order page of {form['email']} has no tickets")
        return Purchase(form["email"], int(form["total"]), tuple(sorted(tickets)))
