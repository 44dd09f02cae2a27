"""One idle node with TLS and a shop beside the sale, so that the expressions about certificates and shops have data too."""

import secrets
import shutil
import subprocess
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "chaos-tests/peers"))

from processes import LOOPBACK, free_ports

from cluster import Node


def free_addresses(count: int) -> list[str]:
    return [f"{LOOPBACK}:{port}" for port in free_ports(count)]


class SecuredNode:
    """Runs `onsale serve` with new certificates until it is stopped."""

    def __init__(self, onsale: str, directory: Path) -> None:
        self.certs = directory.absolute() / "certs"
        subprocess.run([onsale, "certs", "init", self.certs, "--nodes", "1"], check=True, stdout=subprocess.DEVNULL)
        shop, *ports = free_ports(4)
        program = Path(shutil.which(onsale) or onsale).absolute()
        self.node = Node(program, 1, directory / "secured", ports, secrets.token_hex(16))
        self.node.configure(f"shop.address = '{LOOPBACK}:{shop}'\ntls.directory = '{self.certs / 'node-1'}'")
        self.node.start()

    def job(self) -> dict[str, object]:
        """Returns a scrape job for its certificates and its shop alone: the node is no part of the selling cluster."""
        return {
            "job_name": "onsale-shop",
            "scheme": "https",
            "tls_config": {"ca_file": str(self.certs / "nodes.pem")},
            "static_configs": [{"targets": [self.node.http_address]}],
            "metric_relabel_configs": [
                {"source_labels": ["__name__"], "regex": "onsale_(certificate|tls|shop).*", "action": "keep"}
            ],
        }

    def stop(self) -> None:
        self.node.kill()
