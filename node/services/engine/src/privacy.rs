//! Encrypts personal data before it enters the log, and decrypts it only for authorised callers.
//!
//! Sales store the encrypted records, called *envelopes* (`onsale_domain::orders::vault`), and `cluster` scrubs its
//! files after an erasure. See `docs/reference/privacy.md`.

mod config;
mod decryptor;
mod keyring;
mod master;
mod master_file;
mod person_search;
mod stored_secret;

pub use self::config::PrivacyConfig;
pub use self::decryptor::Decryptor;
pub use self::master::MasterKeys;
pub(crate) use self::master::TagText;
pub use self::master_file::MasterKeyFile;
pub use self::person_search::PersonSearch;
