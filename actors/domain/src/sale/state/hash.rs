//! Hashes a sale's state with XXH3, field by field in a fixed order.
//!
//! Snapshots from the first release are verified with `legacy_hash`, so it must never change. `hash` extends it with
//! the fields that were added later, when they are set.
//!
//! Every struct is destructured exhaustively, so that a new field does not compile until it is hashed.

mod payments;
mod prices;
mod waiting_room;

use onsale_core::digest_words::rejection_words;
use onsale_core::hold::Hold;
use onsale_core::idempotency::{RememberedRejection, RememberedSuccess, Watermark};
use onsale_core::order::{Order, OrderState};
use onsale_core::orders::FeedState;
use onsale_core::outcome::{Done, SeatRun};
use onsale_core::rules::{ChannelRules, SaleRules};
use onsale_core::seating::{EndedHold, Ending, Purpose, SectionPlanes};
use onsale_core::stored::{Stored as _, is_default};
use onsale_core::ticket::{Reissued, TicketCodes, TicketNumber};
use onsale_core::venue::{RowPlan, SeatPlan, SectionPlan, Venue};
use xxhash_rust::xxh3::{Xxh3, xxh3_64_with_seed};

use crate::sale::state::SaleState;

/// A hasher that buffers its input, because hashing one word at a time is slow.
struct WordHasher {
    hasher: Xxh3,
    buffer: Vec<u8>,
}

impl WordHasher {
    fn add(&mut self, word: u64) {
        self.buffer.extend_from_slice(&word.to_le_bytes());
        if self.buffer.len() >= 64 * 1024 {
            self.flush();
        }
    }

    fn add_all(&mut self, words: &[u64]) {
        words.iter().for_each(|word| self.add(*word));
    }

    fn add_id(&mut self, id: u128) {
        self.add(id as u64);
        self.add((id >> 64) as u64);
    }

    fn flush(&mut self) {
        self.hasher.update(&self.buffer);
        self.buffer.clear();
    }
}

impl SaleState {
    pub fn hash(&self) -> u64 {
        let base = self.hash_without_extensions();
        if is_default(&self.extensions) {
            return base;
        }
        xxh3_64_with_seed(&self.extensions.to_bytes(), base)
    }

    fn hash_without_extensions(&self) -> u64 {
        let mut base = self.legacy_hash();
        // Seeding with the previous hash chains the parts together.
        if !self.audit_log.is_empty() {
            base = xxh3_64_with_seed(&self.audit_log.to_bytes(), base);
        }
        // `legacy_hash` sorts the ended holds, so their actual order is hashed here if it differs.
        if self.ended != self.legacy_ended_holds() {
            let order: Vec<u8> = self.ended.iter().map(|hold| hold.ending as u8).collect();
            base = xxh3_64_with_seed(&order, base);
        }
        let has_prices = !self.prices.lists.is_empty();
        let has_ticket_codes = self.ticket_codes != TicketCodes::default();
        let has_payments = !self.payments.is_empty();
        let has_feed = self.feed != FeedState::default();
        let has_seasons = !self.seasons.is_empty();
        // Without any of the remaining newer fields, the hash stays what earlier releases computed.
        if self.purposes.is_empty()
            && self.note.is_empty()
            && self.after_sale.is_none()
            && self.vault.is_none()
            && !has_prices
            && !has_ticket_codes
            && !has_payments
            && !has_feed
            && !has_seasons
        {
            return base;
        }
        let mut words = WordHasher { hasher: Xxh3::with_seed(base), buffer: Vec::new() };
        hash_all(&self.purposes, &mut words, |purpose, words| {
            let Purpose { name, seats } = purpose;
            hash_text(name, words);
            hash_runs(seats, words);
        });
        hash_text(&self.note, &mut words);
        if self.rules.shared_buyers {
            words.add(1);
        }
        if has_prices {
            prices::hash_prices(&self.prices, &mut words);
        }
        if has_ticket_codes {
            hash_ticket_codes(&self.ticket_codes, &mut words);
        }
        if has_payments {
            hash_all(&self.payments, &mut words, payments::hash_payment);
        }
        if has_feed {
            let FeedState { epoch, changes } = &self.feed;
            words.add(u64::from(*epoch));
            hash_all(changes, &mut words, |number, words| words.add(u64::from(*number)));
        }
        if let Some(after_sale) = &self.after_sale {
            after_sale.put(&mut words.buffer);
        }
        if has_seasons {
            self.seasons.put(&mut words.buffer);
        }
        if let Some(vault) = &self.vault {
            vault.put(&mut words.buffer);
        }
        words.flush();
        words.hasher.digest()
    }

