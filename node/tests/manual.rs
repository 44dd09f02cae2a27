//! Keeps the reference pages in `docs/` in step with the program.

mod cli;
mod configuration;
mod formats;
mod metrics;

use std::path::{Path, PathBuf};

fn in_repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

/// Reads a file by its path in the repository.
fn page(path: &str) -> String {
    std::fs::read_to_string(in_repository(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Fails unless the page has this text. `DOCS=write` writes the page first.
fn assert_generated(path: &str, text: &str) {
    if std::env::var("DOCS").is_ok_and(|mode| mode == "write") {
        std::fs::write(in_repository(path), text).unwrap();
    }
    assert!(page(path) == text, "{path} is out of date. Run `DOCS=write cargo test --workspace manual::`.");
}

#[test]
fn grpc_reference_names_every_method() {
    let text = page("docs/reference/grpc.md");
    for method in onsale_proto::PARTNER_METHODS {
        let (_, name) = method.path.rsplit_once('/').unwrap();
        assert!(text.contains(&format!("`{name}`")), "{name} is missing");
    }
}
