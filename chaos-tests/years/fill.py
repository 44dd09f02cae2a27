"""Fills a platform through its APIs, while libfaketime moves the node's clock through the years."""

import random
import secrets
import shlex
import struct
import sys
import time
from collections.abc import Iterable
from contextlib import closing
from functools import partial
from pathlib import Path

from data_set import ROUNDS_ON_SALE, Platform, expect, timestamp, wait_for
from grpc_client import MESSAGE_HEADER, Connection
from processes import RunError

PRICE = 50
SECTION_PLACES = 5_000
# The buyer whom the searches look for has an order in each of the first organiser's newest events.
WANTED_NAME, WANTED_EMAIL, WANTED_ORDERS = "Regular Buyer", "regular.buyer@example.org", 3
CUSTOMERS_PER_ORGANISER = 10_000
# The most that fit into one HTTP/2 frame, and the most that wait for an answer.
ORDERS_PER_MESSAGE, CALLS_AT_ONCE = 100, 250
# The packed calls of session.proto.
HOLD = struct.Struct("<HBxIQ16s16s16sIBBHH")
CONFIRM = struct.Struct("<HBxIQ16s16s16sB16s")
SYLLABLES = [consonant + vowel for consonant in "bdfghklmnprstv" for vowel in "aeiou"]
WORDS = [(first + second).title() for first in SYLLABLES for second in SYLLABLES]

Buyer = tuple[str, str]


def customer(number: int) -> Buyer:
    """Returns a name, from 499 first names and 4,900 surnames, and a unique email address."""
    first, last = WORDS[number % 499 * 9], WORDS[number % len(WORDS)] + "son"
    return f"{first} {last}", f"{first}.{last}{number}@example.org".lower()


