"""Unary gRPC calls with small messages on one plain HTTP/2 connection.

The load shares its cores with the servers, so the client does the minimum: it sends all waiting calls in one write and
decodes no response headers. A call that ends without a message has failed.
"""

import socket
import struct
from collections import deque

from processes import LOOPBACK, TIMEOUT_S, RunError

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
INITIAL_WINDOW = 65_535
RECEIVE_WINDOW = 1 << 20
FIRST_DYNAMIC_INDEX = 62
# Length (24 bits) with type (8 bits), flags, stream.
FRAME_HEADER = struct.Struct(">IBI")
# Compression flag, length.
MESSAGE_HEADER = struct.Struct(">BI")


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return FRAME_HEADER.pack(len(payload) << 8 | kind, flags, stream) + payload


def window_update(size: int) -> bytes:
    return frame(WINDOW_UPDATE, 0, 0, size.to_bytes(4, "big"))


def header_blocks(method: str, key: str) -> tuple[bytes, bytes]:
    """Returns two HPACK blocks: the first fills the server's table, the second refers to it."""
    headers = {
        b":method": b"POST",
        b":scheme": b"http",
        b":path": method.encode(),
        b":authority": LOOPBACK.encode(),
        b"content-type": b"application/grpc",
        b"te": b"trailers",
    }
    if key:
        headers[b"authorization"] = f"Bearer {key}".encode()
    literal = b"".join(b"\x40%c%b%c%b" % (len(name), name, len(value), value) for name, value in headers.items())
    indexed = bytes(0x80 | (FIRST_DYNAMIC_INDEX + age) for age in reversed(range(len(headers))))
    return literal, indexed


class Connection:
    """A connection to a loopback port for concurrent calls of one method."""

    def __init__(self, port: int, method: str, key: str = "") -> None:
        self.method = method
        self.socket = socket.create_connection((LOOPBACK, port), TIMEOUT_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.literal_headers, self.indexed_headers = header_blocks(method, key)
        self.outgoing = bytearray(PREFACE + frame(SETTINGS, 0, 0) + window_update(RECEIVE_WINDOW))
        self.incoming = bytearray()
        self.requests: deque[tuple[int, bytes]] = deque()
        self.responses: dict[int, bytes] = {}
        self.next_stream = 1
        self.send_window = INITIAL_WINDOW
        self.consumed = 0

    def close(self) -> None:
        self.socket.close()

    def start(self, request: bytes) -> int:
        """Queues a call and returns its stream."""
        stream = self.next_stream
        self.next_stream += 2
        self.requests.append((stream, MESSAGE_HEADER.pack(0, len(request)) + request))
        self.responses[stream] = b""
        return stream

    def exchange(self) -> dict[int, bytes]:
        """Sends the queued calls, waits until at least one call ends, and returns the responses by stream."""
        ended: dict[int, bytes] = {}
        while not ended:
            self._send()
            received = self.socket.recv(1 << 16)
            if not received:
                raise RunError(f"{self.method}: the server closed the connection")
            self.incoming += received
            while len(self.incoming) >= FRAME_HEADER.size:
                length_and_kind, flags, stream = FRAME_HEADER.unpack_from(self.incoming)
                end = FRAME_HEADER.size + (length_and_kind >> 8)
                if len(self.incoming) < end:
                    break
                payload = bytes(self.incoming[FRAME_HEADER.size : end])
                del self.incoming[:end]
                if (response := self._handle(length_and_kind & 0xFF, flags, stream, payload)) is not None:
                    ended[stream] = response
        return ended

    def _send(self) -> None:
        while self.requests and len(self.requests[0][1]) <= self.send_window:
            stream, body = self.requests.popleft()
            self.send_window -= len(body)
            headers = self.literal_headers if stream == 1 else self.indexed_headers
            self.outgoing += frame(HEADERS, END_HEADERS, stream, headers) + frame(DATA, END_STREAM, stream, body)
        if self.consumed >= RECEIVE_WINDOW // 8:
            self.outgoing += window_update(self.consumed)
            self.consumed = 0
        if self.outgoing:
            self.socket.sendall(self.outgoing)
            self.outgoing.clear()

    def _handle(self, kind: int, flags: int, stream: int, payload: bytes) -> bytes | None:
        """Processes a frame and returns the response that it completes, if any."""
        if kind == DATA:
            self.responses[stream] += payload
            self.consumed += len(payload)
        elif kind == HEADERS and flags & END_STREAM:
            if not (body := self.responses.pop(stream)):
                raise RunError(f"{self.method}: the server answered with an error")
            return body[MESSAGE_HEADER.size :]
        elif kind == WINDOW_UPDATE and stream == 0:
            self.send_window += int.from_bytes(payload, "big")
        elif kind in (SETTINGS, PING) and not flags & ACK:
            self.outgoing += frame(kind, ACK, 0, payload if kind == PING else b"")
        elif kind == GOAWAY or (kind == RST_STREAM and stream in self.responses):
            raise RunError(f"{self.method}: the server broke off ({payload!r})")
        return None
