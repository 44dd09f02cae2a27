"""A closed loop of holds and confirmations on etcd."""

import itertools
import time
from typing import NamedTuple

from etcd_api import else_get, if_absent, if_equal, succeeded, then_put
from grpc_client import Connection
from measure import Operation
from processes import RunError

# Requests are encoded once. Each operation replaces the placeholder with a number of the same length.
PLACEHOLDER = b"<--number-->"
SEATS, HOLDS, ORDERS = b"seat/", b"hold/", b"order/"
SEAT, HOLD, ORDER = SEATS + PLACEHOLDER, HOLDS + PLACEHOLDER, ORDERS + PLACEHOLDER
# A seat's value names its owner. The keys of holds and orders are the idempotency keys.
PLACE = if_absent(HOLD) + if_absent(SEAT) + then_put(SEAT, HOLD) + then_put(HOLD, SEAT) + else_get(HOLD)
CONFIRM = if_absent(ORDER) + if_equal(SEAT, HOLD) + then_put(SEAT, ORDER) + then_put(ORDER, SEAT) + else_get(ORDER)


class Call(NamedTuple):
    template: bytes
    number: bytes
    operation_began: float


class Buyers:
    """A fixed number of buyers, each with one call outstanding."""

    def __init__(self, connection: Connection, concurrency: int) -> None:
        self.connection = connection
        self.numbers = itertools.count()
        self.calls: dict[int, Call] = {}
        self.operations: list[Operation] = []
        for _ in range(concurrency):
            self._begin()

    def buy_for(self, seconds: int) -> None:
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            self._advance(begin_more=True)

    def finish(self) -> None:
        """Completes the operations in flight, so that every stored order is counted."""
        while self.calls:
            self._advance(begin_more=False)

    def _begin(self) -> None:
        self._start(Call(PLACE, b"%0*d" % (len(PLACEHOLDER), next(self.numbers)), time.monotonic()))

    def _start(self, call: Call) -> None:
        self.calls[self.connection.start(call.template.replace(PLACEHOLDER, call.number))] = call

    def _advance(self, *, begin_more: bool) -> None:
        for stream, response in self.connection.exchange().items():
            template, number, began = self.calls.pop(stream)
            if not succeeded(response):
                raise RunError(f"etcd refused a transaction on seat {int(number)}")
            if template is PLACE:
                self._start(Call(CONFIRM, number, began))
            else:
                self.operations.append(Operation(time.time(), time.monotonic() - began))
                if begin_more:
                    self._begin()
