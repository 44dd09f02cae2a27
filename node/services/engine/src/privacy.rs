//! Personal data at the node's edge: sealed before it enters the log, opened only for a caller who may see it.
//!
//! Sales keep the envelopes (`domain::vault`), and `cluster` scrubs the files after an erasure. The manual is
//! `docs/organiser/personal-data.md`.

mod config;
mod decryptor;
mod keyring;
mod master;
mod master_file;
mod person_search;
mod stored_secret;

pub use self::config::PrivacyConfig;
pub use self::decryptor::Decryptor;
pub use self::master::Master;
pub use self::master_file::MasterFile;
pub use self::person_search::PersonSearch;
