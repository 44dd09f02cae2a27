//! The organiser's book of gift cards: it adds up the entries that events report, and grants their reservations.
//!
//! If an event has lost data, the book forgets the lost credits but keeps the lost debits. Money is therefore never
//! available twice, and is right again once the orders are reinstated.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::collections::{ChunkedSet, Table};
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::price::sum;
use onsale_core::promo_codes::shared::add;
use onsale_core::rejection::Rejection;
use onsale_core::stored;
use onsale_core::stored::Stored as _;

use super::{CardKey, Entry, EntryId, EntryKind, Reply, Report, Unit};
use crate::command::Message;
use crate::protocol::{Batch, Packet};
use crate::sale::Sale;

type Outbox = Vec<(SaleId, Message)>;
pub(super) type Source = (SaleId, OrderId);

/// Events in test mode have cards of their own.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Books {
    live: Book,
    test: Book,
    /// The events that sell cards, including any that have been deleted since.
    pub(super) sellers: BTreeSet<SaleId>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Book {
    pub cards: Table<CardKey, Card>,
    pub numbers: Table<u32, CardKey>,
    /// The cards that have a new code, by its key.
    pub new_codes: Table<u128, CardKey>,
    /// The sum of the positive balances.
    pub liability: BTreeMap<Unit, i64>,
    entries: Table<(CardKey, Source), Entry>,
    by_event: ChunkedSet<(SaleId, EntryId)>,
    events: ChunkedSet<SaleId>,
    /// After a loss of data, nothing is decided until these events have reported.
    awaited: BTreeSet<SaleId>,
    /// The cards that have changed since the last decisions.
    pub changed: BTreeSet<CardKey>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Card {
    pub number: u32,
    pub unit: Unit,
    pub issued_at_ms: u64,
    pub is_blocked: bool,
    /// Staff have decided that the tickets which it has paid for admit, whatever happens to its own payment.
    pub is_honoured: bool,
    /// Negative if money was taken back after it had been spent.
    pub balance: i64,
}

stored!(Books: live test sellers);
stored!(Book: cards numbers liability entries by_event events awaited changed new_codes);
stored!(Card: number unit issued_at_ms [638: 1 is_honoured] is_blocked balance);

impl Books {
    pub(super) fn book(&self, is_test: bool) -> &Book {
        if is_test { &self.test } else { &self.live }
    }
}

impl Book {
    pub(super) fn entries_of(&self, key: CardKey) -> impl Iterator<Item = (Source, Entry)> {
        let (first, last) = ((SaleId(0), OrderId(0)), (SaleId(u64::MAX), OrderId(u128::MAX)));
        self.entries.range((key, first), (key, last)).map(|((_, source), entry)| (source, entry))
    }

    fn put_entry(&mut self, event: SaleId, id @ (order, key): EntryId, entry: Entry) {
        let at = (key, (event, order));
        let old = self.entries.get(at).unwrap_or_default();
        if let Some(code) = old.new_code {
            self.new_codes.remove(code.key);
        }
        if let Some(code) = entry.new_code {
            self.new_codes.set(code.key, key);
        }
        if entry == Entry::default() {
            self.entries.remove(at);
            self.by_event.remove(&(event, id));
        } else {
            self.entries.set(at, entry);
            self.by_event.insert((event, id));
        }
        if let Some(mut card) = self.cards.get(key) {
            add(&mut self.liability, card.unit, card.balance.max(0).saturating_neg());
            card.balance = card.balance.saturating_sub(old.net()).saturating_add(entry.net());
            add(&mut self.liability, card.unit, card.balance.max(0));
            self.cards.set(key, card);
        }
        self.changed.insert(key);
    }

    /// Stores the entries of an event's report. It refuses an import of a code that is already issued, and an entry
    /// without a card in its currency. `decide` answers new reservations afterwards.
    fn receive(&mut self, event: SaleId, report: &Report, now_ms: u64, outbox: &mut Outbox) {
        self.events.insert(event);
        if report.is_complete {
            let known = report.entries.iter().map(|(id, _)| *id).collect();
            self.forget_unreported(event, &known, report.is_test);
        }
        for &(id @ (order, key), mut entry) in &report.entries {
            let old = self.entries.get((key, (event, order))).unwrap_or_default();
            let mut reply = |reply| outbox.push((event, Message::GiftCardReply { id, reply }));
            let is_new_import = entry.kind == EntryKind::Import && entry.net() > 0 && old.net() <= 0;
            let is_issued = |(_, it): (Source, Entry)| it.kind != EntryKind::Payment && it.net() > 0;
            let is_accepted = !(is_new_import && self.entries_of(key).any(is_issued))
                && self.open_card(key, &entry, report.unit, now_ms);
            // After a loss of data, a reservation may arrive before the issue of its card.
            if !is_accepted && (self.cards.get(key).is_some() || self.awaited.is_empty()) {
                if is_new_import {
                    reply(Reply::Duplicate);
                } else if let Some(request) = entry.reservation.map(|it| it.request) {
                    reply(Reply::Decided { request, is_granted: false });
                }
                continue;
            }
            entry.debited = entry.debited.max(old.debited);
            entry.new_code = entry.new_code.max(old.new_code);
            entry.reservation.take_if(|it| it.is_granted == Some(false));
            if let Some(new) = &mut entry.reservation {
                let request = new.request;
                // Only a grant that is on record here counts.
                new.is_granted = old.reservation.filter(|it| it.request == request).and_then(|it| it.is_granted);
                if let Some(is_granted) = new.is_granted {
                    reply(Reply::Decided { request, is_granted });
                }
            }
            self.put_entry(event, id, entry);
        }
    }

    /// Creates the card of an entry that is more than a reservation. Returns whether there is one in this currency.
    fn open_card(&mut self, key: CardKey, entry: &Entry, unit: Unit, now_ms: u64) -> bool {
        let is_issue = entry.kind != EntryKind::Payment;
        match self.cards.get(key) {
            Some(card) if card.unit == unit => {}
            // An import in the wrong currency was undone.
            Some(card) if is_issue && self.entries_of(key).all(|(_, it)| it.net() == 0) => {
                self.cards.set(key, Card { unit, ..card });
            }
            None if is_issue || entry.net() != 0 => {
                let last = self.numbers.range(0, u32::MAX).next_back();
                let number = last.map_or(1, |(number, _)| number.saturating_add(1));
                self.numbers.set(number, key);
                let (is_blocked, is_honoured) = (false, false);
                self.cards.set(key, Card { number, unit, issued_at_ms: now_ms, is_blocked, is_honoured, balance: 0 });
            }
            _ => return false,
        }
        true
    }

    /// Handles the entries that an event no longer has. A reset in test mode also gives back what was spent.
    fn forget_unreported(&mut self, event: SaleId, known: &BTreeSet<EntryId>, is_test: bool) {
        self.awaited.remove(&event);
        let all = (event, (OrderId(0), 0))..=(event, (OrderId(u128::MAX), u128::MAX));
        let lost = self.by_event.range(all).filter(|(_, id)| !known.contains(id));
        for (_, id @ (order, key)) in Vec::from_iter(lost) {
            let old = self.entries.get((key, (event, order)));
            let spent = old.filter(|it| !is_test && it.kind == EntryKind::Payment && it.net() < 0);
            self.put_entry(event, id, Entry { reservation: None, ..spent.unwrap_or_default() });
        }
    }

    /// Answers a card's new reservations, revokes those that it can no longer cover, and has its deficit written off.
    fn decide(&mut self, key: CardKey, outbox: &mut Outbox) {
        let (card, mut entries) = (self.cards.get(key), Vec::from_iter(self.entries_of(key)));
        // The oldest payment comes first, because it may rely on a grant that the book has lost.
        entries.sort_by_key(|(_, it)| {
            let payment = it.reservation.filter(|_| it.kind == EntryKind::Payment);
            payment.map(|it| it.request.number)
        });
        let is_usable = card.is_some_and(|it| !it.is_blocked) && entries.iter().all(|(_, it)| !it.is_disputed);
        let balance = card.map_or(0, |it| it.balance);
        let mut available = balance.saturating_sub(sum(entries.iter().map(|(_, it)| it.reserved())));
        let mut deficit = balance.min(0).saturating_neg();
        for ((event, order), mut entry) in entries {
            let id = (order, key);
            let mut reply = |reply| outbox.push((event, Message::GiftCardReply { id, reply }));
            if entry.kind != EntryKind::Payment {
                let total = deficit.min(entry.debited);
                deficit = deficit.saturating_sub(total);
                if total != entry.written_off {
                    reply(Reply::WriteOff { total });
                }
            }
            let Some(mut reservation) = entry.reservation else {
                continue;
            };
            // A reservation without a hold refunds the card's own purchase, which a block or a dispute does not stop.
            let (request, is_allowed) = (reservation.request, is_usable || reservation.hold.is_none());
            if reservation.is_granted.is_none() {
                let need = reservation.limit.saturating_sub(entry.debited).max(0);
                let is_granted = is_allowed && need <= available;
                reservation.is_granted = Some(is_granted);
                entry.reservation = Some(reservation);
                available = available.saturating_sub(entry.reserved());
                self.entries.set((key, (event, order)), entry);
                reply(Reply::Decided { request, is_granted });
            } else if entry.reserved() > 0 && available < 0 {
                reply(Reply::Revoked { request });
            }
        }
    }

    /// Suspends all of a card's payments while its own is disputed, and afterwards the latest ones that it cannot cover.
    fn suspend_payments(&self, key: CardKey, outbox: &mut Outbox) {
        let (mut payments, issues): (Vec<_>, Vec<_>) =
            self.entries_of(key).partition(|(_, it)| it.kind == EntryKind::Payment);
        // A deficit from a loss of data or from an undone import is not the buyer's doing.
        let taken_back = sum(issues.iter().filter(|(_, it)| it.kind != EntryKind::Import).map(|(_, it)| it.debited));
        let mut uncovered = match self.cards.get(key).filter(|it| !it.is_honoured) {
            Some(_) if issues.iter().any(|(_, it)| it.is_disputed) => i64::MAX,
            Some(card) => card.balance.saturating_neg().min(taken_back),
            None => 0,
        };
        // An order's ID begins with its time.
        payments.sort_by_key(|((_, order), _)| core::cmp::Reverse(*order));
        for ((event, order), entry) in payments {
            let is_suspended = uncovered > 0 && entry.net() < 0;
            uncovered = uncovered.saturating_add(entry.net().min(0));
            // The debits of a deleted event stay in the book.
            if is_suspended != entry.is_suspended && self.events.range(event..=event).next().is_some() {
                let reply = Reply::Suspension { is_suspended };
                outbox.push((event, Message::GiftCardReply { id: (order, key), reply }));
            }
        }
    }
}

fn granted_entry(packet: &Packet) -> Option<EntryId> {
    let is_whole = packet.offset == 0 && packet.is_last;
    match Message::from_bytes(is_whole.then_some(&packet.bytes[..])?)? {
        Message::GiftCardReply { id, reply: Reply::Decided { is_granted: true, .. } } => Some(id),
        _ => None,
    }
}

impl Batch {
    /// Returns whether it lets an event spend a gift card. After a forced takeover, that must wait for the resolver.
    pub fn grants_gift_card(&self) -> bool {
        self.packets.iter().any(|it| granted_entry(it).is_some())
    }
}

impl Sale {
    pub(super) fn change_gift_book(&mut self, is_test: bool, change: impl FnOnce(&mut Book, &mut Outbox)) {
        let suspends_payments = self.has(onsale_core::features::Feature::SuspendedTickets);
        let Ok(organiser) = self.organiser_mut() else {
            return;
        };
        let (books, mut outbox) = (Arc::make_mut(&mut organiser.gift_cards), Vec::new());
        let book = if is_test { &mut books.test } else { &mut books.live };
        change(book, &mut outbox);
        while book.awaited.is_empty()
            && let Some(key) = book.changed.pop_first()
        {
            book.decide(key, &mut outbox);
            if suspends_payments {
                book.suspend_payments(key, &mut outbox);
            }
        }
        for (event, message) in outbox {
            self.send(event, message);
        }
    }

    pub(crate) fn receive_gift_report(&mut self, event: SaleId, report: &Report) {
        let now_ms = self.now_ms;
        if report.is_selling
            && let Ok(organiser) = self.organiser_mut()
        {
            Arc::make_mut(&mut organiser.gift_cards).sellers.insert(event);
        }
        if report.is_complete {
            // The event may have changed its mode, in a restore too.
            self.forget_gift_event_in(!report.is_test, event);
        }
        self.change_gift_book(report.is_test, |book, outbox| book.receive(event, report, now_ms, outbox));
    }

    pub(crate) fn forget_gift_event(&mut self, event: SaleId) {
        self.forget_gift_event_in(false, event);
        self.forget_gift_event_in(true, event);
    }

    fn forget_gift_event_in(&mut self, is_test: bool, event: SaleId) {
        self.change_gift_book(is_test, |book, _| {
            book.events.remove(&event);
            book.forget_unreported(event, &BTreeSet::new(), is_test);
        });
    }

    /// Prepares the book for the recount after a forced takeover, which may have lost the reports of any of `events`.
    /// The grants that have not been delivered are decided again after it.
    pub(crate) fn distrust_gift_book(&mut self, events: &[SaleId]) {
        let is_used =
            |it: &Books| !it.sellers.is_empty() || it.live.events.iter().chain(it.test.events.iter()).next().is_some();
        if !self.organiser().is_some_and(|it| is_used(&it.gift_cards)) {
            return;
        }
        let mut grants = Vec::new();
        self.protocol_mut().outgoing.retain(|event, queue| {
            queue.retain(|packet| {
                let id = granted_entry(packet);
                grants.extend(id.map(|(order, key)| (key, (*event, order))));
                id.is_none()
            });
            !queue.is_empty()
        });
        for is_test in [false, true] {
            self.change_gift_book(is_test, |book, _| {
                for event in events.iter().filter(|_| !is_test) {
                    book.events.insert(*event);
                }
                for at in &grants {
                    if let Some(mut entry) = book.entries.get(*at) {
                        entry.reservation.iter_mut().for_each(|it| it.is_granted = None);
                        book.entries.set(*at, entry);
                    }
                }
            });
        }
    }

    pub(super) fn request_gift_reports(&mut self) {
        for is_test in [false, true] {
            self.change_gift_book(is_test, |book, outbox| {
                book.awaited = book.events.iter().collect();
                outbox.extend(book.events.iter().map(|event| (event, Message::GiftCardRecount)));
            });
        }
    }

    pub(super) fn gift_card_key(&self, is_test: bool, number: u32) -> Result<CardKey, Rejection> {
        self.organiser().and_then(|it| it.gift_cards.book(is_test).numbers.get(number)).ok_or(Rejection::UnknownVoucher)
    }
}
