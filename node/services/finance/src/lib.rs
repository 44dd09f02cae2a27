//! The use cases of payment accounts and of money that staff record, one module for each feature. Knows no HTTP.
//!
//! Each use case is a function that takes the node's [`onsale_admin::Admin`], through which it reads and sends commands.

pub mod bank_statements;
pub mod bank_transfers;
pub mod payment_accounts;
pub mod refunds;
