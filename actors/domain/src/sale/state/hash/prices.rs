//! Adds price lists, and the prices of holds and orders, to the state hash.
//!
//! Structs are destructured, so that a new field cannot be forgotten. Small fields are packed into one word. Fields of
//! later log levels are hashed only when set, so that older states keep their hash.

use onsale_core::orders::{PriceList, PricesState};
use onsale_core::price::{
    AppliedDiscount, Audience, Fee, FeePer, Kind, Limits, List, Price, PricedTicket, Rule, TaxRounding,
    TaxRoundingLevel, Taxes, TicketType,
};
use onsale_core::stored::{Stored, is_default};

use super::{WordHasher, hash_all, hash_text};

pub(super) fn hash_prices(prices: &PricesState, words: &mut WordHasher) {
    let PricesState { lists, of_holds, of_orders, codes } = prices;
    hash_unless_default(codes, words);
    hash_all(lists, words, |list, words| {
        let PriceList { list, source } = list.as_ref();
        hash_list(list, words);
        hash_text(source, words);
    });
    hash_all(of_holds, words, |(id, price), words| {
        words.add_id(id.0);
        hash_price(price, words);
    });
    hash_all(of_orders, words, |(id, price), words| {
        words.add_id(id.0);
        hash_price(price, words);
    });
}

pub(super) fn hash_price(price: &Price, words: &mut WordHasher) {
    let Price { version, origin, at_ms, eligible_rules, tickets, discounts, tax, total, codes } = price;
    hash_unless_default(codes, words);
    words.add_all(&[
        u64::from(*origin) << 32 | u64::from(*version),
        *at_ms,
        *eligible_rules,
        *tax as u64,
        *total as u64,
    ]);
    hash_all(tickets, words, |paid: &PricedTicket, words| {
        words.add(u64::from(paid.packed_kind()));
        words.add(paid.price as u64);
    });
    hash_all(discounts, words, |discount, words| {
        let AppliedDiscount { rule, ticket, amount } = discount;
        words.add(u64::from(*rule) << 16 | u64::from(*ticket));
        words.add(*amount as u64);
    });
}

fn hash_list(list: &List, words: &mut WordHasher) {
    let List { currency, decimals, taxes, types, prices, fees, limits, terms, presale_until_ms } = list;
    hash_unless_default(presale_until_ms, words);
    hash_text(currency, words);
    words.add(u64::from(*decimals));
    let Taxes { included, per, round } = taxes;
    let rounds_per_ticket = *per == TaxRoundingLevel::Ticket;
    words.add_all(&[*included, rounds_per_ticket, *round == TaxRounding::Down].map(u64::from));
    hash_all(types, words, |kind, words| {
        let TicketType { id, names, tax_ppm, most, from_ms, until_ms, audience, pay_up_to } = kind;
        hash_unless_default(pay_up_to, words);
        hash_text(id, words);
        hash_all(names, words, |(language, name), words| {
            hash_text(language, words);
            hash_text(name, words);
        });
        words.add(u64::from(*tax_ppm) << 16 | u64::from(*most));
        words.add(*from_ms);
        words.add(*until_ms);
        hash_audience(audience, words);
    });
    hash_all(prices, words, |row, words| {
        hash_all(row, words, |price, words| hash_option(*price, words));
    });
    hash_all(fees, words, |fee, words| {
        let Fee { name, amount, share_ppm, per, tax_ppm, channels, types, on_free_tickets, by_post } = fee;
        hash_text(name, words);
        words.add(*amount as u64);
        words.add(u64::from(*per == FeePer::Order));
        words.add(u64::from(*tax_ppm));
        hash_numbers(channels, words);
        if fee.has_level_3_keys() {
            words.add(u64::from(*by_post) << 33 | u64::from(*share_ppm) << 1 | u64::from(*on_free_tickets));
            hash_numbers(types, words);
        }
    });
    hash_all(limits, words, |limits, words| {
        let Limits { id, audience, budget, uses, uses_per_buyer, reopens } = limits;
        hash_text(id, words);
        hash_audience(audience, words);
        hash_option(*budget, words);
        hash_option(uses.map(i64::from), words);
        hash_option(uses_per_buyer.map(i64::from), words);
        words.add(u64::from(*reopens));
    });
    words.add(terms.step() as u64);
    words.add(terms.floor() as u64);
    hash_all(terms.rules(), words, hash_rule);
    // Mark a list that uses the arithmetic of log level 3. Older lists add nothing, and so keep their hash.
    if terms.is_corrected() {
        words.add(3);
    }
}

fn hash_rule(rule: &Rule, words: &mut WordHasher) {
    let Rule {
        kind,
        types,
        sections,
        misses_slot,
        add_on_slots,
        from_ms,
        until_ms,
        min_count,
        min_total,
        best_of,
        gives_rest,
        tickets_per_use,
    } = rule;
    let (tag, parameters, amount): (u64, u64, i64) = match kind {
        Kind::Percent { off_ppm } => (1, u64::from(*off_ppm), 0),
        Kind::Amount { off } => (2, 0, *off),
        Kind::Cheapest { group, take, off_ppm } => {
            let groups = u64::from(*group) << 48 | u64::from(*take) << 32;
            (3, groups | u64::from(*off_ppm), 0)
        }
        Kind::First { until_sold, price } => (4, u64::from(*until_sold), *price),
        Kind::Bundle { of, price } => {
            hash_all(of, words, |(kind, count), words| {
                words.add(u64::from(*kind) << 16 | u64::from(*count));
            });
            (5, 0, *price)
        }
        Kind::Set { price } => (6, 0, *price),
    };
    words.add_all(&[tag, parameters, amount as u64, *from_ms, *until_ms]);
    hash_numbers(types, words);
    hash_numbers(sections, words);
    words.add(u64::from(*misses_slot));
    words.add(u64::from(*min_count));
    words.add(*min_total as u64);
    hash_option(best_of.map(i64::from), words);
    words.add(u64::from(*gives_rest));
    hash_unless_default(tickets_per_use, words);
    if let Some(add_ons) = add_on_slots {
        hash_numbers(&add_ons.untimed, words);
        hash_numbers(&add_ons.slots, words);
    }
}

fn hash_audience(audience: &Audience, words: &mut WordHasher) {
    let Audience { channels, members, codes, uses_per_code } = audience;
    hash_unless_default(uses_per_code, words);
    hash_numbers(channels, words);
    for texts in [members, codes] {
        hash_all(texts, words, |text, words| hash_text(text, words));
    }
}

fn hash_numbers(numbers: &[u16], words: &mut WordHasher) {
    hash_all(numbers, words, |number, words| words.add(u64::from(*number)));
}

fn hash_option(amount: Option<i64>, words: &mut WordHasher) {
    words.add(u64::from(amount.is_some()));
    words.add(amount.unwrap_or(0) as u64);
}

/// Hashes a field of log level 3, unless it has the value that earlier levels imply.
fn hash_unless_default<T: Stored + Default + PartialEq>(value: &T, words: &mut WordHasher) {
    if !is_default(value) {
        words.add_id(xxhash_rust::xxh3::xxh3_128(&value.to_bytes()));
    }
}
