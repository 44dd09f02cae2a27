//! The released paths of the financial use cases, which are defined in `onsale_admin`.

pub use onsale_admin::money::refunds::provider as refunds;
pub use onsale_admin::money::{bank_statements, bank_transfers, payment_accounts};
