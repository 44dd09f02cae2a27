"""Reads the rustdoc JSON of a workspace, and describes its public API in a form that `semver.py` can compare."""

import json
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

Json = Any
TYPES = {"struct", "enum", "union", "trait"}
# These traits are unstable or advisory, and follow from private fields.
IGNORED_TRAITS = {"Freeze", "UnsafeUnpin", "StructuralPartialEq", "TrivialClone", "UnwindSafe", "RefUnwindSafe"}
# Types without a public path that have been renamed, by their current name. No program can spell either name, but it
# can use the members, so each type is compared with its predecessor.
RENAMED = {
    "cluster::_::IdentityInterceptor": "cluster::_::Introduction",
    "onsale_engine::_::AfterSaleTotals": "onsale_engine::_::OfficeTotals",
    "onsale_engine::_::SizeClassTotals": "onsale_engine::_::OfSizeTotals",
    "onsale_grpc::_::CallEncoding": "onsale_grpc::_::Form",
    "onsale_grpc::_::CaptchaCheck": "onsale_grpc::_::Check",
    "onsale_grpc::_::CaptchaError": "onsale_grpc::_::Unmet",
    "onsale_grpc::_::Refusal": "onsale_grpc::_::Obstacle",
    "tools::_::DumpError": "tools::_::Unreadable",
    "tools::_::SeatRequest": "tools::_::Ask",
}


def tagged(value: Json) -> tuple[str, Json]:
    """Splits a serialised Rust enum into its variant and its content."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


class Item:
    """An item of a crate's JSON."""

    def __init__(self, crate: "Crate", data: Json) -> None:
        self.crate = crate
        self.id: int = data["id"]
        self.name: str = data["name"]
        self.kind, self.inner = tagged(data["inner"])
        self.is_hidden = {"other": "#[doc(hidden)]"} in data["attrs"]
        self.is_non_exhaustive = "non_exhaustive" in data["attrs"]

    def children(self, ids: list[int | None]) -> list["Item"]:
        return [self.crate.items[id] for id in ids if id in self.crate.items]


class Crate:
    """The items that a crate defines, and the kind and defining path of those that it mentions."""

    def __init__(self, file: Path) -> None:
        data = json.loads(file.read_bytes())
        self.items = {item["id"]: Item(self, item) for item in data["index"].values() if item["crate_id"] == 0}
        self.origins = {int(id): (entry["kind"], "::".join(entry["path"])) for id, entry in data["paths"].items()}
        self.root: Item = self.items[data["root"]]


@dataclass
class Shape:
    """What programs can rely on in one item."""

    facts: dict[str, str] = field(default_factory=dict)
    # The lists that a program spells out in full: fields in a literal, variants in a match, and items in an impl.
    closed: dict[str, set[str]] = field(default_factory=dict)


