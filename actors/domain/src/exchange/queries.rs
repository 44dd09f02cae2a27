//! The reads that quote and follow an exchange between dates. They are values, because its events can have different
//! leaders.

use std::sync::Arc;

use super::{Basis, Progress};
use crate::gift_cards::SellsGiftCards;
use crate::ids::{HoldId, OrderId, PartnerId};
use crate::ledger::account_query::GetPaymentAccounts;
use crate::ledger::fee_query::GetFee;
use crate::orders::Money;
use crate::organiser::bank::GetTransfers;
use crate::payment_records::GetPaymentRecords;
use crate::policy::query::GetPolicy;
use crate::referrals::GetReferralCodes;
use crate::referrals::report::SumReferrals;
use crate::rejection::Rejection;
use crate::sale::{CounterQuote, Sale};
use crate::season::queries::{FindUnavailable, GetOverview, GetPart, GetRenewal, ListHolders, QuoteRefund};
use crate::stored::Stored;
use crate::vault::Envelope;

pub trait EventQuery: Stored {
    /// Differs from the numbers of the organiser's queries, which use the same call.
    const NUMBER: u32;
    type Output: Stored;

    fn run(&self, sale: &Sale, now_ms: u64) -> Result<Self::Output, Rejection>;

    /// Decodes a result of `Sale::answer`.
    fn decode(bytes: &[u8]) -> Option<Result<Self::Output, Rejection>> {
        let (output, rejection) = <(Option<Self::Output>, Option<Rejection>)>::from_bytes(bytes)?;
        output.map(Ok).or(rejection.map(Err))
    }
}

impl Sale {
    /// Runs an encoded query of an event or an organiser. Returns `None` if it is unknown or malformed.
    pub fn answer(&self, number: u32, query: &[u8], now_ms: u64) -> Option<Vec<u8>> {
        match number {
            GetOldTickets::NUMBER => self.answer_as::<GetOldTickets>(query, now_ms),
            GetOverview::NUMBER => self.answer_as::<GetOverview>(query, now_ms),
            GetPart::NUMBER => self.answer_as::<GetPart>(query, now_ms),
            ListHolders::NUMBER => self.answer_as::<ListHolders>(query, now_ms),
            FindUnavailable::NUMBER => self.answer_as::<FindUnavailable>(query, now_ms),
            GetRenewal::NUMBER => self.answer_as::<GetRenewal>(query, now_ms),
            QuoteRefund::NUMBER => self.answer_as::<QuoteRefund>(query, now_ms),
            GetTransfers::NUMBER => self.answer_as::<GetTransfers>(query, now_ms),
            SellsGiftCards::NUMBER => self.answer_as::<SellsGiftCards>(query, now_ms),
            GetFee::NUMBER => self.answer_as::<GetFee>(query, now_ms),
            GetPaymentAccounts::NUMBER => self.answer_as::<GetPaymentAccounts>(query, now_ms),
            GetPaymentRecords::NUMBER => self.answer_as::<GetPaymentRecords>(query, now_ms),
            GetPolicy::NUMBER => self.answer_as::<GetPolicy>(query, now_ms),
            GetReferralCodes::NUMBER => self.answer_as::<GetReferralCodes>(query, now_ms),
            SumReferrals::NUMBER => self.answer_as::<SumReferrals>(query, now_ms),
            GetCost::NUMBER => self.answer_as::<GetCost>(query, now_ms),
            QuoteTradeIn::NUMBER => self.answer_as::<QuoteTradeIn>(query, now_ms),
            GetProgress::NUMBER => self.answer_as::<GetProgress>(query, now_ms),
            _ => self.organiser()?.answer(number, query, &self.vault),
        }
    }

    fn answer_as<Q: EventQuery>(&self, query: &[u8], now_ms: u64) -> Option<Vec<u8>> {
        let result = Q::from_bytes(query)?.run(self, now_ms);
        let rejection = result.as_ref().err().copied();
        Some((result.ok(), rejection).to_bytes())
    }
}

