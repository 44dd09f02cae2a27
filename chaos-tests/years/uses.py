"""What buyers and staff do on a platform. Each use sends the requests of its page, and checks the answers."""

import itertools
import json
import re
import time
from collections.abc import Callable
from contextlib import closing
from decimal import Decimal
from functools import partial
from http.cookiejar import CookieJar
from typing import Any
from urllib.parse import urlencode
from urllib.request import HTTPCookieProcessor, ProxyHandler, Request, build_opener

from data_set import DAY_S, ROUNDS_ON_SALE, TIMEOUT_S, Platform, day, expect, timestamp, wait_for
from fill import PRICE, WANTED_EMAIL, WANTED_NAME, WANTED_ORDERS, WORDS, Seller, customer
from processes import LOOPBACK

Uses = dict[str, Callable[[], None]]
CACHED_PAGES = 50
NEW_ORDERS = 10


def column(table: Any, name: str) -> list[Any]:
    index = [it["name"] for it in table["columns"]].index(name)
    return [row[index] for row in table["rows"]]


class Visitor:
    def __init__(self, platform: Platform) -> None:
        self.platform, self.origin = platform, f"http://{LOOPBACK}:{platform.data.ports[3]}"
        self.browser = build_opener(ProxyHandler({}), HTTPCookieProcessor(CookieJar()))
        self.searches = itertools.count()

    def page(self, path: str, form: dict[str, str] | None = None) -> str:
        request = Request(self.origin + path, urlencode(form).encode() if form else None, {"Origin": self.origin})
        with self.browser.open(request, timeout=TIMEOUT_S) as response:
            return str(response.read().decode())

    def submit(self, path: str, **fields: str) -> None:
        hidden = re.findall(r'<input type="hidden" name="([^"]*)" value="([^"]*)"', self.page(path))
        self.page(path, dict(hidden) | fields)

    def sign_in(self) -> None:
        def links() -> list[str]:
            files = (self.platform.directory / "emails").glob("sign-in-*.json")
            texts = (json.loads(it.read_text())["data"]["text"] for it in files)
            return re.findall(r"/en/sign-in/\S+", " ".join(texts))

        wait_for(self.platform.node, "the shop is ready", lambda: self.page("/en/sign-in"))
        self.submit("/en/sign-in", email=WANTED_EMAIL)
        wait_for(self.platform.node, "the sign-in email arrives", links)
        self.submit(links()[0])

    def browse(self, path: str, times: int = 1) -> None:
        for _ in range(times):
            page = self.page(path)
            expect(f"current and past events on {path}", (" Concert" in page, " Recital" in page), (True, False))

    def search(self) -> None:
        """Finds an event by a text that no cache has seen."""
        repeats, organiser = divmod(next(self.searches), self.platform.data.organisers)
        words = WORDS[organiser * 101 % len(WORDS)] + " hall" * repeats
        self.browse(f"/en/search?{urlencode({'q': words})}")

    def my_tickets(self) -> None:
        expect("orders in My tickets", self.page("/en/orders").count('class="order-entry"'), WANTED_ORDERS)