class Api:
    """The stable items of a workspace. An item that `released` has keeps its name, wherever it is defined now."""

    def __init__(self, directory: Path, released: "Api | None" = None) -> None:
        crates = [Crate(file) for file in sorted(directory.glob("*.json"))]
        if not crates:
            raise SystemExit(f"{directory} contains no rustdoc JSON")
        self.defined = {c.origins[id]: item for c in crates for id, item in c.items.items() if id in c.origins}
        self.paths: dict[tuple[str, str], Item | str] = {}
        self.names: dict[Item, str] = {}
        found = [entry for crate in crates for entry in self.walk(crate.root, crate.root.name, (), False)]
        for _, path, kind, target in sorted(found, key=lambda entry: (entry[0], entry[1].count(":"), entry[1])):
            self.paths[kind, path] = target
            if isinstance(target, Item):
                self.names.setdefault(target, path)
        self.exported = set(self.names)
        for old, path in released.names.items() if released else ():
            successor = self.paths.get((old.kind, path))
            if "::_::" in path:
                successor = self.defined.get(old.crate.origins[old.id])
            if isinstance(successor, Item):
                self.names[successor] = path
        self.shapes: dict[Item, Shape] = {}
        # A signature can mention a type that has no public path, whose methods a program can still call.
        while pending := [item for item in self.names if item not in self.shapes]:
            self.shapes.update((item, self.shape(item)) for item in pending)

    def name(self, item: Item) -> str:
        """Returns an item's public path, or makes up a unique name for a type that has none."""
        if item not in self.names:
            name = f"{item.crate.root.name}::_::{item.name}"
            name = RENAMED.get(name, name)
            while name in self.names.values():
                name += "'"
            self.names[item] = name
        return self.names[item]

    def resolve(self, crate: Crate, id: int) -> Item | str:
        """Returns an item of the workspace, or the path of a dependency's item."""
        return crate.items.get(id) or self.defined.get(crate.origins[id]) or crate.origins[id][1]

    def exports(self, module: Item, within: tuple[Item, ...] = ()) -> dict[tuple[str, str], tuple[Item | str, bool]]:
        """Maps the kinds and names in a module to their items, and to whether the name is an alias."""
        named: dict[tuple[str, str], tuple[Item | str, bool]] = {}
        for item in module.children(module.inner["variants" if module.kind == "enum" else "items"]):
            if item.kind != "use":
                if item.name and not item.is_hidden:
                    named[item.kind, item.name] = item, False
                continue
            target = self.resolve(item.crate, item.inner["id"])
            # Released names are hidden too, but stable: those of a `compat` module, and `pub use New as Old`.
            source = item.inner["source"].split("::")
            if item.is_hidden and "compat" not in source and source[-1] == item.inner["name"]:
                continue
            if isinstance(target, str):
                named["use", item.inner["name"]] = target, True
                continue
            is_alias = item.is_hidden or target.crate is not item.crate
            if item.inner["is_glob"] and target not in within:
                for key, (inner, alias) in self.exports(target, (*within, module)).items():
                    named.setdefault(key, (inner, alias or is_alias))
            elif not item.inner["is_glob"] and not target.is_hidden:
                named[target.kind, item.inner["name"]] = target, is_alias
        return named

    def walk(
        self, module: Item, prefix: str, within: tuple[Item, ...], is_alias: bool
    ) -> Iterator[tuple[bool, str, str, Item | str]]:
        for (kind, name), (target, alias) in self.exports(module).items():
            yield is_alias or alias, f"{prefix}::{name}", kind, target
            if isinstance(target, Item) and kind == "module" and target not in within:
                yield from self.walk(target, f"{prefix}::{name}", (*within, module), is_alias or alias)

    def text(self, crate: Crate, value: Json, bound: dict[str, str]) -> str:
        """Writes a type, a bound or generics, with type aliases expanded and the parameters in `bound` replaced."""

        def text(part: Json) -> str:
            return self.text(crate, part, bound)

        match value:
            case None | False | "none" | "Rust" | "'_":
                return ""
            case list():
                return ", ".join(filter(None, map(text, value)))
            case {"id": id, "args": args}:
                target = self.resolve(crate, id)
                if isinstance(target, Item) and target.kind == "type_alias":
                    given = args["angle_bracketed"]["args"] if args else []
                    return self.expand(target, [(tagged(arg)[0], text(arg)) for arg in given])
                if isinstance(target, Item):
                    target = self.name(target)
                return f"{target}<{text(args)}>".removesuffix("<>")
            case {"generic": str(name)} | str(name):
                return bound.get(name, name)
            case {"borrowed_ref": {"lifetime": lifetime, "is_mutable": is_mutable, "type": inner}}:
                return "&" + f"{text(lifetime)} {'mut ' * is_mutable}{text(inner)}".lstrip()
            case {"inputs": inputs, "output": output, "is_c_variadic": _}:
                parameters = ", ".join("self: " * (name == "self") + text(type) for name, type in inputs)
                return f"({parameters}) -> {text(output) or '()'}"
            case {"tuple": parts}:
                return f"({text(parts)})"
            case {"kind": {"type": {"is_synthetic": True}}}:
                return ""  # The parameter's `impl Trait` says the same.
            case dict():
                plain = {"resolved_path", "primitive", "type", "angle_bracketed", "args", "trait", "trait_bound", "sig"}
                parts = ((key, text(part)) for key, part in value.items())
                return " ".join(part if key in plain else f"{key}({part})" for key, part in parts if part)
        return str(value)

    def expand(self, alias: Item, arguments: list[tuple[str, str]]) -> str:
        bound: dict[str, str] = {}
        for parameter in alias.inner["generics"]["params"]:
            kind, details = tagged(parameter["kind"])
            is_given = arguments and arguments[0][0] == kind
            default = self.text(alias.crate, details.get("default"), bound)
            bound[parameter["name"]] = arguments.pop(0)[1] if is_given else default
        return self.text(alias.crate, alias.inner["type"], bound)

    def shape(self, item: Item) -> Shape:
        shape = Shape()
        if not item.is_hidden and item.kind != "macro":
            # Without a path to a type, a program can write neither its variants nor a literal of it.
            if item in self.exported or item.kind != "enum":
                self.describe(shape, "", item, {})
            if item not in self.exported:
                shape.closed.clear()
            for block in item.children(item.inner.get("impls", []) + item.inner.get("implementations", [])):
                if not (block.is_hidden or block.inner["blanket_impl"] or block.inner["is_negative"]):
                    self.describe_impl(shape, block)
        return shape

    def describe(self, shape: Shape, key: str, item: Item, bound: dict[str, str]) -> None:
        """Adds the signature of an item, and those of its fields, variants or trait items."""
        inner = {"type": item.inner} if item.kind == "struct_field" else item.inner
        signature = {part: inner.get(part) for part in ("generics", "bounds", "sig", "type", "is_unsafe", "is_mutable")}
        members: list[Item] = []
        if item.kind == "function":
            signature |= inner["header"]
            if signature.pop("is_const"):
                shape.facts[f"{key} in constants"] = ""
        elif item.kind == "trait":
            members = item.children(inner["items"])
            default = {"function": "has_body", "assoc_const": "value", "assoc_type": "type"}
            shape.closed[key] = {member.name for member in members if not member.inner[default[member.kind]]}
            if inner["is_dyn_compatible"]:
                shape.facts[" as a trait object"] = ""
        elif item.kind in ("enum", "struct", "variant"):
            signature["form"], content = tagged(inner.get("kind") or {"enum": inner["variants"]})
            if isinstance(content, dict):
                content = content["fields"] + [None] * content["has_stripped_fields"]
            members = item.children(content or [])
            if None in (content or []):
                del signature["form"]
            elif not item.is_non_exhaustive:
                shape.closed[key] = {member.name for member in members}
            if item.kind == "enum" and all(member.inner["kind"] == "plain" for member in members):
                number = -1
                for member in members:
                    number = int((member.inner["discriminant"] or {"value": number + 1})["value"])
                    if not member.is_hidden:
                        shape.facts[f"::{member.name} as a number"] = str(number)
        shape.facts[key] = self.text(item.crate, signature, bound)
        for member in members:
            if not member.is_hidden:
                self.describe(
                    shape, key + ("." if member.kind == "struct_field" else "::") + member.name, member, bound
                )

    def describe_impl(self, shape: Shape, block: Item) -> None:
        trait = block.inner["trait"]
        if trait and trait["path"].split("::")[-1] in IGNORED_TRAITS:
            return
        bound = {"Self": self.text(block.crate, block.inner["for"], {})}
        generics = self.text(block.crate, block.inner["generics"], bound)
        if trait:
            key = f": impl {self.text(block.crate, trait, bound)} for {bound['Self']}"
            if "::_::" in key.replace(bound["Self"], ""):
                return  # No program can name the trait.
            shape.facts[key] = generics
        else:
            key = "".join(bound["Self"].partition("<")[1:]) + f" [{generics}]" * bool(generics)
        for member in block.children(block.inner["items"]):
            if not member.is_hidden and (not trait or member.kind == "assoc_type"):
                self.describe(shape, f"{key}::{member.name}", member, bound)
