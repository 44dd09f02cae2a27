"""Drills in which buyers cannot buy or the time is in doubt."""

import json
import os
import secrets
import shutil
import signal
import subprocess
import tempfile
import threading
import time
import urllib.request
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any, Self

from .drill import Drill
from .expressions import GRAFANA
from .live import Prometheus
from .secured import free_addresses

CONFIG = GRAFANA.parent / "config"
ALERT_WITHIN_S = 300
DAY_S = 86_400
BASKETS = 'sum(increase(onsale_shop_steps_total{step="basket",outcome="ok"}[15s]))'


class ShopDrill(Drill):
    """Nodes with one event, and a buyer who asks the shop for a basket every two seconds."""

    def __init__(self, onsale: Path, name: str, nodes: int = 1, clock_s: int | None = None, separate: bool = False):
        self.onsale, self.name, self.begun, self.tell = onsale.resolve(), name, time.monotonic(), print
        self.directory = self.data = Path(tempfile.mkdtemp(prefix=f"onsale-drill-{name}-"))
        self.started, self.prometheus, self.key = {}, None, secrets.token_hex(16)
        self.clock_s, self.separate, self.ended = clock_s, separate, threading.Event()
        self.master_key = self.directory / "master.key"
        self.shop, self.shop_metrics, *addresses = free_addresses(2 + 3 * nodes)
        self.http, self.peers, self.partners = addresses[0::3], addresses[1::3], addresses[2::3]

    def __enter__(self) -> Self:
        with ExitStack() as on_failure:
            on_failure.callback(self.end)
            self.start_nodes()
            plan = json.loads((CONFIG / "plans/theatre.json").read_text())
            self.event = self.post("/v1/events", {"name": "Drill", "plan": plan, "test_mode": True})["event_id"]
            self.ctl("prices", "set", str(self.event), str(CONFIG / "prices/theatre.toml"), quiet=True)
            self.ctl("events", "open", str(self.event), quiet=True)
            if self.separate:
                self.start_shop()
            shops = [{"targets": [self.shop_metrics] if self.separate else []}]
            self.prometheus = Prometheus(
                self.http, self.directory, {"job_name": "onsale-shop", "static_configs": shops}
            )
            self.prometheus.wait_until_up()
            threading.Thread(target=self.buy, daemon=True).start()
            self.until_selling()
            # The alerts must overcome a healthy past.
            self.sleep(60)
            on_failure.pop_all()
        return self

    def end(self) -> None:
        self.ended.set()
        if self.prometheus:
            self.prometheus.stop()
        for process in self.started.values():
            process.kill()
            process.wait()
        shutil.rmtree(self.directory)

    def start_nodes(self) -> None:
        self.master_key.write_text(secrets.token_hex(32))
        nodes = {
            node: f"id = {node}\nhttp_address = '{http}'\npeer_address = '{peer}'\npartner_address = '{partner}'\n"
            for node, (http, peer, partner) in enumerate(zip(self.http, self.peers, self.partners, strict=True), 1)
        }
        founders = "".join(f"[[cluster.founders]]\n{addresses}" for addresses in nodes.values())
        for node, addresses in nodes.items():
            shop = f"address = '{self.shop}'" if node == 1 and not self.separate else "enabled = false"
            (self.data / f"node-{node}.toml").write_text(
                f"[node]\n{addresses}data_dir = '{self.data}/node-{node}'\nbackground_niceness = 0\n"
                f"[http]\noperator_key = '{self.key}'\n[privacy]\nmaster_key = '{self.master_key}'\n[shop]\n{shop}\n"
                f"[cluster]\nsale_groups = 2\nsecret = '{self.key[::-1]}'\n{founders}"
            )
            self.start(node, {} if self.clock_s is None else self.set_clock(node, self.clock_s))
        self.wait(60, "the nodes are ready", lambda: all(map(self.says_ready, nodes)))

    def start_shop(self) -> None:
        key = json.loads(self.ctl("keys", "add", "--partner", "60000", "--json", quiet=True))["key"]
        options = ["--nodes", self.partners[0], "--listen", self.shop, "--metrics-listen", self.shop_metrics]
        environment = os.environ | {"ONSALE_SHOP_KEY": key, "ONSALE_SHOP_SECRETS": self.key}
        with (self.directory / "shop.log").open("a") as log:
            self.started["shop"] = subprocess.Popen(
                [self.onsale, "shop", *options], env=environment, stdout=log, stderr=log
            )

    def set_clock(self, node: int, offset_s: int) -> dict[str, str]:
        """Shifts the wall clock of a node that was started with the returned environment."""
        library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
        if library is None:
            raise LookupError("cannot shift a clock: install libfaketime")
        self.say(f"the clock of node {node} is off by {offset_s} s")
        new = self.directory / "clock"
        new.write_text(f"{offset_s:+d}\n")
        return {
            "LD_PRELOAD": str(library),
            "FAKETIME_TIMESTAMP_FILE": str(new.replace(self.directory / f"clock-{node}")),
            "FAKETIME_CACHE_DURATION": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "NO_FAKE_STAT": "1",
        }

    def post(self, path: str, body: object) -> Any:
        headers = {"authorization": f"Bearer {self.key}", "content-type": "application/json"}
        request = urllib.request.Request(f"http://{self.http[0]}{path}", json.dumps(body).encode(), headers)
        with urllib.request.urlopen(request, timeout=30) as response:
            return json.load(response)

    def buy(self) -> None:
        # With its cookie, each basket replaces the one before.
        browser = urllib.request.build_opener(urllib.request.HTTPCookieProcessor())

        def ask() -> None:
            with suppress(OSError):
                browser.open(f"http://{self.shop}/en/e/{self.event}/tickets", b"quantity=2", timeout=20).close()

        while not self.ended.wait(2):
            threading.Thread(target=ask, daemon=True).start()

    def until_selling(self) -> None:
        self.until("onsale_shop_can_sell", bool)
        self.until(BASKETS, bool)

    def expect(self, *alerts: str) -> None:
        """Waits for the alerts of a fault that has just begun, and prints how long each took."""
        began, waiting = time.monotonic(), set(alerts)

        def have_fired() -> bool:
            for alert in sorted(filter(self.burns, waiting)):
                self.say(f"{alert} is FIRING after {time.monotonic() - began:.0f} s")
                waiting.remove(alert)
            return not waiting

        self.wait(ALERT_WITHIN_S, f"{', '.join(alerts)} fire", have_fired)
        self.show("onsale_shop_problem == 1")
        self.others()

    def expect_recovery(self, *alerts: str) -> None:
        self.until_over(*alerts)
        self.until_selling()


