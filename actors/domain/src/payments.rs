//! How a hold becomes an order: confirmation by a partner, payment through a provider, bank transfers and debits, and
//! payment by voucher.

mod anomalies;
mod close_payment;
mod confirm_hold;
mod describe_order;
pub(crate) mod drop_checkouts;
mod note_payment;
mod record_charge;
mod record_receipt;
mod reserve_gift_card;
mod review_unusual;
pub mod slow;
mod start_payment;
mod vouchers;

pub use note_payment::PaymentNote;
