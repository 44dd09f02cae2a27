//! Reserves a card's money before an event takes it.
//!
//! A command is rejected as pending while the organiser decides, and its caller sends it again. A reservation for a hold
//! ends with that hold, or when another payment starts for it.

use onsale_core::bounds::PINNED_MS;
use onsale_core::change::{Change, Fact};
use onsale_core::ids::{HoldId, OrderId};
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
    /// Takes reserved money from a card, and drafts it.
    pub(crate) fn spend_gift_card(&mut self, hold: HoldId, order: OrderId, amount: i64) -> Option<Fund> {
        let (key, _) = self.stored_value().reserved_gift_card(hold, order).filter(|_| amount > 0)?;
        self.change_gift_entry((order, key), |entry| {
            entry.debited = entry.debited.saturating_add(amount);
            entry.reservation = None;
        });
        Some(Fund { source: FundSource::Voucher { key }, amount })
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
            if let Some(hold) = hold {
                self.release_gift_card(hold, None);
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

    /// Succeeds if a restored hold has the reservation that it had before it expired. Otherwise it requests it.
    pub(crate) fn reserve_gift_card_again(
        &mut self,
        hold: HoldId,
        order: OrderId,
        card: Option<(CardKey, i64)>,
    ) -> Result<(), Rejection> {
        let Some((key, amount)) = card else {
            return Ok(());
        };
        self.gift_cards().ok_or(Rejection::UnknownVoucher)?;
        self.extensions.protocol.check_capacity()?;
        self.request_gift_reservation((order, key), Some(hold), amount)
    }

    pub(crate) fn end_gift_reservation(&mut self, id: EntryId) {
        self.change_gift_entry(id, |it| it.reservation = None);
    }

    /// Ends a hold's reservation, unless it is for the order `kept`.
    pub(crate) fn release_gift_card(&mut self, hold: HoldId, kept: Option<OrderId>) {
        let id = self.gift_cards().and_then(|it| it.holds.get(hold));
        if let Some(id) = id.filter(|(order, _)| Some(*order) != kept) {
            self.end_gift_reservation(id);
        }
    }

    /// Ends the reservations of the holds that have ended, and those that are overdue.
    #[cold]
    pub(crate) fn release_gift_cards(&mut self, first_change: usize, changes: &[Change]) {
        for change in changes.iter().skip(first_change) {
            if let Fact::HoldReleased { hold, .. } | Fact::HoldExpired { hold, .. } | Fact::OrderPlaced { hold, .. } =
                change.fact
            {
                self.release_gift_card(hold, None);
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
    /// Returns what a card with this much `available` pays for a hold. A card cannot buy another one, which would
    /// escape a chargeback.
    pub(crate) fn gift_card_credit(self, hold: HoldId, available: i64) -> i64 {
        match self.book.pricing().price_of_hold(hold).filter(|_| !self.sells_gift_cards()) {
            Some(priced) if available >= priced.price.total => priced.price.total,
            Some(priced) => priced.price_list.list.round_down_to_step(available.max(0)),
            None => 0,
        }
    }

    /// Returns the card that is reserved for a hold and its future order, and the amount.
    pub(crate) fn reserved_gift_card(self, hold: HoldId, order: OrderId) -> Option<(CardKey, i64)> {
        let id @ (reserved_for, key) = self.gift_cards?.holds.get(hold)?;
        let amount = self.gift_entry(id)?.reserved();
        (reserved_for == order && amount > 0).then_some((key, amount))
    }

    #[inline]
    pub(crate) fn gift_cards_due_ms(self) -> u64 {
        self.gift_cards.and_then(|it| it.deadlines.first()).map_or(u64::MAX, |(at_ms, _)| *at_ms)
    }
}