def key_revoked(drill: ShopDrill) -> None:
    """Revokes the API key of a single server's shop: ShopCannotSell, ShopStepsFailing, ShopErrors."""
    alerts = "ShopCannotSell", "ShopStepsFailing", "ShopErrors"
    drill.ctl("keys", "revoke", "00060000")
    drill.expect(*alerts)
    drill.again(1)
    drill.expect_recovery(*alerts)


def master_key_wrong(drill: ShopDrill) -> None:
    """Restarts a single server with another master key: ShopCannotSell, MasterKeyMismatch."""
    counter, right = f"/v1/events/{drill.event}/counter", drill.master_key.read_text()
    hold = drill.post(f"{counter}/holds", {"lines": [{"quantity": 1}]})["hold_id"]
    drill.post(f"{counter}/orders", {"hold_id": hold, "payment_reference": "cash", "email": "buyer@example.org"})
    drill.master_key.write_text(secrets.token_hex(32))
    drill.again(1)
    drill.expect("ShopCannotSell", "MasterKeyMismatch")
    drill.ctl("master-key", "show")
    drill.master_key.write_text(right)
    drill.again(1)
    drill.expect_recovery("ShopCannotSell", "MasterKeyMismatch")


def clock_corrected(drill: ShopDrill) -> None:
    """Corrects the clock of a single server that started an hour slow, without NTP: ClockProvisional."""
    # The right time of this drill is yesterday's, which this machine's NTP cannot confirm.
    drill.set_clock(1, -DAY_S)
    drill.expect("ClockProvisional")
    drill.until_selling()
    drill.ctl("clock", "confirm", time.strftime("%FT%TZ", time.gmtime(time.time() - DAY_S)))
    drill.expect_recovery("ClockProvisional")


def clock_ahead(drill: ShopDrill) -> None:
    """Sets the clock of one node in three a day ahead: ClockDisagrees."""
    drill.set_clock(1, DAY_S)
    drill.expect("ClockDisagrees")
    drill.until_selling()
    drill.ctl("clock")
    drill.set_clock(1, 0)
    drill.expect_recovery("ClockDisagrees")


def shop_cut_off(drill: ShopDrill) -> None:
    """Freezes the only node of a separate shop instance: ShopCannotSell, ShopSlow."""
    drill.signal(1, signal.SIGSTOP)
    drill.expect("ShopCannotSell", "ShopSlow")
    drill.signal(1, signal.SIGCONT)
    drill.expect_recovery("ShopCannotSell", "ShopSlow")


def shop_killed(drill: ShopDrill) -> None:
    """Kills a separate shop instance: ShopDown."""
    drill.kill("shop")
    drill.expect("ShopDown")
    drill.start_shop()
    drill.expect_recovery("ShopDown")


SHOP_DRILLS = {
    "shop-key-revoked": (key_revoked, {}),
    "master-key-wrong": (master_key_wrong, {}),
    "clock-corrected": (clock_corrected, {"clock_s": -DAY_S - 3600}),
    "clock-ahead": (clock_ahead, {"nodes": 3, "clock_s": 0}),
    "shop-cut-off": (shop_cut_off, {"separate": True}),
    "shop-killed": (shop_killed, {"separate": True}),
}
