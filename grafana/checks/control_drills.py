"""The drills of shedding, breakers and releases."""

import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

from .drill import Drill

LOAD = {"load": ["bench", "--mode", "unary", "--concurrency", "8", "--sessions", "1", "--seconds", "900"]}
SOLD = 'sum(onsale_gateway_answered_calls_total{command="confirm",outcome="done"})'


def checkouts_slow(drill: Drill) -> None:
    """Allows calls only 1 ms of waiting, which timers exceed, then sheds manually: ShedByPressure, ShedByHand."""
    drill.until(SOLD, lambda orders: orders > 0)
    drill.hush()
    for node in 1, 2, 3:
        drill.set(node, shedding__automatic="true", shedding__slow_ms=1, shedding__calls_least=1)
        drill.again(node)
    drill.resume()
    drill.until('max(onsale_shed_classes{by="pressure"})', lambda classes: classes > 0)
    drill.ctl("shed", "browsing", "--for", "30m")
    drill.until_burns("ShedByPressure", "ShedByHand")
    drill.ctl("top")
    drill.hush()
    drill.ctl("shed", "--off")
    drill.until_over("ShedByHand", "ShedByPressure")


class Receiver(BaseHTTPRequestHandler):
    """Takes every webhook."""

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["content-length"]))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


def receiver_down(drill: Drill) -> None:
    """Makes a webhook endpoint refuse connections: BreakerOpen."""
    with HTTPServer(("127.0.0.1", 0), Receiver, bind_and_activate=False) as receiver:
        receiver.server_bind()
        to = f"http://127.0.0.1:{receiver.server_port}"
        destinations = f"[{{ name = 'shop', carries = 'orders', to = '{to}', secret = 'whsec_{'A' * 44}' }}]"
        drill.until(SOLD, lambda orders: orders > 0)
        drill.hush()
        for node in 1, 2, 3:
            drill.set(node, notifications__destinations=destinations, notifications__allow_private="['127.0.0.1']")
            drill.again(node)
        policy = drill.directory / "policy.toml"
        policy.write_text('notifications = "shop"\n')
        drill.wait(60, "the policy is set", lambda: drill.ctl("policy", "set", drill.event, str(policy)) is not None)
        drill.resume()
        drill.until(SOLD, lambda orders: orders > 0)
        drill.hush()
        drill.until_burns("BreakerOpen")
        drill.ctl("breakers", "list", node=drill.group()[1])
        drill.say("the receiver is back")
        receiver.server_activate()
        threading.Thread(target=receiver.serve_forever, daemon=True).start()
        drill.ctl("breakers", "close", "post:shop")
        drill.until_over("BreakerOpen")
        receiver.shutdown()


def release_bad(drill: Drill) -> None:
    """Sets a feature flag that gives half of the buyers an invalid hold time: ReleaseReturned."""
    drill.ctl("flags", "set", "hold-time", "--value", "80000", "--percent", "50")
    drill.until_burns("ReleaseReturned")
    drill.hush()
    drill.ctl("flags", "list")
    drill.ctl("flags", "set", "hold-time", "--percent", "1", "--value", "300", "--again")
    drill.until_over("ReleaseReturned")


CONTROL_DRILLS = {
    "checkouts-slow": (checkouts_slow, LOAD),
    "receiver-down": (receiver_down, LOAD),
    "release-bad": (release_bad, LOAD),
}
