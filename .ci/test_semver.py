"""Plants changes in two small crates, and checks what `semver.py` reports from their real rustdoc JSON."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from semver import breaks

# Each case is a module: its released source, its current source, and a part of the expected report.
BREAKING = {
    "removed": ("pub const A: u8 = 1;", "", "A was removed"),
    "hidden": ("pub fn f() {}", "#[doc(hidden)] pub fn f() {}", "f was removed or hidden"),
    "parameter": ("pub fn f(_: &u8) {}", "pub fn f(_: &mut u8) {}", "f changed"),
    "result": ("pub fn f() -> Option<u8> { None }", "pub fn f() -> Option<u16> { None }", "f changed"),
    "asynchronous": ("pub fn f() {}", "pub async fn f() {}", "f changed"),
    "constant": ("pub const fn f() {}", "pub fn f() {}", "f in constants"),
    "bound": ("pub fn f<T>(_: T) {}", "pub fn f<T: Send>(_: T) {}", "f changed"),
    "method": ("pub struct S; impl S { pub fn f(&self) {} }", "pub struct S; impl S { pub fn f(self) {} }", "S::f"),
    "field_type": ("pub struct S { pub a: u8 }", "pub struct S { pub a: i8 }", "S.a changed"),
    "field": ("pub struct S {}", "pub struct S { pub a: u8 }", "S gained a"),
    "private_field": ("pub struct S {}", "pub struct S { a: u8 }", "gained a private field"),
    "variant": ("pub enum E { A }", "pub enum E { A, #[doc(hidden)] B }", "E gained B"),
    "variant_field": ("pub enum E { A(u8) }", "pub enum E { A(u8, u8) }", "E::A gained 1"),
    "discriminant": ("pub enum E { A, B }", "pub enum E { B, A }", "A as a number changed"),
    "opened": ("pub enum E { A }", "#[non_exhaustive] pub enum E { A }", "became non_exhaustive"),
    "required": ("pub trait T {}", "pub trait T { #[doc(hidden)] fn f(&self); }", "T now requires f"),
    "lost_default": ("pub trait T { fn f() {} }", "pub trait T { fn f(); }", "T now requires f"),
    "supertrait": ("pub trait T {}", "pub trait T: Send {}", "T changed"),
    "object": ("pub trait T {}", "pub trait T { fn f() {} }", "T as a trait object"),
    "derive": ("#[derive(Clone)] pub struct S;", "pub struct S;", "Clone"),
    "send": ("pub struct S(u8);", "pub struct S(*const u8);", "Send"),
    "new_struct": ("", "pub struct S;", "S is new"),
    "new_enum": ("", "pub enum E {}", "E is new"),
    "other_crate": ("pub use base::a::*;", "pub use base::b::*;", "S is no longer the same type"),
    "old_name": ("mod compat { pub use base::a::S; } #[doc(hidden)] pub use compat::*;", "", "S was removed"),
    "listed_type": ("pub enum E { A(u8) }", "pub enum E { A(i8) }", "E::A.0 changed"),
    "listed_removal": ("pub enum E { A, B }", "pub enum E { A }", "E::B was removed"),
    "listed_trait": ("pub trait T {}", "pub trait T { fn f(&self); }", "T now requires f"),
}
COMPATIBLE = {
    "renamed": ("pub struct A; pub fn f(a: A) {}", "pub struct B; #[doc(hidden)] pub use B as A; pub fn f(b: B) {}"),
    "moved": ("pub struct Moved; pub fn f(_: Moved) {}", "pub use base::Moved; pub fn f(_: Moved) {}"),
    "alias": ("pub fn f(_: Vec<u8>) {}", "pub type L<T> = Vec<T>; pub fn f(_: L<u8>) {}"),
    "own_name": ("pub struct S; impl S { pub fn f(_: S) {} }", "pub struct S; impl S { pub const fn f(_: Self) {} }"),
    "default": ("pub trait T { fn f(&self); }", "pub trait T { fn f(&self) {} fn g(&self) {} }"),
    "open": ("#[non_exhaustive] pub enum E { A }", "#[non_exhaustive] pub enum E { A, B }"),
    "private": ("pub struct S { a: u8 }", "pub struct S { a: i8, pub b: u8 }"),
    "unstable": ("#[doc(hidden)] pub fn f() {}", "#[doc(hidden)] pub mod m { pub struct S; }"),
    "new": ("", "#[non_exhaustive] pub struct S; mod m { pub struct H; } #[doc(hidden)] pub use m::H;"),
    "pathless": (
        "mod m { pub enum E { A } } pub fn f(_: m::E) {}",
        "mod m { pub enum E { B, A } } pub fn f(_: m::E) {} pub use m::E;",
    ),
    "listed": ("pub enum E { A {} }", "pub enum E { A { a: u8 }, B(S) } pub struct S;"),
    "by_trait": ("#[derive(Hash)] pub struct S {}", "#[derive(Hash)] pub struct S { pub a: u8 }"),
}
BASE = "pub mod a { pub struct S; } pub mod b { pub struct S; }"
BASES = (
    BASE + "mod p { pub struct Unnamed(pub u8); } pub fn f(_: p::Unnamed) {}",
    BASE + "mod p { pub struct Unnamed(pub i8); pub struct Moved; } pub fn f(_: p::Unnamed) {} pub use p::Moved;",
)


def describe(directory, side):
    modules = (f"pub mod {name} {{ {case[side]} }}" for name, case in (BREAKING | COMPATIBLE).items())
    Path(directory, "top.rs").write_text("\n".join(modules))
    Path(directory, "base.rs").write_text(BASES[side])
    rustdoc = Path(__file__).resolve().with_name("rustdoc-json")
    for command in (
        ["rustc", "base.rs", "--emit=metadata"],
        [rustdoc, "base.rs"],
        [rustdoc, "top.rs", "--extern=base=libbase.rmeta"],
    ):
        subprocess.run([*command, "--edition=2024", "--crate-type=lib"], cwd=directory, check=True)
    return Path(directory, "doc")


class Semver(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with tempfile.TemporaryDirectory() as old, tempfile.TemporaryDirectory() as new:
            cls.found = breaks(describe(old, 0), describe(new, 1), ["top::listed*", "impl core::hash::Hash"])

    def report(self, module):
        return "\n".join(line for line in self.found if line.startswith(f"{module}::"))

    def test_breaks_are_reported(self):
        for name, (_, _, expected) in BREAKING.items():
            with self.subTest(name):
                self.assertIn(expected, self.report(f"top::{name}"))

    def test_compatible_changes_pass(self):
        for name in COMPATIBLE:
            with self.subTest(name):
                self.assertEqual("", self.report(f"top::{name}"))

    def test_type_without_a_public_path_is_compared(self):
        self.assertIn("Unnamed.0 changed", self.report("base"))


if __name__ == "__main__":
    unittest.main()
