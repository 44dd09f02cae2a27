//! Prices each distinct basket of a batch once. In a rush, most buyers ask for one of a few baskets.

use std::sync::Arc;

use crate::ids::ChannelId;
use crate::price::{Basket, Kind, List, Price, PurchaseOptions, Spot, Stock, Unpriced};
use crate::recent::Recent;

/// Larger baskets rarely repeat, and would hold too much memory.
const TICKETS_MAX: usize = 32;

/// Not part of the state: an entry is used only if every input of its calculation is equal.
#[derive(Clone, Debug, Default)]
pub(super) struct PriceCache {
    entries: Recent<Entry>,
    last_ms: u64,
}

#[derive(Clone, Debug)]
struct Entry {
    version: u32,
    now_ms: u64,
    channel: ChannelId,
    wishes: PurchaseOptions,
    spots: Vec<Spot>,
    fares: Vec<u16>,
    add_ons: Vec<Spot>,
    stock: Vec<Stock>,
    price: Arc<Price>,
}

/// Drops the sales counts that cannot affect an order of this size, so that successive orders compare equal.
fn relevant<'a>(list: &'a List, basket: &Basket<'a>) -> impl Iterator<Item = Stock> + use<'a> {
    let tickets = basket.spots.len() as u32;
    let rules = list.terms.rules().iter().zip(basket.stock);
    rules.map(move |(rule, stock)| Stock {
        sold: match rule.kind {
            Kind::First { until_sold, .. } => stock.sold.max(until_sold.saturating_sub(tickets)),
            _ => 0,
        },
        ..*stock
    })
}

impl PriceCache {
    /// Returns what `calculate` would for this basket and this version of the price list.
    pub(super) fn price(
        &mut self,
        (version, list): (u32, &List),
        basket: &Basket<'_>,
        calculate: impl FnOnce() -> Result<Price, Unpriced>,
    ) -> Result<Arc<Price>, Unpriced> {
        // Without `..`, a new input does not compile until it is part of the key.
        let Basket {
            now_ms,
            channel,
            wishes,
            spots,
            fares,
            add_ons,
            stock: _,
        } = *basket;
        // A quiet sale has one hold in a batch. A promo code's remaining uses are not in the key.
        let is_first = core::mem::replace(&mut self.last_ms, now_ms) != now_ms;
        if is_first || !wishes.codes.is_empty() || spots.len() > TICKETS_MAX {
            return calculate().map(Arc::new);
        }
        let known = self.entries.find(|entry| {
            (entry.now_ms, entry.version, entry.channel) == (now_ms, version, channel)
                && entry.spots == spots
                && entry.wishes == *wishes
                && entry.fares.iter().eq(fares)
                && entry.add_ons == add_ons
                && entry.stock.iter().copied().eq(relevant(list, basket))
        });
        if let Some(known) = known {
            debug_assert_eq!(calculate().ok().as_ref(), Some(&*known.price));
            return Ok(Arc::clone(&known.price));
        }
        let price = Arc::new(calculate()?);
        self.entries.add(Entry {
            version,
            now_ms,
            channel,
            wishes: wishes.clone(),
            spots: spots.to_vec(),
            fares: fares.to_vec(),
            add_ons: add_ons.to_vec(),
            stock: relevant(list, basket).collect(),
            price: Arc::clone(&price),
        });
        Ok(price)
    }
}
