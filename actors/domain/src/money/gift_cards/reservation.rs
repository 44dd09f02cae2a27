//! Reserves a card's money before an event takes it.
//!
//! A command is rejected as pending while the organiser decides, and its caller sends it again. A hold can have
//! reservations on several cards. They end with that hold, or when another payment starts for it.

use onsale_core::bounds::PINNED_MS;
use onsale_core::change::{Change, Fact};
use onsale_core::ids::{HoldId, OrderId};
use onsale_core::price::sum;
use onsale_core::rejection::Rejection;

use super::{CardKey, EntryId, Reservation};
use crate::protocol::Serial;
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource};
use crate::sale::parts::StoredValue;

/// A command is refused if the organiser has not answered within this time.
const WAIT_MS: u64 = 2_000;
/// A reservation for a refund ends after this time if its command is not sent again.
const LIFETIME_MS: u64 = 4_000;

impl Reservation {
    pub(super) fn deadline_ms(&self) -> u64 {
        self.request.issued_at_ms().saturating_add(LIFETIME_MS)
    }
}

impl Sale {
    /// Takes reserved money from a hold's cards, and drafts it. Each card is a fund, so it gets back only what it paid.
    pub(crate) fn spend_gift_cards(&mut self, hold: HoldId, order: OrderId, mut left: i64) -> Vec<Fund> {
        let mut funds = Vec::new();
        for (key, reserved) in self.stored_value().reserved_gift_cards(hold, order) {
            let amount = reserved.min(left);
            if amount <= 0 {
                break;
            }
            self.change_gift_entry((order, key), |entry| {
                entry.debited = entry.debited.saturating_add(amount);
                entry.reservation = None;
            });
            left = left.saturating_sub(amount);
            funds.push(Fund { source: FundSource::Voucher { key }, amount });
        }
        funds
    }

    /// Succeeds if the organiser has granted each card's amount. Otherwise it requests them, in place of the hold's
    /// other reservations. If one is refused, the hold keeps none.
    pub(crate) fn request_gift_reservations(
        &mut self,
        hold: HoldId,
        order: OrderId,
        cards: &[(CardKey, i64)],
    ) -> Result<(), Rejection> {
        let ids = Vec::from_iter(cards.iter().map(|(key, _)| (order, *key)));
        let mut existing = ids.iter().filter_map(|id| self.stored_value().gift_entry(*id)?.reservation);
        if existing.any(|it| it.hold != Some(hold)) {
            return Err(Rejection::OrderIdInUse);
        }
        for id in self.stored_value().gift_entries_of_hold(hold).into_iter().filter(|it| !ids.contains(it)) {
            self.end_gift_reservation(id);
        }
        let mut result = Ok(());
        for &(key, amount) in cards {
            match self.request_gift_reservation((order, key), Some(hold), amount) {
                Ok(()) => {}
                Err(pending) if pending.is_pending() => result = Err(pending),
                Err(refusal) => {
                    self.release_cards_of_hold(hold, None);
                    return Err(refusal);
                }
            }
        }
        result
    }

    /// Succeeds if the organiser has granted `limit`. Otherwise it requests it.
    pub(crate) fn request_gift_reservation(
        &mut self,
        id: EntryId,
        hold: Option<HoldId>,
        limit: i64,
    ) -> Result<(), Rejection> {
        let existing = self.stored_value().gift_entry(id).and_then(|it| it.reservation);
        if existing.is_some_and(|it| it.hold != hold) {
            return Err(Rejection::OrderIdInUse);
        }
        let Some(existing) = existing.filter(|it| it.limit == limit) else {
            if hold.is_some() {
                self.end_gift_reservation(id);
            }
            let reservation = Reservation { hold, limit, request: self.next_serial(), is_granted: None };
            self.change_gift_entry(id, |it| it.reservation = Some(reservation));
            return Err(Rejection::CodeUnconfirmed { wait_ms: WAIT_MS });
        };
        let until_ms = existing.request.issued_at_ms().saturating_add(WAIT_MS);
        let wait_ms = until_ms.saturating_sub(self.now_ms).min(WAIT_MS);
        let rejection = match existing.is_granted {
            Some(true) => return Ok(()),
            Some(false) if hold.is_some() => Rejection::UnknownVoucher,
            Some(false) => Rejection::GiftCardSpent,
            None => Rejection::CodeUnconfirmed { wait_ms },
        };
        if !rejection.is_pending() {
            self.end_gift_reservation(id);
        }
        Err(rejection)
    }

