//! Payments, refunds, cash sessions, the ledger and financial reports.

mod accounting;
mod bank_book;
mod bank_bookings;
mod bank_statements;
pub mod bank_transfers;
pub mod checkout;
mod comparison;
mod gift_cards;
pub mod invoices;
pub mod ledger;
mod partner_statement;
pub mod payment_accounts;
pub mod payment_list;
pub mod payment_outcome;
mod payments;
mod promotion;
mod recent_transfers;
mod referrals;
pub mod refunds;
mod reports;
pub mod till;
mod unmatched_payments;

use std::sync::{Arc, OnceLock};

use onsale_admin::LocalNode;
use onsale_admin::commands::RETRY_TIMEOUT;
use onsale_admin::routes::Routes;
use onsale_engine::gateway::Batcher;

pub struct MoneyAdmin {
    node: Arc<LocalNode>,
    known_tills: till::known::KnownTills,
    payment_updates: Batcher,
    /// How long a payment that matches no order waits for staff.
    unmatched_refund_delay_ms: OnceLock<u64>,
}

impl MoneyAdmin {
    pub fn new(node: &Arc<LocalNode>) -> MoneyAdmin {
        MoneyAdmin {
            node: Arc::clone(node),
            known_tills: Default::default(),
            payment_updates: Batcher::new(node.parts.gateway.clone(), RETRY_TIMEOUT),
            unmatched_refund_delay_ms: Default::default(),
        }
    }
}

pub fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    accounting::routes(routes);
    bank_bookings::routes(routes);
    bank_statements::routes(routes);
    bank_transfers::routes(routes);
    comparison::requests::routes(routes);
    gift_cards::routes(routes);
    invoices::routes(routes);
    ledger::routes(routes);
    ledger::debts::routes(routes);
    ledger::holders::routes(routes);
    partner_statement::routes(routes);
    payment_accounts::routes(routes);
    payment_accounts::events::routes(routes);
    payment_outcome::routes(routes);
    payments::routes(routes);
    promotion::routes(routes);
    recent_transfers::routes(routes);
    referrals::routes(routes);
    refunds::counter::routes(routes);
    refunds::notes::routes(routes);
    refunds::orders::routes(routes);
    refunds::owed::routes(routes);
    refunds::provider::routes(routes);
    reports::routes(routes);
    till::sessions::routes(routes);
    till::takings::routes(routes);
}

fn currency(sale: &onsale_domain::Sale) -> (String, u8) {
    sale.price_list().map(|(_, it)| (it.list.currency.clone(), it.list.decimals)).unwrap_or_default()
}
