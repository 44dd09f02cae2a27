//! Season cards: one code, and one linked card or wristband, for a seat in all events of a season ticket.
//!
//! The code is derived from a key that the first event shares with the others, so nothing is stored for a ticket until
//! it is reissued or linked. Any event can make such a change. The first event forwards it to the others. Changes
//! merge by their timestamps, so they can arrive in any order and be resent.
//!
//! A code only identifies a ticket. Each event still decides whether that ticket is valid.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::digest::hash_key;
use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::stored;
use onsale_core::stored::Stored as _;
use onsale_core::ticket::{Ticket, TicketNumber};

use crate::command::Message;
use crate::orders::TicketIndexKey;
use crate::orders::outbox::{CodeChange, OutboxTopic};
use crate::orders::season_part::SeasonStatus;
use crate::sale::Sale;
use crate::sale::parts::Commitments;

const CARDS_PER_MESSAGE_MAX: usize = 256;
/// `S`, and then in hexadecimal the order's ID, the ticket's place and an 80-bit authenticator.
const CODE_LEN: usize = 57;

/// An order, and a ticket's place in it.
pub type CardId = (OrderId, u16);

/// The cards of the season tickets, by their first event.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SeasonCards {
    issuers: BTreeMap<SaleId, Issuer>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Issuer {
    /// This event is the first one.
    is_local: bool,
    /// The first event was deleted, so the others send their changes to each other.
    is_deleted: bool,
    /// `None` until the first event has a ticket secret.
    key: Option<u128>,
    /// The events of its season tickets, except the first and this one.
    peers: BTreeSet<SaleId>,
    cards: BTreeMap<CardId, Card>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Card {
    reissued_ms: u64,
    /// Whether the event that reissued it could send the buyer a season code.
    is_sent: bool,
    /// The last change of the email address that replaced the codes. Every event makes that change itself.
    email_change: u32,
    linked_ms: u64,
    medium: String,
}

stored!(SeasonCards: issuers);
stored!(Issuer: is_local is_deleted key peers cards);
stored!(Card: reissued_ms is_sent email_change linked_ms medium);

pub fn is_code(text: &str) -> bool {
    text.trim().len() == CODE_LEN && text.trim().starts_with(['S', 's'])
}

impl Card {
    fn merged(&self, other: &Card) -> Card {
        let (reissued_ms, is_sent) = (self.reissued_ms, self.is_sent).max((other.reissued_ms, other.is_sent));
        let (linked_ms, medium) = (self.linked_ms, &self.medium).max((other.linked_ms, &other.medium));
        Card {
            reissued_ms,
            is_sent,
            email_change: self.email_change.max(other.email_change),
            linked_ms,
            medium: medium.clone(),
        }
    }
}

impl Sale {
    /// Returns the code that admits to all events of a season ticket. A ticket that was given away has none.
    pub fn season_code(&self, ticket: &Ticket) -> Option<String> {
        let first = self.commitments().card_issuer(ticket).filter(|_| !self.is_rotating_only(ticket.order))?;
        let issuer = self.card_issuers().get(&first)?;
        let (order, place) = (ticket.order, ticket.number.place);
        let version = issuer.cards.get(&(order, place)).map_or((0, 0), |it| (it.reissued_ms, it.email_change));
        // The input has a fixed length, so a truncated hash with a secret prefix is a sound authenticator.
        let proof = hash_key((issuer.key?, ((order, place), version)).to_bytes()) >> 48;
        Some(format!("S{:032X}{place:04X}{proof:020X}", order.0))
    }

    /// Returns the season code if the buyer gets it in place of this event's own. Doors accept it either way.
    pub fn shown_season_code(&self, ticket: &Ticket) -> Option<String> {
        self.options().shows_season_code.then(|| self.season_code(ticket))?
    }

    /// Returns whether another event has replaced a ticket's season code for a new email address, which this event has
    /// yet to get. The ticket's generation then still belongs to the previous address.
    pub(crate) fn awaits_new_address(&self, number: TicketNumber) -> bool {
        let Ok(ticket) = self.ticket(number) else { return false };
        self.commitments().card_issuer(&ticket).is_some_and(|first| {
            let card = self.extensions.season_cards.card(first, (ticket.order, number.place));
            card.email_change > self.email_changes(ticket.order)
        })
    }

    /// Returns the ticket that a season code names, and whether it is that ticket's current code.
    pub fn read_season_code(&self, code: &str) -> Option<(TicketNumber, bool)> {
        let code = Some(code.trim()).filter(|it| is_code(it))?;
        let order = OrderId(u128::from_str_radix(code.get(1..33)?, 16).ok()?);
        let number = TicketNumber {
            order: self.season(order).and(self.orders.get(order))?.sold.index(),
            place: u16::from_str_radix(code.get(33..37)?, 16).ok()?,
        };
        if u32::from(number.place) >= self.issued_ticket_count(order) {
            return None;
        }
        let current = self.ticket(number).ok().and_then(|it| self.season_code(&it));
        // Comparing hashes does not reveal how many characters are right.
        let presented = hash_key(code.to_ascii_uppercase());
        Some((number, current.map(hash_key) == Some(presented)))
    }

    /// Returns the events that may have a part of a season ticket, perhaps without this one.
    pub fn season_events(&self, order: OrderId) -> BTreeSet<SaleId> {
        let Some(season) = self.season(order).filter(|it| it.standing != SeasonStatus::Unsold) else {
            return BTreeSet::new();
        };
        let issuer = self.card_issuers().get(&season.terms.first);
        let peers = issuer.filter(|it| !it.is_local).into_iter().flat_map(|it| &it.peers);
        peers.chain(&season.others).chain([&season.terms.first]).copied().collect()
    }

    fn card_issuers(&self) -> &BTreeMap<SaleId, Issuer> {
        &self.extensions.season_cards.issuers
    }

    fn issuer_mut(&mut self, first: SaleId) -> &mut Issuer {
        self.checks_passed = true;
        Arc::make_mut(&mut self.extensions.season_cards).issuers.entry(first).or_default()
    }

    /// In a season ticket's first event, makes sure that the others get the key.
    pub(crate) fn share_season_key(&mut self, order: OrderId) {
        let Some(season) = self.season(order).filter(|it| it.is_coordinator()) else { return };
        let (first, others) = (season.terms.first, BTreeSet::from_iter(season.others.clone()));
        if self.card_issuers().get(&first).is_none_or(|it| !it.peers.is_superset(&others)) {
            // Season tickets from before the upgrade get codes from the same key, so their events need it too.
            let all = self.seasons.iter().flat_map(|it| it.all());
            let sold = all.filter(|(_, it)| it.is_coordinator() && it.standing == SeasonStatus::Sold);
            let earlier = BTreeSet::from_iter(sold.flat_map(|(_, it)| it.others.clone()));
            let issuer = self.issuer_mut(first);
            issuer.is_local = true;
            issuer.peers.extend(earlier);
            issuer.peers.extend(others);
            self.send_season_key();
        }
    }

    /// Derives the key from the ticket secret and sends it, if this is the first event of any season ticket.
    pub(crate) fn send_season_key(&mut self) {
        let Some((&first, issuer)) = self.card_issuers().iter().find(|(_, it)| it.is_local) else { return };
        let events = issuer.peers.clone();
        let key = self.ticket_secret().map(|secret| hash_key([&b"season cards"[..], &secret].concat()));
        self.issuer_mut(first).key = key;
        for peer in &events {
            self.send(*peer, Message::SeasonKey { key, events: events.clone() });
        }
    }

    pub(crate) fn receive_season_key(
        &mut self,
        first: SaleId,
        own: SaleId,
        key: Option<u128>,
        events: BTreeSet<SaleId>,
    ) {
        let issuer = self.issuer_mut(first);
        issuer.key = key.or(issuer.key);
        issuer.peers.extend(events.into_iter().filter(|it| *it != own));
    }

    /// Replaces the season code of a ticket that has just been reissued, and its own codes in the other events.
    pub(crate) fn reissue_card(&mut self, ticket: &Ticket) {
        self.change_season_card(ticket, |card, sale| {
            card.reissued_ms = sale.now_ms.max(card.reissued_ms.saturating_add(1));
            card.is_sent = sale.shown_season_code(ticket).is_some();
        });
    }

    /// Replaces the season codes that an order's previous email address was sent.
    pub(crate) fn readdress_card(&mut self, ticket: &Ticket) {
        self.change_season_card(ticket, |card, sale| {
            card.email_change = card.email_change.max(sale.email_changes(ticket.order));
        });
    }

    /// Links a card or wristband in the other events too. An empty ID unlinks it.
    pub(crate) fn link_card(&mut self, ticket: &Ticket, medium: &str) {
        self.change_season_card(ticket, |card, sale| {
            card.linked_ms = sale.now_ms.max(card.linked_ms.saturating_add(1));
            card.medium = medium.to_owned();
        });
    }

    fn change_season_card(&mut self, ticket: &Ticket, change: impl FnOnce(&mut Card, &Sale)) {
        let Some(first) = self.commitments().card_issuer(ticket) else { return };
        self.share_season_key(ticket.order);
        let id = (ticket.order, ticket.number.place);
        let mut card = self.extensions.season_cards.card(first, id);
        change(&mut card, self);
        self.issuer_mut(first).cards.insert(id, card.clone());
        self.send_cards(first, &[(id, card)]);
    }

    fn send_cards(&mut self, first: SaleId, cards: &[(CardId, Card)]) {
        let peers = match self.card_issuers().get(&first) {
            Some(issuer) if issuer.is_local || issuer.is_deleted => issuer.peers.clone(),
            _ => BTreeSet::from([first]),
        };
        for peer in peers {
            for cards in cards.chunks(CARDS_PER_MESSAGE_MAX).map(Vec::from) {
                self.send(peer, Message::SeasonCards { first, cards });
            }
        }
    }

    /// Stores the changes even if the order is missing, because an import or a reinstatement may be about to add it.
    pub(crate) fn receive_season_cards(&mut self, first: SaleId, own: SaleId, cards: Vec<(CardId, Card)>) {
        let mut changed = Vec::new();
        for (id, card) in cards {
            let old = self.extensions.season_cards.card(first, id);
            let new = old.merged(&card);
            if new != old {
                self.share_season_key(id.0);
                self.issuer_mut(first).cards.insert(id, new.clone());
                self.apply_card(first, id, new.reissued_ms > old.reissued_ms);
                changed.push((id, new));
            }
        }
        if first == own {
            self.issuer_mut(first).is_local = true;
            self.send_cards(first, &changed);
        }
    }

    /// Applies the changes that were made while an order's tickets were missing here, or given away.
    pub(crate) fn apply_cards(&mut self, order: OrderId) {
        if let Some(first) = self.season(order).map(|it| it.terms.first) {
            for ticket in self.tickets(order).unwrap_or_default() {
                self.apply_card(first, (order, ticket.number.place), false);
            }
        }
    }

    fn apply_card(&mut self, first: SaleId, id: CardId, is_reissued: bool) {
        let (order, place) = id;
        let ticket = self.ticket_book().ticket_of(order, place).ok();
        let Some(ticket) = ticket.filter(|it| self.commitments().card_issuer(it) == Some(first)) else { return };
        let (card, number) = (self.extensions.season_cards.card(first, id), ticket.number);
        // A ticket that still has its first code has missed an earlier reissue.
        if is_reissued || (card.reissued_ms > 0 && ticket.generation == 0) {
            self.replace_code(&ticket);
            // Only webhooks carry `Reissued`.
            let topic = if card.is_sent {
                OutboxTopic::Reissued
            } else {
                OutboxTopic::CodeChanged { place, cause: CodeChange::Replaced }
            };
            self.notify(order, topic);
        }
        let linked = self.ticket_record(number).map_or("", |it| &it.medium);
        if card.linked_ms > 0 && linked != card.medium {
            // The latest link wins, because a card belongs to only one ticket.
            let key = TicketIndexKey::medium(&card.medium);
            let previous = self.tickets_indexed_under(key, TicketNumber::default()).next();
            let previous = previous.filter(|_| !card.medium.is_empty());
            self.has_after_sale = true;
            let records = &mut self.after_sale.ticket_records;
            if let Some(previous) = previous {
                records.update(previous, |record| record.medium.clear());
            }
            records.update(number, |record| record.medium = card.medium);
            self.mark_order_changed(order);
        }
    }

    pub(crate) fn restate_season_cards(&mut self) {
        self.send_season_key();
        for first in Vec::from_iter(self.card_issuers().keys().copied()) {
            self.restate_cards_of(first);
        }
    }

    fn restate_cards_of(&mut self, first: SaleId) {
        let mut cards = Vec::from_iter(self.issuer_mut(first).cards.clone());
        cards.sort_by_key(|(_, card)| card.linked_ms);
        for (id, _) in &cards {
            self.share_season_key(id.0);
            self.apply_card(first, *id, false);
        }
        self.send_cards(first, &cards);
    }

    pub(crate) fn forget_card_peer(&mut self, peer: SaleId) {
        for first in Vec::from_iter(self.card_issuers().keys().copied()) {
            let issuer = self.issuer_mut(first);
            issuer.peers.remove(&peer);
            if first == peer && !core::mem::replace(&mut issuer.is_deleted, true) {
                self.restate_cards_of(first);
            }
        }
    }

    /// Forgets the changes of test orders. The keys stay, because they are sent only once.
    pub(crate) fn clear_season_cards(&mut self) {
        Arc::make_mut(&mut self.extensions.season_cards).issuers.values_mut().for_each(|it| it.cards.clear());
    }

    /// Merges the changes of a recording. The resolver then applies and sends them.
    pub fn reinstate_season_cards(&mut self, recorded: &SeasonCards) {
        let issuers = &mut Arc::make_mut(&mut self.extensions.season_cards).issuers;
        for (first, recorded) in &recorded.issuers {
            let issuer = issuers.entry(*first).or_default();
            issuer.is_local |= recorded.is_local;
            issuer.peers.extend(&recorded.peers);
            for (id, card) in &recorded.cards {
                let own = issuer.cards.entry(*id).or_default();
                *own = own.merged(card);
            }
        }
    }
}

impl Commitments<'_> {
    /// Returns the first event of the season ticket whose card covers this ticket.
    fn card_issuer(self, ticket: &Ticket) -> Option<SaleId> {
        let season = self.season(ticket.order)?;
        (Feature::SeasonCards.is_active_at(self.book.level)
            && season.standing == SeasonStatus::Sold
            && !self.book.ticket_records.is_given_away(ticket.number))
        .then_some(season.terms.first)
    }
}

impl SeasonCards {
    /// Returns a copy from which no code can be derived.
    pub fn without_keys(&self) -> SeasonCards {
        let mut cards = self.clone();
        cards.issuers.values_mut().for_each(|it| it.key = None);
        cards
    }

    fn card(&self, first: SaleId, id: CardId) -> Card {
        self.issuers.get(&first).and_then(|it| it.cards.get(&id)).cloned().unwrap_or_default()
    }
}
