"""One visitor's browser: its address, cookies and forms."""

import html
import re
from urllib.parse import urlencode

from http_client import Client, Response
from processes import RunError

COOKIE = re.compile(rb"\r\nset-cookie: ([^=]+)=([^;]*)")
INPUT = re.compile(r"<input [^>]*>")
ATTRIBUTE = re.compile(r' ([\w-]+)(?:="([^"]*)")?')
HEADERS = b"host: shop\r\naccept-encoding: gzip\r\naccept-language: en\r\nsec-fetch-site: same-origin\r\n"
FORM = b"content-type: application/x-www-form-urlencoded\r\ncontent-length: %d\r\n\r\n%b"


class Browser:
    def __init__(self, visitor: int, cookies: bytes = b"") -> None:
        self.visitor, self.cookies = visitor, cookies

    def request(self, url: bytes, form: bytes | None = None) -> bytes:
        """Returns a request as a reverse proxy forwards it. Each visitor has an address of their own."""
        return b"%b %b HTTP/1.1\r\n%bx-forwarded-for: 10.%d.%d.%d\r\ncookie: %b\r\n%b" % (
            b"GET" if form is None else b"POST",
            url if url.startswith(b"/") else b"/" + url.split(b"/", 3)[3],
            HEADERS,
            self.visitor >> 16,
            self.visitor >> 8 & 255,
            self.visitor & 255,
            self.cookies,
            b"\r\n" if form is None else FORM % (len(form), form),
        )

    def keep_cookies(self, response: Response) -> None:
        if new := COOKIE.findall(response.head):
            old = [cookie.partition(b"=")[::2] for cookie in self.cookies.split(b"; ") if cookie]
            self.cookies = b"; ".join(map(b"=".join, dict(old + new).items()))

    async def open(
        self, client: Client, page: str, url: bytes, *statuses: int, form: dict[str, str] | None = None
    ) -> Response:
        [response] = await client.send((page, self.request(url, urlencode(form).encode() if form else None)))
        self.keep_cookies(expect(page, response, *statuses))
        return response


def expect(page: str, response: Response, *statuses: int) -> Response:
    if response.status not in statuses:
        raise RunError(f"{page} returned {response.status} {response.location().decode()}: {text_of(response)}")
    return response


def find(pattern: bytes, response: Response) -> bytes:
    """Returns the pattern's first group in a page."""
    found = re.search(pattern, response.content())
    if not found:
        raise RunError(f"a page lacks {pattern.decode()}: {text_of(response)}")
    return found[1]


def text_of(response: Response) -> str:
    return " ".join(re.sub("<[^>]*>", " ", response.content().decode()).split())[:1000]


def fields(response: Response) -> dict[str, str]:
    """Returns what a page's inputs submit if nobody changes them."""
    inputs = (dict(ATTRIBUTE.findall(tag)) for tag in INPUT.findall(response.content().decode()))
    return {
        field["name"]: html.unescape(field.get("value", ""))
        for field in inputs
        if "name" in field and ("checked" in field or field.get("type") not in ("radio", "checkbox"))
    }
