//! Gift cards: vouchers that belong to the organiser, and pay in any of its events.
//!
//! An event records what each order has added to a card or taken from it, and reports every changed `Entry`. The
//! organiser's `book` adds the entries up to the card's balance. An event takes money from a card only under a
//! `reservation` that the organiser has granted.

mod block_gift_card;
mod book;
mod honour_gift_card;
mod issuing;
mod queries;
mod recovery;
mod reservation;

use std::collections::BTreeSet;
use std::sync::Arc;

pub use book::Books;
use onsale_core::collections::{ChunkedSet, Table};
use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId};
use onsale_core::orders::payments::Currency;
use onsale_core::price::sum;
use onsale_core::rejection::Rejection;
use onsale_core::stored;
pub use queries::{CardPage, CardView, FindCards, ListCards, SellsGiftCards};

use crate::command::Message;
use crate::money::ledger::Account;
use crate::protocol::Serial;
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource};
use crate::sale::parts::{Pricing, StoredValue};

/// The `voucher_key` of a card's first code.
pub type CardKey = u128;
/// A currency and its decimal places.
pub type Unit = (Currency, u8);
/// Exchanged orders share the entry of their original purchase.
pub type EntryId = (OrderId, CardKey);

/// The most cards that can pay for one order.
pub const CARDS_PER_ORDER_MAX: usize = 5;

/// The order of a card that was imported, or converted from a voucher.
pub(crate) const NO_ORDER: OrderId = OrderId(0);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum EntryKind {
    /// The card has paid for the order. The other kinds issue it.
    #[default]
    Payment,
    Sale,
    Refund,
    Import,
}

/// What one order has done to one card. `credited` and `debited` only grow.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entry {
    pub kind: EntryKind,
    pub credited: i64,
    pub debited: i64,
    /// The part of `debited` that the organiser bears, because it had been spent.
    pub written_off: i64,
    /// The payment from which the card was issued is disputed.
    pub is_disputed: bool,
    /// The card has paid with money that is disputed or gone, so the order's tickets do not admit.
    pub is_suspended: bool,
    /// The last characters of the code, if the event has generated it.
    ending: Option<[u8; 4]>,
    reservation: Option<Reservation>,
    /// The only valid code of a sold card whose first code was replaced.
    new_code: Option<NewCode>,
}

/// A replacement code. Newer ones compare as greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct NewCode {
    generation: u32,
    key: u128,
    ending: Option<[u8; 4]>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Reservation {
    /// `None` for the refund of the card's own purchase.
    pub(crate) hold: Option<HoldId>,
    /// The amount that `debited` may reach.
    limit: i64,
    request: Serial,
    /// `None` until the organiser decides.
    is_granted: Option<bool>,
}

/// An event's side of its organiser's gift cards.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GiftCards {
    organiser: SaleId,
    /// Codes are derived from it.
    secret: Option<[u8; 32]>,
    /// Whether the event's tickets are gift cards.
    is_selling: bool,
    entries: Table<EntryId, Entry>,
    /// The reservations by hold, and those without a hold by the time at which they end.
    holds: ChunkedSet<(HoldId, EntryId)>,
    deadlines: BTreeSet<(u64, EntryId)>,
    /// The vouchers whose conversion a restore has undone. They cannot pay, because their cards may have been spent.
    frozen_vouchers: BTreeSet<CardKey>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    is_test: bool,
    is_selling: bool,
    unit: Unit,
    entries: Vec<(EntryId, Entry)>,
    /// Whether these are all of the event's entries.
    is_complete: bool,
}

/// What gift cards have paid for an order, and what its refunds have put on cards.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CardAmounts {
    pub paid: i64,
    pub refunded: i64,
}

/// A message from the organiser about one entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reply {
    Decided {
        request: Serial,
        is_granted: bool,
    },
    /// The card has lost the reserved money.
    Revoked {
        request: Serial,
    },
    WriteOff {
        total: i64,
    },
    /// Another event has issued this code.
    Duplicate,
    Suspension {
        is_suspended: bool,
    },
}

/// The argument of `IssueGiftCards`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Issue {
    /// Only stores the organiser and the secret, which `RefundToGiftCard` needs.
    Prepare,
    /// Makes each ticket that the event sells a card.
    Sell,
    /// Turns vouchers of the event into cards with the same codes.
    Convert { vouchers: Vec<u128> },
}

