"""One visitor's browser: its address, cookies and forms."""

import html
import re
from functools import lru_cache
from urllib.parse import quote_plus

from http_client import Client, Flow, Response
from processes import RunError

COOKIE = re.compile(rb"\r\nset-cookie: ([^;]*)")
ATTRIBUTE = re.compile(rb' ([\w-]+)(?:="([^"]*)")?')
HEADERS = (
    b" HTTP/1.1\r\nhost: shop\r\naccept-encoding: gzip\r\naccept-language: en\r\nsec-fetch-site: same-origin\r\n"
    b"x-forwarded-for: 10.%d.%d.%d\r\ncookie: "
)
POST = b"POST %b%b%b\r\ncontent-type: application/x-www-form-urlencoded\r\ncontent-length: %d\r\n\r\n%b"

# Names and values are URL-encoded.
Form = dict[bytes, bytes]


class Browser:
    def __init__(self, visitor: int, cookies: bytes = b"") -> None:
        self.visitor, self.cookies = visitor, cookies
        self._headers = HEADERS % (visitor >> 16, visitor >> 8 & 255, visitor & 255)

    def request(self, url: bytes, form: bytes | None = None) -> bytes:
        """Returns a request as a reverse proxy forwards it. Each visitor has an address of their own."""
        if url[:1] != b"/":
            url = b"/" + url.split(b"/", 3)[3]
        if form is None:
            return b"".join((b"GET ", url, self._headers, self.cookies, b"\r\n\r\n"))
        return POST % (url, self._headers, self.cookies, len(form), form)

    def keep_cookies(self, response: Response) -> None:
        if new := COOKIE.findall(response.head):
            if self.cookies:
                new = list({cookie.partition(b"=")[0]: cookie for cookie in self.cookies.split(b"; ") + new}.values())
            self.cookies = b"; ".join(new)

    def open(self, client: Client, page: str, url: bytes, *statuses: int, form: Form | None = None) -> Flow[Response]:
        body = b"&".join(map(b"=".join, form.items())) if form else None
        [response] = yield from client.send((page,), self.request(url, body))
        self.keep_cookies(expect(page, response, *statuses))
        return response


def expect(page: str, response: Response, *statuses: int) -> Response:
    if response.status not in statuses:
        raise RunError(
            f"{page} returned {response.status} {response.location().decode()}: {text_of(response.content())}"
        )
    return response


def find(pattern: re.Pattern[bytes], content: bytes) -> bytes:
    """Returns the pattern's first group in a page."""
    found = pattern.search(content)
    if not found:
        raise RunError(f"a page lacks {pattern.pattern.decode()}: {text_of(content)}")
    return found[1]


def text_of(content: bytes) -> str:
    return " ".join(re.sub("<[^>]*>", " ", content.decode()).split())[:1000]


@lru_cache
def field(tag: bytes) -> tuple[bytes, bytes] | None:
    attributes = dict(ATTRIBUTE.findall(b" " + tag))
    is_unchecked = attributes.get(b"type") in (b"radio", b"checkbox") and b"checked" not in attributes
    if is_unchecked or b"name" not in attributes:
        return None
    return attributes[b"name"], quote_plus(html.unescape(attributes.get(b"value", b"").decode())).encode()


def fields(response: Response) -> Form:
    """Returns what a page's inputs submit if nobody changes them."""
    return dict(filter(None, [field(rest[: rest.index(b">")]) for rest in response.content().split(b"<input ")[1:]]))
