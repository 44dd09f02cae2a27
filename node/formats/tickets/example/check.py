"""An offline scanner that reads one code per line and prints `enter` or the reason: python check.py BUNDLE.json GATE

It implements docs/reference/ticket-codes.md and needs `cryptography`. It does not handle exits, and keeps its scans
in memory only.
"""

import base64
import hmac
import json
import pathlib
import re
import struct
import sys
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

Json = dict[str, Any]

DAY_MS = 86_400_000
PERIOD_S = 15
CLOCK_SKEW_S = 180
THURSDAY = 3


class TicketId(NamedTuple):
    order: int
    place: int
    generation: int
    print: str


def parse_id(text: str) -> TicketId:
    parts = re.fullmatch(r"([1-9][0-9]*)-([1-9][0-9]*)-([0-9]+)-([0-9a-f]{6})", text)
    if not parts:
        raise ValueError("not a ticket's id")
    return TicketId(int(parts[1]), int(parts[2]), int(parts[3]), parts[4])


def read_varint(data: Iterator[int]) -> int:
    """Returns the next number, or 0 at the end."""
    value = 0
    for index, byte in enumerate(data):
        value |= (byte & 0x7F) << (7 * index)
        if byte < 0x80:
            break
    return value


def read_fields(payload: bytes) -> dict[int, Any]:
    """Returns the fields of a protobuf message that has only varints and strings."""
    data = iter(payload)
    fields: dict[int, Any] = {}
    while tag := read_varint(data):
        value = read_varint(data)
        fields[tag >> 3] = bytes(next(data) for _ in range(value)) if tag & 7 == 2 else value
    return fields


def totp(key: bytes, seconds: int) -> str:
    """Returns the password of RFC 6238."""
    digest = hmac.digest(key, struct.pack(">Q", seconds // PERIOD_S), "sha1")
    (number,) = struct.unpack_from(">I", digest, digest[-1] & 0xF)
    return f"{(number & 0x7FFFFFFF) % 10**8:08}"


def is_for(way: Json, ticket: Json) -> bool:
    types, sections = [name.lower() for name in way.get("types", [])], way.get("sections")
    has_type = not types or ticket["type"].lower() in types
    return has_type and (not sections or ticket["section"] is None or ticket["section"] in sections)


class Scanner:
    """One gate, with its kit and the entries that it has seen since."""

    def __init__(self, kit: Json, gate: str) -> None:
        self.kit, self.gate = kit, gate.lower()
        self.public_key = Ed25519PublicKey.from_public_bytes(base64.b64decode(kit["public_key"]))
        self.tickets = {parse_id(ticket["id"])[:2]: ticket for ticket in kit["tickets"]}

    def read_static(self, code: str) -> tuple[str, int]:
        """Returns the ticket's id and its type, counted from 1."""
        data = base64.b64decode(code[::-1], validate=True)
        version, payload_len, signature_len = struct.unpack_from(">BHH", data)
        payload, signature = data[5 : 5 + payload_len], data[5 + payload_len :]
        if version != 1 or len(signature) != signature_len:
            raise ValueError("not pretix_sig1")
        self.public_key.verify(signature, payload)
        fields = read_fields(payload)
        if fields.get(4) != self.kit["event_id"]:
            raise ValueError("another event's code")
        return fields[1].decode(), fields.get(2, 0)

    def read_rotating(self, code: str, now_ms: int) -> tuple[str, int]:
        """Returns the ticket's id and the first type, because such a code names none."""
        id_text, password, seconds = code.split(".")
        if not seconds.isdigit() or abs(int(seconds) - now_ms // 1000) > CLOCK_SKEW_S:
            raise ValueError("a code of another time")
        key = hmac.digest(base64.b64decode(self.kit["rotating_key"]), id_text.encode(), "sha256")[:20]
        if not hmac.compare_digest(password.encode(), totp(key, int(seconds)).encode()):
            raise ValueError("a wrong password")
        return id_text, 1

    def day(self, at_ms: int) -> int:
        add_ms = next((add_ms for from_ms, add_ms in reversed(self.kit["offsets"]) if from_ms <= at_ms), 0)
        return (at_ms + add_ms) // DAY_MS

    def obstacle(self, way: Json, scans: list[Json], now_ms: int) -> tuple[int, str]:
        """Returns the row and reason of the way's first obstacle. A free way ranks below them all."""
        entries = [scan["at_ms"] for scan in scans if not scan.get("exit")]
        today = self.day(now_ms)
        weekdays, pause_ms, doors = way.get("weekdays"), way.get("pause_ms"), way.get("doors")
        rows = [
            (0 < way.get("until_ms", 0) <= now_ms, "invalid_time"),
            (0 < way.get("entries_max", 0) <= len(entries), "already_redeemed"),
            (weekdays and not weekdays & (1 << (today + THURSDAY) % 7), "rules"),
            (0 < way.get("per_day_max", 0) <= sum(self.day(at_ms) == today for at_ms in entries), "already_redeemed"),
            (way.get("needs_exit") and scans and not scans[-1].get("exit"), "already_redeemed"),
            (now_ms < way.get("from_ms", 0), "invalid_time"),
            (pause_ms and entries and now_ms - entries[-1] < pause_ms, "rules"),
            (doors and not any(f"{self.gate}-".startswith(f"{door.lower()}-") for door in doors), "rules"),
            (True, "enter"),
        ]
        return next((row, reason) for row, (applies, reason) in enumerate(rows) if applies)

    def decide(self, code: str, now_ms: int) -> str:
        """Returns `enter` and remembers the scan, or returns the reason of the refusal."""
        try:
            id_text, type_place = self.read_rotating(code, now_ms) if "." in code else self.read_static(code)
            shown = parse_id(id_text)
        except (ValueError, struct.error, InvalidSignature):
            return "invalid"

        number = (shown.order, shown.place)
        ticket = self.tickets.get(number)
        if self.kit["is_cancelled"] or (ticket is None and shown.order <= self.kit["orders"]):
            return "canceled"
        if ticket is None:
            types = dict(enumerate(self.kit["types"], start=1))
            ticket = {"id": id_text, "type": types.get(type_place, ""), "section": None}

        known = parse_id(ticket["id"])
        if shown.print != known.print:
            return "invalid"
        if shown.generation < known.generation:
            return "revoked"
        if ticket.get("is_rotating_only") and "." not in code:
            return "invalid"
        if ticket.get("is_blocked"):
            return "blocked"

        scans = ticket.get("scans", [])
        ways = [way for way in self.kit["ways"] or [{"entries_max": 1}] if is_for(way, ticket)]
        _, verdict = max((self.obstacle(way, scans, now_ms) for way in ways), default=(0, "product"))
        if verdict == "enter" and self.kit.get("real_names") and not ticket.get("holder"):
            return "document_unknown"
        if verdict == "enter":
            self.tickets[number] = ticket | {"id": id_text, "scans": [*scans, {"at_ms": now_ms}]}
        return verdict


def main(kit_path: str, gate: str) -> None:
    scanner = Scanner(json.loads(pathlib.Path(kit_path).read_bytes()), gate)
    for line in sys.stdin.buffer:
        if code := line.decode("ascii", errors="replace").strip():
            print(scanner.decide(code, time.time_ns() // 1_000_000), flush=True)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(sys.argv[1], sys.argv[2])
