//! Issues cards, and takes their value back when the money behind them is gone.
//!
//! A sold card is worth its ticket's list price. That amount moves from the organiser's share to the voucher account in
//! the posting of the sale, so the sale earns nothing, and the organiser bears any discount.

use onsale_core::digest::hash_key;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::price::{prorate, sum};
use onsale_core::rejection::Rejection;
use onsale_core::stored::Stored as _;
use onsale_core::ticket::Ticket;

use super::{CardKey, Entry, EntryId, EntryKind, NO_ORDER, NewCode};
use crate::money::ledger::{Account, Cause};
use crate::sale::Sale;
use crate::sale::after_sale::{FundSource, ReversalReason, voucher_key};
use crate::sale::parts::{OrderTerms, StoredValue};

/// It has no 0, 1, I or O, which are easily confused. Sixteen characters make 80 bits.
const ALPHABET: &[u8; 32] = b"23456789ABCDEFGHJKLMNPQRSTUVWXYZ";

fn code_from_hash(hash: u128) -> String {
    let bytes = hash.to_le_bytes();
    let letter = |byte: &u8| ALPHABET.get(usize::from(byte & 0b1_1111)).copied().map(char::from);
    let groups = bytes.chunks(4).map(|it| String::from_iter(it.iter().filter_map(letter)));
    Vec::from_iter(groups).join("-")
}

impl Entry {
    fn issue(&mut self, kind: EntryKind, code: &str) {
        (self.kind, self.ending) = (kind, code.as_bytes().last_chunk().copied());
    }
}

impl Sale {
    /// Returns the code and original value of a card that was sold as a ticket.
    pub fn sold_gift_card(&self, ticket: &Ticket) -> Option<(String, i64)> {
        let id = self.stored_value().sold_card_id(ticket)?;
        let entry = self.stored_value().gift_entry(id)?;
        let code = match entry.new_code {
            Some(new) => self.stored_value().later_gift_code(id, new.generation),
            None => self.stored_value().gift_code(ticket.order, Some(ticket.number.place)),
        };
        Some((code?, entry.credited))
    }

    /// If a ticket is a card, replaces its code. It keeps its balance and its reservations.
    pub(crate) fn replace_gift_code(&mut self, ticket: &Ticket) {
        if let Some(id) = self.stored_value().sold_card_id(ticket)
            && let Some(entry) = self.stored_value().gift_entry(id)
            && let generation = entry.new_code.map_or(1, |it| it.generation.saturating_add(1))
            && let Some(code) = self.stored_value().later_gift_code(id, generation)
        {
            let (key, ending) = (voucher_key(&code), code.as_bytes().last_chunk().copied());
            self.change_gift_entry(id, |it| it.new_code = Some(NewCode { generation, key, ending }));
        }
    }

    /// Returns the code of the card that was issued for an order's refunds, and their total.
    pub fn refund_gift_card(&self, order: OrderId) -> Option<(String, i64)> {
        let code = self.stored_value().gift_code(order, None)?;
        let entry = self.stored_value().gift_entry((self.order_book().first_order(order), voucher_key(&code)))?;
        Some((code, entry.credited))
    }

    /// Returns the event's own vouchers that have not become cards.
    pub fn convertible_vouchers(&self) -> Vec<u128> {
        let all = self.after_sale.vouchers.entries();
        let own = all.filter(|(key, left)| **left > 0 || self.stored_value().gift_entry((NO_ORDER, *key)).is_none());
        own.map(|(key, _)| key).collect()
    }

    pub(crate) fn start_selling_gift_cards(&mut self) {
        self.gift_cards_mut().is_selling = true;
        self.report_gift_entries(Vec::new());
    }

    /// Changes an entry at the organiser's expense, or for its benefit.
    fn change_issued_card(&mut self, id: EntryId, change: impl FnOnce(&mut Entry)) {
        let amount = self.change_gift_entry(id, change);
        if amount != 0 {
            self.draft(Account::Organiser, amount);
        }
    }

