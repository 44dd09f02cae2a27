//! The released paths of `onsale try-provider` and `onsale fetch-statement`.

pub use onsale_server::commands::try_provider::{
    AccountArgs, Args, StatementArgs, fetch_statement, run,
};
