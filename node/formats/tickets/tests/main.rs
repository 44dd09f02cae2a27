//! Ticket codes and the scanner.
//!
//! All modules share one binary, because Cargo links each test binary separately and runs them one at a time.

mod codes;
mod pdf;
mod scanner;
