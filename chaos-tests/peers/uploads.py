"""Measures how much memory uploaded pictures add to a node, and fails if that reaches the limit.

It uploads distinct, incompressible pictures, and fetches each through the HTTP API and through the shop. The
temporary directory needs space for all of them.
"""

import argparse
import base64
import http.client
import random
import sys
import tempfile
import time
import zlib
from contextlib import closing
from pathlib import Path

from processes import LOOPBACK, TIMEOUT_S, RunError, free_ports, when_ready

from cluster import Node, cluster

PIXEL = base64.b64decode("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAAAAAA6fptVAAAACklEQVR4nGM4BgAAyADHYPOUrwAAAABJRU5ErkJggg==")
PICTURE_BYTES = 150_000
SETTLE_S = 15


def picture(number: int) -> bytes:
    # An upload loses what follows its end, so the padding is a frame that no viewer reads.
    padding = random.Random(number).randbytes(PICTURE_BYTES - len(PIXEL) - 12)
    chunk = len(padding).to_bytes(4, "big") + b"fdAT" + padding + zlib.crc32(b"fdAT" + padding).to_bytes(4, "big")
    return PIXEL[:-12] + chunk + PIXEL[-12:]


def from_shop(port: int, upload_id: str) -> bytes:
    with closing(http.client.HTTPConnection(LOOPBACK, port, timeout=TIMEOUT_S)) as connection:
        connection.request("GET", f"/pictures/0/{upload_id}")
        response = connection.getresponse()
        if response.status != 200:
            raise RunError(f"the shop returned {response.status} for picture {upload_id}")
        return response.read()


def upload(node: Node, number: int) -> str:
    return str(node.request("POST", f"/v1/uploads?name=poster-{number}.png", picture(number))["upload_id"])


def settled_mb(node: Node) -> float:
    time.sleep(SETTLE_S)
    return node.usage().resident_bytes / 1e6


def measure(node: Node, shop_port: int, count: int) -> float:
    """Returns the growth of the node's resident memory in MB."""
    # One picture loads the code and starts the shop.
    first = upload(node, count)
    when_ready(lambda: from_shop(shop_port, first), [node.child])
    before = settled_mb(node)
    print(f"before: {before:.1f} MB", flush=True)

    start = time.monotonic()
    ids = [upload(node, number) for number in range(count)]
    rate = count / (time.monotonic() - start)
    print(f"uploaded, {rate:.0f} a second: {settled_mb(node):.1f} MB", flush=True)

    for number, upload_id in enumerate(ids):
        if not picture(number) == node.request("GET", f"/v1/uploads/{upload_id}") == from_shop(shop_port, upload_id):
            raise RunError(f"picture {upload_id} differs from the one that was uploaded")
    after = settled_mb(node)
    print(f"served: {after:.1f} MB; peak: {node.usage().peak_bytes / 1e6:.1f} MB")
    return after - before


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="a release build of onsale")
    parser.add_argument("--pictures", type=int, default=10_000)
    parser.add_argument("--limit-mb", type=float, default=20)
    options = parser.parse_args()
    [port] = free_ports(1)
    settings = f"shop.address = '{LOOPBACK}:{port}'\nshop.limit_factor = 1000"
    with tempfile.TemporaryDirectory() as directory, cluster(options.program, Path(directory), settings, 1) as [node]:
        added = measure(node, port, options.pictures)
    print(f"{options.pictures} pictures added {added:.1f} MB; the limit is {options.limit_mb:g} MB")
    sys.exit(added >= options.limit_mb)


if __name__ == "__main__":
    main()
