//! Queries for an organiser's *offers*: promo codes whose limits span several events.

use std::sync::Arc;

use onsale_core::ids::SaleId;
use onsale_core::price::sum;
use onsale_core::promo_codes::shared::{Allowance, Counter, Terms, amount_of};
use onsale_core::promo_codes::{Codes, TargetKind};
use onsale_core::stored;

use super::{Account, Events, Offer};
use crate::protocol::Serial;
use crate::sale::organiser::{Organiser, Query};

/// Lists the offers that cover a series, or all of them.
pub struct ListOffers {
    pub series: Option<u64>,
    pub with_members: bool,
}

pub struct Overview {
    pub events: Option<Arc<Events>>,
    pub offers: Vec<OfferSummary>,
}

pub struct OfferSummary {
    pub id: Serial,
    pub terms: Terms,
    /// The number of generated and imported codes.
    pub codes: u32,
    /// The events that have not confirmed the current terms and codes.
    pub unconfirmed: Vec<SaleId>,
    pub members: Vec<OfferMember>,
}

pub struct OfferMember {
    pub event: SaleId,
    pub is_test: bool,
    pub is_offered: bool,
    pub has_left: bool,
    pub uses: i64,
    /// In the offer's currency.
    pub discount: i64,
}

/// Returns what is left of some counters.
pub struct GetAllowance {
    pub offer: Serial,
    pub is_test: bool,
    pub counters: Vec<Counter>,
}

pub struct GetOfferCodes {
    pub offer: Serial,
}

stored!(ListOffers: series with_members);
stored!(Overview: events offers);
stored!(OfferSummary: id terms codes unconfirmed members);
stored!(OfferMember: event is_test is_offered has_left uses discount);
stored!(GetAllowance: offer is_test counters);
stored!(GetOfferCodes: offer);

impl Query for ListOffers {
    type Output = Overview;

    fn run(&self, organiser: &Organiser) -> Overview {
        let is_wanted = |offer: &Offer| self.series.is_none_or(|series| offer.current.terms.covers(series));
        let wanted = organiser.offers.all.iter().filter(|(_, offer)| is_wanted(offer));
        let offers = wanted.map(|(id, offer)| {
            let terms = &offer.current.terms;
            let accounts = offer.accounts.iter();
            let unconfirmed =
                accounts.clone().filter(|(event, it)| offer.awaited.contains_key(event) || it.lacks(&offer.added));
            let members = accounts.filter(|_| self.with_members);
            OfferSummary {
                id: *id,
                terms: terms.clone(),
                codes: offer.added.codes.len() as u32,
                unconfirmed: unconfirmed.map(|(event, _)| *event).collect(),
                members: members.map(|(event, account)| member(*event, account, terms)).collect(),
            }
        });
        Overview { events: organiser.offers.events.clone(), offers: offers.collect() }
    }
}

fn member(event: SaleId, account: &Account, terms: &Terms) -> OfferMember {
    let currency = terms.currency.clone();
    OfferMember {
        event,
        is_test: account.participation.is_test,
        is_offered: account.participation.is_offered,
        has_left: account.has_left,
        uses: match terms.target.kind {
            TargetKind::Rule => amount_of(&account.used, &Counter::Uses),
            // A ticket type counts only its codes.
            TargetKind::TicketType => sum(account.used.values().copied()),
        },
        discount: amount_of(&account.used, &Counter::Discount { currency }),
    }
}

impl Query for GetAllowance {
    type Output = Option<Allowance>;

    fn run(&self, organiser: &Organiser) -> Option<Allowance> {
        let offer = organiser.offers.all.get(&self.offer)?;
        Some(Allowance {
            target: offer.current.terms.target.clone(),
            left: offer.left(self.is_test, self.counters.iter()),
        })
    }
}

impl Query for GetOfferCodes {
    type Output = Arc<Codes>;

    fn run(&self, organiser: &Organiser) -> Arc<Codes> {
        organiser.offers.all.get(&self.offer).map(|it| Arc::clone(&it.added.codes)).unwrap_or_default()
    }
}
