//! Keeps an event's gift-card entries correct through a test reset, a restore and the reinstatement of lost orders.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::violation::InvariantReporter;

use super::{EntryId, GiftCards, NO_ORDER, Report};
use crate::command::Message;
use crate::sale::Sale;
use crate::sale::parts::StoredValue;

impl GiftCards {
    pub fn without_orders(&self) -> Arc<GiftCards> {
        Arc::new(GiftCards {
            organiser: self.organiser,
            secret: self.secret,
            is_selling: self.is_selling,
            frozen_vouchers: self.frozen_vouchers.clone(),
            ..GiftCards::default()
        })
    }

    /// Removes the secret of the codes, and returns whether there was one.
    pub fn remove_secret(&mut self) -> bool {
        self.secret.take().is_some()
    }

    /// Keeps replaced codes invalid through a point-in-time restore, and freezes the vouchers that became cards.
    pub fn keep_later(&mut self, later: &GiftCards) {
        self.keep_settings(later);
        self.frozen_vouchers.extend(&later.frozen_vouchers);
        for ((order, key), entry) in later.entries() {
            if order == NO_ORDER && entry.net() > 0 {
                self.frozen_vouchers.insert(key);
            }
        }
        for (id, mut entry) in Vec::from_iter(self.entries()) {
            entry.new_code = entry.new_code.max(later.entries.get(id).and_then(|it| it.new_code));
            // This also unfreezes a voucher that was already a card at the restore point.
            self.store(id, entry);
        }
    }

    /// Reinstated cards need these for their codes.
    fn keep_settings(&mut self, later: &GiftCards) {
        (self.organiser, self.secret) = (later.organiser, later.secret.or(self.secret));
        self.is_selling |= later.is_selling;
    }

    /// Brings back what has happened to the entries of `orders` since `base`. The resolver reports them afterwards.
    pub fn reinstate(&mut self, base: Option<&GiftCards>, recorded: &GiftCards, orders: &BTreeSet<OrderId>) {
        self.keep_settings(recorded);
        for (id, mut entry) in recorded.entries().filter(|((order, _), _)| orders.contains(order)) {
            let current = self.entries.get(id).unwrap_or_default();
            if entry == current || Some(entry) == base.and_then(|it| it.entries.get(id)) {
                continue;
            }
            entry.credited = entry.credited.max(current.credited);
            entry.debited = entry.debited.max(current.debited);
            entry.new_code = entry.new_code.max(current.new_code);
            // The organiser decides again, because the money may have been spent since the restore.
            if let Some(reservation) = &mut entry.reservation {
                reservation.is_granted = None;
                if let Some(hold) = reservation.hold {
                    // The hold gets the cards that it had in the recording, and no others.
                    let kept = recorded.of_hold(hold);
                    for other in self.of_hold(hold).into_iter().filter(|it| !kept.contains(it)) {
                        self.drop_reservation(other);
                    }
                }
            }
            self.store(id, entry);
        }
    }

    fn drop_reservation(&mut self, id: EntryId) {
        let mut entry = self.entries.get(id).unwrap_or_default();
        entry.reservation = None;
        self.store(id, entry);
    }
}

impl Sale {
    pub(crate) fn reset_gift_cards(&mut self) {
        self.extensions.gift_cards = self.gift_cards().map(GiftCards::without_orders);
        if let Some(organiser) = self.gift_cards().map(|it| it.organiser) {
            self.recount_gift_cards(organiser);
        }
    }

    pub(crate) fn restate_gift_cards(&mut self) {
        self.request_gift_reports();
        if let Some(organiser) = self.gift_cards().map(|it| it.organiser) {
            self.recount_gift_cards(organiser);
        }
    }

    /// Sends an organiser all entries of its cards. It decides again the reservations that it does not know.
    pub(crate) fn recount_gift_cards(&mut self, organiser: SaleId) {
        self.drop_orphaned_reservations();
        let own = self.gift_cards().filter(|it| it.organiser == organiser);
        let report = self.stored_value().gift_report(own.into_iter().flat_map(GiftCards::entries).collect());
        self.send(organiser, Message::GiftCardReport { report: Report { is_complete: true, ..report } });
    }

    /// A restore can remove a hold without a command.
    fn drop_orphaned_reservations(&mut self) {
        let holds = self.gift_cards().into_iter().flat_map(|it| it.holds.iter());
        for (_, id) in Vec::from_iter(holds.filter(|(hold, _)| self.hold(*hold).is_none())) {
            self.gift_cards_mut().drop_reservation(id);
        }
    }
}

impl StoredValue<'_> {
    pub(crate) fn check_gift_cards(self, report: &mut InvariantReporter<'_>) {
        let Some(cards) = self.gift_cards else {
            return;
        };
        let mut rebuilt = Arc::unwrap_or_clone(cards.without_orders());
        cards.entries().for_each(|(id, entry)| rebuilt.store(id, entry));
        report("gift card reservations are indexed", rebuilt == *cards, String::new());
    }
}
