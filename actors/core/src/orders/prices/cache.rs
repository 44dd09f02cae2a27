//! Prices each distinct basket of a batch once. Under load, most buyers ask for one of a few baskets.
//!
//! A rule's *stock* is what remains of its budget, its uses and its early-bird tier. All commands of a batch have the
//! same timestamp.

use std::sync::Arc;

use super::{PriceQuery, Prices, Version};
use crate::collections::RecentCache;
use crate::ids::ChannelId;
use crate::price::{Kind, List, Price, PriceLocation, PurchaseOptions, RuleStock};
use crate::rejection::Rejection;

/// Larger baskets rarely repeat, and would hold too much memory.
const TICKETS_MAX: usize = 32;

/// Not part of the state: an entry is used only if every input of its calculation is equal.
#[derive(Clone, Debug, Default)]
pub(super) struct PriceCache {
    entries: RecentCache<Entry>,
    last_ms: u64,
}

#[derive(Clone, Debug)]
struct Entry {
    version: u32,
    now_ms: u64,
    date_ms: u64,
    channel: ChannelId,
    /// `None` stands for the default, which most buyers have.
    options: Option<PurchaseOptions>,
    spots: Vec<PriceLocation>,
    fares: Vec<u16>,
    add_ons: Vec<PriceLocation>,
    /// See `Prices::normalized_stock`.
    stock: Vec<RuleStock>,
    price: Arc<Price>,
}

/// A rule that can run out. The stock of any other rule has no effect on a price.
#[derive(Clone, Copy, Debug)]
pub(super) struct LimitedRule {
    rule: usize,
    /// The end of its tier, or 0.
    until_sold: u32,
}

impl LimitedRule {
    pub(super) fn from_list(list: &List) -> Vec<LimitedRule> {
        let rules = list.terms.rules().iter().zip(&list.limits).enumerate();
        let limited = rules.filter_map(|(rule, (terms, limits))| {
            let until_sold = match terms.kind {
                Kind::First { until_sold, .. } => until_sold,
                _ if (limits.budget, limits.uses, limits.uses_per_buyer) == (None, None, None) => {
                    return None;
                }
                _ => 0,
            };
            Some(LimitedRule { rule, until_sold })
        });
        limited.collect()
    }
}

impl Prices {
    /// Returns the same price as `quote`, from the cache if possible.
    #[inline]
    pub fn price(&mut self, query: &PriceQuery<'_>) -> Result<Arc<Price>, Rejection> {
        // Without `..`, a new input does not compile until it is part of the key.
        let PriceQuery {
            now_ms,
            date_ms,
            channel,
            // The buyer affects the price only through the stock.
            buyer: _,
            options,
            spots,
            fares,
            add_ons,
            // They concern only promo codes, which bypass the cache.
            allowances: _,
        } = *query;
        // Skip the cache for a batch's first hold, which is often its only one, and for promo codes, whose remaining
        // uses are not in the key.
        let is_first = core::mem::replace(&mut self.cache.last_ms, now_ms) != now_ms;
        if is_first || !options.codes.is_empty() || spots.len() > TICKETS_MAX {
            return self.calculate(query).map(Arc::new);
        }
        let version = self.version();
        let current = self.versions.last().ok_or(Rejection::NoPrices)?;
        let options = Some(options).filter(|options| !options.is_default());
        let hit = self.cache.entries.find(|entry| {
            (entry.now_ms, entry.date_ms, entry.version, entry.channel) == (now_ms, date_ms, version, channel)
                && entry.spots == spots
                && entry.options.as_ref() == options
                && entry.fares.iter().eq(fares)
                && entry.add_ons == add_ons
                && (entry.stock.iter().zip(&current.limited_rules))
                    .all(|(stock, rule)| *stock == self.normalized_stock(current, *rule, query))
        });
        if let Some(hit) = hit {
            debug_assert_eq!(self.quote(query, |_| {}).ok().as_ref(), Some(&*hit.price));
            return Ok(Arc::clone(&hit.price));
        }
        let stock = current.limited_rules.iter().map(|rule| self.normalized_stock(current, *rule, query)).collect();
        let price = self.calculate(query)?;
        // Share the `Arc` of an equal recent price, such as that of the batch's first hold, which bypassed this cache.
        // With a separate copy, `reserve` would have to search for the shared one on every hold.
        let shared = self.recent.find(|shared| **shared == price).cloned();
        let price = shared.unwrap_or_else(|| Arc::new(price));
        self.cache.entries.add(Entry {
            version,
            now_ms,
            date_ms,
            channel,
            options: options.cloned(),
            spots: spots.to_vec(),
            fares: fares.to_vec(),
            add_ons: add_ons.to_vec(),
            stock,
            price: Arc::clone(&price),
        });
        Ok(price)
    }

    /// Returns a rule's stock with `sold` clamped, so that successive orders get the same cache key. The exact count
    /// matters only when an order of this size would cross the end of the early-bird tier.
    #[inline]
    fn normalized_stock(&self, version: &Version, limited: LimitedRule, query: &PriceQuery<'_>) -> RuleStock {
        let stock = self.stock_of(version, limited.rule, Some(query.buyer), &[]);
        let stock = stock.unwrap_or_default();
        let unaffected = limited.until_sold.saturating_sub(query.spots.len() as u32);
        RuleStock { sold: stock.sold.clamp(unaffected, limited.until_sold), ..stock }
    }

    /// Works like `quote`, and reuses its buffers.
    #[inline(never)]
    fn calculate(&mut self, query: &PriceQuery<'_>) -> Result<Price, Rejection> {
        let (version, mut stock) = (self.version(), core::mem::take(&mut self.stock));
        self.count_stock(version, Some(query.buyer), &[], &mut stock);
        let list = &self.versions.last().ok_or(Rejection::NoPrices)?.stored.list;
        let basket = query.basket(&stock);
        let price = list.price_with_codes(&self.codes, query.allowances, &basket, &mut self.scratch, |_| {});
        self.stock = stock;
        Ok(Price { version, ..price? })
    }
}
