//! Renewals: until a deadline, the holders of one season's tickets can buy the same seats for the next.
//!
//! Each event of the new season has an `Offer` for each old order, and keeps its seats as house seats, so they return
//! there from an abandoned checkout. It releases the rest at the deadline, by log time. Each event of the old season
//! has the `Invitation`, from which an order's secret *renewal code* is derived.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::SeasonStatus;
use crate::after_sale::{OutboxTopic, hash_key};
use crate::change::Change;
use crate::ids::{HoldId, OrderId, SaleId, SeatRef};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::stored::Stored as _;

/// The purpose for which the kept seats are blocked.
pub const PURPOSE: &str = "Season ticket renewals";
/// The topic of an invitation. The released `OutboxTopic` cannot grow, and no ticket has this place.
pub const INVITED: OutboxTopic = OutboxTopic::HolderNamed { place: u16::MAX };
/// The most orders in one command or query.
pub const BATCH_MAX: usize = 500;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Renewals {
    /// The deadline, until it has passed.
    pub due_ms: Option<u64>,
    pub offers: Arc<Offers>,
    pub invitation: Option<Arc<Invitation>>,
    /// The orders that this event has sent the invitation to.
    pub invited: Arc<BTreeSet<OrderId>>,
}

/// The facts that all events of both seasons share.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Period {
    /// The name of the old season.
    pub previous: String,
    pub until_ms: u64,
    pub secret: u128,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Offers {
    pub period: Period,
    /// By renewal code.
    pub(crate) all: BTreeMap<u128, Offer>,
    /// The latest hold of each offer, and the order that each of these holds has become.
    pub(crate) holds: BTreeMap<u128, HoldId>,
    pub(crate) orders: BTreeMap<HoldId, Option<OrderId>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offer {
    /// The old order.
    pub order: OrderId,
    /// Each with its ticket type. A standing place has seat 0, and is not kept.
    pub places: Vec<(SeatRef, String)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invitation {
    pub period: Period,
    /// The name and the last event of the new season.
    pub season: String,
    pub event: SaleId,
    /// Empty if there is no shop.
    pub shop_url: String,
}

stored!(Renewals: due_ms offers invitation invited);
stored!(Period: previous until_ms secret);
stored!(Offers: period all holds orders);
stored!(Offer: order places);
stored!(Invitation: period season event shop_url);

impl Period {
    pub fn code(&self, order: OrderId) -> u128 {
        hash_key((self.secret, order).to_bytes())
    }
}

impl Sale {
    /// Returns the invitation to renew a season ticket of this event, until its deadline.
    #[doc(hidden)]
    pub fn renewal_invitation(&self, order: OrderId, now_ms: u64) -> Option<&Arc<Invitation>> {
        let invitation = self.extensions.renewals.invitation.as_ref()?;
        let is_sold = self.season(order)?.standing == SeasonStatus::Sold;
        (is_sold && now_ms < invitation.period.until_ms).then_some(invitation)
    }

    /// Returns an offer that can still be accepted.
    pub(crate) fn check_renewal(&self, code: u128, now_ms: u64) -> Result<&Offer, Rejection> {
        let offers = &self.extensions.renewals.offers;
        let offer = offers.all.get(&code).ok_or(Rejection::UnknownOrder)?;
        if self.is_renewed(code) {
            Err(Rejection::HoldConfirmed)
        } else if offers.period.until_ms <= now_ms {
            Err(Rejection::HoldExpired)
        } else {
            Ok(offer)
        }
    }

    pub(crate) fn is_renewed(&self, code: u128) -> bool {
        let offers = &self.extensions.renewals.offers;
        let order = offers
            .holds
            .get(&code)
            .and_then(|hold| *offers.orders.get(hold)?);
        order.is_some_and(|order| self.is_paid(order))
    }

    /// Records the order of a hold, if that is a renewal.
    pub(super) fn record_renewal(&mut self, hold: HoldId, order: OrderId) {
        let offers = &mut self.extensions.renewals.offers;
        if offers.orders.contains_key(&hold) {
            Arc::make_mut(offers).orders.insert(hold, Some(order));
        }
    }

    /// Releases the kept seats at the deadline. A checkout that has begun can still finish.
    pub(crate) fn end_renewals_if_due(&mut self, changes: &mut Vec<Change>) {
        let (due_ms, now_ms) = (&mut self.extensions.renewals.due_ms, self.now_ms);
        if due_ms.take_if(|due_ms| *due_ms <= now_ms).is_some() {
            let _seats = self.unblock_purpose(PURPOSE, changes);
        }
    }

    /// Ends the renewals of test orders.
    pub(crate) fn clear_renewals(&mut self, changes: &mut Vec<Change>) {
        if core::mem::take(&mut self.extensions.renewals)
            .due_ms
            .is_some()
        {
            let _seats = self.unblock_purpose(PURPOSE, changes);
        }
    }

    /// Marks the offers that reinstated orders have accepted.
    #[doc(hidden)]
    pub fn reinstate_renewals(&mut self, recorded: &Renewals, changed: &BTreeSet<OrderId>) {
        let offers = Arc::make_mut(&mut self.extensions.renewals.offers);
        for (code, hold) in &recorded.offers.holds {
            let order = recorded.offers.orders.get(hold).copied().flatten();
            if order.is_some_and(|it| changed.contains(&it)) && offers.all.contains_key(code) {
                offers.holds.insert(*code, *hold);
                offers.orders.insert(*hold, order);
            }
        }
    }
}
