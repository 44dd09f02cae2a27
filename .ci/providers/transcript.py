"""Reads the traffic that node/tests/providers/transcript.rs records."""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Protocol
from urllib.parse import parse_qsl


class Mismatch(Exception):
    """A message disagrees with a schema or an SDK."""


def require(condition: object, why: str) -> None:
    if not condition:
        raise Mismatch(why)


@dataclass
class Message:
    headers: dict[str, str]
    body: str

    @staticmethod
    def read(recorded: dict[str, Any]) -> "Message":
        return Message({name.lower(): value for name, value in recorded["headers"]}, recorded["body"])


class Exchange:
    def __init__(self, line: str) -> None:
        recorded = json.loads(line)
        self.method: str = recorded["method"]
        self.target: str = recorded["target"]
        self.status: int = recorded["status"]
        self.request, self.response = Message.read(recorded["request"]), Message.read(recorded["response"])
        self.webhook = Message.read(recorded["webhook"]) if recorded["webhook"] else Message({}, "")
        self.path, _, query = self.target.partition("?")
        is_form = "x-www-form-urlencoded" in self.request.headers.get("content-type", "")
        self.fields = parse_qsl(f"{query}&{self.request.body if is_form else ''}", keep_blank_values=True)


class Judge(Protocol):
    # For each operation that must occur, a pattern in its recorded line and a replacement that must be refused.
    faults: list[tuple[str, str, str]]

    def check(self, exchange: Exchange) -> Iterator[str]:
        """Yields the name of each operation that it has checked. Raises Mismatch."""
