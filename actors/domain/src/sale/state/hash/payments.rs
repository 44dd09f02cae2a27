//! Adds payments and their charges to the state hash.

use onsale_core::orders::{Charge, ExpiredHold, Money, Payment};
use onsale_core::stored::Stored as _;

use super::prices::hash_price;
use super::{WordHasher, hash_all, hash_bytes, hash_runs, hash_text};

pub(super) fn hash_payment(payment: &Payment, words: &mut WordHasher) {
    let Payment {
        order,
        hold,
        buyer,
        partner,
        channel,
        provider,
        money,
        asked_at_ms,
        stage,
        is_open,
        lapsed,
        charges,
        deal,
        details,
    } = payment;
    // Absent optional fields add nothing to the hash.
    if let Some(details) = details {
        details.put(&mut words.buffer);
    }
    if let Some(deal) = deal {
        deal.put(&mut words.buffer);
    }
    for id in [order.0, hold.0, buyer.0] {
        words.add_id(id);
    }
    words.add(u64::from(partner.0) << 16 | u64::from(channel.0));
    hash_text(provider.as_str(), words);
    hash_money(money, words);
    words.add(*asked_at_ms);
    words.add((*stage as u64) << 2 | u64::from(*is_open) << 1 | u64::from(lapsed.is_some()));
    if let Some(lapsed) = lapsed {
        let ExpiredHold { seats, price } = lapsed.as_ref();
        hash_runs(seats.as_slice(), words);
        hash_price(price, words);
    }
    hash_all(charges, words, |charge, words| {
        let Charge { elsewhere: other_provider, reference, money, disposition, next_refund_number, history } = charge;
        if let Some(history) = history {
            history.put(&mut words.buffer);
        }
        if let Some(provider) = other_provider {
            hash_text(provider.as_str(), words);
        }
        hash_bytes(reference.as_bytes(), words);
        hash_money(money, words);
        words.add((*disposition as u64) << 16 | u64::from(*next_refund_number));
    });
}

fn hash_money(Money { currency, amount }: &Money, words: &mut WordHasher) {
    let [a, b, c] = currency.map(u64::from);
    words.add(a << 16 | b << 8 | c);
    words.add(*amount as u64);
}
