//! The releases, and the files that were recorded for each.

use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde::de::DeserializeOwned;

/// A release, named by its commit.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Release(pub &'static str);

/// Version 0.1.0, with data format and log level 1.
pub const DE4AF26: Release = Release("de4af26");
/// Version 0.2.0, with data format and log level 2.
pub const F52B6D6E: Release = Release("f52b6d6e");
/// Version 0.3.0, with data format and log level 3.
pub const D47903F1: Release = Release("d47903f1");
/// Version 0.4.0, with data format and log level 4.
pub const V0_4: Release = Release("300094dd");

/// The release whose interfaces must keep working. Of the earlier ones, only the data must.
pub const LATEST: Release = V0_4;

impl Release {
    pub fn path(self, name: &str) -> PathBuf {
        let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released");
        tests.join(self.0).join(name)
    }

    /// Returns the release's program, which `chaos-tests/released` must have built.
    pub fn program(self) -> PathBuf {
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../chaos-tests/released");
        let output = Command::new(script).args(["--if-built", self.0]).output().unwrap();
        assert!(output.status.success(), "run chaos-tests/released {self}");
        PathBuf::from(String::from_utf8(output.stdout).unwrap().trim())
    }

    /// Reads a recorded file. A large one is stored as `NAME.zst`.
    pub fn text(self, name: &str) -> String {
        let bytes = std::fs::read(self.path(name))
            .or_else(|_| std::fs::File::open(self.path(&format!("{name}.zst"))).and_then(zstd::decode_all));
        let bytes = bytes.unwrap_or_else(|error| panic!("cannot read {self}/{name}: {error}"));
        String::from_utf8(bytes).unwrap()
    }

    pub fn json<T: DeserializeOwned>(self, name: &str) -> T {
        let parsed = serde_json::from_str(&self.text(name));
        parsed.unwrap_or_else(|error| panic!("{self}/{name}: {error}"))
    }

    /// Reads a file with one JSON value on each line.
    pub fn lines<T: DeserializeOwned>(self, name: &str) -> Vec<T> {
        let parse = |line| serde_json::from_str(line).unwrap_or_else(|error| panic!("{self}/{name}: {error}: {line}"));
        self.text(name).lines().map(parse).collect()
    }

    /// Panics with the list of incompatibilities, unless it is empty.
    #[track_caller]
    pub fn assert_compatible(self, broken: &[String]) {
        assert!(
            broken.is_empty(),
            "this version is not compatible with release {self}. Add new things beside the old ones.\n{}",
            broken.join("\n")
        );
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}
