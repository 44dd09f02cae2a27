//! Fuzz targets for the code that parses requests, files and stored data.
//!
//! A target is a function that takes bytes, and panics if a property does not hold. On stable Rust, `drive` runs it for
//! a bounded time over mutations of small valid inputs. `chaos-tests/fuzz/` gives the same functions to libFuzzer.
//! Ticket codes are tested in their own crate.

pub mod admin_bodies;
mod answers;
mod command_line;
mod commands;
mod config;
pub mod drive;
mod entries;
mod layouts;
mod log_recovery;
mod mutate;
pub mod partner_requests;
mod passes;
pub mod peer_frames;
mod plans;
mod price_lists;
mod reader;
mod sale_snapshot;
pub(crate) mod samples;
mod sequences;
mod session_packed;
mod snapshot_file;

pub struct Target {
    pub name: &'static str,
    /// A short description of the input.
    pub description: &'static str,
    /// Panics on a property that does not hold.
    pub run: fn(&[u8]),
    /// Returns small valid inputs to mutate.
    pub corpus: fn() -> Vec<Vec<u8>>,
    /// A dictionary of tokens that the parser recognises.
    pub words: &'static [&'static str],
    /// The number of inputs that `cargo test` tries.
    pub cases: u64,
}

pub static TARGETS: [Target; 17] = [
    Target {
        name: "partner_requests",
        description: "every request message of onsale.channel.v1, up to the command record",
        run: partner_requests::run,
        corpus: partner_requests::corpus,
        words: &[],
        cases: 60_000,
    },
    Target {
        name: "session_packed",
        description: "packed calls of a session",
        run: session_packed::run,
        corpus: session_packed::corpus,
        words: &[],
        cases: 60_000,
    },
    Target {
        name: "peer_frames",
        description: "every request message of onsale.cluster.v1, up to Raft's own types",
        run: peer_frames::run,
        corpus: peer_frames::corpus,
        words: &[],
        cases: 60_000,
    },
    Target {
        name: "commands",
        description: "command records: the codec, and applying them to a sale",
        run: commands::run,
        corpus: commands::corpus,
        words: &[],
        cases: 18_000,
    },
    Target {
        name: "answers",
        description: "packed answers, through all three decoders",
        run: answers::run,
        corpus: answers::corpus,
        words: &[],
        cases: 60_000,
    },
    Target {
        name: "entries",
        description: "entries of the log and of the cluster map, decoded and applied",
        run: entries::run,
        corpus: entries::corpus,
        words: &[],
        cases: 18_000,
    },
    Target {
        name: "log_recovery",
        description: "log files, with or without repaired checksums",
        run: log_recovery::run,
        corpus: log_recovery::corpus,
        words: &[],
        cases: 7_500,
    },
    Target {
        name: "snapshot_file",
        description: "snapshot files, with or without repaired checksums",
        run: snapshot_file::run,
        corpus: snapshot_file::corpus,
        words: &[],
        cases: 18_000,
    },
    Target {
        name: "sale_snapshot",
        description: "a sale's state in a snapshot, restored, and commands applied to it",
        run: sale_snapshot::run,
        corpus: sale_snapshot::corpus,
        words: &[],
        cases: 18_000,
    },
    Target {
        name: "plans",
        description: "seating plans in JSON",
        run: plans::run,
        corpus: plans::corpus,
        words: plans::WORDS,
        cases: 9_000,
    },
    Target {
        name: "price_lists",
        description: "price lists in TOML, and the prices computed from them",
        run: price_lists::run,
        corpus: price_lists::corpus,
        words: price_lists::WORDS,
        cases: 9_000,
    },
    Target {
        name: "layouts",
        description: "stored layouts, packed or not",
        run: layouts::run,
        corpus: layouts::corpus,
        words: &[],
        cases: 9_000,
    },
    Target {
        name: "config",
        description: "a node's configuration in TOML",
        run: config::run,
        corpus: config::corpus,
        words: config::WORDS,
        cases: 4_500,
    },
    Target {
        name: "admin_bodies",
        description: "JSON bodies and queries of the cluster API",
        run: admin_bodies::run,
        corpus: admin_bodies::corpus,
        words: admin_bodies::WORDS,
        cases: 30_000,
    },
    Target {
        name: "passes",
        description: "passes and tokens of waiting rooms, forged or with any claims",
        run: passes::run,
        corpus: passes::corpus,
        words: passes::WORDS,
        cases: 6_000,
    },
    Target {
        name: "command_line",
        description: "command lines of the binary",
        run: command_line::run,
        corpus: command_line::corpus,
        words: command_line::WORDS,
        cases: 3_000,
    },
    Target {
        name: "sequences",
        description: "sequences of commands and replica faults, against the reference model",
        run: sequences::run,
        corpus: sequences::corpus,
        words: &[],
        cases: 4_500,
    },
];

pub fn target(name: &str) -> Option<&'static Target> {
    TARGETS.iter().find(|target| target.name == name)
}

/// Runs the named target on one input.
///
/// # Panics
///
/// When a property does not hold, or there is no such target.
pub fn run(name: &str, data: &[u8]) {
    match target(name) {
        Some(target) => (target.run)(data),
        None => panic!("there is no target {name}"),
    }
}
