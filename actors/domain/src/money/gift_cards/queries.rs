//! Reads an organiser's gift cards, and whether an event sells them.

use std::collections::{BTreeMap, BTreeSet};

use onsale_core::ids::{HoldId, OrderId, SaleId};
use onsale_core::price::sum;
use onsale_core::rejection::Rejection;
use onsale_core::{stored, stored_empty};

use super::book::Book;
use super::{CardKey, Entry, EntryKind, Unit};
use crate::event::queries::EventQuery;
use crate::sale::Sale;
use crate::sale::organiser::{Organiser, Query};

const PAGE_SIZE: usize = 50;

pub struct SellsGiftCards;

stored_empty!(SellsGiftCards);

impl EventQuery for SellsGiftCards {
    const NUMBER: u32 = 347;
    type Output = bool;

    fn run(&self, sale: &Sale, _: u64) -> Result<bool, Rejection> {
        Ok(sale.sells_gift_cards())
    }
}

/// Amounts are minor units.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CardView {
    pub key: CardKey,
    pub number: u32,
    pub unit: Unit,
    pub issued_at_ms: u64,
    pub is_blocked: bool,
    pub is_honoured: bool,
    /// Its value before any spending.
    pub issued: i64,
    /// It includes what is reserved.
    pub balance: i64,
    pub entries: Vec<((SaleId, OrderId), Entry)>,
}

pub struct FindCards {
    pub is_test: bool,
    pub keys: Vec<CardKey>,
}

/// Lists the cards up to a number, newest first.
pub struct ListCards {
    pub is_test: bool,
    pub up_to: u32,
}

#[derive(Debug, Default)]
pub struct CardPage {
    /// The balances of all cards.
    pub liability: BTreeMap<Unit, i64>,
    pub cards: Vec<CardView>,
    pub sellers: BTreeSet<SaleId>,
}

stored!(CardView: key number unit issued_at_ms [639: 1 is_honoured] is_blocked issued balance entries);
stored!(FindCards: is_test keys);
stored!(ListCards: is_test up_to);
stored!(CardPage: liability cards sellers);

impl CardView {
    /// Returns the last characters of the code, unless the card was imported.
    pub fn ending(&self) -> String {
        let ending = self.entries.iter().find_map(|(_, it)| it.new_code.map_or(it.ending, |new| new.ending));
        ending.into_iter().flatten().map(char::from).collect()
    }

    pub fn is_disputed(&self) -> bool {
        self.entries.iter().any(|(_, it)| it.is_disputed)
    }

    pub fn reserved(&self) -> i64 {
        sum(self.entries.iter().map(|(_, it)| it.reserved()))
    }

    pub fn reserved_for(&self, event: SaleId, hold: Option<HoldId>) -> i64 {
        let is_for_hold = |entry: &Entry| entry.reservation.is_some_and(|it| hold.is_some() && it.hold == hold);
        let own = self.entries.iter().filter(|((sale, _), it)| *sale == event && is_for_hold(it));
        sum(own.map(|(_, it)| it.reserved()))
    }

    /// Returns the balance that is not reserved, even if the card is blocked.
    pub fn available(&self) -> i64 {
        self.balance.saturating_sub(self.reserved()).max(0)
    }

    /// Returns the balance that no purchase has reserved.
    pub fn unspent(&self) -> i64 {
        let payments = self.entries.iter().filter(|(_, it)| it.reservation.is_some_and(|it| it.hold.is_some()));
        self.balance.saturating_sub(sum(payments.map(|(_, it)| it.reserved()))).max(0)
    }

    /// Adds what a hold has reserved already.
    pub fn available_to(&self, event: SaleId, hold: Option<HoldId>) -> i64 {
        self.available().saturating_add(self.reserved_for(event, hold)).min(self.balance)
    }

    /// Returns the most that the card can pay in an event.
    pub fn spendable(&self, sale: &Sale, event: SaleId, hold: Option<HoldId>) -> i64 {
        if self.is_blocked || self.is_disputed() || self.unit != sale.pricing().money_unit() || sale.sells_gift_cards()
        {
            return 0;
        }
        self.available_to(event, hold)
    }
}

impl Book {
    /// A code that has been replaced finds nothing.
    fn find(&self, code: u128) -> Option<CardView> {
        let card = self.view(self.new_codes.get(code).unwrap_or(code))?;
        card.entries.iter().find_map(|(_, it)| it.new_code).is_none_or(|it| it.key == code).then_some(card)
    }

    fn view(&self, key: CardKey) -> Option<CardView> {
        let (card, entries) = (self.cards.get(key)?, Vec::from_iter(self.entries_of(key)));
        let issues = entries.iter().filter(|(_, it)| it.kind != EntryKind::Payment);
        Some(CardView {
            key,
            number: card.number,
            unit: card.unit,
            issued_at_ms: card.issued_at_ms,
            is_blocked: card.is_blocked,
            is_honoured: card.is_honoured,
            issued: sum(issues.map(|(_, it)| it.net())),
            balance: card.balance.max(0),
            entries,
        })
    }
}

impl Query for FindCards {
    type Output = Vec<Option<CardView>>;

    fn run(&self, organiser: &Organiser) -> Self::Output {
        let book = organiser.gift_cards.book(self.is_test);
        self.keys.iter().map(|key| book.find(*key)).collect()
    }
}

impl Query for ListCards {
    type Output = CardPage;

    fn run(&self, organiser: &Organiser) -> CardPage {
        let book = organiser.gift_cards.book(self.is_test);
        let newest = book.numbers.range(0, self.up_to).rev().take(PAGE_SIZE);
        CardPage {
            liability: book.liability.clone(),
            sellers: organiser.gift_cards.sellers.clone(),
            cards: newest.filter_map(|(_, key)| book.view(key)).collect(),
        }
    }
}
