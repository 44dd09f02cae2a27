//! Prices each distinct basket of a batch once. In a rush, most buyers ask for one of a few baskets.

use std::sync::Arc;

use super::{Prices, Version, Wanted};
use crate::ids::ChannelId;
use crate::price::{Kind, List, Price, PurchaseOptions, Spot, Stock};
use crate::recent::Recent;
use crate::rejection::Rejection;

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
    /// `None` stands for the default, which most buyers have.
    wishes: Option<PurchaseOptions>,
    spots: Vec<Spot>,
    fares: Vec<u16>,
    add_ons: Vec<Spot>,
    /// See `Prices::scarce_stock`.
    stock: Vec<Stock>,
    price: Arc<Price>,
}

/// A rule that can run out. The stock of any other rule has no effect on a price.
#[derive(Clone, Copy, Debug)]
pub(super) struct Scarce {
    rule: usize,
    /// The end of its tier, or 0.
    until_sold: u32,
}

impl Scarce {
    pub(super) fn all_of(list: &List) -> Vec<Scarce> {
        let rules = list.terms.rules().iter().zip(&list.limits).enumerate();
        let scarce = rules.filter_map(|(rule, (terms, limits))| {
            let until_sold = match terms.kind {
                Kind::First { until_sold, .. } => until_sold,
                _ if (limits.budget, limits.uses, limits.uses_per_buyer) == (None, None, None) => {
                    return None;
                }
                _ => 0,
            };
            Some(Scarce { rule, until_sold })
        });
        scarce.collect()
    }
}

impl Prices {
    /// Returns what `quote` would.
    #[inline]
    pub(super) fn price(&mut self, wanted: &Wanted<'_>) -> Result<Arc<Price>, Rejection> {
        // Without `..`, a new input does not compile until it is part of the key.
        let Wanted {
            now_ms,
            channel,
            // Counts through the stock.
            buyer: _,
            wishes,
            spots,
            fares,
            add_ons,
        } = *wanted;
        // A quiet sale has one hold in a batch. A promo code's remaining uses are not in the key.
        let is_first = core::mem::replace(&mut self.cache.last_ms, now_ms) != now_ms;
        if is_first || !wishes.codes.is_empty() || spots.len() > TICKETS_MAX {
            return self.calculate(wanted).map(Arc::new);
        }
        let (version, present) = (
            self.version(),
            self.versions.last().ok_or(Rejection::NoPrices)?,
        );
        let wishes = Some(wishes).filter(|wishes| !wishes.is_default());
        let known = self.cache.entries.find(|entry| {
            (entry.now_ms, entry.version, entry.channel) == (now_ms, version, channel)
                && entry.spots == spots
                && entry.wishes.as_ref() == wishes
                && entry.fares.iter().eq(fares)
                && entry.add_ons == add_ons
                && (entry.stock.iter().zip(&present.scarce))
                    .all(|(stock, rule)| *stock == self.scarce_stock(present, *rule, wanted))
        });
        if let Some(known) = known {
            debug_assert_eq!(
                self.quote(wanted, |_| {}).ok().as_ref(),
                Some(&*known.price)
            );
            return Ok(Arc::clone(&known.price));
        }
        let stock = (present.scarce.iter())
            .map(|rule| self.scarce_stock(present, *rule, wanted))
            .collect();
        let price = self.calculate(wanted)?;
        // The first hold of the batch may have this price. With a copy of it, `keep` would search for every hold.
        let kept = self.recent.find(|kept| **kept == price).cloned();
        let price = kept.unwrap_or_else(|| Arc::new(price));
        self.cache.entries.add(Entry {
            version,
            now_ms,
            channel,
            wishes: wishes.cloned(),
            spots: spots.to_vec(),
            fares: fares.to_vec(),
            add_ons: add_ons.to_vec(),
            stock,
            price: Arc::clone(&price),
        });
        Ok(price)
    }

    /// Returns a rule's stock without the sales that cannot affect an order of this size, so that successive orders
    /// compare equal.
    #[inline]
    fn scarce_stock(&self, version: &Version, scarce: Scarce, wanted: &Wanted<'_>) -> Stock {
        let stock = self.stock_of(version, scarce.rule, Some(wanted.buyer), &[]);
        let stock = stock.unwrap_or_default();
        let unaffected = scarce.until_sold.saturating_sub(wanted.spots.len() as u32);
        Stock {
            sold: stock.sold.clamp(unaffected, scarce.until_sold),
            ..stock
        }
    }

    /// Works like `quote`, and reuses its buffers.
    #[inline(never)]
    fn calculate(&mut self, wanted: &Wanted<'_>) -> Result<Price, Rejection> {
        let (version, mut stock) = (self.version(), core::mem::take(&mut self.stock));
        self.count_stock(version, Some(wanted.buyer), &[], &mut stock);
        let list = &self.versions.last().ok_or(Rejection::NoPrices)?.known.list;
        let basket = wanted.basket(&stock);
        let price = list.price_with_codes(&self.codes, &basket, &mut self.scratch, |_| {});
        self.stock = stock;
        Ok(Price { version, ..price? })
    }
}