stored!(EntryKind: 1 Payment, 2 Sale, 3 Refund, 4 Import);
stored!(Entry: kind credited debited written_off [637: 1 is_suspended] is_disputed ending reservation new_code);
stored!(NewCode: generation key ending);
stored!(Reservation: hold limit request is_granted);
stored!(GiftCards: organiser secret is_selling entries holds deadlines frozen_vouchers);
stored!(Report: is_test is_selling unit entries is_complete);
stored!(Reply: 1 Decided { request is_granted }, 2 Revoked { request }, 3 WriteOff { total }, 4 Duplicate,
    5 Suspension { is_suspended });
stored!(Issue: 1 Sell, 2 Convert { vouchers }, 3 Prepare);

impl Entry {
    pub fn net(&self) -> i64 {
        self.credited.saturating_sub(self.debited)
    }

    /// Returns the key of the card's valid code, given that of its first.
    pub(crate) fn current_key(&self, first: CardKey) -> u128 {
        self.new_code.map_or(first, |it| it.key)
    }

    /// Returns its credit on the voucher account.
    fn posted(&self) -> i64 {
        self.net().saturating_add(self.written_off)
    }

    fn reserved(&self) -> i64 {
        let granted = self.reservation.filter(|it| it.is_granted == Some(true));
        granted.map_or(0, |it| it.limit.saturating_sub(self.debited).max(0))
    }
}

impl GiftCards {
    pub fn entries(&self) -> impl Iterator<Item = (EntryId, Entry)> {
        self.entries.iter()
    }

    /// Returns the entries that have a reservation for a hold.
    fn of_hold(&self, hold: HoldId) -> Vec<EntryId> {
        let all = (hold, (OrderId(0), 0))..=(hold, (OrderId(u128::MAX), u128::MAX));
        Vec::from_iter(self.holds.range(all).map(|(_, id)| id))
    }

    fn store(&mut self, id @ (order, key): EntryId, entry: Entry) {
        if order == NO_ORDER && entry.net() > 0 {
            self.frozen_vouchers.remove(&key);
        }
        if let Some(old) = self.entries.get(id).and_then(|it| it.reservation) {
            match old.hold {
                Some(hold) => self.holds.remove(&(hold, id)),
                None => drop(self.deadlines.remove(&(old.deadline_ms(), id))),
            }
        }
        if let Some(new) = entry.reservation {
            match new.hold {
                Some(hold) => self.holds.insert((hold, id)),
                None => drop(self.deadlines.insert((new.deadline_ms(), id))),
            }
        }
        if entry == Entry::default() {
            self.entries.remove(id);
        } else {
            self.entries.set(id, entry);
        }
    }
}

impl Sale {
    #[inline]
    pub fn sells_gift_cards(&self) -> bool {
        self.stored_value().sells_gift_cards()
    }

    pub fn has_gift_cards(&self) -> bool {
        self.sells_gift_cards() || self.stored_value().gift_entries().next().is_some()
    }

    /// Returns the cards' credit on the event's voucher account. It is negative if more was spent here than issued.
    pub fn gift_card_balance(&self) -> i64 {
        sum(self.stored_value().gift_entries().map(|(_, it)| it.posted()))
    }

    pub fn uses_gift_card(&self, order: OrderId) -> bool {
        self.stored_value()
            .gift_entries_of(self.order_book().first_order(order))
            .iter()
            .any(|(_, it)| it.kind != EntryKind::Sale)
    }

    /// An order from an exchange is paid with the old tickets, but may be refunded to the cards that paid for those.
    pub fn gift_card_amounts(&self, order: OrderId) -> CardAmounts {
        if self.gift_cards().is_none() || !self.uses_gift_card(order) {
            return CardAmounts::default();
        }
        let entries = self.stored_value().gift_entries_of(order);
        let payments = entries.iter().filter(|(_, it)| it.kind == EntryKind::Payment);
        CardAmounts {
            paid: sum(payments.map(|(_, it)| it.debited)),
            refunded: sum(self.reversals(order).iter().map(|it| it.to_voucher)),
        }
    }

    #[inline]
    pub(crate) fn gift_cards(&self) -> Option<&GiftCards> {
        self.extensions.gift_cards.as_deref()
    }

    fn gift_cards_mut(&mut self) -> &mut GiftCards {
        self.checks_passed = true;
        Arc::make_mut(self.extensions.gift_cards.get_or_insert_default())
    }

