"""Checks parameters with the models of `alipay-sdk-python`, and signs and verifies with it."""

import json
from collections.abc import Iterator
from functools import cache
from importlib import import_module
from pathlib import Path
from urllib.parse import parse_qsl

from alipay.aop.api.AlipayClientConfig import AlipayClientConfig
from alipay.aop.api.constant.CommonConstants import THREAD_LOCAL
from alipay.aop.api.DefaultAlipayClient import DefaultAlipayClient
from alipay.aop.api.exception.Exception import ResponseException
from alipay.aop.api.util.SignatureUtils import get_sign_content, sign_with_rsa2
from transcript import Exchange, Mismatch, require

sign = cache(sign_with_rsa2)


def check_signature(fields: dict[str, str], key: str, name: str, is_valid: bool = True) -> None:
    signature = fields.pop("sign")
    is_equal = sign(key, get_sign_content(fields), "utf-8") == signature
    require(is_equal == is_valid, f"the SDK signs {name} differently")


class Alipay:
    def __init__(self, keys: Path) -> None:
        self.merchant, self.provider = (keys / "merchant.key").read_text(), (keys / "provider.key").read_text()
        config = AlipayClientConfig()
        config.server_url, config.alipay_public_key = "http://127.0.0.1:0", (keys / "provider.pub").read_text()
        THREAD_LOCAL.logger, THREAD_LOCAL.uuid = None, ""
        # The SDK has no public way to verify a response without sending a request.
        self.verify = DefaultAlipayClient(config)._DefaultAlipayClient__parse_response
        self.faults = [
            ("alipay.trade.page.pay", "total_amount", "total_fee"),
            ("alipay.trade.wap.pay", "product_code", "product"),
            ("alipay.trade.refund", "app_id=", "app_id=1"),
            ("alipay.trade.close", "out_trade_no", "out_order_no"),
            ("alipay.trade.query", "TRADE_SUCCESS", "TRADE_CLOSED"),
            ("webhook", "trade_status=", "trade_status=X"),
        ]

    def check(self, exchange: Exchange) -> Iterator[str]:
        if exchange.path != "/gateway.do":
            return
        fields = dict(exchange.fields)
        method, content = fields["method"], json.loads(fields["biz_content"])
        name = method.title().replace(".", "") + "Model"
        model = getattr(import_module(f"alipay.aop.api.domain.{name}"), name)
        kept = model.from_alipay_dict(content).to_alipay_dict()
        require(kept == content, f"{name} drops {[name for name in content if kept.get(name) != content[name]]}")
        # Some tests use a wrong key. The mock must refuse exactly what the SDK would not have signed.
        check_signature(fields, self.merchant, method, "invalid-signature" not in exchange.response.body)
        if exchange.response.body.startswith("{"):
            try:
                self.verify(exchange.response.body.encode())
            except ResponseException as why:
                raise Mismatch(f"the SDK refuses the response to {method}") from why
        yield method
        if notice := dict(parse_qsl(exchange.webhook.body)):
            del notice["sign_type"]
            check_signature(notice, self.provider, "a webhook")
            yield "webhook"
