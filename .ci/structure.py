"""Checks the structure of the workspace's crates, as ARCHITECTURE.md describes it.

- No crate depends on one that it must not know, directly or through others.
- In the layers of the server, sibling modules form no cycle, at any depth. A module may use what its parent defines.
- No source file, there or elsewhere, compares a log level with a number: the table of features names the levels.

It reads paths in source code that rustfmt has formatted. It does not see a method call that needs no import.
"""

import re
import sys
import tomllib
from collections import defaultdict
from collections.abc import Iterator
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise
from pathlib import Path

FORBIDDEN = {
    "onsale-ctl": {"onsale-server", "onsale-engine"},
    "onsale-client": {
        "onsale-actors",
        "onsale-cluster",
        "onsale-core",
        "onsale-domain",
        "onsale-log",
        "onsale-map",
        "onsale-units",
    },
    "onsale-cluster": {"onsale-proto"},
    "onsale-core": {"onsale-domain"},
    "onsale-grpc": {"onsale-http", "onsale-admin"},
    "onsale-http": {"onsale-grpc"},
    "onsale-locale": {"onsale-core", "onsale-domain", "onsale-log", "onsale-proto"},
}
# These are reached through other crates, but their items must stay out of reach.
FORBIDDEN_DIRECTLY = {"onsale-ctl": {"onsale-cluster"}}
CHECKED_FOR_CYCLES = ["node/*", "node/*/*", "proto/clients/*"]
OTHER_CRATES = ["actors", "actors/*", "cluster", "cluster/*", "proto", "proto/*"]
# Tools and libraries, which are not layers of the server.
MAY_HAVE_CYCLES = {"ctl", "tools", "index", "payments", "plan", "post", "prices", "statements"}

ModulePath = tuple[str, ...]

TEST_MODULE = re.compile(r"^#\[cfg\(test\)\]\n(?:pub\S* )?mod \w+(?:;| \{$.*?^\})\n", re.MULTILINE | re.DOTALL)
COMMENT_OR_LITERAL = re.compile(
    r"""//[^\n]*|/\*.*?\*/|\bb?r(#*)".*?"\1|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])'""", re.DOTALL
)
CHILD = re.compile(r"^(?:pub\S* )?mod (\w+);", re.MULTILINE)
INLINE_MODULE = re.compile(r"^(?:pub\S* )?mod (\w+) \{$(.*?)^\}", re.MULTILINE | re.DOTALL)
ITEM = re.compile(r"^(?:\S+ )*?(?:fn|struct|enum|trait|type|const(?! fn)|static) (\w+)", re.MULTILINE)
USE = re.compile(r"\buse ([^;]+);")
BARE_LEVEL = re.compile(r"level(?:\(\)|\.get\(\))?\s*(?:[<>]=?|[=!]=)\s*[1-9]|must_have_reached\(\d")
SOURCES = [
    "actors/src",
    "actors/core/src",
    "actors/domain/src",
    "cluster/src",
    "cluster/map/src",
    "chaos-tests/src",
    "node/*/src",
    "node/*/*/src",
]


def imports(tree: str) -> Iterator[tuple[str, ModulePath]]:
    """Yields each name that the tree of a `use` binds, with its path."""
    prefixes: list[ModulePath] = [()]
    for text, delimiter in re.findall(r"([^{},]*)([{},]|$)", tree):
        written, _, alias = text.partition(" as ")
        segments = tuple(re.findall(r"\w+|\*", written))
        path = prefixes[-1] + segments
        if delimiter == "{":
            prefixes.append(path)
        elif segments:
            path = path[:-1] if path[-1] == "self" else path
            yield alias.strip() or path[-1], path
        if delimiter == "}":
            prefixes.pop()


