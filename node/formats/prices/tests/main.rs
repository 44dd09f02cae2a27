//! Integration tests for parsing price lists and pricing orders.
//!
//! All modules share one binary, because Cargo links each test binary separately and runs them one at a time.

mod arithmetic;
mod lists;
mod properties;
