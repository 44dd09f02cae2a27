//! Payments, refunds, cash sessions, the ledger and financial reports.

mod accounting;
mod bank_book;
pub mod bank_bookings;
pub mod bank_statements;
pub mod bank_transfers;
pub(crate) mod checkout;
pub mod comparison;
mod gift_cards;
pub mod invoices;
pub(crate) mod ledger;
mod partner_statement;
pub mod payment_accounts;
pub mod payment_list;
pub mod payment_outcome;
mod payments;
mod promotion;
mod providers;
mod referrals;
pub mod refunds;
pub(crate) mod reports;
pub mod till;
mod unmatched_payments;

/// Returns the event's currency and its number of decimals.
fn currency(sale: &onsale_domain::Sale) -> (String, u8) {
    let list = sale.price_list();
    list.map(|(_, it)| (it.list.currency.clone(), it.list.decimals)).unwrap_or_default()
}