class Staff:
    """The first organiser's staff, or the platform's operator."""

    def __init__(self, platform: Platform, is_operator: bool) -> None:
        self.platform, self.data = platform, platform.data
        self.key = "" if is_operator else self.data.staff_key
        self.organisers = self.data.organisers if is_operator else 1
        self.gross_per_round = self.organisers * self.data.orders_per_event * PRICE
        # The 30 days from the sale of the last finished events.
        from_s = self.data.sold_s(ROUNDS_ON_SALE)
        self.month = {"from": day(from_s), "until": day(from_s + 30 * DAY_S)}

    def get(self, path: str, **query: object) -> Any:
        return self.platform.call("GET", f"/v1/{path}?{urlencode(query)}", None, self.key)

    def home(self) -> None:
        """Sends the requests of the console's `pages/home.js` and `revenue.js`."""
        self.get("session")
        if not self.key:
            self.get("problems", language="en")
        for _ in range(2):
            expect(
                "organisers", len({it["organiser"] for it in self.get("events", newest=1)["events"]}), self.organisers
            )
        expect("events on sale", self.get("catalogue", order="hot")["total"], ROUNDS_ON_SALE * self.organisers)
        self.get("catalogue", order="upcoming")
        expect("issues", self.get("attention")["matters"], [])
        now_s = time.time()
        future = self.get("catalogue", order="start", **{"from": timestamp(now_s)})["events"]
        first, end = day(now_s - 27 * DAY_S), day(self.data.present_s + DAY_S)
        report = self.get("reports/accounting", by="day", **{"from": first})
        gross = sum(Decimal(it) for date, it in zip(column(report, "day"), column(report, "gross")) if date < end)
        expect("revenue on Home", gross, self.data.rounds_between(first, end) * self.gross_per_round)
        events = ",".join(str(it["event_id"]) for it in future[:4])
        self.get("reports/accounting", events=events, **{"from": day(now_s - 6 * DAY_S)})

    def search(self, text: str, count: int) -> None:
        """Sends the requests of `pages/orders.js`, for all pages of the result."""
        pages = [self.get("reports/orders", q=text)]
        while token := pages[-1].get("next_page"):
            pages.append(self.get("reports/orders", q=text, page=token))
        found = [int(event) for page in pages for event in column(page, "event_id")]
        expect(f"events with an order for {text!r}", found, self.data.events[:count])
        expect("open orders", self.get("open-orders", q=text)["orders"], [])

    def check_month(self, path: str) -> None:
        self.get("events", newest=1)
        gross = sum(map(Decimal, column(self.get(path, **self.month), "gross")))
        expect(f"gross of {path}", gross, self.data.rounds_between(*self.month.values()) * self.gross_per_round)

    def ledger(self) -> None:
        expect("takings at the counter", self.get("takings", **self.month)["events"], [])
        path = f"events/{self.data.events[ROUNDS_ON_SALE]}/ledger"
        expect("the journal has postings", bool(self.get(f"{path}/postings")["postings"]), True)
        owed = {it["account"]: it["owed"] for it in self.get(f"{path}/settlement")["accounts"]}
        expect("owed to the organiser", owed["organiser"], 100 * PRICE * self.data.orders_per_event)

    def new_sale(self) -> None:
        self.get("halls")
        self.get("events", newest=1)
        with closing(Seller(self.platform)) as seller:
            event = seller.open_event(0, "Premiere", time.time() + 200 * DAY_S, 500, self.key)
            seller.sell(event, [(customer(number)[0], "") for number in range(NEW_ORDERS)])
        expect("orders of the new event", self.get(f"events/{event}")["orders"], NEW_ORDERS)
        self.platform.call("POST", f"/v1/events/{event}/close", None, self.key)


def uses(platform: Platform) -> Uses:
    guest, buyer = Visitor(platform), Visitor(platform)
    buyer.sign_in()
    found: Uses = {
        "shop: home, uncached": partial(guest.browse, "/en/"),
        f"shop: home, {CACHED_PAGES} times": partial(guest.browse, "/en/", CACHED_PAGES),
        "shop: search, uncached": guest.search,
        f"shop: search, {CACHED_PAGES} times": partial(guest.browse, "/en/search?q=concert", CACHED_PAGES),
        "shop: My tickets": buyer.my_tickets,
    }
    for role, staff in ("organiser", Staff(platform, False)), ("operator", Staff(platform, True)):
        found |= {
            f"{role}: Home": staff.home,
            f"{role}: orders by name": partial(staff.search, WANTED_NAME, WANTED_ORDERS),
            f"{role}: orders by email": partial(staff.search, WANTED_EMAIL, WANTED_ORDERS),
            f"{role}: orders, no match": partial(staff.search, "PAY-404", 0),
            f"{role}: month's report": partial(staff.check_month, "reports/accounting"),
            f"{role}: month's statement": partial(staff.check_month, f"partners/{platform.data.partner}/statement"),
            f"{role}: takings, journal, settlement": staff.ledger,
            f"{role}: new sale": staff.new_sale,
        }
    return found
