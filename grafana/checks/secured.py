"""One idle node with TLS and a shop beside the sale, so that the expressions about certificates and shops have data too."""

import socket
import subprocess
from contextlib import ExitStack
from pathlib import Path


def free_addresses(count: int) -> list[str]:
    with ExitStack() as stack:
        bound = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [f"127.0.0.1:{listener.getsockname()[1]}" for listener in bound]


class SecuredNode:
    """Runs `onsale serve` with new certificates until it is stopped."""

    def __init__(self, onsale: str, folder: Path) -> None:
        self.certs = folder / "certs"
        subprocess.run([onsale, "certs", "init", self.certs, "--nodes", "1"], check=True, stdout=subprocess.DEVNULL)
        self.address, peers, partners, shop = free_addresses(4)
        config = folder / "secured.toml"
        config.write_text(
            f"[node]\ndata_dir = '{folder / 'secured'}'\nhttp_address = '{self.address}'\n"
            f"peer_address = '{peers}'\npartner_address = '{partners}'\n"
            f"[shop]\naddress = '{shop}'\n"
            f"[tls]\ndirectory = '{self.certs / 'node-1'}'\n"
        )
        with (folder / "secured.log").open("w") as log:
            self.process = subprocess.Popen([onsale, "serve", "--config", config], stdout=log, stderr=log)

    def job(self) -> dict[str, object]:
        """Returns a scrape job for its certificates and its shop alone: the node is no part of the selling cluster."""
        return {
            "job_name": "onsale-shop",
            "scheme": "https",
            "tls_config": {"ca_file": str(self.certs / "nodes.pem")},
            "static_configs": [{"targets": [self.address]}],
            "metric_relabel_configs": [
                {"source_labels": ["__name__"], "regex": "onsale_(certificate|tls|shop).*", "action": "keep"}
            ],
        }

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()