def varint(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + varint(number >> 7)


def count_done(stream: bytes) -> int:
    """Counts the successful packed results of a session, whose first message has lost its header."""
    at = done = 0
    while at < len(stream):
        length = shift = 0
        while shift == 0 or stream[at] & 0x80:
            at += 1
            length, shift = length | (stream[at] & 0x7F) << shift, shift + 7
        at, end = at + 1, at + 1 + length
        while at < end:
            done += stream[at + 2] == 0
            at += stream[at] | stream[at + 1] << 8
        at += MESSAGE_HEADER.size
    return done


def call_all(connection: Connection, requests: Iterable[bytes]) -> list[bytes]:
    count, responses = len([connection.start(request) for request in requests]), list[bytes]()
    while len(responses) < count:
        responses += connection.exchange().values()
    return responses


class Seller:
    """A partner that holds a place, confirms its payment and stores the buyer's contact."""

    def __init__(self, platform: Platform) -> None:
        self.platform, self.offset_s = platform, 0
        connect = partial(Connection, platform.data.ports[1], key=platform.data.partner_key)
        self.session = connect("/onsale.channel.v1.SessionService/Session")
        self.contacts = connect("/onsale.channel.v1.AfterSaleService/DescribeOrder")

    def close(self) -> None:
        self.session.close()
        self.contacts.close()

    def open_event(self, organiser: int, name: str, starts_s: float, places: int, key: str = "") -> int:
        block = {"capacity": min(places, SECTION_PLACES), "prices": {"adult": str(PRICE)}}
        products = [{"name": f"Block {first}", **block} for first in range(0, places, SECTION_PLACES)]
        about = {"name": name, "venue": f"Hall {organiser}", "organiser": f"Organiser {organiser}"}
        body = {
            "event": {**about, "starts_at": timestamp(starts_s)},
            "edits": {"currency": "EUR", "types": [{"id": "adult"}], "products": products},
        }
        event: int = self.platform.call("POST", "/v1/events-from-products", body, key)["event_id"]
        self.platform.call("PUT", f"/v1/events/{event}/sellers", {"invited_only": False}, key)
        # By default, contacts are erased after 400 days, which would leave much less data.
        self.platform.call("PATCH", f"/v1/events/{event}/privacy", {"contact": {"keep_days": 4_000}}, key)
        self.platform.call("POST", f"/v1/events/{event}/open", None, key)
        return event

    def sell(self, event: int, buyers: list[Buyer]) -> None:
        for first in range(0, len(buyers), CALLS_AT_ONCE):
            # The start of a UUIDv7.
            now = int((time.time() + self.offset_s) * 1000).to_bytes(6) + b"\x70\x00\x80"
            calls, contacts, event_id = [], [], varint(event)
            for number, (name, email) in enumerate(buyers[first : first + CALLS_AT_ONCE], first):
                noise, section = random.randbytes(29), number // SECTION_PLACES
                hold, order, key, payment = now + noise[:7], now + noise[7:14], now + noise[14:21], noise[21:].hex()
                calls.append(
                    HOLD.pack(HOLD.size, 1, 2 * number, event, hold, hold, noise, 0, 1, 3, section, 1)
                    + CONFIRM.pack(CONFIRM.size, 4, 2 * number + 1, event, order, hold, order, 16, payment.encode())
                )
                contact = b"\x0a%c%b\x1a%c%b" % (len(name), name.encode(), len(email), email.encode())
                contacts.append(b"\x08%b\x12\x10%b\x1a\x10%b\x22%c%b" % (event_id, key, order, len(contact), contact))
            packed = (b"".join(calls[at : at + ORDERS_PER_MESSAGE]) for at in range(0, len(calls), ORDERS_PER_MESSAGE))
            results = call_all(self.session, (b"\x12" + varint(len(part)) + part for part in packed))
            expect(f"successful calls to event {event}", sum(map(count_done, results)), 2 * len(calls))
            call_all(self.contacts, contacts)

    def sell_round(self, age: int) -> None:
        data, count = self.platform.data, self.platform.data.orders_per_event
        for organiser in range(data.organisers):
            name = f"{WORDS[(organiser * 101 + age) % len(WORDS)]} {'Concert' if age < ROUNDS_ON_SALE else 'Recital'}"
            event = self.open_event(organiser, name, data.starts_s(age), 2 * count)
            first = organiser * CUSTOMERS_PER_ORGANISER
            customers = range(first, first + max(count, CUSTOMERS_PER_ORGANISER))
            buyers = [customer(number) for number in random.Random(f"{organiser} {age}").sample(customers, count)]
            if organiser == 0:
                data.events.insert(0, event)
                if age < WANTED_ORDERS:
                    buyers[count // 2] = WANTED_NAME, WANTED_EMAIL
            self.sell(event, buyers)
            paid = {"kind": "partner_paid", "amount": str(-PRICE * count), "partner_id": data.partner}
            self.platform.call("POST", f"/v1/events/{event}/ledger/transfers", {**paid, "reference": "Settled"})


def send_skipped_emails(platform: Platform) -> None:
    """The years pass without a mail server. The first one gets the confirmations of all events that are on sale."""
    data, node = platform.data, platform.node
    orders = data.organisers * min(data.rounds, ROUNDS_ON_SALE) * data.orders_per_event

    def has_sent_more_than(count: float) -> bool:
        # Nobody reads them, and together they would take gigabytes.
        for path in (platform.directory / "emails").glob("*.json"):
            path.unlink()
        return platform.emails_sent() > count

    with platform.running(node, platform.shop_settings()):
        wait_for(node, "the node is ready", lambda: node.request("GET", "/readyz"))
        platform.confirm_time()
        while (sent := platform.emails_sent()) < orders:
            wait_for(node, "more emails are sent", partial(has_sent_more_than, sent), 1)
            time.sleep(1)
        platform.wait_until_quiet()
        expect("emails for the orders of current events", platform.emails_sent(), orders)
        platform.snapshot()


def fill(platform: Platform) -> None:
    data, node, directory, program = platform.data, platform.node, platform.directory, platform.node.program
    library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
    if library is None:
        raise RunError("cannot shift the node's clock: install libfaketime")

    def shift_clock(to_s: float) -> int:
        offset_s = round(to_s - time.time())
        (directory / "clock.new").write_text(f"{offset_s:+}")
        (directory / "clock.new").replace(directory / "clock")
        return offset_s

    directory.mkdir(parents=True)
    (directory / "master.key").touch(0o600)
    (directory / "master.key").write_text(secrets.token_hex(32))
    command = ["env", f"LD_PRELOAD={library}", f"FAKETIME_TIMESTAMP_FILE={directory}/clock"]
    command += ["FAKETIME_CACHE_DURATION=1", "FAKETIME_DONT_FAKE_MONOTONIC=1", str(program)]
    node.program = directory / "shifted"
    node.program.touch(0o700)
    node.program.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
    shift_clock(data.sold_s(data.rounds))
    # Years pass in minutes, so events are archived sooner than by default.
    with platform.running(node, "shop.enabled = false\nsale.archive_after_s = 1"):
        wait_for(node, "the cluster has all features", lambda: platform.call("GET", "/v1/customers"))
        wait_for(node, "the node is ready", lambda: node.request("GET", "/readyz"))
        data.partner = platform.call("POST", "/v1/partners", {"name": "Shop"})["partner_id"]
        data.partner_key = platform.call("POST", "/v1/keys", {"partner_id": data.partner})["key"]
        data.staff_key = platform.call("POST", "/v1/keys", {"role": "organiser", "organiser": "Organiser 0"})["key"]
        for age in reversed(range(data.rounds)):
            offset_s = shift_clock(data.sold_s(age))
            platform.confirm_time(offset_s)
            with closing(Seller(platform)) as seller:
                seller.offset_s = offset_s
                seller.sell_round(age)
            if age % 10 == 0:
                cpu_s, resident, _ = node.usage()
                print(f"{directory.name}: {age} rounds left, {cpu_s:.1f} s CPU, {resident >> 20} MiB", file=sys.stderr)
        platform.confirm_time(shift_clock(time.time()))
        platform.wait_until_quiet()
        platform.snapshot()
    send_skipped_emails(platform)
    platform.save()
