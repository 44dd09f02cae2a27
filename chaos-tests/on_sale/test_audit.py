"""Shows that the audit notices each kind of damage."""

import unittest
from dataclasses import replace

from audit import Purchase, Records, violations

TICKETS = [{"order_id": "a-b", "number": number, "place": f"Seat {number}"} for number in "12"]
CHARGE = {"payment": "7-ab", "amount": "1250"}
SOUND = Records(
    seats=2,
    purchases=[Purchase("ada@example.org", 1250, ("1", "2"))],
    orders=[{"order_id": "a-b", "mail": "ada@example.org", "total": "12.50"}],
    tickets_by_node=[TICKETS, TICKETS],
    statement=[CHARGE],
    emailed=["ada@example.org"],
)


class AuditTest(unittest.TestCase):
    def test_each_violation_is_counted(self) -> None:
        damaged = {
            "seats_sold_twice": replace(SOUND, tickets_by_node=[[row | {"place": "Seat 1"} for row in TICKETS]]),
            "seats_unaccounted_for": replace(SOUND, seats=3),
            "orders_lost_or_changed": replace(SOUND, tickets_by_node=[TICKETS[:1]]),
            "orders_without_buyer": replace(SOUND, purchases=[]),
            "orders_without_charge": replace(SOUND, statement=[CHARGE | {"amount": "1249"}]),
            "charges_without_order": replace(SOUND, statement=[CHARGE, CHARGE]),
            "orders_without_email": replace(SOUND, emailed=[]),
            "emails_without_order": replace(SOUND, orders=[]),
            "replicas_that_differ": replace(SOUND, tickets_by_node=[TICKETS, []]),
        }
        self.assertEqual(violations(SOUND), dict.fromkeys(damaged, 0))
        for kind, records in damaged.items():
            self.assertEqual(violations(records)[kind], 1, kind)
