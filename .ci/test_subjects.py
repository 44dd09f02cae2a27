"""Tests that the check of the domain's subjects fails where it should."""

import tempfile
import unittest
from pathlib import Path

from subjects import violations

LIB = "//!   1 early  comes first\n//!   2 late   comes last\nmod early;\nmod late;\nmod sale;\n"


def method(owner, name, body=""):
    return f"impl {owner} {{\n    pub fn {name}(&self) {{\n        {body}\n    }}\n}}\n"


def check(**changed):
    sources = {
        "lib": LIB,
        "early": method("Sale", "hold"),
        "late": "pub struct Card;\n" + method("Sale", "refund", "self.hold();") + method("Card", "is_blocked"),
        "sale": "mod reactions;\n" + method("Sale", "sweep", "self.refund();"),
        "sale/reactions": method("Sale", "on_hold_ended", "self.refund();"),
        **changed,
    }
    files = {f"domain/src/{name}.rs": text for name, text in sources.items()}
    with tempfile.TemporaryDirectory() as root:
        for name, text in {**files, "core/src/lib.rs": ""}.items():
            file = Path(root, "actors", name)
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text)
        return "\n".join(violations(Path(root)))


class Subjects(unittest.TestCase):
    def test_later_subject_may_use_an_earlier_one(self):
        self.assertEqual(check(), "")

    def test_use_of_a_later_subject_is_found_however_it_is_spelled(self):
        for code in [
            "use crate::late::Card;",
            "fn f() { crate::late::Card; }",
            "fn f(sale: &Sale) { sale.refund(); }",
            "fn f() { all.map(Sale::refund); }",
            "fn f() { card.is_blocked(); }",
            method("Sale", "hold", "self\n.refund();"),
            method("Sale", "hold", "self.sweep();"),
        ]:
            with self.subTest(code):
                self.assertIn("later subject `late`", check(early=code))

    def test_reaction_may_reach_a_later_subject(self):
        self.assertEqual(check(early=method("Sale", "hold", "self.on_hold_ended();")), "")

    def test_module_outside_the_map_is_found(self):
        self.assertIn("disagree about `other`", check(lib=LIB + "mod other;\n", other=""))


if __name__ == "__main__":
    unittest.main()
