"""Tests that the check of the domain's subjects fails where it should."""

import tempfile
import unittest
from pathlib import Path

from subjects import violations

LIB = "//!   1 early  comes first\n//!   2 late   comes last\nmod early;\nmod late;\nmod sale;\n"
VIEW = """impl Sale {
    pub(crate) fn calendar(&self) -> Calendar<'_> {
        Calendar { policy: &self.policy, header: &self.after_sale.header }
    }
}
"""


def method(owner, name, body="", visibility="pub"):
    return f"impl {owner} {{\n    {visibility} fn {name}(&self) {{\n        {body}\n    }}\n}}\n"


def private(*lines):
    return method("Sale", "count", "\n        ".join(lines), "pub(crate)")


def check(**changed):
    sources = {
        "lib": LIB,
        "early": method("Sale", "hold"),
        "late": "pub struct Card;\n" + method("Sale", "refund", "self.hold();") + method("Card", "is_blocked"),
        "sale": "mod parts;\nmod reactions;\n" + method("Sale", "sweep", "self.refund();"),
        "sale/reactions": method("Sale", "on_hold_ended", "self.refund();"),
        "sale/parts": VIEW,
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

    def test_method_that_a_later_subject_adds_to_a_view_is_found(self):
        late = method("Calendar<'_>", "ends")
        for code in ["fn f(sale: &Sale) { sale.calendar().ends(); }", method("Calendar<'_>", "starts", "self.ends();")]:
            with self.subTest(code):
                self.assertIn("Calendar::ends of the later subject `late`", check(early=code, late=late))

    def test_method_that_needs_one_part_is_found(self):
        accessor = method("Sale", "shares", "&self.extensions.shares")
        code = accessor + private("self.shares().len();", "self.extensions.shares.first();")
        self.assertIn("Sale::count needs only `shares`", check(early=code))

    def test_method_that_fits_a_view_is_found(self):
        code = private("self.policy.len();", "self.after_sale.header.len();")
        self.assertIn("Sale::count reads only what the view `Calendar` borrows", check(early=code))

    def test_method_may_stay_if_it_spans_parts_or_is_an_entry_point(self):
        for code in [
            private("self.policy.len();", "self.vault.len();"),
            private("self.vault.len();", "self.on_hold_ended();"),
            private("self.vault.len();", "inspect(self);"),
            private("self.vault.len()"),
            method("Sale", "count", "self.vault.len();\n        self.vault.len();"),
        ]:
            with self.subTest(code):
                self.assertEqual(check(early=code), "")

    def test_module_outside_the_map_is_found(self):
        self.assertIn("disagree about `other`", check(lib=LIB + "mod other;\n", other=""))


if __name__ == "__main__":
    unittest.main()
