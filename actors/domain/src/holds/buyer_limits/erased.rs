//! Keeps an erasure from resetting the limits of a person who keeps their tickets.
//!
//! Only 32 bits of the address's keyed hash remain, and only limits read them.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::ids::{HoldId, OrderId};

use super::{EmailTags, LIMITS_MARKER};
use crate::orders::vault::Origin;
use crate::sale::Sale;

/// The orders whose contact was erased, by a short hash of its address, each with its hold if it was unpaid.
pub type ErasedBuyers = BTreeMap<(u32, OrderId), Option<HoldId>>;

impl Sale {
    /// Notes the orders of contacts that are about to be erased, if a limit counts them.
    pub(crate) fn keep_counting_erased(&mut self, numbers: &[u32]) {
        let is_over = self.event_ends_ms().is_some_and(|at_ms| at_ms <= self.now_ms);
        if is_over || self.extensions.erased_buyers.is_none() {
            return;
        }
        let is_limited = self.has_person_limits();
        let counted = Vec::from_iter(numbers.iter().filter_map(|number| {
            let entry = self.vault.get(*number)?;
            let (order, hold) = match entry.origin {
                Origin::Order { order } if is_limited && self.after_sale_record(order)?.contact == Some(*number) => {
                    (order, None)
                }
                Origin::Checkout { order, hold, .. } if entry.counted.contains(&LIMITS_MARKER) => (order, hold),
                _ => return None,
            };
            let mailbox = entry.envelope.tags.mailbox;
            (mailbox != 0).then_some(((mailbox as u32, order), hold))
        }));
        if let Some(erased) = &mut self.extensions.erased_buyers {
            Arc::make_mut(erased).extend(counted);
        }
    }
}

pub(super) fn erased_orders(
    erased: Option<&ErasedBuyers>,
    email: EmailTags,
) -> impl Iterator<Item = (OrderId, Option<HoldId>)> {
    let hash = email.mailbox as u32;
    let all = erased.into_iter();
    all.flat_map(move |it| it.range((hash, OrderId(0))..=(hash, OrderId(u128::MAX))))
        .map(|((_, order), hold)| (*order, *hold))
}