    pub(crate) fn check_gift_organiser(&self, organiser: SaleId) -> Result<(), Rejection> {
        self.orders.prices().ok_or(Rejection::NoPrices)?;
        let is_other = self.gift_cards().is_some_and(|it| it.organiser != organiser);
        if !organiser.is_organiser() || is_other && self.has_gift_cards() {
            return Err(Rejection::UnknownVoucher);
        }
        self.extensions.protocol.check_capacity()
    }

    /// Links the event to an organiser's cards. An existing secret is kept.
    pub(crate) fn join_gift_cards(&mut self, organiser: SaleId, secret: Option<[u8; 32]>) {
        let cards = self.gift_cards_mut();
        (cards.organiser, cards.secret) = (organiser, cards.secret.or(secret));
    }

    /// Changes an entry, reports it, and drafts the voucher account. Returns the amount that it credits.
    pub(crate) fn change_gift_entry(&mut self, id: EntryId, change: impl FnOnce(&mut Entry)) -> i64 {
        let old = self.stored_value().gift_entry(id).unwrap_or_default();
        let mut new = old;
        change(&mut new);
        if new != old {
            self.gift_cards_mut().store(id, new);
            self.report_gift_entries(vec![(id, new)]);
        }
        let amount = new.posted().saturating_sub(old.posted());
        if amount != 0 {
            self.draft(Account::Vouchers, amount.saturating_neg());
            let currency = self.pricing().currency();
            self.after_sale.ledger.draft_gift_card_cover(currency, amount);
        }
        amount
    }

    fn report_gift_entries(&mut self, entries: Vec<(EntryId, Entry)>) {
        if let Some(organiser) = self.gift_cards().map(|it| it.organiser) {
            self.send(organiser, Message::GiftCardReport { report: self.stored_value().gift_report(entries) });
        }
    }

    /// Works like `repay` for money that may have come from a gift card.
    pub(crate) fn repay_order(&mut self, order: OrderId, partner: PartnerId, fund: Fund) {
        if let FundSource::Voucher { key } = fund.source
            && let id = (self.order_book().first_order(order), key)
            && self.stored_value().gift_entry(id).or(self.stored_value().gift_entry((NO_ORDER, key))).is_some()
        {
            self.change_gift_entry(id, |it| it.credited = it.credited.saturating_add(fund.amount));
        } else {
            self.repay(partner, fund);
        }
    }

    pub(crate) fn receive_gift_reply(&mut self, id @ (_, key): EntryId, reply: Reply) {
        match reply {
            Reply::Decided { request, is_granted } => self.decide_gift_reservation(id, request, is_granted),
            Reply::Revoked { request } => self.revoke_gift_reservation(id, request),
            Reply::WriteOff { total } => self.write_off_gift_card(id, total),
            Reply::Duplicate => self.withdraw_imported_gift_card(key),
            Reply::Suspension { is_suspended } => self.on_gift_card_suspension(id, is_suspended),
        }
    }
}

impl StoredValue<'_> {
    #[inline]
    pub(crate) fn sells_gift_cards(self) -> bool {
        self.gift_cards.is_some_and(|it| it.is_selling)
    }

    pub(crate) fn is_voucher_frozen(self, key: CardKey) -> bool {
        self.gift_cards.is_some_and(|it| it.frozen_vouchers.contains(&key))
    }

    pub(crate) fn gift_entries(self) -> impl Iterator<Item = (EntryId, Entry)> {
        self.gift_cards.into_iter().flat_map(GiftCards::entries)
    }

    fn gift_entries_of(self, order: OrderId) -> Vec<(EntryId, Entry)> {
        Vec::from_iter(self.gift_cards.into_iter().flat_map(|it| it.entries.range((order, 0), (order, u128::MAX))))
    }

    pub(crate) fn gift_entry(self, id: EntryId) -> Option<Entry> {
        self.gift_cards?.entries.get(id)
    }

    fn gift_report(self, entries: Vec<(EntryId, Entry)>) -> Report {
        let (is_test, unit) = (self.book.seating.rules().test_mode, self.book.pricing().money_unit());
        Report { is_selling: self.sells_gift_cards(), is_test, unit, entries, is_complete: false }
    }

    pub(crate) fn is_gift_payment_suspended(self, id: EntryId) -> bool {
        self.gift_entry(id).is_some_and(|it| it.is_suspended)
    }
}

impl Pricing<'_> {
    pub(crate) fn money_unit(self) -> Unit {
        let decimals = self.price_list().map_or(0, |(_, it)| it.list.decimals);
        (self.currency(), decimals)
    }
}
