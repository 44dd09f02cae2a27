//! What providers and banks report afterwards, and how the ledger follows: disputes, bank statements, discrepancies, and
//! refunds that were lost with the log.

pub mod bank;
mod dismiss_discrepancy;
mod lost_returns;
pub mod payment_records;
mod record_dispute;
mod record_lost_refund;
