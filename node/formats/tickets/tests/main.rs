//! Integration tests for ticket codes, PDF tickets and the offline scanner.
//!
//! All modules share one binary, because Cargo links each test binary separately and runs them one at a time.

mod codes;
mod pdf;
mod scanner;
