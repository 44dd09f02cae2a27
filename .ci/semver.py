"""Fails if a Rust program that compiles against a release may not compile against the checkout.

Usage: semver.py RELEASED CURRENT, which are directories of rustdoc JSON.

Unlike cargo-semver-checks, this compares the types of parameters, results and fields, and follows re-exports between
crates. It does not see the rules of macros, the values of constants, Cargo features, the versions of dependencies, or
whether the result of an `async fn` is `Send`. It reports some harmless changes: a relaxed bound, and a new name for a
generic parameter or for a type that has no public path. List such a type in `rust_api.RENAMED`.
"""

import gc
import sys
from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path

from rust_api import TYPES, Api, Item

STORED_MAP = ": impl domain::stored::Stored for alloc::collections::btree::map::BTreeMap"
# Released implementations, and the generic one that now covers each. The workspace must still use the released one,
# so that the compiler checks the bounds: `promo_codes::Codes` is such a map.
GENERALISED = {f"{STORED_MAP}<alloc::string::String, alloc::string::String>": f"{STORED_MAP}<K, V>"}


def may_grow(api: Api, item: Item, growing: list[str]) -> bool:
    labels = [f"trait {api.names[item]}"]
    if item.kind != "trait":
        traits = [fact[2:].split(" for ")[0] for fact in api.shapes[item].facts if fact.startswith(": impl ")]
        labels = [api.names[item], *traits]
    return any(fnmatchcase(label, pattern) for label in labels for pattern in growing)


def changes(old: Api, before: Item, new: Api, after: Item, growing: list[str]) -> Iterator[str]:
    name, was, now = old.names[before], old.shapes[before], new.shapes[after]
    for key, signature in was.facts.items():
        if key in GENERALISED and GENERALISED[key] in now.facts:
            continue
        if key not in now.facts:
            yield f"{name}{key} was removed or hidden"
        elif now.facts[key] != signature:
            yield f"{name}{key} changed\n    from {signature}\n    to   {now.facts[key]}"
    for key, members in was.closed.items():
        if key in now.facts and key not in now.closed:
            yield f"{name}{key} became non_exhaustive or gained a private field"
        elif (added := now.closed.get(key, set()) - members) and not may_grow(old, before, growing):
            yield f"{name}{key} {'now requires' if before.kind == 'trait' else 'gained'} {', '.join(sorted(added))}"


def breaks(released: Path, current: Path, growing: list[str]) -> list[str]:
    old = Api(released)
    new = Api(current, old)
    found = []
    by_name = {(item.kind, name): item for item, name in new.names.items()}
    pairs = {(item, by_name[item.kind, name]) for item, name in old.names.items() if (item.kind, name) in by_name}
    for (kind, path), before in old.paths.items():
        after = new.paths.get((kind, path))
        if after is None:
            found.append(f"{path} was removed or hidden")
        elif isinstance(before, Item) and isinstance(after, Item):
            pairs.add((before, after))
            if kind in TYPES and old.names[before] != new.names[after]:
                found.append(f"{path} is no longer the same type as {old.names[before]}")
        elif before != after:
            found.append(f"{path} changed from {before} to {after}")
    for before, after in pairs:
        found += changes(old, before, new, after, growing)
    for item in new.exported - {after for _, after in pairs}:
        if item.kind in ("struct", "enum") and not item.is_non_exhaustive and not may_grow(new, item, growing):
            found.append(f"{new.names[item]} is new: make it private, #[doc(hidden)] or #[non_exhaustive]")
    return sorted(set(found))


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    gc.disable()  # The JSON makes millions of objects, and all of them stay in use.
    lines = Path(__file__).with_name("growing-types.txt").read_text().splitlines()
    if found := breaks(Path(sys.argv[1]), Path(sys.argv[2]), [line for line in lines if line and line[0] != "#"]):
        sys.exit(
            "\n".join([*found, "Keep what the release had, and add beside it: see docs/reference/compatibility.md."])
        )


if __name__ == "__main__":
    main()
