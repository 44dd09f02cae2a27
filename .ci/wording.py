"""Fails on retired words in documentation, messages, comments and identifiers. Arguments limit it to some paths.

Prose may mention such a word in backticks, or as part of a flag, path or key. Code may use the identifiers in
`wire-names.txt`.
"""

import re
import subprocess
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent

# Only words that are wrong in every sense belong here. Till, clerk, door, letter and post have ordinary uses.
RETIRED = {
    r"alarms?": "alert",
    r"(?<=alert )burns": "fires",
    r"anew": "again",
    r"boards?": "dashboard",
    r"bylines?": "actor",
    r"couriers?": "dispatcher",
    r"folders?": "directory",
    r"handovers?": "transfer",
    r"ladders?": "refund tiers",
    r"mail address(?:es)?": "email address",
    r"mend(?:s|ed|ing)?": "fix",
    r"news": "webhook",
    r"puts? off": "postpone",
    r"(?<=the )books": "ledger",
    r"twins?": "mock server",
    r"whereabouts": "location",
    r"whoever": "anyone who, the caller",
}
# The added words can suit a message to a person, but do not describe code.
RETIRED_IN_CODE = RETIRED | {
    r"deeds?": "action",
    r"frost": "freeze",
    r"in sequence": "in order",
    r"seizures?": "forced takeover",
    r"that there (?:is|are) not": "unknown",
    r"(?:un)?told": "response, reported",
    r"wishes": "options",
}
WIRE_NAMES = set(re.sub(r"#.*", "", (ROOT / ".ci/wire-names.txt").read_text()).split())
# Beside code spans: the header of a stored file, a stored message's name, and a key of Grafana's provisioning.
CODE = re.compile(r"`[^`\n]+`|^onsale folder 1$|message Byline|  folder: ")
EVERYTHING = re.compile(r"(?P<text>.+)", re.DOTALL)
RUST_STRINGS = re.compile(
    r"""//[^\n]*|'(?:[^'\\]|\\.)'|\.expect\(\s*"(?:[^"\\]|\\.)*"|r(\#+)"(?P<raw>.*?)"\1|"(?P<text>(?:[^"\\]|\\.)*)\"""",
    re.DOTALL,
)
SCRIPT_STRINGS = re.compile(r"""//[^\n]*|/\*.*?\*/|(["'`])(?P<text>(?:(?!\1)[^\\\n]|\\.)*)\1""", re.DOTALL)
INLINE_TESTS = re.compile(r"^#\[cfg\(test\)\]\n(?:pub\S* )?mod \w+ \{.*?^\}", re.DOTALL | re.MULTILINE)

SOURCE_TOKENS = {
    "rs": r'''(?P<comment>//[^\n]*|/\*.*?\*/)|'(?:[^'\\]|\\.)'|\bb?r(\#*)".*?"\2|"(?:[^"\\]|\\.)*"''',
    "js": r"""(?P<comment>//[^\n]*|/\*.*?\*/)|`(?:[^`\\]|\\.)*`|(["']|(?<=[( ])/(?! ))(?:(?!\2)[^\\\n]|\\.)*\2""",
    "py": r"""(?P<comment>\#[^\n]*|"{3}.*?"{3})|(["'])(?:(?!\2)[^\\\n]|\\.)*\2""",
}
# These scripts are older than the checks of their language.
OLD_SCRIPTS = re.compile(r"grafana/(?!checks/(secured|shop_drills))")


def reader(path: str) -> re.Pattern[str] | None:
    """Returns the pattern that finds the text for users in this file, if it has any."""
    if path.endswith(".md") or "/console/text/" in path:
        return EVERYTHING
    if re.search(r"tests|benches|examples/|^\.ci/|^config/deploy/(trial/|check)", path):
        return None
    if path.endswith(".rs"):
        return RUST_STRINGS
    if path.endswith((".js", ".json")):
        return SCRIPT_STRINGS
    if path.startswith("config/") or path.endswith((".proto", ".html", ".yaml", ".yml")):
        return EVERYTHING
    return None


def language(path: str) -> str | None:
    """Returns the file's key in `SOURCE_TOKENS`, if its comments and identifiers are checked."""
    suffix = re.sub(r"^([cm]js|ts)$", "js", path.rpartition(".")[2])
    return suffix if suffix in SOURCE_TOKENS and not OLD_SCRIPTS.match(path) else None


def retired_words(text: str, retired: dict[str, str]) -> Iterator[tuple[int, str]]:
    """Yields the line of each retired word in prose, counted from 0, and what to write instead."""
    text = CODE.sub("``", text).replace("\\n", " ")
    pattern = r"(?<![\w/.:${-])(?:(" + ")|(".join(retired) + r"))(?![\w/}(=]|[.:-]\w|:\?| =)"
    for word in re.finditer(pattern, text, re.IGNORECASE):
        better = next(better for better, found in zip(retired.values(), word.groups(), strict=True) if found)
        yield text.count("\n", 0, word.start()), f'write "{better}", not "{word[0]}"'


@cache
def advice_on_name(name: str) -> str | None:
    words = " ".join(re.findall(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])", name))
    return next((f"{advice}, in `{name}`" for _, advice in retired_words(words, RETIRED_IN_CODE)), None)


def text_problems(content: str, pattern: re.Pattern[str]) -> Iterator[tuple[int, str]]:
    content = INLINE_TESTS.sub(lambda tests: "\n" * tests[0].count("\n"), content)
    for passage in pattern.finditer(content):
        text = passage["text"] or passage.groupdict().get("raw") or ""
        # A single word in lower case is a key or a value.
        if not re.fullmatch(r"[a-z]+", text):
            for line, advice in retired_words(text, RETIRED):
                yield content.count("\n", 0, passage.start()) + line, advice


def source_problems(content: str, tokens: str) -> Iterator[tuple[int, str]]:
    for token in re.finditer(tokens + r"|(?P<name>\w+)", content, re.DOTALL):
        start, name = token.start(), token["name"]
        if token["comment"]:
            for line, problem in retired_words(token["comment"], RETIRED_IN_CODE):
                yield content.count("\n", 0, start) + line, problem
        elif name and name not in WIRE_NAMES and (advice := advice_on_name(name)):
            yield content.count("\n", 0, start), advice


def problems(path: str, content: str) -> list[str]:
    found: list[tuple[int, str]] = []
    if pattern := reader(path):
        found += text_problems(content, pattern)
    if key := language(path):
        found += source_problems(content, SOURCE_TOKENS[key])
    return [f"{path}:{line + 1}: {advice}" for line, advice in found]


def main() -> int:
    listing = ["git", "ls-files", "--cached", "--others", "--exclude-standard", *sys.argv[1:]]
    paths = subprocess.check_output(listing, cwd=ROOT, text=True).splitlines()
    paths = [path for path in paths if (reader(path) or language(path)) and (ROOT / path).is_file()]
    found = [problem for path in paths for problem in problems(path, (ROOT / path).read_text(encoding="utf-8"))]
    print(*found, f"{len(found)} retired words in {len(paths)} files", sep="\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
