//! Personal data at the node's edge: sealed before it enters the log, opened only for a caller who may see it.
//!
//! Sales keep the envelopes (`domain::vault`), and `cluster` scrubs the files after an erasure. The manual is
//! `config/privacy.md`.

mod config;
mod master;
mod master_file;
mod person;
pub(crate) mod receipt;
pub mod search;
mod sight;
mod spelling;

pub use config::PrivacyConfig;
pub use master::{Field, Master};
pub use master_file::MasterFile;
pub(crate) use master_file::read_key;
pub use person::Person;
pub use sight::Sight;
