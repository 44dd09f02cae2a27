"""Checks that the catalogue of messages, its uses in Rust and JavaScript, and its translations agree."""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
# The part of Fluent's syntax that `onsale_units::message` reads.
LINE = re.compile(r"|###.*|# \$\w+ is (quoted|cut to \d+ characters)\.|console-detail-\S+ = ([^{}]|\{ \$\w+ \})+")
# Translations leave out these arguments, which are English phrases or mean nothing to staff.
OMITTED = {
    "input.hold": {"field", "seconds"},
    "input.language": {"field"},
    "input.name": {"id"},
    "money.most": {"what"},
    "order.email": {"why"},
    "payments.wait": {"key"},
}
# No code uses these. They stay because a node refuses an operator's language file that has an unknown ID.
RETIRED = {"gate.renumbered", "sell.group_online", "shared.upgrade"}


def read(*patterns: str) -> str:
    return "".join(file.read_text() for pattern in patterns for file in ROOT.glob(pattern))


def templates(fluent: str) -> dict[str, str]:
    """Returns the API's sentences by ID, with placeholders as `{name}`. One that only tags another is empty."""
    plain = re.sub(r"\{ \$(\w+) \}", r"{\1}", fluent.replace("{ $english }", ""))
    return {id.replace("-", "."): text for id, text in re.findall(r"(?m)^console-detail-(\S+) = (.*)", plain)}


def placeholders(template: str) -> list[str]:
    return re.findall(r"\{(\w+)", template)


def count_arguments(code: str, start: int) -> int:
    """Counts the arguments from `start` to the end of the enclosing call."""
    depth = count = 0
    for token in re.compile(r'"(?:\\.|[^"\\])*"|[()]|,(?!\s*\))').finditer(code, start):
        depth += {"(": 1, ")": -1}.get(token[0], 0)
        count += depth == 0 and token[0] == ","
        if depth < 0:
            break
    return count


def violations() -> Iterator[str]:
    source = read("node/formats/units/src/messages.ftl")
    english, chinese = templates(source), templates(read("node/interfaces/http/console/text/zh/*.ftl"))
    yield from (f"`message!` cannot read: {line}" for line in source.splitlines() if not LINE.fullmatch(line))
    rust, proto = read("node/*/*/src/**/*.rs"), read("proto/**/*.proto")
    used = {*re.findall(r'"(\w+\.[\w.]+)"', rust), *re.findall(r"REJECTION_REASON_(\w+)", proto)}

    yield from (f"{id} has no translation" for id in english.keys() - chinese.keys())
    yield from (f"{id} is translated, but is not in messages.ftl" for id in chinese.keys() - english.keys())
    yield from (f"{id} is not used" for id in english.keys() - used - RETIRED)
    for id in english.keys() & chinese.keys():
        if set(placeholders(english[id])) - OMITTED.get(id, set()) != set(placeholders(chinese[id])):
            yield f"the translation of {id} has different arguments"
    for call in re.finditer(r'message!\(\s*"([^"]+)"', rust):
        if not english.get(call[1]) or len(placeholders(english[call[1]])) != count_arguments(rust, call.end()):
            yield f"a use of {call[1]} does not fit messages.ftl"
    # Only the HTTP API sends IDs.
    behind_http = read(*(f"node/{crates}/src/**/*.rs" for crates in ("services/*", "formats/*", "interfaces/http")))
    product = re.sub(r"(?ms)^#\[cfg\(test\)\]\nmod tests \{.*?^\}", "", behind_http)
    formats = {re.sub(r"\{.*?\}", "{}", text) for text in re.findall(r'format!\(\s*"([^"]+)"', product)}
    for id, template in english.items():
        if len(template.split()) > 4 and re.sub(r"\{.*?\}", "{}", template) in formats:
            yield f"a `format!` repeats {id} without its ID: use `message!`"
    door = read("node/interfaces/http/console/door/*.js")
    for id, template in re.findall(r'\bsentence\(\s*"([^"]+)",\s*"([^"]+)"', door):
        if english.get(id) != template:
            yield f"the door page's {id} differs from messages.ftl"


if __name__ == "__main__":
    sys.exit("\n".join(sorted(violations())) or None)