    /// Returns the ended holds in the order that the first release requires: the confirmed ones first.
    pub fn legacy_ended_holds(&self) -> Vec<EndedHold> {
        let mut ended = self.ended.clone();
        ended.sort_by_key(|hold| hold.ending != Ending::Confirmed);
        ended
    }

    /// Hashes the fields that the first release had, exactly as that release did.
    pub fn legacy_hash(&self) -> u64 {
        let SaleState {
            venue,
            rules,
            hash_seed,
            phase,
            now_ms,
            revision,
            digest,
            // The level affects future decisions, but is not part of the sale's content.
            level: _,
            planes,
            holds,
            orders,
            ended: _,
            successes,
            rejections,
            watermarks,
            room,
            // The first release lacked the remaining fields, so `hash` covers them.
            purposes: _,
            note: _,
            audit_log: _,
            prices: _,
            ticket_codes: _,
            payments: _,
            feed: _,
            after_sale: _,
            seasons: _,
            vault: _,
            extensions: _,
        } = self;
        let mut words = WordHasher { hasher: Xxh3::with_seed(*hash_seed), buffer: Vec::new() };
        hash_venue(venue, &mut words);
        hash_rules(rules, &mut words);
        words.add_all(&[*phase as u64, *now_ms, revision.0, *digest]);
        hash_all(planes, &mut words, hash_planes);
        hash_all(holds, &mut words, hash_hold);
        hash_all(orders, &mut words, hash_order);
        hash_all(&self.legacy_ended_holds(), &mut words, hash_ended);
        hash_all(successes, &mut words, hash_success);
        hash_all(rejections, &mut words, hash_rejection);
        hash_all(watermarks, &mut words, |watermark, words| {
            let Watermark { partner, made_at_ms } = watermark;
            words.add(u64::from(partner.0));
            words.add(*made_at_ms);
        });
        words.add(u64::from(room.is_some()));
        if let Some(room) = room {
            waiting_room::hash_room(room, &mut words);
        }
        words.flush();
        words.hasher.digest()
    }
}

/// Hashes a list, prefixed with its length so that different states cannot produce the same input.
fn hash_all<T>(items: &[T], words: &mut WordHasher, hash: impl Fn(&T, &mut WordHasher)) {
    words.add(items.len() as u64);
    for item in items {
        hash(item, words);
    }
}

fn hash_ticket_codes(TicketCodes { secret, reissued }: &TicketCodes, words: &mut WordHasher) {
    let secret = secret.as_ref().map_or(&[][..], |secret| secret);
    hash_bytes(secret, words);
    hash_all(reissued, words, |entry, words| {
        let Reissued { ticket: TicketNumber { order, place }, generation } = entry;
        words.add(u64::from(*order) << 32 | u64::from(*place) << 16 | u64::from(*generation));
    });
}

fn hash_bytes(bytes: &[u8], words: &mut WordHasher) {
    hash_all(bytes, words, |byte, words| words.add(u64::from(*byte)));
}

fn hash_text(text: &str, words: &mut WordHasher) {
    hash_bytes(text.as_bytes(), words);
}

fn hash_venue(Venue { sections }: &Venue, words: &mut WordHasher) {
    hash_all(sections, words, |section, words| match section {
        SectionPlan::Seated { focal_x, focal_y, rows } => {
            words.add_all(&[0, *focal_x as u64, *focal_y as u64]);
            hash_all(rows, words, |RowPlan { seats }, words| hash_all(seats, words, hash_seat));
        }
        SectionPlan::General { capacity, category } => words.add_all(&[1, u64::from(*capacity), u64::from(*category)]),
    });
}