/// Describes tickets of a partner's order in the old event. Empty `places` mean all.
pub struct GetOldTickets {
    pub order: OrderId,
    pub places: Vec<u16>,
    pub partner: PartnerId,
}

pub struct OldTickets {
    pub places: Vec<u16>,
    pub types: Vec<String>,
    pub basis: Basis,
    pub currency: [u8; 3],
    pub email_changes: u32,
    pub contact: Option<Arc<Envelope>>,
    /// The holder of each ticket, followed by any answers to the event's questions.
    pub holders: Vec<Option<Arc<Envelope>>>,
}

/// Prices a cart in the new event.
pub struct GetCost {
    pub hold: HoldId,
    pub partner: PartnerId,
    pub basis: Basis,
}

pub struct CartCost {
    /// The hold's own price.
    pub price: Money,
    /// See `Sale::exchange_cost`.
    pub cost: i64,
    pub tickets: u32,
}

/// Applies the old order's terms to that cost.
pub struct QuoteTradeIn {
    pub order: OrderId,
    pub places: Vec<u16>,
    pub cost: i64,
}

/// Finds a buyer's exchange in the new event.
#[derive(Clone, Copy)]
pub struct GetProgress {
    pub order: OrderId,
    pub hold: HoldId,
    pub partner: PartnerId,
}

stored!(GetOldTickets: order places partner);
stored!(OldTickets: places types basis currency email_changes contact holders);
stored!(GetCost: hold partner basis);
stored!(CartCost: price cost tickets);
stored!(QuoteTradeIn: order places cost);
stored!(CounterQuote: due credit refund at_counter kept);
stored!(GetProgress: order hold partner);

impl EventQuery for GetOldTickets {
    const NUMBER: u32 = 70;
    type Output = OldTickets;

    fn run(&self, sale: &Sale, _now_ms: u64) -> Result<OldTickets, Rejection> {
        sale.orders.check_paid(self.order, self.partner)?;
        let mut tickets = sale.tickets(self.order)?;
        tickets.retain(|it| self.places.is_empty() || self.places.contains(&it.number.place));
        let places = Vec::from_iter(tickets.iter().map(|it| it.number.place));
        let holders = tickets.iter().map(|it| sale.holder(it.number).cloned());
        Ok(OldTickets {
            types: Vec::from_iter(tickets.iter().map(|it| sale.ticket_class(it).kind.to_owned())),
            basis: sale.exchange_basis(self.order, &self.places)?,
            currency: sale.currency(),
            email_changes: sale.email_changes(self.order),
            contact: sale.contact(self.order).cloned(),
            holders: holders.chain(sale.answers_for_exchange(self.order, &places)).collect(),
            places,
        })
    }
}

impl EventQuery for GetCost {
    const NUMBER: u32 = 71;
    type Output = CartCost;

    fn run(&self, sale: &Sale, _now_ms: u64) -> Result<CartCost, Rejection> {
        let held = sale.seating.check_hold(self.hold, self.partner)?;
        let amount = sale.price_of_hold(self.hold).map_or(0, |it| it.price.total);
        Ok(CartCost {
            price: Money { currency: sale.currency(), amount },
            cost: sale.exchange_cost(self.hold, self.partner, &self.basis)?,
            tickets: sale.seating.tickets_in(&held.hold().seats),
        })
    }
}

impl EventQuery for QuoteTradeIn {
    const NUMBER: u32 = 72;
    type Output = CounterQuote;

    fn run(&self, sale: &Sale, now_ms: u64) -> Result<CounterQuote, Rejection> {
        sale.quote_trade_in((self.order, &self.places), self.cost, false, now_ms)
    }
}

impl EventQuery for GetProgress {
    const NUMBER: u32 = 73;
    type Output = Option<Progress>;

    fn run(&self, sale: &Sale, _now_ms: u64) -> Result<Option<Progress>, Rejection> {
        Ok(sale.exchange_progress(self.order, self.hold, self.partner))
    }
}
