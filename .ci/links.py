"""Checks the links between Markdown pages, the pages that other files name, and that the index lists every page."""

import posixpath
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
INDEX = "docs/README.md"
FENCED = re.compile(r"^ *```.*?^ *```$", re.DOTALL | re.MULTILINE)
LINK = re.compile(r"`[^`\n]*`|\]\(([^)\s]+)[^)]*\)|^\[[^\]]+\]: +(\S+)|<img src=\"([^\"]+)", re.MULTILINE)
MENTION = re.compile(r"(?<![\w/.-])(?:docs|config|node|proto|grafana|chaos-tests|\.ci)/[\w/-]+\.md\b")
# Recordings of releases name the pages of their time, and the tests of this check name invented ones.
NOT_READ = re.compile(r"node/tests/released/[0-9a-f]+/|\.ci/test_")


def anchors(page: str) -> set[str]:
    headings = re.findall(r"^#+ +(.+)", FENCED.sub("", page), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def links(path: str, page: str) -> Iterator[tuple[str, str]]:
    """Yields the path and the anchor of each link within the repository."""
    for forms in LINK.findall(FENCED.sub("", page)):
        target, _, anchor = "".join(forms).partition("#")
        if target and ":" not in target:
            yield posixpath.normpath(posixpath.join(posixpath.dirname(path), target)), anchor
        elif anchor and not target:
            yield path, anchor


def problems(files: dict[str, str]) -> Iterator[str]:
    existing = set(files) | {str(directory) for path in files for directory in Path(path).parents}
    indexed = {INDEX} | {target for target, _ in links(INDEX, files.get(INDEX, ""))}
    for path, content in files.items():
        targets = {(target, "") for target in MENTION.findall(content)}
        if path.endswith(".md"):
            targets.update(links(path, content))
            if path.startswith("docs/") and path not in indexed:
                yield f"{INDEX}: no link to {path}"
        for target, anchor in sorted(targets):
            if target not in existing:
                yield f"{path}: {target} does not exist"
            elif anchor and anchor not in anchors(files.get(target, "")):
                yield f"{path}: {target} has no heading #{anchor}"


def main() -> int:
    listing = ["git", "ls-files", "--cached", "--others", "--exclude-standard"]
    files = {
        path: "" if NOT_READ.match(path) else (ROOT / path).read_text(encoding="utf-8", errors="replace")
        for path in subprocess.check_output(listing, cwd=ROOT, text=True).splitlines()
        if (ROOT / path).is_file()
    }
    found = list(problems(files))
    print(*found, f"{len(found)} broken links in {len(files)} files", sep="\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
