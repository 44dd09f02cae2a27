"""Buys two tickets through a payment provider: python pay.py ADDRESS[,ADDRESS...] API_KEY EVENT"""

import os
import sys
import time
from pathlib import Path

from onsale_client import Client, Error, Hold, api


def main(addresses: str, api_key: str, event: int) -> None:
    """Holds two seats, waits for the payment and prints the ticket codes."""
    ca_cert = os.environ.get("ONSALE_CA_CERT")
    client = Client(addresses, api_key, ca_certificate=Path(ca_cert).read_bytes() if ca_cert else None)
    quote = api.QuoteTicketsRequest(event_id=event)
    quote.lines.add(category=0).tickets.count = 2
    price = client.call(quote).price
    print(f"quote for two top-category tickets: {price.total} {price.currency} in minor units")

    hold = client.hold(Hold.best(event, 2).total_max(price.total))
    payment = client.call(api.StartPaymentRequest(event_id=event, hold_id=hold.hold_id)).payment
    print(f"pay {payment.amount} {payment.currency} here: {payment.url}")
    while payment.state in (api.PAYMENT_STATE_AWAITING, api.PAYMENT_STATE_CLOSING):
        time.sleep(1)
        payment = client.call(api.GetPaymentRequest(event_id=event, order_id=payment.order_id)).payment

    for ticket in client.call(api.GetTicketsRequest(event_id=event, order_id=payment.order_id)).tickets:
        print(ticket.typed_number, ticket.ticket_type, ticket.code)


if __name__ == "__main__":
    try:
        main(sys.argv[1], sys.argv[2], int(sys.argv[3]))
    except Error as error:
        sys.exit(str(error))
