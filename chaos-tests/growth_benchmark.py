"""Measures how the cost of reads grows with an organiser's own data, and with the events of another organiser.

Each experiment fills two nodes to different sizes, which then take turns at each read. Needs Linux.
docs/reference/benchmarks.md describes the method.
"""

import argparse
import secrets
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple

sys.dont_write_bytecode = True
sys.path.extend(str(Path(__file__).resolve().parent / name) for name in ("peers", "years"))

from data_set import DAY_S, ROUNDS_ON_SALE, DataSet, Platform, expect, wait_for
from fill import PRICE, WANTED_EMAIL, WANTED_NAME, WANTED_ORDERS, Buyer, Seller, customer
from measurements import PAUSE_S, cost
from processes import RunError
from rounds import run_script
from uses import Staff, Uses, Visitor

OWN, FOREIGN = 0, 1
WANTED = WANTED_NAME, WANTED_EMAIL
# Both sizes fill a page of this length, so that their answers are equally long.
PAGE_ROWS = 100


class Experiment(NamedTuple):
    grown: str
    sizes: tuple[int, int]
    ratio_max: float
    # Adds data of a size, and returns the reads to measure.
    fill: Callable[[Platform, int], Uses]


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
            events.append(seller.open_event(organiser, f"Concert {number}", time.time() + 30 * DAY_S, len(buyers) + 1))
            seller.sell(events[-1], buyers)
    return events


def add_undated_event(platform: Platform, places: int, price_rules: str = "") -> str:
    """Returns the path of an event that is not open yet."""
    request = platform.node.request
    hall = f"name = 'Hall'\n[[section]]\nname = 'Floor'\nplaces = {places}\n"
    body = {"name": "Friends", "venue": "Hall", "plan": request("POST", "/v1/plans/convert", hall.encode())["plan"]}
    path = f"/v1/events/{platform.call('POST', '/v1/events', body, platform.data.staff_key)['event_id']}"
    prices = f"currency = 'EUR'\ntype = {{ id = 'adult' }}\nprices = {{ Floor = {PRICE} }}\n{price_rules}"
    request("PUT", f"{path}/prices", prices.encode())
    return path


def listing(platform: Platform, path: str, field: str, count: int) -> Callable[[], None]:
    """Returns a read by the organiser's staff, whose answer must have `count` items in `field`."""
    get = partial(platform.call, "GET", path, None, platform.data.staff_key)
    return lambda: expect(f"{field} of {path}", len(get()[field]), count)


def members(platform: Platform, count: int) -> Uses:
    path, request = add_undated_event(platform, count), platform.node.request
    request("PUT", f"{path}/policy", b"[returns]\n")
    request("PUT", f"{path}/membership-plan", {"class": "club", "months": 12, "tickets_per_event": 2})
    request("POST", f"{path}/open")
    rows = [("Name", "Email"), WANTED, *map(customer, range(count - 1))]
    request("POST", f"{path}/members/import", "".join(f"{name},{email}\n" for name, email in rows).encode())
    return {"Search on Members": listing(platform, f"{path}/members?q=Regular", "members", 1)}


def promo_codes(platform: Platform, count: int) -> Uses:
    path = add_undated_event(platform, 1, "rule = { id = 'guests', kind = 'percent', off = 50, uses_per_code = 1 }")
    platform.call("POST", f"{path}/codes/generate", {"rule": "guests", "count": count})
    page = f"{path}/codes?page_size={PAGE_ROWS}"
    return {"List of promo codes": listing(platform, page, "rows", min(count, PAGE_ROWS))}


def orders(platform: Platform, count: int) -> Uses:
    """One event has `count` orders, and a tenth of its buyers return for a second."""
    buyers, staff = [WANTED, *map(customer, range(count - 1))], Staff(platform, is_operator=False)
    returning = buyers[1 : 1 + count // 10]
    platform.data.events = add_events(platform, OWN, [buyers, returning])
    page = f"/v1/reports/returning-buyers?page_size={PAGE_ROWS}"
    return {
        "Returning buyers": listing(platform, page, "rows", min(len(returning), PAGE_ROWS)),
        "An event's revenue": partial(staff.get, f"events/{platform.data.events[0]}/revenue"),
        "Search on Orders": partial(staff.search, WANTED_NAME, 1),
    }


def buyer_among_events(platform: Platform, count: int, organiser: int) -> Uses:
    """Adds a buyer's events, and `count` events of an organiser with one stranger each."""
    platform.data.events = add_events(platform, OWN, [[WANTED]] * WANTED_ORDERS)
    add_events(platform, organiser, [[customer(number)] for number in range(count)])
    buyer = Visitor(platform)
    buyer.sign_in()
    search = listing(platform, "/v1/customers?q=Regular", "customers", 1)
    return {"Search on Customers": search, "My tickets": buyer.my_tickets}


def own_events(platform: Platform, count: int) -> Uses:
    uses = buyer_among_events(platform, count, OWN)
    counter = f"/v1/events/{platform.data.events[0]}/counter"
    post = partial(platform.call, "POST", key=platform.data.staff_key)
    hold = post(f"{counter}/holds", {"lines": [{"quantity": 1}]})
    post(f"{counter}/orders", {"hold_id": hold["hold_id"], "payment_reference": "cash"})
    return {"Takings": listing(platform, "/v1/takings", "events", 1), **uses}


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
        costs = {name: {small: list[float](), large: list[float]()} for name in runs[0][1]}
        for platform in small, large:
            platform.wait_until_quiet()
        for repeat in range(options.repeats):
            time.sleep(PAUSE_S)
            for name, measured in costs.items():
                for platform, uses in runs[:: (-1) ** repeat]:
                    measured[platform].append(cost(platform.node, uses[name]).cpu_ms)
    missed, grown = [], f"{sizes[0]:,} to {sizes[1]:,} {experiment.grown}"
    for name, measured in costs.items():
        before, after = statistics.median(measured[small]), statistics.median(measured[large])
        cells = f"{before:.1f} | {after:.1f} | {after / before:.2f} | {experiment.ratio_max}"
        print(f"| {name} | {grown} | {cells} | {measured[large][0]:.1f} |", flush=True)
        if after > experiment.ratio_max * before:
            missed.append(f"{name}, from {grown}")
    return missed


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the onsale program")
    parser.add_argument("--scale", type=float, default=1, help="multiplies every size")
    parser.add_argument("--repeats", type=int, default=9, help="measurements of each read")
    options = parser.parse_args()
    if min(options.scale, options.repeats) <= 0:
        parser.error("--scale and --repeats must be positive")
    print("| CPU, ms | what grew | small | large | ratio | limit | large, first read |\n|---|---|--:|--:|--:|--:|--:|")
    missed = []
    for experiment in EXPERIMENTS:
        with tempfile.TemporaryDirectory() as directory:
            missed += run(experiment, options, Path(directory))
    if missed:
        raise RunError(f"these reads exceed their limits: {'; '.join(missed)}")


if __name__ == "__main__":
    run_script(main)
