"""Measures how the cost of reads grows with an organiser's own data, and with the events of another organiser.

Each experiment fills two nodes to different sizes, which then take turns at each read. Needs Linux.
docs/reference/benchmarks.md describes the method.
"""

import argparse
import itertools
import secrets
import statistics
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple

sys.dont_write_bytecode = True
sys.path.extend(str(Path(__file__).resolve().parent / name) for name in ("peers", "years"))

from data_set import DAY_S, ROUNDS_ON_SALE, DataSet, Platform, expect, wait_for
from fill import PRICE, SECTION_PLACES, WANTED_EMAIL, WANTED_NAME, WANTED_ORDERS, Buyer, Seller, customer
from measurements import PAUSE_S, cost
from processes import RunError
from rounds import run_script
from uses import Staff, Uses, Visitor

OWN, FOREIGN = 0, 1
WANTED = WANTED_NAME, WANTED_EMAIL
# Both sizes fill a page of this length, so that their answers are equally long.
PAGE_ROWS = 100
# Each event keeps these places for the sales between the reads.
SPARE_PLACES = 500
# The time that a sale's own work gets to end, before a read is measured.
SETTLE_S = 0.3
# The first read may build a summary, so it has no limit.
FIRST, REPEATED, AFTER_SALE = "first", "repeated", "after a sale"


class Reads(NamedTuple):
    uses: Uses
    # Makes a sale that changes the data behind these reads.
    sell: Callable[[], None]


class Experiment(NamedTuple):
    grown: str
    sizes: tuple[int, int]
    ratio_max: float
    # Adds data of a size, and returns the reads to measure.
    fill: Callable[[Platform, int], Reads]


@contextmanager
def new_platform(program: Path, directory: Path) -> Iterator[Platform]:
    platform = Platform(program, directory, DataSet(1, ROUNDS_ON_SALE, 0, int(time.time())))
    data, node = platform.data, platform.node
    (directory / "emails").mkdir(parents=True)
    (directory / "master.key").touch(0o600)
    (directory / "master.key").write_text(secrets.token_hex(32))
    # The shop's settings need a key, which only a running node can issue.
    with platform.running(node, "shop.enabled = false"):
        wait_for(node, "the cluster has all features", lambda: platform.call("GET", "/v1/customers"))
        wait_for(node, "the node is ready", lambda: node.request("GET", "/readyz"))
        data.partner = platform.call("POST", "/v1/partners", {"name": "Shop"})["partner_id"]
        data.partner_key = platform.call("POST", "/v1/keys", {"partner_id": data.partner})["key"]
        data.staff_key = platform.call("POST", "/v1/keys", {"role": "organiser", "organiser": "Organiser 0"})["key"]
    with platform.running(node, platform.shop_settings()):
        wait_for(node, "the node is ready", lambda: node.request("GET", "/readyz"))
        platform.confirm_time()
        yield platform


def add_events(platform: Platform, organiser: int, audiences: list[list[Buyer]]) -> list[int]:
    """Opens an event for each audience, and sells a ticket to each of its buyers."""
    events = []
    with closing(Seller(platform)) as seller:
        for number, buyers in enumerate(audiences):
            places = len(buyers) + SPARE_PLACES
            events.append(seller.open_event(organiser, f"Concert {number}", time.time() + 30 * DAY_S, places))
            seller.sell(events[-1], buyers)
    return events


def add_undated_event(platform: Platform, places: int, price_rules: str = "") -> str:
    """Returns the path of an event that is not open yet."""
    request = platform.node.request
    hall = f"name = 'Hall'\n[[section]]\nname = 'Floor'\nplaces = {places + SPARE_PLACES}\n"
    body = {"name": "Friends", "venue": "Hall", "plan": request("POST", "/v1/plans/convert", hall.encode())["plan"]}
    path = f"/v1/events/{platform.call('POST', '/v1/events', body, platform.data.staff_key)['event_id']}"
    prices = f"currency = 'EUR'\ntype = {{ id = 'adult' }}\nprices = {{ Floor = {PRICE} }}\n{price_rules}"
    request("PUT", f"{path}/prices", prices.encode())
    return path


def listing(platform: Platform, path: str, field: str, count: int) -> Callable[[], None]:
    """Returns a read by the organiser's staff, whose answer must have `count` items in `field`."""
    get = partial(platform.call, "GET", path, None, platform.data.staff_key)
    return lambda: expect(f"{field} of {path}", len(get()[field]), count)


def counter_sales(
    platform: Platform, path: str, section: int = 0, codes: Iterator[str] | None = None
) -> Callable[[], None]:
    """Returns a sale of one ticket at an event's counter, each time to a new buyer and with the next promo code."""
    buyers = map(customer, itertools.count(1_000_000))

    def sell() -> None:
        cart = {"lines": [{"quantity": 1, "section": section}], "codes": [next(codes)] if codes else []}
        hold = platform.call("POST", f"{path}/counter/holds", cart)
        name, email = next(buyers)
        order = {"hold_id": hold["hold_id"], "payment_reference": "cash", "name": name, "email": email}
        platform.call("POST", f"{path}/counter/orders", order)

    return sell


def members(platform: Platform, count: int) -> Reads:
    path, request = add_undated_event(platform, count), platform.node.request
    request("PUT", f"{path}/policy", b"[returns]\n")
    request("PUT", f"{path}/membership-plan", {"class": "club", "months": 12, "tickets_per_event": 2})
    request("POST", f"{path}/open")
    rows = [("Name", "Email"), WANTED, *map(customer, range(count - 1))]
    request("POST", f"{path}/members/import", "".join(f"{name},{email}\n" for name, email in rows).encode())
    search = listing(platform, f"{path}/members?q=Regular", "members", 1)
    return Reads({"Search on Members": search}, counter_sales(platform, path))


