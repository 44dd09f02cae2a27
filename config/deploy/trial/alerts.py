"""Follows alerts from the Prometheus configuration that `prepare` writes, through Alertmanager, to their receivers.

Needs `onsale`, and Debian's `prometheus` and `prometheus-alertmanager`, on the PATH. No node runs, so all are down.
"""

import json
import sys
import threading
import urllib.request
from http.server import BaseHTTPRequestHandler, HTTPServer

from loopback import DEPLOY, Servers, copy_with, main
from sandbox import expect, run, wait_for

GRAFANA = DEPLOY.parent.parent / "grafana"
HOSTS = [f"{letter}.example" for letter in "abcd"]

# The runbook link of each alert, by its receiver, its name and its instance.
received: dict[tuple[str, str, str], str] = {}


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        for alert in json.loads(self.rfile.read(int(self.headers["Content-Length"])))["alerts"]:
            labels = alert["labels"]
            received[self.path, labels["alertname"], labels.get("instance", "")] = alert["annotations"]["runbook_url"]
        self.send_response(200)
        self.end_headers()


def trial(servers: Servers) -> None:
    work, cluster = servers.work, servers.work / "cluster"
    run(DEPLOY / "prepare", "machines", cluster, *HOSTS[:3])
    run(DEPLOY / "prepare", "add", cluster, HOSTS[3])

    receiver = servers.cleanup.enter_context(HTTPServer(("127.0.0.1", 0), Receiver))
    threading.Thread(target=receiver.serve_forever, daemon=True).start()
    servers.cleanup.callback(receiver.shutdown)

    alertmanager, prometheus = (f"127.0.0.1:{servers.port()}" for _ in range(2))
    routes = copy_with(GRAFANA / "alertmanager.yaml", work / "routes.yaml", {":9095/": f":{receiver.server_port}/"})
    servers.start(
        "alertmanager",
        "prometheus-alertmanager",
        f"--config.file={routes}",
        f"--storage.path={work / 'alertmanager'}",
        f"--web.listen-address={alertmanager}",
        "--cluster.listen-address=",
    )

    nodes = {f"{host}:7200": f"127.0.0.1:{servers.port()}" for host in HOSTS}
    config = cluster / "prometheus/prometheus.yaml"
    copy_with(config, config, nodes | {"127.0.0.1:9093": alertmanager, "/etc/prometheus/": f"{GRAFANA}/"})
    servers.start(
        "prometheus",
        "prometheus",
        f"--config.file={config}",
        f"--storage.tsdb.path={work / 'tsdb'}",
        f"--web.listen-address={prometheus}",
        f"--web.external-url=http://{prometheus}",
        f"--web.user-assets={GRAFANA / 'runbooks'}",
    )

    wait_for("Watchdog reaches the dead man's switch", lambda: ("/dead-man", "Watchdog", "") in received, 180)
    pages = [("/pager", "NodeDown", address) for address in nodes.values()]
    # The others may miss the first notification, and would then wait for Alertmanager's group interval.
    wait_for("NodeDown reaches the pager", lambda: any(page in received for page in pages), 180)
    link = next(received[page] for page in pages if page in received)
    with urllib.request.urlopen(link, timeout=30) as runbook:
        expect(b"NodeDown" in runbook.read(), "the page links to its runbook")
    print("Watchdog reaches the dead man's switch, and NodeDown pages with a link to its runbook")


if __name__ == "__main__":
    sys.exit(main(trial))
