"""Tests the SMTP server with a client that pipelines."""

import unittest
from io import BytesIO

from mail_sink import Session

ENVELOPE = b"MAIL FROM:<shop@example.org>\r\nRCPT TO:<ada@example.org>\r\nDATA\r\n"
MESSAGE = b"Message-ID: <1@shop>\r\n\r\n..\r\napplication/pdf\r\n.\r\n"


def codes(replies: bytes) -> list[int]:
    return [int(line[:3]) for line in replies.splitlines()]


class SessionTest(unittest.TestCase):
    def test_message_and_next_envelope_may_be_split_anywhere(self) -> None:
        data = MESSAGE + ENVELOPE
        for cut in range(1, len(data)):
            log = BytesIO()
            session = Session(log, lambda: True)
            replies = b"".join(map(session.receive, (ENVELOPE, data[:cut], data[cut:])))
            self.assertEqual(codes(replies), [250, 250, 354, 250, 250, 250, 354])
            self.assertEqual(log.getvalue(), b"ada@example.org 1 %d <1@shop>\n" % len(MESSAGE))

    def test_rate_limit_refuses_the_whole_envelope(self) -> None:
        self.assertEqual(codes(Session(BytesIO(), lambda: False).receive(ENVELOPE)), [451, 503, 503])
