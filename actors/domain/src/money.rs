//! An event's money: the ledger and what is posted to it, each order's shares and referral commission, debts,
//! invoices and gift cards.

mod borrowed;
mod close_period;
mod debts;
mod earned;
pub mod gift_cards;
pub mod invoicing;
pub mod ledger;
pub(crate) mod order_money;
pub mod partner_money;
mod pay_out;
pub(crate) mod postings;
mod record_holders;
mod record_platform_fee;
pub mod referrals;
mod refunds_due;
mod revenue;
mod settle_debts;
mod till_entries;

pub use debts::{Creditor, Debt, VoucherLabel};
pub use earned::{Earnings, EarningsLine};
pub use revenue::{RevenueItem, RevenueLine};
