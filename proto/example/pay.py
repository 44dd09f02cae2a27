"""Buys two tickets through a payment provider: python pay.py ADDRESS API_KEY EVENT"""

import os
import pathlib
import sys
import time
import uuid

import grpc
from onsale.channel.v1 import payments_pb2 as payments
from onsale.channel.v1 import payments_pb2_grpc, prices_pb2_grpc, sales_pb2_grpc, tickets_pb2_grpc
from onsale.channel.v1 import prices_pb2 as prices
from onsale.channel.v1 import sales_pb2 as sales
from onsale.channel.v1 import tickets_pb2 as tickets


def channel_to(address: str) -> grpc.Channel:
    """Opens a channel. Uses TLS if a CA certificate is set in the environment."""
    ca_cert = os.environ.get("ONSALE_CA_CERT") or os.environ.get("ONSALE_AUTHORITY")
    if not ca_cert:
        return grpc.insecure_channel(address)
    trusted = grpc.ssl_channel_credentials(pathlib.Path(ca_cert).read_bytes())
    return grpc.secure_channel(address, trusted)


def new_key() -> bytes:
    """Returns a UUIDv7."""
    return uuid.UUID(int=(time.time_ns() // 1_000_000) << 80 | 7 << 76 | uuid.uuid4().int >> 52).bytes


def main(address: str, api_key: str, event: int) -> None:
    """Holds two seats, waits for the payment and prints the ticket codes."""
    channel, me = channel_to(address), [("authorization", f"Bearer {api_key}")]
    quote = prices.QuoteTicketsRequest(event_id=event)
    quote.lines.add(category=0).tickets.count = 2
    price = prices_pb2_grpc.PricesServiceStub(channel).QuoteTickets(quote, metadata=me).price
    print(f"quote for two top-category tickets: {price.total} {price.currency} in minor units")

    request = sales.PlaceHoldRequest(event_id=event, idempotency_key=new_key(), total_max=price.total)
    request.lines.add().best_available.quantity = 2
    hold = sales_pb2_grpc.SalesServiceStub(channel).PlaceHold(request, metadata=me)

    shop = payments_pb2_grpc.PaymentsServiceStub(channel)
    start = payments.StartPaymentRequest(event_id=event, idempotency_key=new_key(), hold_id=hold.hold_id)
    payment = shop.StartPayment(start, metadata=me).payment
    print(f"pay {payment.amount} {payment.currency} here: {payment.url}")
    which = payments.GetPaymentRequest(event_id=event, order_id=payment.order_id)
    while payment.state in (payments.PAYMENT_STATE_AWAITING, payments.PAYMENT_STATE_CLOSING):
        time.sleep(1)
        payment = shop.GetPayment(which, metadata=me).payment

    order = tickets.GetTicketsRequest(event_id=event, order_id=payment.order_id)
    for ticket in tickets_pb2_grpc.TicketsServiceStub(channel).GetTickets(order, metadata=me).tickets:
        print(ticket.typed_number, ticket.ticket_type, ticket.code)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], int(sys.argv[3]))