class Crate:
    """The modules of a library, without its tests."""

    def __init__(self, root: Path) -> None:
        self.code: dict[ModulePath, str] = {}
        self.read((), root, root.parent)
        self.uses = {
            module: [bound for tree in USE.findall(code) for bound in imports(tree)]
            for module, code in self.code.items()
        }
        self.items = {module: set(ITEM.findall(code)) for module, code in self.code.items()}

    def read(self, module: ModulePath, file: Path, directory: Path) -> None:
        source = TEST_MODULE.sub("", file.read_text())
        self.add(module, COMMENT_OR_LITERAL.sub("", source), directory)

    def add(self, module: ModulePath, code: str, directory: Path) -> None:
        self.code[module] = INLINE_MODULE.sub("", code)
        for child, body in INLINE_MODULE.findall(code):
            self.add((*module, child), re.sub(r"(?m)^    ", "", body), directory / child)
        for child in set(CHILD.findall(self.code[module])):
            self.read((*module, child), directory / f"{child}.rs", directory / child)

    def owner(self, module: ModulePath, path: ModulePath, depth: int = 0) -> ModulePath | None:
        """Returns the module that defines what a path names, following imports; None if it is not in this crate."""
        if not path or path[0] == "*":
            return module
        name, rest = path[0], path[1:]
        target = {"crate": (), "self": module, "super": module[:-1]}.get(name, (*module, name))
        if target in self.code:
            return self.owner(target, rest, depth)
        if name in self.items[module]:
            return module
        # Globs may import each other.
        for bound, source in self.uses[module] if depth < 4 else []:
            is_local = source[0] in ("crate", "self", "super") or (*module, source[0]) in self.code
            if bound in (name, "*") and is_local:
                found = self.owner(module, source + rest if bound == name else source[:-1] + path, depth + 1)
                if found is not None:
                    return found
        return None

    def cycles(self) -> Iterator[str]:
        """Describes cycles between sibling modules, with one path for each arrow."""
        arrows: dict[ModulePath, dict[ModulePath, str]] = defaultdict(dict)
        for module, code in sorted(self.code.items()):
            inline = [tuple(path.split("::")) for path in re.findall(r"\b\w+(?:::\w+)+", USE.sub("", code))]
            for path in [path for _, path in self.uses[module]] + inline:
                used = self.owner(module, path) or ()
                fork = next((at + 1 for at, (a, b) in enumerate(zip(module, used)) if a != b), None)
                if fork is not None:
                    arrows[module[:fork]].setdefault(used[:fork], f"{'::'.join(module)} uses {'::'.join(path)}")
        while True:
            try:
                TopologicalSorter(arrows).prepare()
                return
            except CycleError as error:
                cycle = error.args[1][::-1]
                yield "; ".join([arrows[user].pop(used) for user, used in pairwise(cycle)])


def bare_levels(root: Path) -> Iterator[str]:
    for file in sorted(file for directory in SOURCES for file in root.glob(f"{directory}/**/*.rs")):
        for found in BARE_LEVEL.findall(COMMENT_OR_LITERAL.sub("", file.read_text())):
            yield f"{file.relative_to(root)} has `{found}`: use a `Feature` from actors/core/src/features.rs"


def manifests(root: Path, directories: list[str]) -> list[Path]:
    return sorted(file for directory in directories for file in root.glob(f"{directory}/Cargo.toml"))


def violations(root: Path) -> Iterator[str]:
    yield from bare_levels(root)
    dependencies: dict[str, set[str]] = {}
    checked = manifests(root, CHECKED_FOR_CYCLES)
    for file in checked + manifests(root, OTHER_CRATES):
        manifest = tomllib.loads(file.read_text())
        name = manifest["package"]["name"]
        dependencies[name] = set(manifest.get("dependencies", {}))
        if file in checked and name.removeprefix("onsale-") not in MAY_HAVE_CYCLES:
            crate = Crate(file.parent / "src/lib.rs")
            yield from (f"{name} has a module cycle: {cycle}" for cycle in crate.cycles())

    def reachable(name: str) -> set[str]:
        return {name}.union(*map(reachable, dependencies.get(name, ())))

    for name, forbidden in FORBIDDEN.items():
        yield from (f"{name} must not depend on {other}" for other in sorted(reachable(name) & forbidden))
    for name, forbidden in FORBIDDEN_DIRECTLY.items():
        direct = dependencies.get(name, set())
        yield from (f"{name} must not depend directly on {other}" for other in sorted(direct & forbidden))


if __name__ == "__main__":
    sys.exit("\n".join(violations(Path(__file__).resolve().parent.parent)) or None)