fn hash_seat(SeatPlan { x, y, category, attributes, aisle_after }: &SeatPlan, words: &mut WordHasher) {
    words.add(u64::from(*x as u32) << 32 | u64::from(*y as u32));
    words.add(u64::from(*category) << 16 | u64::from(attributes.0) << 8 | u64::from(*aisle_after));
}

fn hash_rules(rules: &SaleRules, words: &mut WordHasher) {
    let SaleRules {
        hold_ttl_ms,
        hold_lifetime_max_ms,
        buyer_limit,
        hold_seats_max,
        shared_buyers: _,
        test_mode,
        channels,
    } = rules;
    words.add_all(
        &[*hold_ttl_ms, *hold_lifetime_max_ms, *buyer_limit, *hold_seats_max, u32::from(*test_mode)].map(u64::from),
    );
    hash_all(channels, words, |rules, words| {
        let ChannelRules { channel, floor, cap, hold_ttl_ms } = rules;
        words.add_all(&[u32::from(channel.0), *floor, *cap, *hold_ttl_ms].map(u64::from));
    });
}

/// Hashes a section's seat bitmaps, or its counts if it is general admission.
fn hash_planes(planes: &SectionPlanes, words: &mut WordHasher) {
    match planes {
        SectionPlanes::Seated { seats, held, sold, blocked } => {
            words.add(u64::from(*seats));
            for plane in [held, sold, blocked] {
                hash_all(plane, words, |word, words| words.add(*word));
            }
        }
        SectionPlanes::General { capacity, held, sold } => {
            words.add_all(&[*capacity, *held, *sold].map(u64::from));
        }
    }
}

fn hash_runs(runs: &[SeatRun], words: &mut WordHasher) {
    hash_all(runs, words, |run, words| words.add(run.word()));
}

fn hash_hold(hold: &Hold, words: &mut WordHasher) {
    let Hold { id, buyer, partner, channel, placed_at_ms, deadline_ms, seats } = hold;
    words.add_id(id.0);
    words.add_id(buyer.0);
    words.add_all(&[u64::from(partner.0), u64::from(channel.0), *placed_at_ms, *deadline_ms]);
    hash_runs(seats.as_slice(), words);
}

fn hash_order(order: &Order, words: &mut WordHasher) {
    let Order { id, hold, buyer, partner, channel, payment, placed_at_ms, seats, state } = order;
    for id in [id.0, hold.0, buyer.0] {
        words.add_id(id);
    }
    let state_code = match state {
        OrderState::Paid => 1,
        OrderState::Cancelled => 2,
    };
    words.add_all(&[u64::from(partner.0), u64::from(channel.0), *placed_at_ms, state_code]);
    hash_bytes(payment.as_bytes(), words);
    hash_runs(seats.as_slice(), words);
}

fn hash_ended(EndedHold { hold, ending }: &EndedHold, words: &mut WordHasher) {
    words.add_id(hold.0);
    words.add(match ending {
        Ending::Confirmed => 1,
        Ending::Released => 2,
        Ending::Expired => 3,
    });
}

fn hash_success(success: &RememberedSuccess, words: &mut WordHasher) {
    let RememberedSuccess { partner, key, request_hash, at_ms, done } = success;
    let Done { revision, deadline_ms, seats } = done;
    words.add_id(key.0);
    words.add_all(&[u64::from(partner.0), *request_hash, *at_ms, revision.0, *deadline_ms]);
    hash_runs(seats.as_slice(), words);
}

fn hash_rejection(remembered: &RememberedRejection, words: &mut WordHasher) {
    let RememberedRejection { partner, key, request_hash, rejection } = remembered;
    words.add_id(key.0);
    words.add_all(&[u64::from(partner.0), *request_hash]);
    words.add_all(&rejection_words(*rejection));
}
