//! Providers' statements and their reconciliation.
//!
//! All modules share one binary, because Cargo links each test binary separately and runs them one at a time.

mod bank_book;
mod banks;
mod differences;
mod formats;
mod transfers;
