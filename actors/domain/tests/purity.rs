//! Scans the sources of the domain and its core to keep them deterministic and readable. This complements the lints in `clippy.toml`.

// These tests read files.
#![allow(clippy::disallowed_methods)]

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use onsale_domain::command::CommandKind;

fn collect_paths(directory: &Path, paths: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() { collect_paths(&path, paths) } else { paths.push(path) }
    }
}

/// Returns the path and text of every source file.
fn files() -> Vec<(String, String)> {
    let mut paths = Vec::new();
    for directory in ["src", "../core/src"] {
        collect_paths(&Path::new(env!("CARGO_MANIFEST_DIR")).join(directory), &mut paths);
    }
    paths
        .into_iter()
        .map(|path| {
            let text = std::fs::read_to_string(&path).unwrap();
            (path.display().to_string(), text)
        })
        .collect()
}

#[test]
fn domain_depends_only_on_hash_crates() {
    let allowed = [("Cargo.toml", ["onsale-core", "xxhash-rust"]), ("../core/Cargo.toml", ["sha2", "siphasher"])];
    for (manifest, allowed) in allowed {
        let manifest = std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(manifest)).unwrap();
        let dependencies = manifest.split("[dependencies]").nth(1).and_then(|rest| rest.split("\n[").next());
        let names: Vec<&str> = dependencies
            .expect("dependencies")
            .lines()
            .filter_map(|line| line.split(['.', ' ', '=']).next())
            .filter(|name| !name.is_empty())
            .collect();
        assert_eq!(names, allowed);
    }
}

#[test]
fn sources_use_no_impure_features() {
    let banned = [
        ("std::time", "time comes only from the log"),
        ("std::fs", "no I/O"),
        ("std::net", "no I/O"),
        ("std::io", "no I/O"),
        ("std::thread", "one command at a time"),
        ("std::env", "decisions depend only on the log"),
        ("HashMap", "its iteration order differs between replicas"),
        ("HashSet", "its iteration order differs between replicas"),
        ("f32", "floats round differently"),
        ("f64", "floats round differently"),
        ("async ", "the domain never waits"),
        ("unsafe ", "forbidden"),
        (".unwrap()", "apply must not panic"),
        (".expect(", "apply must not panic"),
        ("panic!", "apply must not panic"),
    ];
    // Unit tests are exempt, whether in their own file or at the end of another.
    let sources = files().into_iter();
    for (path, text) in sources.filter(|(path, _)| !path.ends_with("tests.rs")) {
        let code = text.split("#[cfg(test)]").next().unwrap_or("");
        let is_comment = |line: &str| line.trim_start().starts_with("//");
        for line in code.lines().filter(|line| !is_comment(line)) {
            for (word, reason) in banned {
                assert!(!line.contains(word), "{path}: {word}: {reason}: {line}");
            }
        }
    }
}

#[test]
fn every_file_has_a_header_and_stays_small() {
    for (path, text) in files() {
        assert!(text.starts_with("//!"), "{path} has no header comment");
        let lines = text.lines().count();
        assert!(lines < 600, "{path} has {lines} lines: split it");
    }
}

#[test]
fn every_command_has_a_file_of_its_own() {
    let paths: Vec<String> = files().into_iter().map(|(path, _)| path).collect();
    for kind in CommandKind::ALL {
        let file = format!("/{}.rs", kind.about().name);
        assert!(paths.iter().any(|path| path.ends_with(&file) && !path.contains("../core/")), "{file}");
    }
}

#[test]
fn no_two_stored_records_share_an_id() {
    let mut ids = BTreeSet::new();
    for (path, text) in files() {
        let code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
        for brackets in code.flat_map(|line| line.split('[').skip(1)) {
            if let Some((id, _)) = brackets.split_once(':')
                && let Ok(id) = id.trim_end_matches(" bounded").parse::<u16>()
            {
                assert!(ids.insert(id), "{path}: another record has the ID {id}");
            }
        }
    }
    assert!(ids.contains(&531) && ids.contains(&823), "the scan misses the IDs of `List` and `Extensions`");
}
