//! The released paths of `onsale try-provider` and `onsale fetch-statement`.

pub use onsale::commands::try_provider::{AccountArgs, Args, StatementArgs, fetch_statement, run};

#[doc(hidden)] // Former names, kept for compatibility.
pub use self::AccountArgs as Named;
