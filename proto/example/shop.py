"""Buys two seats for a shop that collects its own payments: python shop.py ADDRESS[,ADDRESS...] API_KEY [EVENT]"""

import os
import sys
import time
import uuid
from pathlib import Path

from onsale_client import Client, Confirm, Error, Hold, Refused, api

BUYER = b"1001"


def buy(client: Client, event_id: int) -> None:
    """Holds the best two adjacent seats, confirms the order and prints the tickets."""
    event = client.call(api.GetEventRequest(event_id=event_id)).event
    print(f"{event.name}: {event.seats.free} of {event.seats.total} seats are available")

    request = Hold.best(event_id, 2).buyer(BUYER).request
    request.name_seats = True
    if event.HasField("waiting_room"):
        request.pass_token = wait_for_pass(client, event_id)
    held = client.hold(request)
    print("held:", ", ".join(held.labels))
    price = client.call(api.GetHoldRequest(event_id=event_id, hold_id=held.hold_id)).price
    if price.currency:
        print("price:", price.total / 10**price.decimals, price.currency)

    # Collect the payment here. If it fails, call `release` to release the seats immediately.
    order = client.confirm(Confirm(held, "payment-1"))
    print("ordered:", uuid.UUID(bytes=order.order_id))
    for ticket in client.call(api.GetTicketsRequest(event_id=event_id, order_id=order.order_id)).tickets:
        print("ticket", ticket.number, "code:", ticket.code)


def wait_for_pass(client: Client, event_id: int) -> str:
    """Joins the waiting room and waits until the buyer is admitted."""
    client.call(api.JoinRequest(event_id=event_id, visitor=BUYER))
    while True:
        try:
            return client.call(api.ClaimRequest(event_id=event_id, visitor=BUYER)).pass_token
        except Refused as refused:
            if refused.reason != "QUEUE_REQUIRED":
                raise
        place = client.call(api.StatusRequest(event_id=event_id, visitor=BUYER)).place
        print("waiting:", api.VisitorPhase.Name(place.phase), "with", place.ahead, "ahead")
        time.sleep(2)


def main(addresses: str, api_key: str, *event: str) -> None:
    ca_cert = os.environ.get("ONSALE_CA_CERT")
    client = Client(addresses, api_key, ca_certificate=Path(ca_cert).read_bytes() if ca_cert else None)
    buy(client, int(event[0]) if event else client.call(api.ListEventsRequest()).events[-1].event_id)


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except Error as error:
        sys.exit(str(error))
