"""Measures how fast one node sends order confirmations, and what that costs the sale.

It places the orders while the destination's circuit breaker is open, then closes the breaker and times the backlog. The
SMTP server runs on loopback and delays every reply. A shop holds and releases seats before, during and after delivery.
Needs Linux and `pip install grpcio grpcio-tools`.
"""

import argparse
import importlib
import json
import os
import re
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import grpc
from grpc_tools import protoc
from on_sale.mail_sink import MailSink, mail_sink

sys.path.append(str(Path(__file__).resolve().parent / "peers"))

from processes import LOOPBACK, RunError, when_ready

from cluster import cluster

PROTO = Path(__file__).resolve().parent.parent / "proto"
TICKETS = 2
CLIENTS = 8


def seating_plan(seats: int) -> str:
    def row(section: int, number: int) -> dict[str, Any]:
        places = [
            {
                "seat_guid": f"{section}-{number}-{n}",
                "seat_number": str(n),
                "position": {"x": 20 * n, "y": 0},
                "category": "Any",
            }
            for n in range(1, 51)
        ]
        return {"row_number": str(number), "position": {"x": 0, "y": 20 * number}, "seats": places}

    zones = [
        {"name": f"Block {n}", "position": {"x": 1100 * n, "y": 0}, "rows": [row(n, r) for r in range(1, 41)]}
        for n in range(seats // 1800 + 2)
    ]
    size = {"width": 1100 * len(zones), "height": 900}
    return json.dumps({"name": "Stadium", "categories": [{"name": "Any"}], "size": size, "zones": zones})


def new_key() -> bytes:
    """Returns a UUIDv7."""
    key = bytearray(int(time.time() * 1000).to_bytes(6, "big") + os.urandom(10))
    key[6], key[8] = 0x70 | key[6] & 0xF, 0x80 | key[8] & 0x3F
    return bytes(key)


class Shop:
    def __init__(self, address: str, api_key: str, event: int) -> None:
        self.channel = grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0)])
        self.metadata, self.event = [("authorization", f"Bearer {api_key}")], event

    def call(self, file: str, rpc: str, **fields: Any) -> bytes:
        """Makes a call, and returns its idempotency key, which is the ID of a new hold or order."""
        key, messages = new_key(), importlib.import_module(f"onsale.channel.v1.{file}_pb2")
        request = getattr(messages, f"{rpc}Request")(event_id=self.event, idempotency_key=key, **fields)
        method = self.channel.unary_unary(f"/onsale.channel.v1.{file.title().replace('_', '')}Service/{rpc}")
        method(request.SerializeToString(), metadata=self.metadata, timeout=30)
        return key

    def hold(self) -> bytes:
        return self.call("sales", "PlaceHold", buyer=os.urandom(16), lines=[{"best_available": {"quantity": TICKETS}}])

    def buy(self, number: int) -> None:
        order = self.call("sales", "ConfirmHold", hold_id=self.hold(), payment_reference=str(number))
        name, language = ("王芳", "zh") if number % 2 else ("Ada Buyer", "en")
        contact = {"name": name, "language": language, "mail": f"buyer{number}@example.org"}
        self.call("after_sale", "DescribeOrder", order_id=order, contact=contact)

    def speed(self, seconds: float) -> str:
        until, times = time.monotonic() + seconds, list[float]()

        def client(_: int) -> None:
            while (begun := time.monotonic()) < until:
                self.call("sales", "ReleaseHold", hold_id=self.hold())
                times.append(1000 * (time.monotonic() - begun))

        with ThreadPoolExecutor(CLIENTS) as pool:
            list(pool.map(client, range(CLIENTS)))
        times.sort()
        median, p99 = times[len(times) // 2], times[len(times) * 99 // 100]
        return f"{len(times) / seconds:.0f} holds and releases a second, median {median:.1f} ms, p99 {p99:.1f} ms"


def run(options: argparse.Namespace, directory: Path, sink: MailSink) -> None:
    (directory / "plan.json").write_text(seating_plan(TICKETS * options.orders))
    (directory / "prices.toml").write_text("currency = 'EUR'\ntype = { id = 'adult' }\nprices = { Any = 50 }")
    settings = f"""
        notifications.allow_private = ["{LOOPBACK}"]
        [[notifications.destinations]]
        name = "email"
        carries = "email"
        to = "smtp://{LOOPBACK}:{sink.port}"
        from = "tickets@example.org"
    """
    with cluster(Path(options.program), directory, settings, count=1) as [node]:

        def ctl(words: str) -> str:
            return node.ctl(*words.split())

        when_ready(lambda: ctl("breakers open post:email --for 1h"), [node.child])
        shop_id = json.loads(ctl("partners add Shop"))["partner_id"]
        start = f"{time.gmtime().tm_year + 1}-06-01T19:30Z"
        created = ctl(f"events create --name Final --venue Stadium --plan plan.json --starts-at {start}")
        event = json.loads(created)["event_id"]
        ctl(f"prices set {event} prices.toml")
        ctl(f"events open {event}")
        key = re.findall(r"onsale_\w{8}_\w{32}", ctl(f"keys add --partner {shop_id}"))[0]
        shop = Shop(node.partner_address, key, event)
        time.sleep(2)  # The breaker takes effect.
        with ThreadPoolExecutor(32) as pool:
            list(pool.map(shop.buy, range(options.orders)))
        print("sale before:", shop.speed(options.sale_seconds), flush=True)

        begun = time.monotonic()
        memory, cpu_before_s = [node.usage().resident_bytes >> 20], node.usage().cpu_s
        ctl("breakers close post:email")
        with ThreadPoolExecutor(1) as pool:
            during = pool.submit(shop.speed, options.sale_seconds)
            while sink.update() < options.orders and time.monotonic() < begun + options.limit_s:
                node.child.check_running()
                memory.append(node.usage().resident_bytes >> 20)
                time.sleep(0.1)
            seconds, buyers, pdfs, size = time.monotonic() - begun, sink.update(), sink.pdfs.total(), sink.bytes
        used_s = node.usage().cpu_s - cpu_before_s
        print("sale during:", during.result())
        print("sale after: ", shop.speed(options.sale_seconds))
        print(f"email: {buyers} buyers, {pdfs} PDFs and {size >> 20} MiB in {seconds:.0f} s")
        print(
            f"node: {memory[0]} MiB before, at most {max(memory)} MiB and {used_s:.0f} s of CPU during, with the sale"
        )
        if not buyers == pdfs == options.orders:
            raise RunError(f"not every buyer got exactly one PDF within {options.limit_s} s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath, help="the onsale program, preferably a release build")
    parser.add_argument("--orders", type=int, default=20_000, help="orders of two tickets each")
    parser.add_argument("--delay-ms", type=float, default=30, help="delay of each SMTP reply")
    parser.add_argument("--sale-seconds", type=float, default=20, help="duration of each measurement of the sale")
    parser.add_argument("--limit-s", type=float, default=300, help="fail if delivery takes longer")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, mail_sink(Path(directory), options.delay_ms) as sink:
        # A real server would not use this machine's cores.
        os.sched_setscheduler(sink.pid, os.SCHED_IDLE, os.sched_param(0))
        protoc.main(["", f"-I{PROTO}", f"--python_out={directory}", *map(str, PROTO.glob("onsale/channel/v1/*.proto"))])
        sys.path.insert(0, directory)
        try:
            run(options, Path(directory), sink)
        except RunError as error:
            sys.exit(str(error))


if __name__ == "__main__":
    main()
