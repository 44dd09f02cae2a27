"""An SMTP server on loopback that delays every reply and keeps only a summary of each message."""

import asyncio
import multiprocessing
import signal
import socket
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO


class MailSink:
    """What the server had received at the last call of `update`."""

    def __init__(self, port: int, pid: int, log: BinaryIO) -> None:
        self.port, self.pid, self._log = port, pid, log
        self.pdfs: Counter[str] = Counter()
        self.bytes = 0
        self._partial = b""

    def update(self) -> int:
        """Returns the number of recipients who have a PDF."""
        *lines, self._partial = (self._partial + self._log.read()).split(b"\n")
        for recipient, has_pdf, size in map(bytes.split, lines):
            self.bytes += int(size)
            if int(has_pdf):
                self.pdfs[recipient.decode()] += 1
        return len(self.pdfs)


def serve(listener: socket.socket, delay_s: float, log: BinaryIO) -> None:
    async def session(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        async def reply(text: bytes) -> None:
            await asyncio.sleep(delay_s)
            writer.write(text + b"\r\n")

        recipient = b""
        with suppress(ConnectionError, asyncio.IncompleteReadError):
            await reply(b"220 ready")
            while (line := await reader.readline()) and not line.startswith(b"QUIT"):
                if line.startswith(b"RCPT"):
                    recipient = line.partition(b"<")[2].partition(b">")[0]
                elif line.startswith(b"DATA"):
                    await reply(b"354 continue")
                    message = await reader.readuntil(b"\r\n.\r\n")
                    log.write(b"%b %d %d\n" % (recipient, b"application/pdf" in message, len(message)))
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
        process = multiprocessing.get_context("fork").Process(target=serve, args=(listener, delay_ms / 1000, output))
        process.start()
        try:
            assert process.pid
            yield MailSink(listener.getsockname()[1], process.pid, log)
        finally:
            process.kill()
            process.join()
