"""Checks requests against PayPal's OpenAPI documents."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from jsonschema import Draft4Validator
from transcript import Exchange, Mismatch, require

PREFIXES = ("/v2/", "/v1/customer/", "/v1/reporting/")


def resolved(document: Any, node: Any) -> Any:
    while "$ref" in node:
        _, _, group, name = node["$ref"].split("/")
        node = document["components"][group][name]
    return node


def parts(document: Any, schema: Any) -> Iterator[Any]:
    schema = resolved(document, schema)
    yield schema
    for part in schema.get("allOf", []):
        yield from parts(document, part)


def check_names(document: Any, schemas: list[Any], value: Any, path: str) -> None:
    """Refuses unknown properties. The schemas allow them, so a misspelt one would pass."""
    schemas = [part for schema in schemas for part in parts(document, schema)]
    known = [schema["properties"] for schema in schemas if "properties" in schema]
    if isinstance(value, list):
        for item in value:
            check_names(document, [schema["items"] for schema in schemas if "items" in schema], item, path)
    elif isinstance(value, dict) and known:
        for name, item in value.items():
            own = [properties[name] for properties in known if name in properties]
            require(own, f"{path}.{name} is unknown")
            check_names(document, own, item, f"{path}.{name}")


def validate(document: Any, schema: Any, value: Any, name: str) -> None:
    for error in Draft4Validator({"allOf": [schema], "components": document["components"]}).iter_errors(value):
        raise Mismatch(f"{name}{error.json_path[1:]}: {error.message}")
    check_names(document, [schema], value, name)


class Paypal:
    def __init__(self, schemas: Path) -> None:
        self.documents = [json.loads(file.read_bytes()) for file in sorted(schemas.glob("*.json"))]
        self.faults = [
            ("orders.create", "CAPTURE", "SALE"),
            ("orders.create", "custom_id", "custom"),
            ("orders.capture", "/capture", "/charge"),
            ("captures.refund", "currency_code", "currency"),
            ("search.get", "page_size=500", "page_size=501"),
        ]

    def operation(self, exchange: Exchange) -> tuple[Any, Any]:
        for document in self.documents:
            for path, methods in document["paths"].items():
                if re.fullmatch(re.sub(r"{\w+}", "[^/]+", path), exchange.path) and exchange.method.lower() in methods:
                    return document, methods[exchange.method.lower()]
        raise Mismatch(f"the documents have no {exchange.method} {exchange.path}")

    def check(self, exchange: Exchange) -> Iterator[str]:
        if not exchange.path.startswith(PREFIXES):
            return
        document, operation = self.operation(exchange)
        name = operation["operationId"]
        given = {"query": dict(exchange.fields), "header": dict(exchange.request.headers)}
        for parameter in (resolved(document, one) for one in operation.get("parameters", [])):
            if parameter["in"] not in given:
                continue
            label, schema = f"{name} {parameter['name']}", parameter["schema"]
            if (text := given[parameter["in"]].pop(parameter["name"].lower(), None)) is not None:
                validate(document, schema, int(text) if schema.get("type") == "integer" else text, label)
            else:
                require(not parameter.get("required"), f"{label} is missing")
        require(not given["query"], f"{name} has no parameters {list(given['query'])}")
        if "requestBody" in operation:
            schema = resolved(document, operation["requestBody"])["content"]["application/json"]["schema"]
            validate(document, schema, json.loads(exchange.request.body or "{}"), name)
        yield name
