"""Checks that each subject of the domain uses only earlier ones, and takes only the state that it needs.

The map in the domain's lib.rs numbers the subjects. The check sees paths, calls of the methods of `Sale`, `Organiser`,
the sale's parts and its views, and calls of any other method whose name is distinctive. It does not see a field that is
read without its type being named.

Any subject may use the modules that join the subjects. However, a method of `sale` counts as the latest subject that it
calls, unless it is one of the reactions or inquiries.

A method of `Sale` fails if all that it reaches is one part, or if it only reads what one view of `sale::parts` borrows.
Exempt are `pub` methods, commands, reactions, inquiries, methods of one line, and the subjects in `ON_WHOLE_SALE`.
"""

import re
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from structure import USE, Crate, ModulePath

JOINTS = {"sale", "command", "replay", "old_records"}
GATEWAYS = {("sale", "reactions"), ("sale", "inquiries")}
STATES = {"sale": "Sale", "organiser": "Organiser"}
VIEWS = ("sale", "parts")
ON_WHOLE_SALE = {"customers"}
# The structs whose fields are the parts of a sale, and the fields that only say where in the log it is.
OWNERS = {"Sale", "AfterSale", "Extensions"}
LOG_POSITION = {"level", "now_ms", "revision"}
WHOLE = "self"

SUBJECT = re.compile(r"^//! +\d+ (\w+)  ", re.MULTILINE)
IMPL = re.compile(r"^impl(?:<'a>)? (\w+)(?:<'\w>)? \{$(.*?)^\}", re.MULTILINE | re.DOTALL)
METHOD = re.compile(r"^    (?:pub\S* )?(?:const )?fn (\w+)(.*?)^    \}", re.MULTILINE | re.DOTALL)
CALL = re.compile(r"(\w*)(?:\(\)\??)?\s*(?:\.(?=(\w+)(?:\(|::<))|::(?=(\w+)))")
STRUCT = re.compile(r"^pub\S* struct (\w+)(?:<'a>)? \{$(.*?)^\}", re.MULTILINE | re.DOTALL)
FIELD = re.compile(r"^    (?:pub\S* )?(\w+): .*?(\w+)(?:<'a>)?>*,$", re.MULTILINE)
SELF = re.compile(r"\bself\b(?:\s*\.(after_sale|extensions)\b)?(?:\s*\.(\w+)(\(|::<)?)?")
PATH = re.compile(r"\b\w+(?:::\w+)+")

Method = tuple[str, str]


