//! Rebuilds the crate when a language file is added.

fn main() {
    println!("cargo:rerun-if-changed=text");
}
