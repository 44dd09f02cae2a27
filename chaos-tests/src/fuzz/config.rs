//! Fuzzes a node's TOML configuration. It must survive a round trip, or fail with an error that names the line or key.

use std::path::Path;

use onsale_server::config::{Config, ConfigError};

pub fn run(data: &[u8]) {
    let Ok(text) = std::str::from_utf8(data) else {
        return;
    };
    let file = Path::new("node.toml");
    match Config::parse(text, file) {
        Ok(config) => {
            if let Err(error) = config.check() {
                assert!(!error.key.is_empty() && !error.why.is_empty());
            }
            // A configuration that came from TOML must be representable in TOML.
            let written = toml::to_string(&config).expect("was read from TOML");
            let reparsed = Config::parse(&written, file).expect("our own text");
            assert_eq!(reparsed, config);
        }
        Err(ConfigError::Malformed { line, why, .. }) => {
            assert!(line >= 1 && line <= text.lines().count() + 1, "line {line}");
            assert!(!why.is_empty());
        }
        Err(other) => panic!("unexpected kind of error: {other}"),
    }
}

pub(crate) const WORDS: &[&str] = &[
    "[node]",
    "[cluster]",
    "[[cluster.founders]]",
    "[raft]",
    "[log]",
    "[sale]",
    "[partner]",
    "[http]",
    "[index]",
    "id = ",
    "threads = ",
    "\"\"\"",
    "'''",
    "\\u0000",
    "{",
    "}",
    "[",
    "]",
    "=",
    ".",
    "inf",
    "nan",
    "-1",
    "1979-05-27T07:32:00Z",
    "0x",
    "1e999",
    "9223372036854775808",
    "\n",
    "#",
    "log_filter = \"[{=}]=trace\"",
];

pub fn corpus() -> Vec<Vec<u8>> {
    [
        include_str!("../../../config/default.toml"),
        include_str!("../../../config/fast.toml"),
        include_str!("../../../config/three/1.toml"),
        "[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[",
    ]
    .map(|text| text.as_bytes().to_vec())
    .to_vec()
}