    /// Makes the cards that an order has issued follow its tickets and its payment. The caller posts the draft.
    #[cold]
    pub(crate) fn update_issued_cards(&mut self, cause: Cause, order: OrderId) {
        if self.sells_gift_cards() {
            self.update_sold_cards(order);
        } else if cause == Cause::Dispute {
            self.update_refund_cards(order);
        }
    }

    fn update_sold_cards(&mut self, order: OrderId) {
        let mut valid = Vec::new();
        for ticket in self.tickets(order).unwrap_or_default() {
            let Some(code) = self.stored_value().gift_code(order, Some(ticket.number.place)) else {
                continue;
            };
            let id = (order, voucher_key(&code));
            let known = self.stored_value().gift_entry(id).map(|it| it.credited);
            let value = known.or_else(|| self.order_terms().listed_value(&ticket));
            valid.push((id, code, value.unwrap_or(0)));
        }
        // A withdrawal takes only what it has reserved, so that the cards' purchases stay paid. After a later refund or
        // chargeback, that holds as far as the order still has money.
        let mut covered = match self.reversals(order).last() {
            Some(last) if last.reason == ReversalReason::Withdrawn => i64::MAX,
            _ if self.order_book().withdrawal(order).is_some() => self.retained_amount(order),
            _ => 0,
        };
        let is_cover_disputed = covered > 0 && self.is_retained_disputed(order);
        for (id, entry) in self.stored_value().gift_entries_of(order) {
            if entry.kind == EntryKind::Sale && valid.iter().all(|(valid_id, ..)| *valid_id != id) {
                let spent = entry.net().saturating_sub(entry.reserved()).min(covered).max(0);
                covered = covered.saturating_sub(spent);
                self.change_issued_card(id, |it| {
                    (it.debited, it.reservation) = (it.credited.saturating_sub(spent), None);
                    it.is_disputed = is_cover_disputed && spent > 0;
                });
            }
        }
        // A partial refund at the provider comes off the remaining cards in proportion.
        let mut refunded = self.order_book().recorded_money(order).map_or(0, |it| it.goodwill);
        let (mut total, is_disputed) = (sum(valid.iter().map(|(.., value)| *value)), self.is_disputed(order));
        for (id, code, value) in valid {
            let part = prorate(refunded, value, total).min(value);
            (refunded, total) = (refunded.saturating_sub(part), total.saturating_sub(value));
            self.change_issued_card(id, |entry| {
                entry.issue(EntryKind::Sale, &code);
                (entry.credited, entry.debited) = (value, entry.debited.max(part));
                entry.is_disputed = is_disputed;
            });
        }
    }

    /// Works like `is_disputed` for the money that an order has kept without tickets.
    fn is_retained_disputed(&self, order: OrderId) -> bool {
        let is_open = |source| self.commitments().has_open_dispute(source) || self.is_suspended(order, source);
        self.money_of(order).kept.iter().any(|fund| is_open(fund.source))
    }

    /// A buyer cannot have both a chargeback and a card for the same payment.
    fn update_refund_cards(&mut self, payment: OrderId) {
        let Some(charge) = self.order_book().charge_of(FundSource::Payment { order: payment }) else {
            return;
        };
        let is_disputed = charge.is_disputed() || self.is_suspended(payment, FundSource::Payment { order: payment });
        let mut lost = if charge.is_lost() { charge.disputed() } else { 0 };
        for order in self.order_book().orders_funded_by(payment) {
            if let Some((code, value)) = self.refund_gift_card(order) {
                let part = lost.min(value);
                lost = lost.saturating_sub(part);
                self.change_issued_card((self.order_book().first_order(order), voucher_key(&code)), |it| {
                    (it.debited, it.is_disputed) = (it.debited.max(part), is_disputed);
                });
            }
        }
    }

    /// Takes money that was refunded at the provider off the cards that were issued for it.
    pub(crate) fn withdraw_refund_cards(&mut self, payment: OrderId, mut amount: i64) {
        for order in self.order_book().orders_funded_by(payment) {
            if let Some((code, _)) = self.refund_gift_card(order) {
                self.change_issued_card((self.order_book().first_order(order), voucher_key(&code)), |it| {
                    let part = amount.min(it.net());
                    (it.debited, amount) = (it.debited.saturating_add(part), amount.saturating_sub(part));
                });
            }
        }
    }

