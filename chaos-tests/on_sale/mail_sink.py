"""An SMTP server on loopback that delays each round trip and keeps only a summary of each message."""

import multiprocessing
import select
import signal
import socket
import time
from collections import Counter, deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from ctypes import c_int
from pathlib import Path
from typing import BinaryIO

# Like most servers, it allows pipelining.
EXTENSIONS = b"250-localhost\r\n250-PIPELINING\r\n250-SIZE 16777216\r\n250-8BITMIME\r\n250 SMTPUTF8\r\n"
END = b"\r\n.\r\n"
# A busy server works in ticks of this share of its delay, because waking for each command costs more than the command.
TICK_SHARE = 0.1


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


class Session:
    """The protocol of one connection. `admits` says whether the rate limit allows another email."""

    def __init__(self, log: BinaryIO, admits: Callable[[], bool]) -> None:
        self._log, self._admits = log, admits
        self._input, self._recipient = bytearray(), b""
        self._has_sender = self._is_in_message = False

    def receive(self, data: bytes | memoryview) -> bytes:
        """Returns the replies to all commands that are now complete."""
        pending, replies = self._input, b""
        pending += data
        if self._is_in_message:
            # A client waits for the reply to DATA, so only one message can end here.
            end = pending.rfind(END, -len(data) - len(END)) + len(END)
            if end < len(END):
                return b""
            start = pending.index(b"Message-ID:") + len(b"Message-ID:")
            message_id = bytes(pending[start : pending.index(b">", start) + 1]).strip()
            self._log.write(b"%b %d %d %b\n" % (self._recipient, b"application/pdf" in pending, end, message_id))
            del pending[:end]
            replies = self._reply(b"RSET")
        *lines, self._input = pending.split(b"\r\n")
        return replies + b"".join([self._reply(bytes(line)) for line in lines])

    def _reply(self, line: bytes) -> bytes:
        match line[:4]:
            case b"MAIL":
                self._has_sender = self._admits()
                if not self._has_sender:
                    return b"451 4.7.0 rate limit exceeded\r\n"
            case b"RCPT" if self._has_sender:
                self._recipient = line.partition(b"<")[2].partition(b">")[0]
            case b"DATA" if self._recipient:
                self._is_in_message = True
                return b"354 continue\r\n"
            case b"RCPT" | b"DATA":
                return b"503 5.5.1 bad sequence of commands\r\n"
            case b"RSET":
                self._has_sender, self._is_in_message, self._recipient = False, False, b""
            case b"EHLO":
                return EXTENSIONS
            case b"QUIT":
                return b"221 closing\r\n"
        return b"250 ok\r\n"


def serve(listener: socket.socket, delay_s: float, log: BinaryIO, per_s: c_int) -> None:
    attempts = Counter[int]()

    def admits() -> bool:
        if not per_s.value:
            return True
        second = int(time.monotonic())
        attempts[second] += 1
        return attempts[second] <= per_s.value

    signal.signal(signal.SIGINT, signal.SIG_DFL)
    epoll, buffer, tick_s = select.epoll(), memoryview(bytearray(1 << 20)), TICK_SHARE * delay_s
    epoll.register(listener, select.EPOLLIN)
    sessions: dict[int, tuple[socket.socket, Session]] = {}
    delayed = deque[tuple[float, socket.socket, bytes]]()
    while True:
        if delayed:
            time.sleep(tick_s)
        events = epoll.poll(0 if delayed else None)
        # On average, a command and its reply each wait for half a tick.
        now = time.monotonic()
        due_at = now + delay_s - tick_s
        for descriptor, _ in events:
            if descriptor not in sessions:
                connection, _address = listener.accept()
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                epoll.register(connection, select.EPOLLIN)
                sessions[connection.fileno()] = (connection, Session(log, admits))
                delayed.append((due_at, connection, b"220 ready\r\n"))
                continue
            connection, session = sessions[descriptor]
            try:
                count = connection.recv_into(buffer)
            except ConnectionError:
                count = 0
            if not count:
                del sessions[descriptor]
                connection.close()
            elif replies := session.receive(buffer[:count]):
                delayed.append((due_at, connection, replies))
        log.flush()
        while delayed and delayed[0][0] <= now:
            _due_at, connection, replies = delayed.popleft()
            with suppress(OSError):
                connection.sendall(replies)


@contextmanager
def mail_sink(directory: Path, delay_ms: float) -> Iterator[MailSink]:
    """Runs the server in a process of its own."""
    path = directory / "emails.log"
    with (
        socket.create_server(("127.0.0.1", 0), backlog=1024) as listener,
        path.open("wb") as output,
        path.open("rb") as log,
    ):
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
