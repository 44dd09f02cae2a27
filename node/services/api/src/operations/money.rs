//! Payments, refunds, cash sessions, the ledger and invoices.

pub mod accounting;
pub mod after_sale;
pub mod agents;
pub mod bank_transfers;
pub mod gift_cards;
pub mod invoices;
pub mod ledger;
pub mod payment_accounts;
pub mod payments;
pub mod promotion;
pub mod refunds;
pub mod reports;
pub mod statement;
pub mod till;