class Domain:
    def __init__(self, root: Path, core: Path) -> None:
        self.subjects: list[str] = SUBJECT.findall(root.read_text())
        self.crate = Crate(root)
        self.methods: dict[Method, tuple[ModulePath, str]] = {
            (owner, name): (module, body)
            for module, code in self.crate.code.items()
            for owner, block in IMPL.findall(code)
            for name, body in METHOD.findall(block)
        }
        sources = [*self.crate.code.values(), *Crate(core).code.values()]
        counts = Counter(name for code in sources for name in re.findall(r"\bfn (\w+)", code))
        # A single word, such as `take`, may also be a method of the standard library.
        self.distinctive = {name: (owner, name) for owner, name in self.methods if counts[name] == 1 and "_" in name}
        # The function of `Sale` that makes each view, with the view's type.
        self.views = {
            name: re.findall(r"-> (\w+)", body)[0]
            for (owner, name), (module, body) in self.methods.items()
            if (owner, module) == ("Sale", VIEWS)
        }
        fields = {
            name: kind
            for module, code in self.crate.code.items()
            for owner, block in STRUCT.findall(code)
            if owner in OWNERS or module == VIEWS
            for name, kind in FIELD.findall(block)
        }
        self.receivers = {**fields, **self.views, "organiser_mut": "Organiser", **STATES}

    def rank(self, module: ModulePath | None) -> int:
        return self.subjects.index(module[0]) if module and module[0] in self.subjects else -1

    def calls(self, code: str, owner: str) -> Iterator[Method]:
        """Yields the methods that code calls, where `self` has the type `owner`."""
        types = {"self": owner, "Self": owner, **self.receivers}
        for receiver, called, named in CALL.findall(code):
            method = (types.get(receiver, receiver), called or named)
            if method in self.methods:
                yield method
            elif called in self.distinctive:
                yield self.distinctive[called]

    def reached(self, method: Method, seen: set[Method]) -> Iterator[ModulePath]:
        """Yields the modules that a call of this method counts as using."""
        module, body = self.methods[method]
        yield module
        if module[0] == "sale" and module[:2] not in GATEWAYS and method not in seen:
            seen.add(method)
            for called in self.calls(body, method[0]):
                yield from self.reached(called, seen)

    def uses(self, module: ModulePath) -> Iterator[tuple[str, ModulePath | None]]:
        """Yields what a module uses, each with the module that this leads to."""
        code = self.crate.code[module]
        inline = [tuple(path.split("::")) for path in PATH.findall(USE.sub("", code))]
        for path in [path for _, path in self.crate.uses[module]] + inline:
            yield "::".join(path), self.crate.owner(module, path)
        for owner, block in [*IMPL.findall(code), ("", IMPL.sub("", code))]:
            for method in self.calls(block, owner):
                yield from (("::".join(method), used) for used in self.reached(method, set()))

    def needs(self, name: str, seen: set[str]) -> set[str]:
        """Returns the parts that a method of `Sale` reaches. A gateway, or `self` as a value, reaches `WHOLE`."""
        module, text = self.methods["Sale", name]
        if module[:2] in GATEWAYS:
            return {WHOLE}
        seen.add(name)
        parts: set[str] = set()
        for group, member, call in SELF.findall(text.partition("{\n")[2]):
            if group or not call or ("Sale", member) not in self.methods:
                parts.add(member or WHOLE)
            elif member not in seen:
                parts |= self.needs(member, seen)
        return parts

    def misplaced(self) -> Iterator[str]:
        """Yields a message for each method of `Sale` that belongs to one of its parts or views."""
        views = [(self.needs(name, set()), kind) for name, kind in self.views.items()]
        views.sort(key=lambda view: len(view[0]))
        for (owner, name), (module, text) in self.methods.items():
            signature, _, body = text.partition("{\n")
            is_exempt = (
                module == VIEWS
                or module[0] in ON_WHOLE_SALE
                or f"pub fn {name}{signature}" in self.crate.code[module]
                or "-> CommandResult" in signature
                or len(body.strip().splitlines()) < 2
            )
            if owner != "Sale" or is_exempt:
                continue
            parts = self.needs(name, set())
            state = parts - LOG_POSITION
            if not state or WHOLE in state:
                continue
            where = f"{'::'.join(module)}: Sale::{name}"
            view = next((kind for borrowed, kind in views if parts <= borrowed and "&mut self" not in signature), None)
            if len(parts) == 1:
                yield f"{where} needs only `{min(parts)}`: make it a method of that part, or pass the part to it"
            elif view:
                yield f"{where} reads only what the view `{view}` borrows: make it a method of that view"


def violations(root: Path) -> Iterator[str]:
    domain = Domain(root / "actors/domain/src/lib.rs", root / "actors/core/src/lib.rs")
    top = {module[0] for module in domain.crate.code if module}
    for name in sorted((top - JOINTS) ^ set(domain.subjects)):
        yield f"the domain's modules and the map in its lib.rs disagree about `{name}`"
    for module in sorted(module for module in domain.crate.code if domain.rank(module) >= 0):
        later = {
            (what, used[0]) for what, used in domain.uses(module) if used and domain.rank(used) > domain.rank(module)
        }
        for what, subject in sorted(later):
            yield f"{'::'.join(module)} uses {what} of the later subject `{subject}`: move one, or add a reaction"
    yield from domain.misplaced()


if __name__ == "__main__":
    sys.exit("\n".join(violations(Path(__file__).resolve().parent.parent)) or None)
