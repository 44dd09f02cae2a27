"""Fails on retired words in the documentation and in text that users read. Arguments limit it to some paths.

Released names are excepted: anything in backticks, and any word that is part of a flag, path, key or identifier.
Help texts and API descriptions come from doc comments, and are checked in the pages that are generated from them.
"""

import re
import subprocess
import sys
from collections.abc import Iterator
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
WORD = re.compile(
    r"(?<![\w/.:${-])(?:" + "|".join(f"({word})" for word in RETIRED) + r")(?![\w/}(=]|[.:-]\w|:\?| =)", re.IGNORECASE
)
# Beside code spans: the header of a stored file, a stored message's name, and a key of Grafana's provisioning.
CODE = re.compile(r"`[^`\n]+`|^onsale folder 1$|message Byline|  folder: ")
EVERYTHING = re.compile(r"(?P<text>.+)", re.DOTALL)
RUST_STRINGS = re.compile(
    r"""//[^\n]*|'(?:[^'\\]|\\.)'|\.expect\(\s*"(?:[^"\\]|\\.)*"|r(\#+)"(?P<raw>.*?)"\1|"(?P<text>(?:[^"\\]|\\.)*)\"""",
    re.DOTALL,
)
SCRIPT_STRINGS = re.compile(r"""//[^\n]*|/\*.*?\*/|(["'`])(?P<text>(?:(?!\1)[^\\\n]|\\.)*)\1""", re.DOTALL)
INLINE_TESTS = re.compile(r"^#\[cfg\(test\)\]\n(?:pub\S* )?mod \w+ \{.*?^\}", re.DOTALL | re.MULTILINE)


def reader(path: str) -> re.Pattern[str] | None:
    """Returns the pattern that finds the text for users in this file, if it has any."""
    if path.endswith(".md"):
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


def problems(path: str, content: str) -> Iterator[str]:
    pattern = reader(path)
    if pattern is None:
        return
    content = INLINE_TESTS.sub(lambda tests: "\n" * tests[0].count("\n"), content)
    for passage in pattern.finditer(content):
        text = passage["text"] or passage.groupdict().get("raw") or ""
        # A single word in lower case is a key or a value.
        if re.fullmatch(r"[a-z]+", text):
            continue
        text = CODE.sub("``", text).replace("\\n", " ")
        for word in WORD.finditer(text):
            line = 1 + content.count("\n", 0, passage.start()) + text.count("\n", 0, word.start())
            better = next(better for better, found in zip(RETIRED.values(), word.groups(), strict=True) if found)
            yield f'{path}:{line}: write "{better}", not "{word[0]}"'


def main() -> int:
    listing = ["git", "ls-files", "--cached", "--others", "--exclude-standard", *sys.argv[1:]]
    paths = subprocess.check_output(listing, cwd=ROOT, text=True).splitlines()
    paths = [path for path in paths if reader(path) and (ROOT / path).is_file()]
    found = [problem for path in paths for problem in problems(path, (ROOT / path).read_text(encoding="utf-8"))]
    print(*found, f"{len(found)} retired words in {len(paths)} files", sep="\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
