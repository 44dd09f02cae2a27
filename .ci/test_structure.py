"""Tests that the check of the structure fails where it should."""

import tempfile
import unittest
from pathlib import Path

from structure import violations

LIB = "mod a;\nmod b;\n"
A = "use crate::b::B;\npub struct A;\n"


def check(sources, manifests=None, parent="node"):
    files = {f"api/src/{name}.rs": text for name, text in sources.items()}
    for name, needs in {"onsale-api": [], **(manifests or {})}.items():
        directory = name.removeprefix("onsale-")
        lines = "".join(f"{other}.workspace = true\n" for other in needs)
        files[f"{directory}/Cargo.toml"] = f'[package]\nname = "{name}"\n[dependencies]\n{lines}'
        files.setdefault(f"{directory}/src/lib.rs", "")
    with tempfile.TemporaryDirectory() as root:
        for name, text in files.items():
            file = Path(root, parent, name)
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text)
        return "\n".join(violations(Path(root)))


class Structure(unittest.TestCase):
    def test_cycle_is_found_however_it_is_spelled(self):
        for export, use in [
            ("", "use crate::a::A;"),
            ("", "use super::{a::{self as other}};"),
            ("", "use crate::a::*;"),
            ("", "fn f() { crate::a::A; }"),
            ("pub use a::A;", "use crate::A;"),
            ("pub use self::a::*;", "use crate::A;"),
        ]:
            with self.subTest(use):
                self.assertIn("module cycle", check({"lib": LIB + export, "a": A, "b": f"pub struct B;\n{use}\n"}))

    def test_cycle_is_found_below_the_top_level(self):
        self.assertIn("cycle", check({"lib": "mod m;", "m": LIB, "m/a": "use super::b;", "m/b": "use super::a;"}))

    def test_cycle_is_found_through_inline_modules(self):
        self.assertIn("cycle", check({"lib": "mod a {\n    use crate::b;\n}\nmod b {\n    use crate::a;\n}\n"}))
        self.assertIn("cycle", check({"lib": LIB, "a": "mod i {\n    use super::super::b;\n}\n", "b": "use super::a;"}))

    def test_comments_strings_and_tests_make_no_cycle(self):
        b = '// crate::a::A\nconst B: &str = "crate::a::A";\n#[cfg(test)]\nmod tests {\n    use crate::a::A;\n}\n'
        self.assertEqual(check({"lib": LIB, "a": A, "b": b}), "")

    def test_indirect_dependency_is_refused(self):
        manifests = {"onsale-ctl": ["onsale-tools"], "onsale-tools": ["onsale-server"]}
        self.assertEqual(check({}, manifests), "onsale-ctl must not depend on onsale-server")

    def test_manifests_outside_node_are_read(self):
        manifests = {"onsale-cluster": ["onsale-map"], "onsale-map": ["onsale-proto"]}
        self.assertEqual(check({}, manifests, "cluster"), "onsale-cluster must not depend on onsale-proto")
        manifests = {"onsale-core": ["onsale-domain"]}
        self.assertEqual(check({}, manifests, "actors"), "onsale-core must not depend on onsale-domain")

    def test_ctl_reaches_the_cluster_only_through_others(self):
        self.assertIn("must not depend directly", check({}, {"onsale-ctl": ["onsale-cluster"]}))
        self.assertEqual(check({}, {"onsale-ctl": ["onsale-tls"], "onsale-tls": ["onsale-cluster"]}), "")

    def test_log_level_needs_a_name(self):
        for code in ("self.level >= 3", "map.log_level()\n    < 2", "self.must_have_reached(3)"):
            self.assertIn("use a `Feature`", check({"lib": code}))
        self.assertEqual(check({"lib": "command.level() <= level // level >= 3"}), "")


if __name__ == "__main__":
    unittest.main()
