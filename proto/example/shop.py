"""Buys two seats for a shop that collects its own payments: python shop.py ADDRESS API_KEY [EVENT]"""

import os
import pathlib
import sys
import time
import uuid
from typing import Any

import grpc
from google.rpc import error_details_pb2 as details
from grpc_status import rpc_status
from onsale.channel.v1 import admission_pb2 as admission
from onsale.channel.v1 import admission_pb2_grpc, catalogue_pb2_grpc, sales_pb2_grpc, tickets_pb2_grpc
from onsale.channel.v1 import catalogue_pb2 as catalogue
from onsale.channel.v1 import sales_pb2 as sales
from onsale.channel.v1 import tickets_pb2 as tickets

BUYER = b"1001"
ATTEMPTS_MAX = 20
# Retry after these status codes, unless the event itself rejected the request.
AGAIN = {
    grpc.StatusCode.UNAVAILABLE,
    grpc.StatusCode.RESOURCE_EXHAUSTED,
    grpc.StatusCode.DEADLINE_EXCEEDED,
    grpc.StatusCode.CANCELLED,
    grpc.StatusCode.UNKNOWN,
}


class Refused(Exception):
    """A rejected request. `what` has the details, such as which seat is taken."""

    def __init__(self, reason: str, what: dict[str, str], words: str) -> None:
        super().__init__(f"{reason}: {words} {what}")
        self.reason, self.what = reason, what


class Onsale:
    """A client for the partner API that retries safely."""

    def __init__(self, address: str, api_key: str) -> None:
        channel = channel_to(address)
        self.events = catalogue_pb2_grpc.CatalogueServiceStub(channel)
        self.sales = sales_pb2_grpc.SalesServiceStub(channel)
        self.room = admission_pb2_grpc.AdmissionServiceStub(channel)
        self.tickets = tickets_pb2_grpc.TicketsServiceStub(channel)
        self.metadata = [("authorization", f"Bearer {api_key}")]

    def ask(self, method: Any, request: Any) -> Any:
        """Retries until the outcome is known. The idempotency key stays the same, so nothing happens twice."""
        for _ in range(ATTEMPTS_MAX):
            try:
                return method(request, metadata=self.metadata, timeout=5)
            except grpc.RpcError as error:
                status = rpc_status.from_call(error)
                info, wait = details.ErrorInfo(), details.RetryInfo()
                for detail in status.details if status else ():
                    detail.Unpack(info)
                    detail.Unpack(wait)
                if "retry" in info.metadata or error.code() not in AGAIN:
                    raise Refused(info.reason, dict(info.metadata), error.details()) from None
                time.sleep(wait.retry_delay.ToMilliseconds() / 1000 or 0.1)
        raise TimeoutError("the outcome is unknown. Retry later with the same idempotency key")


def channel_to(address: str) -> grpc.Channel:
    """Opens a channel. Uses TLS if a CA certificate is set in the environment."""
    ca_cert = os.environ.get("ONSALE_CA_CERT") or os.environ.get("ONSALE_AUTHORITY")
    if not ca_cert:
        return grpc.insecure_channel(address)
    trusted = grpc.ssl_channel_credentials(pathlib.Path(ca_cert).read_bytes())
    return grpc.secure_channel(address, trusted)


def new_key() -> bytes:
    """Returns a UUIDv7. Generate one for each buyer action, just before the first attempt."""
    at_ms = time.time_ns() // 1_000_000
    random = uuid.uuid4().int & ((1 << 76) - 1)
    return uuid.UUID(int=at_ms << 80 | 7 << 76 | random).bytes


def buy(onsale: Onsale, event_id: int) -> None:
    """Holds the best two adjacent seats, confirms the order and prints the tickets."""
    event = onsale.ask(onsale.events.GetEvent, catalogue.GetEventRequest(event_id=event_id)).event
    print(f"{event.name}: {event.seats.free} of {event.seats.total} seats are available")

    request = sales.PlaceHoldRequest(event_id=event_id, idempotency_key=new_key(), buyer=BUYER, tell_price=True)
    request.lines.add().best_available.quantity = 2
    if event.HasField("waiting_room"):
        request.pass_token = wait_for_pass(onsale, event_id)
    held = onsale.ask(onsale.sales.PlaceHold, request)
    print("held:", ", ".join(names(read_seat_map(onsale, event_id), held.seats)))
    if held.HasField("price"):
        print("price:", held.price.total / 10**held.price.decimals, held.price.currency)

    # Collect the payment here. If it fails, call ReleaseHold to release the seats immediately.
    paid = sales.ConfirmHoldRequest(event_id=event_id, idempotency_key=new_key(), hold_id=held.hold_id)
    paid.payment_reference = "payment-1"
    order = onsale.ask(onsale.sales.ConfirmHold, paid)
    print("ordered:", uuid.UUID(bytes=order.order_id))
    ask = tickets.GetTicketsRequest(event_id=event_id, order_id=order.order_id)
    for ticket in onsale.ask(onsale.tickets.GetTickets, ask).tickets:
        print("ticket", ticket.number, "code:", ticket.code)


def wait_for_pass(onsale: Onsale, event_id: int) -> str:
    """Joins the waiting room and waits until the buyer is admitted."""
    onsale.ask(onsale.room.Join, admission.JoinRequest(event_id=event_id, visitor=BUYER))
    while True:
        try:
            return onsale.ask(onsale.room.Claim, admission.ClaimRequest(event_id=event_id, visitor=BUYER)).pass_token
        except Refused as refused:
            if refused.reason != "QUEUE_REQUIRED":
                raise
        place = onsale.ask(onsale.room.Status, admission.StatusRequest(event_id=event_id, visitor=BUYER)).place
        print("waiting:", admission.VisitorPhase.Name(place.phase), "with", place.ahead, "ahead")
        time.sleep(2)


def read_seat_map(onsale: Onsale, event_id: int) -> catalogue.SeatMap:
    """Reads the seat map in pages, because a stadium exceeds gRPC's message limit. A real shop caches it by ETag."""
    ask = catalogue.GetSeatMapRequest(event_id=event_id, page_bytes=4_000_000)
    answer = onsale.ask(onsale.events.GetSeatMap, ask)
    seat_map = answer.seat_map
    while answer.next_page_token:
        ask.page_token = answer.next_page_token
        answer = onsale.ask(onsale.events.GetSeatMap, ask)
        for section, more in zip(seat_map.sections, answer.seat_map.sections, strict=True):
            section.rows.extend(more.rows)
    return seat_map


def names(seat_map: catalogue.SeatMap, runs: Any) -> list[str]:
    """Returns the seats' labels from the seating plan."""
    found = []
    for run in runs:
        section = seat_map.sections[run.section]
        seats = [f"{section.name} {row.label} {seat.number}" for row in section.rows for seat in row.seats]
        found += seats[run.first : run.first + run.count] or [f"{run.count} × {section.name}"]
    return found


def main(address: str, api_key: str, *event: str) -> None:
    onsale = Onsale(address, api_key)
    listed = onsale.ask(onsale.events.ListEvents, catalogue.ListEventsRequest()).events
    buy(onsale, int(event[0]) if event else listed[-1].event_id)


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except Refused as refused:
        sys.exit(str(refused))
