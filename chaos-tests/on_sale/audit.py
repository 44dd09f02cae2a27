"""Compares what the buyers saw with the records of the nodes, the payment provider and the email server."""

from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterable
from dataclasses import dataclass
from decimal import Decimal
from typing import NamedTuple

Rows = list[dict[str, str]]


class Purchase(NamedTuple):
    """An order as its buyer saw it: the total in cents at checkout, and the sorted numbers on the order page."""

    email: str
    total: int
    tickets: tuple[str, ...]


@dataclass(frozen=True)
class Records:
    seats: int
    purchases: list[Purchase]
    orders: Rows
    tickets_by_node: list[Rows]
    statement: Rows
    emailed: Collection[str]


def unmatched(these: Iterable[Hashable], those: Iterable[Hashable]) -> int:
    return (Counter(these) - Counter(those)).total()


def violations(records: Records) -> dict[str, int]:
    """Counts the violations of each kind. The audit passes if all are zero."""
    tickets = records.tickets_by_node[0]
    seats = {ticket["place"] for ticket in tickets}
    numbers = defaultdict(list)
    for ticket in tickets:
        numbers[ticket["order_id"]].append(ticket["number"])
    stored, owed = [], []
    for order in records.orders:
        total = int(100 * Decimal(order["total"]))
        stored.append(Purchase(order["mail"], total, tuple(sorted(numbers[order["order_id"]]))))
        owed.append((order["order_id"].replace("-", ""), total))
    # The provider knows a payment as EVENT-ORDER.
    charged = [(row["payment"].partition("-")[2], int(row["amount"])) for row in records.statement]
    buyers = [order.email for order in stored]
    return {
        "seats_sold_twice": len(tickets) - len(seats),
        "seats_unaccounted_for": abs(records.seats - len(seats)),
        "orders_lost_or_changed": unmatched(records.purchases, stored),
        "orders_without_buyer": unmatched(stored, records.purchases),
        "orders_without_charge": unmatched(owed, charged),
        "charges_without_order": unmatched(charged, owed),
        "orders_without_email": unmatched(buyers, set(records.emailed)),
        "emails_without_order": unmatched(set(records.emailed), buyers),
        "replicas_that_differ": sum(other != tickets for other in records.tickets_by_node),
    }
