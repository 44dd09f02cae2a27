//! The released paths of `onsale try-provider` and `onsale fetch-statement`.

pub use onsale::commands::try_provider::{Args, Named, StatementArgs, fetch_statement, run};
