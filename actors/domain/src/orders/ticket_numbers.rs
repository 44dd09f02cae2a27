//! Computes the *ending* of a ticket number: the last three letters of what staff type in when a code cannot be
//! scanned. `onsale_tickets` spells it. A ticket's *generation* rises with each new code, which also changes the
//! ending.
//!
//! A *keyed* ending is derived from the event's ticket secret, so no code or number reveals another. Earlier releases
//! used a *public* formula of the ticket's ID. A ticket keeps such a number until it gets a new code.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::collections::collect_map;
use onsale_core::digest::hash_key;
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::stored;
use onsale_core::stored::Stored as _;
use onsale_core::ticket::{TicketCodes, TicketNumber};
use onsale_core::waiting_room::permutation::{Key, Permutation};

use crate::sale::Sale;
use crate::sale::parts::TicketBook;
use crate::sale::state::SaleState;

/// The number of values of three letters.
pub const NUMBER_ENDINGS: u16 = 8_000;

/// What the last three letters of a ticket's number are spelled from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NumberEnding {
    Public {
        generation: u16,
    },
    /// `value` is below `NUMBER_ENDINGS`.
    Keyed {
        value: u16,
    },
}

/// The numbers that were issued before the event had keyed ones.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PublicNumbers {
    /// Generation 0 is public in this many orders.
    orders: u32,
    /// How many generations of a ticket are public, if that does not follow from `orders`.
    generations: BTreeMap<TicketNumber, u32>,
}

stored!(PublicNumbers: orders generations);

impl PublicNumbers {
    fn count(&self, ticket: TicketNumber) -> u32 {
        self.generations.get(&ticket).copied().unwrap_or(u32::from(ticket.order < self.orders))
    }
}

/// Returns the secret of the keyed numbers, if an event has them yet.
fn number_secret(level: u32, codes: &TicketCodes) -> Option<[u8; 32]> {
    codes.secret.filter(|_| Feature::KeyedTicketNumbers.is_active_at(level))
}

impl Sale {
    /// Returns the ending of the number to show to a ticket's holder.
    pub fn number_ending(&self, ticket: TicketNumber) -> NumberEnding {
        self.number_endings(ticket).next().unwrap_or(NumberEnding::Public { generation: 0 })
    }

    /// Returns the endings that a ticket's number has had, from the current one back.
    pub fn number_endings(&self, ticket: TicketNumber) -> impl Iterator<Item = NumberEnding> + use<> {
        let generation = u32::from(self.ticket_codes.generation(ticket));
        let first_keyed = self.extensions.public_numbers.count(ticket);
        let secret = number_secret(self.level(), &self.ticket_codes).filter(|_| generation >= first_keyed);
        // The order's ID counts, because numbers are reused after a test sale is reset. A permutation gives each
        // generation an ending of its own.
        let permutation = secret.zip(self.nth_order(ticket.order)).map(|(secret, order)| {
            let key = hash_key([&b"ticket numbers"[..], &secret, &(order, ticket).to_bytes()].concat());
            Permutation::new(Key(key as u64, (key >> 64) as u64), NUMBER_ENDINGS.into())
        });
        let public_count = match permutation {
            Some(_) => first_keyed,
            None => u32::from(self.number_generation(ticket)).saturating_add(1),
        };
        let keyed = permutation.into_iter().flat_map(move |permutation| {
            let value = move |it: u32| permutation.place(it.checked_rem(NUMBER_ENDINGS.into()).unwrap_or(0)) as u16;
            (first_keyed..=generation).rev().map(move |it| NumberEnding::Keyed { value: value(it) })
        });
        let public = (0..public_count).rev().map(|it| NumberEnding::Public { generation: it as u16 });
        keyed.chain(public).take(NUMBER_ENDINGS.into())
    }

    pub fn number_generation(&self, ticket: TicketNumber) -> u16 {
        let generation = self.ticket_codes.generation(ticket);
        let is_kept =
            !self.has(Feature::NewTicketNumbers) || self.extensions.kept_numbers.get(&ticket) == Some(&generation);
        if is_kept { 0 } else { generation }
    }

    /// Lets every ticket keep its number. Call this when the event gains keyed numbers.
    pub(crate) fn keep_public_numbers(&mut self) {
        let generations = self.ticket_codes.generations();
        let generations = collect_map(generations.map(|(ticket, it)| (ticket, u32::from(it).saturating_add(1))));
        self.extensions.public_numbers = Arc::new(PublicNumbers { orders: self.orders_placed(), generations });
    }

    /// Gives the tickets of reinstated orders the numbers that their holders know.
    pub fn reinstate_kept_numbers(&mut self, recorded: &SaleState, orders: &BTreeSet<OrderId>) {
        let keeps_all = !Feature::NewTicketNumbers.is_active_at(recorded.level);
        for (ticket, generation) in recorded.ticket_codes.generations() {
            if (keeps_all || recorded.extensions.kept_numbers.get(&ticket) == Some(&generation))
                && self.number_generation(ticket) == generation
                && self.nth_order(ticket.order).is_some_and(|it| orders.contains(&it))
            {
                Arc::make_mut(&mut self.extensions.kept_numbers).insert(ticket, generation);
            }
        }
        if self.ticket_book().has_keyed_numbers() {
            for order in orders {
                self.reinstate_public_numbers(recorded, *order);
            }
        }
    }

    fn reinstate_public_numbers(&mut self, recorded: &SaleState, id: OrderId) {
        let Some(order) = self.orders.number_of(id) else {
            return;
        };
        for place in (0..=u16::MAX).take(self.issued_ticket_count(id) as usize) {
            let ticket = TicketNumber { order, place };
            let generation = recorded.ticket_codes.generation(ticket);
            let count = match number_secret(recorded.level, &recorded.ticket_codes) {
                Some(_) => recorded.extensions.public_numbers.count(ticket),
                None => u32::from(generation).saturating_add(1),
            };
            // The holder of a newer code knows the number that it has now.
            if generation == self.ticket_codes.generation(ticket)
                && count != self.extensions.public_numbers.count(ticket)
            {
                Arc::make_mut(&mut self.extensions.public_numbers).generations.insert(ticket, count);
            }
        }
    }
}

impl TicketBook<'_> {
    pub(crate) fn has_keyed_numbers(self) -> bool {
        number_secret(self.book.level, self.ticket_codes).is_some()
    }
}
