"""Signs requests, verifies responses and decrypts webhooks with the community package `wechatpayv3`."""

import re
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import patch

from cryptography.hazmat.primitives.serialization import load_pem_private_key
from transcript import Exchange, require
from wechatpayv3.core import Core
from wechatpayv3.utils import build_authorization

MERCHANT, SERIAL, API_KEY, KEY_ID = "1900001", "5157F0", "0123456789abcdef" * 2, "PUB_KEY_ID_01"


def parameters(authorization: str) -> dict[str, str]:
    return {"scheme": authorization.partition(" ")[0], **dict(re.findall(r'(\w+)="([^"]*)"', authorization))}


class Wechatpay:
    def __init__(self, keys: Path) -> None:
        self.key = load_pem_private_key((keys / "merchant.key").read_bytes(), None)
        public_key = (keys / "provider.pub").read_text()
        self.core = Core(MERCHANT, SERIAL, None, API_KEY, public_key=public_key, public_key_id=KEY_ID)
        self.faults = [
            ("POST /v3/pay/transactions/native", "CNY", "EUR"),
            ("POST /v3/pay/transactions/h5", "h5_url", "mweb_url"),
            ("POST /v3/refund/domestic/refunds", "serial_no", "serial"),
            ("GET /v3/bill/tradebill", "bill_type=ALL", "bill_type=REFUND"),
            ("webhook", "twelve bytes", "other nonce!"),
        ]

    def check(self, exchange: Exchange) -> Iterator[str]:
        if exchange.path.startswith("/v3/"):
            operation = f"{exchange.method} {re.sub('/[^/]{25,}', '/ID', exchange.path)}"
            ours = parameters(exchange.request.headers["authorization"])
            with patch("time.time", return_value=int(ours["timestamp"])):
                theirs = build_authorization(
                    exchange.target,
                    exchange.method,
                    MERCHANT,
                    SERIAL,
                    self.key,
                    exchange.request.body,
                    ours["nonce_str"],
                )
            # Some tests use a wrong key. The mock must refuse exactly what the SDK would not have signed.
            is_accepted = "SIGN_ERROR" not in exchange.response.body
            require((ours == parameters(theirs)) == is_accepted, f"the SDK signs {operation} differently")
            # Files are not signed.
            if exchange.status < 300 and "billdownload" not in exchange.path:
                is_valid = self.core._verify_signature(exchange.response.headers, exchange.response.body)
                require(is_valid, f"the SDK refuses the response to {operation}")
            yield operation
        if "wechatpay-signature" in exchange.webhook.headers:
            content = self.core.decrypt_callback(exchange.webhook.headers, exchange.webhook.body)
            require(content, "the SDK cannot verify or decrypt a webhook")
            yield "webhook"
