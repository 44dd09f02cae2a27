//! Renewals: until a deadline, the holders of one season's tickets can buy the same seats for the next.
//!
//! Each event of the new season has an `Offer` for each old order, and keeps its seats as house seats, so they return
//! there from an abandoned checkout. It releases them at the deadline, by log time. Each event of the old season
//! has the `Invitation`, from which an order's secret *renewal code* is derived. A corrected email address gets a new
//! code, and the event that sent the invitation tells the new season to refuse the earlier ones.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::digest::hash_key;
use onsale_core::features::Feature;
use onsale_core::ids::{HoldId, OrderId, SaleId, SeatRef};
use onsale_core::rejection::Rejection;
use onsale_core::stored;
use onsale_core::stored::Stored as _;

use crate::command::Message;
use crate::orders::outbox::OutboxTopic;
use crate::orders::season_part::SeasonStatus;
use crate::sale::Sale;

/// The purpose for which the kept seats are blocked.
pub const PURPOSE: &str = "Season ticket renewals";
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
    /// The places of each standing area that await a renewal. Needs `Feature::KeptStandingPlaces`.
    pub kept_standing: Arc<BTreeMap<u16, u32>>,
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
    /// By their first renewal code.
    pub(crate) all: BTreeMap<u128, Offer>,
    /// The latest hold of each offer, and the order that each of these holds has become.
    pub(crate) holds: BTreeMap<u128, HoldId>,
    pub(crate) orders: BTreeMap<HoldId, Option<OrderId>>,
    /// How often an old order's address has changed. Codes from before that are refused.
    email_changes: BTreeMap<OrderId, u32>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offer {
    pub order: OrderId,
    /// Each with its ticket type. A standing place has seat 0. An empty list withdraws the offer.
    pub places: Vec<(SeatRef, String)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invitation {
    pub period: Period,
    /// The name and the last event of the new season.
    pub season: String,
    pub event: SaleId,
    /// All events that have the offers.
    pub events: Vec<SaleId>,
    /// Empty if there is no shop.
    pub shop_url: String,
}

stored!(Renewals: [532: 1 kept_standing] due_ms offers invitation invited);
stored!(Period: previous until_ms secret);
stored!(Offers: period all holds orders email_changes);
stored!(Offer: order places);
stored!(Invitation: period season event events shop_url);

impl Period {
    /// Returns an order's first code, under which its offer is stored.
    pub fn code(&self, order: OrderId) -> u128 {
        self.code_after(order, 0)
    }

    /// The code has 64 bits that identify the offer, 16 for the number of address changes, and a 48-bit authenticator.
    pub fn code_after(&self, order: OrderId, email_changes: u32) -> u128 {
        let version = u16::try_from(email_changes).unwrap_or(u16::MAX);
        let id = hash_key((self.secret, order).to_bytes()) >> 64;
        let proof = hash_key((self.secret, (order, version)).to_bytes()) >> 80;
        (id << 64) | (u128::from(version) << 48) | proof
    }
}

impl Offers {
    fn find(&self, code: u128) -> Option<&Offer> {
        // See `code_after` for the layout.
        let (_, offer) = self.all.range(((code >> 64) << 64)..).next()?;
        let version = u32::try_from((code >> 48) & 0xFFFF).ok()?;
        let is_current = self.email_changes.get(&offer.order).is_none_or(|it| *it <= version);
        (is_current && code == self.period.code_after(offer.order, version)).then_some(offer)
    }
}

impl Sale {
    /// Returns the invitation to renew a season ticket of this event, until its deadline.
    pub fn renewal_invitation(&self, order: OrderId, now_ms: u64) -> Option<&Arc<Invitation>> {
        let invitation = self.extensions.renewals.invitation.as_ref()?;
        let is_sold = self.season(order)?.standing == SeasonStatus::Sold;
        (is_sold && now_ms < invitation.period.until_ms).then_some(invitation)
    }

    /// Returns an offer that can still be accepted.
    pub(crate) fn check_renewal(&self, code: u128, now_ms: u64) -> Result<&Offer, Rejection> {
        let offers = &self.extensions.renewals.offers;
        let offer = offers.find(code).ok_or(Rejection::UnknownOrder)?;
        if self.is_renewed(offers.period.code(offer.order)) {
            Err(Rejection::HoldConfirmed)
        } else if offers.period.until_ms <= now_ms {
            Err(Rejection::HoldExpired)
        } else {
            Ok(offer)
        }
    }

    pub(crate) fn is_renewed(&self, code: u128) -> bool {
        let offers = &self.extensions.renewals.offers;
        let order = offers.holds.get(&code).and_then(|hold| *offers.orders.get(hold)?);
        order.is_some_and(|order| self.is_paid(order))
    }

    /// Invites an order's new email address, and revokes the code that the old one was sent.
    pub(crate) fn readdress_renewal(&mut self, order: OrderId) {
        if self.extensions.renewals.invited.contains(&order) {
            self.revoke_renewal_codes(&[order]);
            if self.renewal_invitation(order, self.now_ms).is_some() {
                self.notify(order, OutboxTopic::RenewalInvited);
            }
        }
    }

    pub(crate) fn restate_renewals(&mut self) {
        let orders = Vec::from_iter(self.extensions.renewals.invited.iter().copied());
        self.revoke_renewal_codes(&orders);
    }

    fn revoke_renewal_codes(&mut self, orders: &[OrderId]) {
        let invitation = self.extensions.renewals.invitation.clone();
        let Some(invitation) = invitation.filter(|it| self.now_ms < it.period.until_ms) else { return };
        let counts = orders.iter().map(|it| (*it, self.email_changes(*it)));
        let counts = Vec::from_iter(counts.filter(|(_, count)| *count > 0));
        for event in &invitation.events {
            for email_changes in counts.chunks(BATCH_MAX).map(Vec::from) {
                self.send(*event, Message::RevokeRenewalCodes { email_changes });
            }
        }
    }

    pub(crate) fn receive_revoked_renewal_codes(&mut self, email_changes: &[(OrderId, u32)]) {
        self.checks_passed = true;
        let offers = self.renewal_offers_mut();
        for &(order, count) in email_changes {
            let known = offers.email_changes.entry(order).or_default();
            *known = count.max(*known);
        }
    }

    pub(super) fn record_renewal(&mut self, hold: HoldId, order: OrderId) {
        let offers = &mut self.extensions.renewals.offers;
        if offers.orders.contains_key(&hold) {
            Arc::make_mut(offers).orders.insert(hold, Some(order));
            if !self.extensions.renewals.kept_standing.is_empty() {
                self.count_kept_standing();
            }
        }
    }

    /// Releases the kept seats at the deadline. A checkout that has begun can still finish.
    pub(crate) fn end_renewals_if_due(&mut self, changes: &mut Vec<Change>) {
        let (due_ms, now_ms) = (&mut self.extensions.renewals.due_ms, self.now_ms);
        if due_ms.take_if(|due_ms| *due_ms <= now_ms).is_some() {
            self.extensions.renewals.kept_standing = Arc::default();
            let _seats = self.unblock_purpose(PURPOSE, changes);
        }
    }

    /// Ends the renewals of test orders.
    pub(crate) fn clear_renewals(&mut self, changes: &mut Vec<Change>) {
        if core::mem::take(&mut self.extensions.renewals).due_ms.is_some() {
            let _seats = self.unblock_purpose(PURPOSE, changes);
        }
    }

    /// Marks the offers that reinstated orders have accepted.
    pub fn reinstate_renewals(&mut self, recorded: &Renewals, changed: &BTreeSet<OrderId>) {
        let offers = self.renewal_offers_mut();
        for (code, hold) in &recorded.offers.holds {
            let order = recorded.offers.orders.get(hold).copied().flatten();
            if order.is_some_and(|it| changed.contains(&it)) && offers.all.contains_key(code) {
                offers.holds.insert(*code, *hold);
                offers.orders.insert(*hold, order);
            }
        }
        if !self.extensions.renewals.kept_standing.is_empty() {
            self.count_kept_standing();
        }
    }

    /// Counts the standing places of the offers that have not been accepted. They cannot be blocked like seats, so
    /// `event::kept_standing` makes other holds leave enough of them.
    pub(crate) fn count_kept_standing(&mut self) {
        if !self.has(Feature::KeptStandingPlaces) {
            return;
        }
        let (offers, mut kept) = (&self.extensions.renewals.offers, BTreeMap::<u16, u32>::new());
        let is_accepted = |code| offers.holds.get(code).and_then(|hold| *offers.orders.get(hold)?).is_some();
        for (code, offer) in &offers.all {
            for (seat, _) in &offer.places {
                if !self.seating.is_seated(seat.section) && !is_accepted(code) {
                    let count = kept.entry(seat.section).or_default();
                    *count = count.saturating_add(1);
                }
            }
        }
        self.extensions.renewals.kept_standing = Arc::new(kept);
    }

    pub(super) fn renewal_offers_mut(&mut self) -> &mut Offers {
        Arc::make_mut(&mut self.extensions.renewals.offers)
    }
}
