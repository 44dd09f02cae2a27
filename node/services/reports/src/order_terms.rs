//! Tells a search which of an event's orders may have a given ID, buyer key or reference, so that it skips the others.
//!
//! An order gets these *terms* when it is placed. Each full block of orders with consecutive numbers is therefore read
//! once, and only the hashes of its terms are kept. The exception is an order from an exchange of dates: a repeated
//! request succeeds and may replace its reference, so its block is never skipped.

use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::ops::Range;
use std::sync::Arc;

use onsale_domain::Sale;

use crate::summary::Summary;

pub const BLOCK_SIZE: u32 = 64;
/// Stands for any term. Every search looks for it.
const ANY_TERM: u32 = 0;

#[derive(Clone, Default)]
pub struct OrderTerms {
    /// A reset of test data or a restore starts another epoch, in which the numbers are used again.
    epoch: u32,
    /// The sorted hashes of each block.
    blocks: Vec<Arc<[u32]>>,
    /// The number of blocks at which the current update ends.
    end: u32,
}

fn hash(term: impl Hash) -> u32 {
    let mut hasher = DefaultHasher::new();
    term.hash(&mut hasher);
    hasher.finish() as u32
}

fn reference_hash(reference: &[u8]) -> u32 {
    hash(reference.to_ascii_lowercase())
}

fn numbers_in(block: u32) -> Range<u32> {
    block * BLOCK_SIZE..(block + 1) * BLOCK_SIZE
}

fn read_block(sale: &Sale, block: u32) -> Arc<[u32]> {
    let mut hashes = Vec::new();
    for order in numbers_in(block).filter_map(|number| sale.order(sale.nth_order(number)?)) {
        hashes.extend([order.id.0, order.hold.0, order.buyer.0].map(hash));
        hashes.push(reference_hash(order.payment.as_bytes()));
        hashes.extend(sale.order_references(order.id).map(|it| reference_hash(it.as_bytes())));
        if sale.purchase_id(order.id).is_some() || sale.payment(order.id).is_some_and(|it| it.is_for_exchange()) {
            hashes.push(ANY_TERM);
        }
    }
    hashes.sort_unstable();
    hashes.dedup();
    hashes.into()
}

impl OrderTerms {
    /// Returns the numbers of the orders that may have the ID or the reference. The last range has all unread orders.
    pub(crate) fn candidates(&self, sale: &Sale, id: Option<u128>, reference: &str) -> Vec<Range<u32>> {
        let blocks: &[Arc<[u32]>] = if self.epoch == sale.feed_end().epoch { &self.blocks } else { &[] };
        let wanted = Vec::from_iter(id.map(hash).into_iter().chain([reference_hash(reference.as_bytes()), ANY_TERM]));
        let found = (0..).zip(blocks).filter(|(_, hashes)| wanted.iter().any(|it| hashes.binary_search(it).is_ok()));
        let mut ranges = Vec::from_iter(found.map(|(block, _)| numbers_in(block)));
        ranges.push(blocks.len() as u32 * BLOCK_SIZE..u32::MAX);
        ranges
    }
}

impl Summary for OrderTerms {
    fn begin(&mut self, sale: &Sale) {
        let (epoch, end) = (sale.feed_end().epoch, sale.orders_placed() / BLOCK_SIZE);
        if epoch != self.epoch || end < self.end {
            self.blocks.clear();
        }
        (self.epoch, self.end) = (epoch, end);
    }

    fn step(&mut self, sale: &Sale, size: u32) -> bool {
        let unread = (self.blocks.len() as u32..self.end).take(size.div_ceil(BLOCK_SIZE) as usize);
        self.blocks.extend(unread.map(|block| read_block(sale, block)));
        self.blocks.len() as u32 >= self.end
    }

    fn size_bytes(&self) -> usize {
        self.blocks.iter().map(|hashes| size_of_val(&hashes[..])).sum()
    }
}
