"""A minimal HTTP/1.1 client with keep-alive and pipelining, which times each response.

It shares its cores with the servers, so it resumes generators directly: asyncio's tasks cost more than a request.
"""

import asyncio
import heapq
import re
import select
import socket
import time
from array import array
from collections import Counter, defaultdict
from collections.abc import Generator
from dataclasses import dataclass
from typing import TypeVar

from inflate import gunzip
from processes import LOOPBACK

RETRY_S = 0.5
# The client looks for responses this often, because waking for each one costs more. The wait counts as latency.
TICK_S = 0.005
LENGTH = re.compile(rb"\r\ncontent-length: (\d+)")

T = TypeVar("T")
# A flow yields a socket to wait until it is readable, or a number of seconds to sleep.
Flow = Generator[socket.socket | float, None, T]


@dataclass(slots=True)
class Response:
    status: int
    head: bytes
    body: bytes
    received_at: float

    def content(self) -> bytes:
        return gunzip(self.body) if b"content-encoding: gzip" in self.head else self.body

    def location(self) -> bytes:
        return self.head.partition(b"\r\nlocation: ")[2].partition(b"\r")[0]


class Timings:
    """The latencies in seconds and the repeated requests, by page."""

    def __init__(self) -> None:
        self.latencies: defaultdict[str, array[float]] = defaultdict(lambda: array("f"))
        self.retries: Counter[str] = Counter()
        self.bytes: defaultdict[str, int] = defaultdict(int)

    def summary(self) -> dict[str, dict[str, float]]:
        return {page: self._row(page, sorted(times)) for page, times in self.latencies.items()}

    def _row(self, page: str, times: list[float]) -> dict[str, float]:
        return {
            "requests": len(times),
            "retries": self.retries[page],
            "mean_bytes": self.bytes[page] // len(times),
            "p50_ms": 1000 * times[len(times) // 2],
            "p99_ms": 1000 * times[len(times) * 99 // 100],
            "max_ms": 1000 * times[-1],
        }


class Flows:
    """Runs flows until `run` is cancelled or one of them fails."""

    def __init__(self) -> None:
        self.epoll = select.epoll()
        self.clients: dict[int, Client] = {}
        self._reading: dict[int, Flow[None]] = {}
        self._sleeping: list[tuple[float, int, Flow[None]]] = []

    def resume(self, flow: Flow[None]) -> None:
        awaited = next(flow, None)
        if isinstance(awaited, socket.socket):
            self._reading[awaited.fileno()] = flow
        elif awaited is not None:
            heapq.heappush(self._sleeping, (time.monotonic() + awaited, id(flow), flow))

    async def run(self) -> None:
        reading, sleeping = self._reading, self._sleeping
        try:
            while True:
                events, now = self.epoll.poll(0), time.monotonic()
                ready = []
                for descriptor, _ in events:
                    if descriptor in reading:
                        ready.append(reading.pop(descriptor))
                    else:
                        # The server has closed an idle connection.
                        self.clients[descriptor].close()
                for flow in ready:
                    self.resume(flow)
                while sleeping and sleeping[0][0] <= now:
                    self.resume(heapq.heappop(sleeping)[2])
                await asyncio.sleep(now + TICK_S - time.monotonic())
        finally:
            reading.clear()
            sleeping.clear()
            self.epoll.close()


class Client:
    """One connection to a loopback port, which is opened again when it closes."""

    def __init__(self, port: int, flows: Flows, timings: Timings) -> None:
        self._port, self._flows, self._timings = port, flows, timings
        self._socket: socket.socket | None = None

    def send(self, pages: tuple[str, ...], *requests: bytes) -> Flow[list[Response]]:
        """Pipelines the requests of the named pages, and repeats those that find the server unavailable.

        A latency includes the repetitions, and the wait behind earlier requests of the pipeline.
        """
        begun, timings = time.monotonic(), self._timings
        responses = yield from self._exchange(b"".join(requests), len(requests))
        for index, page in enumerate(pages):
            if index == len(responses):
                # Like a browser, try again at once if the server has just closed an idle connection.
                responses += yield from self._exchange(requests[index], 1)
            while index == len(responses) or responses[index].status in (429, 503):
                timings.retries[page] += 1
                yield RETRY_S
                if repeated := (yield from self._exchange(requests[index], 1)):
                    responses[index : index + 1] = repeated
            timings.latencies[page].append(responses[index].received_at - begun)
            timings.bytes[page] += len(responses[index].body)
        return responses

    def _exchange(self, requests: bytes, count: int) -> Flow[list[Response]]:
        """Returns fewer responses than requests if the connection closes."""
        connection, data = self._socket or self._connect(), b""
        responses: list[Response] = []
        try:
            connection.sendall(requests)
            yield connection
            while received := connection.recv(1 << 16):
                data, now = data + received, time.monotonic()
                while (start := data.find(b"\r\n\r\n") + 4) >= 4:
                    head = data[:start]
                    length = int(found[1]) if (found := LENGTH.search(head)) else 0
                    if len(data) < start + length:
                        break
                    body, data = data[start : start + length], data[start + length :]
                    responses.append(Response(int(head[9:12]), head, body, now))
                    if len(responses) == count:
                        return responses
                yield connection
        except ConnectionError:
            pass
        self.close()
        return responses

    def _connect(self) -> socket.socket:
        self._socket = socket.socket()
        self._socket.connect((LOOPBACK, self._port))
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._flows.epoll.register(self._socket, select.EPOLLIN)
        self._flows.clients[self._socket.fileno()] = self
        return self._socket

    def close(self) -> None:
        if self._socket:
            if not self._flows.epoll.closed:
                self._flows.epoll.unregister(self._socket)
            self._socket.close()
            self._socket = None
