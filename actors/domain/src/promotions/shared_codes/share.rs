//! An event's *share* in a promo code offer that spans events. The event follows the organiser's terms, and reports its
//! use after every command: as an update of what changed, or as a *statement* of everything.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::collections::collect_map;
use onsale_core::ids::{HoldId, OrderId, SaleId};
use onsale_core::orders::Prices;
use onsale_core::promo_codes::shared::{Amounts, Counter, Terms, add, amount_of};
use onsale_core::promo_codes::{Target, TargetKind};
use onsale_core::stored;

use super::reservation::Reservation;
use super::{Participation, ToEvent, ToOrganiser, VersionedCodes, VersionedTerms};
use crate::command::Message;
use crate::protocol::{Finding, Serial};
use crate::sale::Sale;

/// The organiser, and its ID for the offer.
pub(super) type ShareId = (SaleId, Serial);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Shares {
    pub(super) all: BTreeMap<ShareId, Arc<Share>>,
    /// The version of the price list and the test mode for which the statements were made.
    stated_for: (u32, bool),
    /// When to look for abandoned reservations. It is set whenever there is a reservation.
    pub(crate) due_ms: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Share {
    pub current: VersionedTerms,
    added: VersionedCodes,
    /// The use that was reported. Between commands, it is the actual use.
    pub reported: Amounts,
    pub reservations: BTreeMap<HoldId, Reservation>,
    /// The use by tickets that were exchanged for another event, where they keep their discount.
    moved: Amounts,
}

stored!(Shares: all stated_for due_ms);
stored!(Share: current added reported reservations moved);

impl Shares {
    /// Returns whether one of these offers has since ended, changed its terms or lost a code.
    pub fn may_offer_more(&self, later: &Shares) -> bool {
        self.all.iter().any(|(id, share)| {
            later.all.get(id).is_none_or(|later| {
                let mut codes = share.added.codes.keys();
                share.current.terms != later.current.terms || codes.any(|code| !later.added.codes.contains_key(code))
            })
        })
    }

    pub(crate) fn forget_moved(&mut self) {
        for share in self.all.values_mut() {
            Arc::make_mut(share).moved.clear();
        }
    }

    pub(crate) fn reinstate_moved(&mut self, recorded: &Shares) {
        for (id, share) in &mut self.all {
            for (counter, amount) in recorded.all.get(id).iter().flat_map(|it| &it.moved) {
                let share = Arc::make_mut(share);
                let lost = amount.saturating_sub(amount_of(&share.moved, counter)).max(0);
                add(&mut share.moved, counter.clone(), lost);
                add(&mut share.reported, counter.clone(), lost);
            }
        }
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub(super) fn ids(&self) -> Vec<ShareId> {
        self.all.keys().copied().collect()
    }

    pub(super) fn share(&self, id: ShareId) -> Option<&Share> {
        self.all.get(&id).map(Arc::as_ref)
    }
}

impl Share {
    /// Returns the event's use of a counter. A rule of the same name that needs no code adds nothing.
    pub fn used(&self, prices: &Prices, counter: &Counter) -> i64 {
        let target = &self.current.terms.target;
        let used = prices.used(target, counter).saturating_add(amount_of(&self.moved, counter));
        if prices.is_automatic(target) { used.min(amount_of(&self.reported, counter)) } else { used }
    }

    pub fn usage(&self, prices: &Prices) -> Amounts {
        let target = &self.current.terms.target;
        let counters = prices.counters(prices.codes.in_use(target)).chain(self.moved.keys().cloned());
        let all = counters.map(|counter| (counter.clone(), self.used(prices, &counter)));
        collect_map(all.filter(|(_, used)| *used != 0))
    }
}

impl Sale {
    pub(super) fn share_with_prices(&self, id: ShareId) -> Option<(&Share, &Prices)> {
        self.extensions.shares.share(id).zip(self.orders.prices())
    }

    pub(super) fn share_mut(&mut self, id: ShareId) -> Option<&mut Share> {
        self.checks_passed = true;
        self.extensions.shares.all.get_mut(&id).map(Arc::make_mut)
    }

    pub(super) fn send_to_owner(&mut self, (organiser, offer): ShareId, body: ToOrganiser) {
        self.send(organiser, Message::OfferUse { offer, body });
    }

    pub(crate) fn receive_offer(&mut self, id: ShareId, event: SaleId, body: ToEvent) {
        // An earlier message of the batch may have changed the use.
        self.report_shared_use(&[]);
        match body {
            ToEvent::Terms { current } => {
                if let Some(share) = self.share_mut(id) {
                    if share.current.version <= current.version {
                        share.current = current;
                    }
                } else {
                    let share = Share {
                        current,
                        added: VersionedCodes::default(),
                        reported: Amounts::new(),
                        moved: Amounts::new(),
                        reservations: BTreeMap::new(),
                    };
                    self.extensions.shares.all.insert(id, Arc::new(share));
                }
                self.index_shares();
                self.send_statement(id);
            }
            ToEvent::Codes { added } => self.replace_shared_codes(id, added),
            ToEvent::Granted { hold, request } => self.answer_reservation(id, hold, request, None),
            ToEvent::Denied { hold, request, left } => self.answer_reservation(id, hold, request, Some(left)),
            ToEvent::Overspent { counter, excess } => self.report_excess(id, event, &counter, excess),
            ToEvent::End => {
                self.send_statement(id);
                self.end_share(id);
            }
        }
    }

    fn replace_shared_codes(&mut self, id: ShareId, added: VersionedCodes) {
        let Some(share) = self.share_mut(id).filter(|it| it.added.version <= added.version) else { return };
        share.added = added.clone();
        let target = share.current.terms.target.clone();
        // The event's own copy of a code would stay valid after the organiser has withdrawn it.
        if self.takes_shared_codes(&target)
            && let Some(prices) = self.orders.prices_mut()
            && let Some(mut own) = prices.codes.added.0.remove(&target)
        {
            Arc::make_mut(&mut own).retain(|key, _| !added.codes.contains_key(key));
            if !own.is_empty() {
                prices.codes.added.0.insert(target, own);
            }
        }
        self.index_shares();
        self.send_statement(id);
    }

    fn end_share(&mut self, id: ShareId) {
        let shares = &mut self.extensions.shares;
        shares.all.remove(&id);
        if shares.is_empty() {
            *shares = Shares::default();
        }
        self.index_shares();
    }

    /// Gives the prices their copy of the shares' terms and codes.
    pub(crate) fn index_shares(&mut self) {
        let offers = Vec::from_iter(self.extensions.shares.all.values().map(|share| {
            let terms = &share.current.terms;
            let codes = self.takes_shared_codes(&terms.target).then(|| Arc::clone(&share.added.codes));
            (terms.clone(), codes.unwrap_or_default())
        }));
        if let Some(prices) = self.orders.prices_mut() {
            prices.set_shared(offers);
        }
    }

    /// Returns whether codes from other events may unlock a target. They must not raise what the platform pays here.
    pub fn takes_shared_codes(&self, target: &Target) -> bool {
        let mut funded = self.policy().platform_pays.iter();
        !funded.any(|id| target.kind == TargetKind::TicketType || id.eq_ignore_ascii_case(&target.id))
    }

    /// Returns the organiser, ID and terms of each offer that covers this event.
    pub fn shared_offers(&self) -> impl Iterator<Item = (SaleId, Serial, &Terms)> {
        self.extensions.shares.all.iter().map(|((organiser, id), share)| (*organiser, *id, &share.current.terms))
    }

    /// Runs `work`, and keeps counting the uses of shared codes that it releases from an order.
    pub(crate) fn keeping_shared_use<T>(&mut self, order: OrderId, work: impl FnOnce(&mut Sale) -> T) -> T {
        let mut before = Vec::new();
        if let Some((prices, price)) = self.orders.prices().zip(self.orders.price_of(order)) {
            for (id, share) in &self.extensions.shares.all {
                let counters = prices.demand(&share.current.terms.target, price).into_keys();
                before.extend(counters.map(|it| (*id, share.used(prices, &it), it)));
            }
        }
        let result = work(self);
        for (id, used, counter) in before {
            let left = self.share_with_prices(id).map_or(used, |(share, prices)| share.used(prices, &counter));
            if let Some(share) = self.share_mut(id).filter(|_| left < used) {
                add(&mut share.moved, counter, used.saturating_sub(left));
            }
        }
        result
    }

    /// Reports what has changed, and ends the reservations of the `decided` holds.
    pub(super) fn report_shared_use(&mut self, decided: &[HoldId]) {
        let is_test = self.rules().test_mode;
        let Some(prices) = self.orders.prices_mut() else { return };
        let (changes, basis) = (prices.take_shared_changes(), (prices.version(), is_test));
        if changes.is_stale || self.extensions.shares.stated_for != basis {
            self.extensions.shares.stated_for = basis;
            self.index_shares();
            for id in self.extensions.shares.ids() {
                self.send_statement(id);
            }
        } else if changes.has_use || !decided.is_empty() {
            let decided = [decided, &changes.holds].concat();
            for id in self.extensions.shares.ids() {
                self.send_use_update(id, &changes.codes, &decided);
            }
        }
    }

    fn send_use_update(&mut self, id: ShareId, codes: &[String], decided: &[HoldId]) {
        let Some((share, prices)) = self.share_with_prices(id) else { return };
        let used = collect_map(prices.counters(codes.iter()).filter_map(|counter| {
            let used = share.used(prices, &counter);
            (used != amount_of(&share.reported, &counter)).then_some((counter, used))
        }));
        let mut settled = decided.to_vec();
        settled.retain(|hold| share.reservations.contains_key(hold));
        if used.is_empty() && settled.is_empty() {
            return;
        }
        if let Some(share) = self.share_mut(id) {
            settled.retain(|hold| share.reservations.remove(hold).is_some());
            for (counter, amount) in &used {
                share.reported.remove(counter);
                add(&mut share.reported, counter.clone(), *amount);
            }
        }
        self.send_to_owner(id, ToOrganiser::Update { used, settled });
    }

    fn send_statement(&mut self, id: ShareId) {
        let Some(share) = self.extensions.shares.share(id) else { return };
        let used = self.orders.prices().map(|it| share.usage(it)).unwrap_or_default();
        let target = &share.current.terms.target;
        let participation = Participation {
            terms_version: share.current.version,
            codes_version: share.added.version,
            is_test: self.rules().test_mode,
            is_offered: self.price_list().is_some_and(|(_, it)| target.audience_in(&it.list).is_some()),
        };
        if let Some(share) = self.share_mut(id) {
            share.reported.clone_from(&used);
            share.reservations.clear();
        }
        self.send_to_owner(id, ToOrganiser::Statement { used, participation });
    }

    /// Reports the latest orders that account for an excess.
    fn report_excess(&mut self, id: ShareId, event: SaleId, counter: &Counter, excess: i64) {
        let Some((share, prices)) = self.share_with_prices(id) else { return };
        let target = &share.current.terms.target;
        let paid = prices.order_prices().filter(|(order, _)| self.is_paid(*order));
        let mut uses = Vec::from_iter(paid.filter_map(|(order, price)| {
            let mut demand = prices.demand(target, price).into_iter();
            let (_, amount) = demand.find(|(it, _)| it.normalized() == *counter)?;
            Some((price.at_ms, order, amount))
        }));
        uses.sort_unstable();
        let (mut orders, mut unexplained) = (Vec::new(), excess);
        while unexplained > 0
            && let Some((_, order, amount)) = uses.pop()
        {
            orders.push((event, order));
            unexplained = unexplained.saturating_sub(amount);
        }
        let subject = match counter {
            Counter::Discount { .. } => "promo code budget",
            Counter::Uses | Counter::Code { .. } => "promo code",
        };
        self.report_discrepancy(subject, orders, Finding::Overspent { excess });
    }

    pub(crate) fn restate_shares(&mut self) {
        let epoch = self.protocol().serial.epoch;
        for id in self.extensions.shares.ids() {
            if let Some(share) = self.share_mut(id) {
                // The organiser may have lost these grants.
                share.reservations.clear();
                let (current, added) = (share.current.clone(), share.added.clone());
                self.send_to_owner(id, ToOrganiser::Recap { epoch, current, added });
            }
        }
    }

    /// Ends the shares of an organiser of which a restore has left nothing.
    pub(crate) fn abandon_shares(&mut self, peer: SaleId) {
        for id in self.extensions.shares.ids().into_iter().filter(|(organiser, _)| *organiser == peer) {
            self.end_share(id);
            self.report_discrepancy("shared promo code", Vec::new(), Finding::Kept { peer });
        }
    }
}