    /// Succeeds if a restored hold has the reservations that it had before it expired. Otherwise it requests them.
    pub(crate) fn reserve_gift_cards_again(
        &mut self,
        hold: HoldId,
        order: OrderId,
        cards: &[(CardKey, i64)],
    ) -> Result<(), Rejection> {
        if cards.is_empty() {
            return Ok(());
        }
        self.gift_cards().ok_or(Rejection::UnknownVoucher)?;
        self.extensions.protocol.check_capacity()?;
        self.request_gift_reservations(hold, order, cards)
    }

    pub(crate) fn end_gift_reservation(&mut self, id: EntryId) {
        self.change_gift_entry(id, |it| it.reservation = None);
    }

    /// Ends a hold's reservations, unless they are for the order `kept`.
    pub(crate) fn release_cards_of_hold(&mut self, hold: HoldId, kept: Option<OrderId>) {
        for id @ (order, _) in self.stored_value().gift_entries_of_hold(hold) {
            if Some(order) != kept {
                self.end_gift_reservation(id);
            }
        }
    }

    /// Ends the reservations of the holds that have ended, and those that are overdue.
    #[cold]
    pub(crate) fn release_gift_cards(&mut self, first_change: usize, changes: &[Change]) {
        for change in changes.iter().skip(first_change) {
            if let Fact::HoldReleased { hold, .. } | Fact::HoldExpired { hold, .. } | Fact::OrderPlaced { hold, .. } =
                change.fact
            {
                self.release_cards_of_hold(hold, None);
            }
        }
        while self.stored_value().gift_cards_due_ms() <= self.now_ms
            && let Some((_, id)) = self.gift_cards_mut().deadlines.pop_first()
        {
            self.end_gift_reservation(id);
        }
    }

    pub(super) fn decide_gift_reservation(&mut self, id: EntryId, request: Serial, is_granted: bool) {
        if let Some(mut entry) = self.stored_value().gift_entry(id)
            && let Some(reservation) = entry.reservation.as_mut().filter(|it| it.request == request)
        {
            reservation.is_granted = Some(is_granted);
            self.gift_cards_mut().store(id, entry);
        }
    }

    /// A pinned hold keeps its reservation, because a prepared part of a basket must not fail.
    pub(super) fn revoke_gift_reservation(&mut self, id: EntryId, request: Serial) {
        let reservation = self.stored_value().gift_entry(id).and_then(|it| it.reservation);
        let hold = reservation.filter(|it| it.request == request).and_then(|it| self.hold(it.hold?));
        if hold.is_some_and(|it| it.deadline_ms != PINNED_MS) {
            self.end_gift_reservation(id);
        }
    }
}

impl StoredValue<'_> {
    /// Returns what a card with this much `available` pays for a hold, after others have `paid` their part. A card
    /// cannot buy another one, which would escape a chargeback.
    pub(crate) fn gift_card_credit(self, hold: HoldId, paid: i64, available: i64) -> i64 {
        let Some(priced) = self.book.pricing().price_of_hold(hold).filter(|_| !self.sells_gift_cards()) else {
            return 0;
        };
        let left = priced.price.total.saturating_sub(paid);
        if available >= left { left } else { priced.price_list.list.round_down_to_step(available.max(0)) }
    }

    #[inline]
    fn gift_entries_of_hold(self, hold: HoldId) -> Vec<EntryId> {
        self.gift_cards.map(|it| it.of_hold(hold)).unwrap_or_default()
    }

    /// Returns the cards that are reserved for a hold and its future order, with their amounts, oldest request first.
    pub(crate) fn reserved_gift_cards(self, hold: HoldId, order: OrderId) -> Vec<(CardKey, i64)> {
        let ids = self.gift_entries_of_hold(hold).into_iter().filter(|(reserved_for, _)| *reserved_for == order);
        let mut cards = Vec::from_iter(ids.filter_map(|id| Some((id.1, self.gift_entry(id)?))));
        cards.retain(|(_, entry)| entry.reserved() > 0);
        cards.sort_by_key(|(_, entry)| entry.reservation.map(|it| it.request.number));
        Vec::from_iter(cards.into_iter().map(|(key, entry)| (key, entry.reserved())))
    }

    /// Returns what the reserved cards pay together.
    pub(crate) fn gift_card_part(self, hold: HoldId, order: OrderId) -> i64 {
        sum(self.reserved_gift_cards(hold, order).into_iter().map(|(_, amount)| amount))
    }

    #[inline]
    pub(crate) fn gift_cards_due_ms(self) -> u64 {
        self.gift_cards.and_then(|it| it.deadlines.first()).map_or(u64::MAX, |(at_ms, _)| *at_ms)
    }
}
