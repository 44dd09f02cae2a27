//! Integration tests of the write-ahead log, and of several nodes in one process.
//!
//! All modules share one binary, because Cargo links each test binary separately and runs them one at a time.

mod log;
mod nodes;