    /// Returns the card for an order's refunds, which starts empty.
    pub(crate) fn open_refund_card(&mut self, order: OrderId, code: &str) -> FundSource {
        let key = voucher_key(code);
        self.change_gift_entry((self.order_book().first_order(order), key), |it| it.issue(EntryKind::Refund, code));
        FundSource::Voucher { key }
    }

    pub(super) fn write_off_gift_card(&mut self, id @ (order, _): EntryId, total: i64) {
        self.change_issued_card(id, |it| it.written_off = total.min(it.debited).max(0));
        let cause = if order == NO_ORDER { Cause::Transfer } else { Cause::Dispute };
        self.post(cause, order);
    }

    pub(crate) fn check_gift_card_import(&self, organiser: SaleId, key: CardKey) -> Result<(), Rejection> {
        self.check_gift_organiser(organiser)?;
        let issued = self.stored_value().gift_entry((NO_ORDER, key)).map_or(0, |it| it.net());
        if issued > 0 || self.voucher(key).is_some_and(|left| left > 0) {
            return Err(Rejection::ReferenceInUse);
        }
        Ok(())
    }

    /// The organiser was paid for the card in another system.
    pub(crate) fn import_gift_card(&mut self, organiser: SaleId, key: CardKey, amount: i64) {
        self.join_gift_cards(organiser, None);
        self.draft(Account::Organiser, amount);
        self.post_imported_card(key, amount);
    }

    /// Later refunds to the voucher go to the card too.
    pub(crate) fn convert_voucher(&mut self, key: CardKey) {
        if let Some(amount) = self.voucher(key) {
            self.credit_voucher(key, amount.saturating_neg());
            self.post_imported_card(key, amount);
        }
    }

    fn post_imported_card(&mut self, key: CardKey, amount: i64) {
        self.change_gift_entry((NO_ORDER, key), |it| {
            (it.kind, it.credited) = (EntryKind::Import, it.credited.saturating_add(amount));
        });
        self.post(Cause::Transfer, NO_ORDER);
    }

    pub(crate) fn withdraw_imported_gift_card(&mut self, key: CardKey) {
        self.change_issued_card((NO_ORDER, key), |it| it.debited = it.credited);
        self.post(Cause::Transfer, NO_ORDER);
    }
}

impl StoredValue<'_> {
    fn later_gift_code(self, id: EntryId, generation: u32) -> Option<String> {
        let secret = self.gift_cards?.secret?;
        Some(code_from_hash(hash_key((secret, (id, generation)).to_bytes())))
    }

    /// `place` is `None` for the card of a refund.
    pub(crate) fn gift_code(self, order: OrderId, place: Option<u16>) -> Option<String> {
        let secret = (self.gift_cards?.secret?, self.book.seating.rules().test_mode);
        Some(code_from_hash(hash_key((secret, (order, place)).to_bytes())))
    }

    pub(crate) fn sold_card_id(self, ticket: &Ticket) -> Option<EntryId> {
        let place = self.sells_gift_cards().then_some(ticket.number.place)?;
        Some((ticket.order, voucher_key(&self.gift_code(ticket.order, Some(place))?)))
    }

    /// Guards the operations that would pay for or transfer a sold card without checking whether it is spent.
    pub(crate) fn check_not_gift_cards(self) -> Result<(), Rejection> {
        if self.sells_gift_cards() {
            return Err(Rejection::NotForGiftCards);
        }
        Ok(())
    }
}

impl OrderTerms<'_> {
    fn listed_value(self, ticket: &Ticket) -> Option<i64> {
        let priced = self.book.pricing().listed_price_of_order(ticket.order)?;
        let category = self.catalogue().category_at(ticket.place, priced.price.at_ms);
        let listed = priced.price_list.list.list_price(category, ticket.kind?);
        listed.or_else(|| priced.price.list_prices().get(usize::from(ticket.number.place)).copied())
    }
}
