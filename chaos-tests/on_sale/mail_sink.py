"""An SMTP server on loopback that delays every reply and keeps only a summary of each message."""

import asyncio
import multiprocessing
import signal
import socket
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from ctypes import c_int
from pathlib import Path
from typing import BinaryIO


class MailSink:
    """What the server had received at the last call of `update`."""

    def __init__(self, port: int, pid: int, log: BinaryIO, per_s: c_int) -> None:
        self.port, self.pid, self._log = port, pid, log
        self.pdfs: Counter[str] = Counter()
        # The IDs of each recipient's emails without a PDF.
        self.others: dict[str, list[bytes]] = {}
        # The server refuses further emails in a second. 0 is no limit.
        self.per_s = per_s
        self.bytes = 0
        self._partial = b""

    def update(self) -> int:
        """Returns the number of recipients who have a PDF."""
        *lines, self._partial = (self._partial + self._log.read()).split(b"\n")
        for recipient, has_pdf, size, message_id in map(bytes.split, lines):
            self.bytes += int(size)
            if int(has_pdf):
                self.pdfs[recipient.decode()] += 1
            else:
                self.others.setdefault(recipient.decode(), []).append(message_id)
        return len(self.pdfs)


def serve(listener: socket.socket, delay_s: float, log: BinaryIO, per_s: c_int) -> None:
    attempts = Counter[int]()

    async def session(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        async def reply(text: bytes) -> None:
            if delay_s:
                await asyncio.sleep(delay_s)
            writer.write(text + b"\r\n")

        recipient = b""
        with suppress(ConnectionError, asyncio.IncompleteReadError):
            await reply(b"220 ready")
            while (line := await reader.readline()) and not line.startswith(b"QUIT"):
                if line.startswith(b"MAIL") and per_s.value:
                    second = int(time.monotonic())
                    attempts[second] += 1
                    if attempts[second] > per_s.value:
                        await reply(b"451 4.7.0 rate limit exceeded")
                        continue
                elif line.startswith(b"RCPT"):
                    recipient = line.partition(b"<")[2].partition(b">")[0]
                elif line.startswith(b"DATA"):
                    await reply(b"354 continue")
                    message = await reader.readuntil(b"\r\n.\r\n")
                    message_id = message.partition(b"Message-ID:")[2].split(maxsplit=1)[0]
                    log.write(b"%b %d %d %b\n" % (recipient, b"application/pdf" in message, len(message), message_id))
                await reply(b"250 ok")
            await reply(b"221 closing")
        writer.close()

    async def accept() -> None:
        await (await asyncio.start_server(session, sock=listener, limit=1 << 24)).serve_forever()

    signal.signal(signal.SIGINT, signal.SIG_DFL)
    asyncio.run(accept())


@contextmanager
def mail_sink(directory: Path, delay_ms: float) -> Iterator[MailSink]:
    """Runs the server in a process of its own."""
    path = directory / "emails.log"
    with socket.create_server(("127.0.0.1", 0)) as listener, path.open("wb", 0) as output, path.open("rb") as log:
        context = multiprocessing.get_context("fork")
        per_s = context.RawValue(c_int)
        process = context.Process(target=serve, args=(listener, delay_ms / 1000, output, per_s))
        process.start()
        try:
            assert process.pid
            yield MailSink(listener.getsockname()[1], process.pid, log, per_s)
        finally:
            process.kill()
            process.join()