def promo_codes(platform: Platform, count: int) -> Reads:
    path = add_undated_event(platform, 1, "rule = { id = 'guests', kind = 'percent', off = 50, uses_per_code = 1 }")
    codes = platform.call("POST", f"{path}/codes/generate", {"rule": "guests", "count": count})["codes"]
    platform.call("POST", f"{path}/open")
    page = listing(platform, f"{path}/codes?page_size={PAGE_ROWS}", "rows", min(count, PAGE_ROWS))
    return Reads({"List of promo codes": page}, counter_sales(platform, path, codes=iter(codes)))


def orders(platform: Platform, count: int) -> Reads:
    """One event has `count` orders, and a tenth of its buyers return for a second."""
    buyers, staff = [WANTED, *map(customer, range(count - 1))], Staff(platform, is_operator=False)
    returning = buyers[1 : 1 + count // 10]
    platform.data.events = add_events(platform, OWN, [buyers, returning])
    page = f"/v1/reports/returning-buyers?page_size={PAGE_ROWS}"
    uses: Uses = {
        "Returning buyers": listing(platform, page, "rows", min(len(returning), PAGE_ROWS)),
        "An event's revenue": partial(staff.get, f"events/{platform.data.events[0]}/revenue"),
        "Search on Orders": partial(staff.search, WANTED_NAME, 1),
    }
    return Reads(uses, counter_sales(platform, f"/v1/events/{platform.data.events[0]}", count // SECTION_PLACES))


def buyer_among_events(platform: Platform, count: int, organiser: int) -> Reads:
    """Adds a buyer's events, and `count` events of an organiser with one stranger each. One of each kind sells."""
    platform.data.events = add_events(platform, OWN, [[WANTED]] * WANTED_ORDERS)
    others = add_events(platform, organiser, [[customer(number)] for number in range(count)])
    sales = [counter_sales(platform, f"/v1/events/{events[0]}") for events in (platform.data.events, others)]

    def sell() -> None:
        for sale in sales:
            sale()

    buyer = Visitor(platform)
    buyer.sign_in()
    search = listing(platform, "/v1/customers?q=Regular", "customers", 1)
    return Reads({"Search on Customers": search, "My tickets": buyer.my_tickets}, sell)


def own_events(platform: Platform, count: int) -> Reads:
    uses, sell = buyer_among_events(platform, count, OWN)
    sell()
    return Reads({"Takings": listing(platform, "/v1/takings", "events", 2), **uses}, sell)


EXPERIMENTS = [
    Experiment("members", (1_000, 10_000), 3, members),
    Experiment("codes", (1_000, 10_000), 3, promo_codes),
    Experiment("orders", (1_000, 10_000), 3, orders),
    Experiment("events", (50, 500), 3, own_events),
    Experiment("foreign events", (50, 5_000), 1.5, partial(buyer_among_events, organiser=FOREIGN)),
]


def run(experiment: Experiment, options: argparse.Namespace, directory: Path) -> list[str]:
    """Prints a row for each read, and returns those that grew too much."""
    sizes = [max(1, round(size * options.scale)) for size in experiment.sizes]
    start = partial(new_platform, options.program.absolute())
    with start(directory / "small") as small, start(directory / "large") as large:
        runs = [(platform, experiment.fill(platform, size)) for platform, size in zip((small, large), sizes)]
        costs = defaultdict[tuple[str, str, Platform], list[float]](list)
        for platform in small, large:
            platform.wait_until_quiet()
        for repeat in range(1 + options.repeats):
            time.sleep(PAUSE_S)
            for name, state in itertools.product(runs[0][1].uses, [REPEATED, AFTER_SALE] if repeat else [FIRST]):
                for platform, reads in runs[:: (-1) ** repeat]:
                    if state == AFTER_SALE:
                        reads.sell()
                        time.sleep(SETTLE_S)
                    costs[name, state, platform].append(cost(platform.node, reads.uses[name]).cpu_ms)
    missed, grown = [], f"{sizes[0]:,} to {sizes[1]:,} {experiment.grown}"
    for name, state in itertools.product(runs[0][1].uses, [FIRST, REPEATED, AFTER_SALE]):
        before, after = (statistics.median(costs[name, state, platform]) for platform in (small, large))
        limit = "" if state == FIRST else experiment.ratio_max
        cells = f"{before:.1f} | {after:.1f} | {after / before:.2f} | {limit}"
        print(f"| {name} | {state} | {grown} | {cells} |", flush=True)
        if state != FIRST and after > experiment.ratio_max * before:
            missed.append(f"{name} ({state}), from {grown}")
    return missed


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the onsale program")
    parser.add_argument("--scale", type=float, default=1, help="multiplies every size")
    parser.add_argument("--repeats", type=int, default=9, help="measurements of each read")
    names = [experiment.grown for experiment in EXPERIMENTS]
    parser.add_argument("--only", nargs="+", choices=names, default=names, help="what to grow")
    options = parser.parse_args()
    if min(options.scale, options.repeats) <= 0:
        parser.error("--scale and --repeats must be positive")
    print("| CPU, ms | read | what grew | small | large | ratio | limit |\n|---|---|---|--:|--:|--:|--:|")
    missed = []
    for experiment in (it for it in EXPERIMENTS if it.grown in options.only):
        with tempfile.TemporaryDirectory() as directory:
            missed += run(experiment, options, Path(directory))
    if missed:
        raise RunError(f"these reads exceed their limits: {'; '.join(missed)}")


if __name__ == "__main__":
    run_script(main)
