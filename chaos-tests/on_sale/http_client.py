"""A minimal HTTP/1.1 client with keep-alive and pipelining, which times each response."""

import asyncio
import re
import time
import zlib
from array import array
from collections import Counter, defaultdict
from typing import NamedTuple, cast

from processes import LOOPBACK

RETRY_S = 0.5
LENGTH = re.compile(rb"\r\ncontent-length: (\d+)")
# All connections read into one buffer, because asyncio would allocate a large one for each read.
BUFFER = memoryview(bytearray(1 << 16))


class Response(NamedTuple):
    status: int
    head: bytes
    body: bytes
    received_at: float

    def location(self) -> bytes:
        return self.head.partition(b"\r\nlocation: ")[2].partition(b"\r")[0]

    def content(self) -> bytes:
        return zlib.decompress(self.body, 31) if b"content-encoding: gzip" in self.head else self.body


class Timings:
    """The latencies in seconds and the repeated requests, by page."""

    def __init__(self) -> None:
        self.latencies: defaultdict[str, array[float]] = defaultdict(lambda: array("f"))
        self.retries: Counter[str] = Counter()
        self.bytes: Counter[str] = Counter()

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


class Connection(asyncio.BufferedProtocol):
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        self._received, self._expected = b"", 0
        self._responses: list[Response] = []
        self._done: asyncio.Future[list[Response]] = asyncio.Future()

    def exchange(self, requests: list[bytes]) -> asyncio.Future[list[Response]]:
        """Returns fewer responses than requests if the connection closes."""
        self._responses, self._expected, self._done = [], len(requests), asyncio.Future()
        self.transport.write(b"".join(requests))
        return self._done

    def get_buffer(self, sizehint: int) -> memoryview:
        return BUFFER

    def buffer_updated(self, nbytes: int) -> None:
        data = self._received + BUFFER[:nbytes]
        while (start := data.find(b"\r\n\r\n") + 4) >= 4:
            length = LENGTH.search(data, 0, start)
            end = start + (int(length[1]) if length else 0)
            if len(data) < end:
                break
            self._responses.append(Response(int(data[9:12]), data[:start], data[start:end], time.monotonic()))
            data = data[end:]
        self._received = data
        if len(self._responses) == self._expected:
            self._finish()

    def connection_lost(self, exc: Exception | None) -> None:
        self._finish()

    def _finish(self) -> None:
        if not self._done.done():
            self._done.set_result(self._responses)


class Client:
    """One connection to a loopback port, which is opened again when it closes."""

    def __init__(self, port: int, timings: Timings) -> None:
        self._port, self._timings = port, timings
        self._connection: Connection | None = None

    async def send(self, *pages: tuple[str, bytes]) -> list[Response]:
        """Pipelines named requests, and repeats those that find the server unavailable.

        A latency includes the repetitions, and the wait behind earlier requests of the pipeline.
        """
        begun, timings, results = time.monotonic(), self._timings, []
        responses = iter(await self._exchange([request for _, request in pages]))
        for page, request in pages:
            # Like a browser, try again at once if the server has just closed an idle connection.
            response = next(responses, None) or next(iter(await self._exchange([request])), None)
            while response is None or response.status in (429, 503):
                timings.retries[page] += 1
                await asyncio.sleep(RETRY_S)
                response = next(iter(await self._exchange([request])), None)
            timings.latencies[page].append(response.received_at - begun)
            timings.bytes[page] += len(response.body)
            results.append(response)
        return results

    async def _exchange(self, requests: list[bytes]) -> list[Response]:
        if self._connection is None or self._connection.transport.is_closing():
            _, self._connection = await asyncio.get_running_loop().create_connection(Connection, LOOPBACK, self._port)
        return await self._connection.exchange(requests)

    def close(self) -> None:
        if self._connection:
            self._connection.transport.close()
