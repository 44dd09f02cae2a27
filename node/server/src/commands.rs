//! The subcommands of `onsale` that read a node's configuration or make its files.

pub mod backup_drill;
pub(crate) mod backup_source;
pub mod certs;
pub mod confirm_replacement;
pub mod first_key;
pub mod key_test;
pub mod languages;
pub mod new_cluster;
mod recovery;
pub mod restore;
pub mod serve;
pub mod setup;
pub mod shop;
pub mod try_provider;
pub mod verify_backup;
