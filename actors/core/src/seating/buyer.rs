//! Maps a partner's buyer key to a person, for purchase limits and per-buyer discounts.

use crate::digest::mix;
use crate::ids::{BuyerId, HoldId, PartnerId};
use crate::seating::{Seating, SoldNumber};

/// The namespace in which buyer keys identify people.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KeyScope {
    /// Before log level 2: keys are shared between partners, and even the empty key counts as a person.
    Legacy,
    Shared,
    Partner {
        seed: u64,
    },
}

/// A buyer, identified by a partner's key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Buyer {
    scope: KeyScope,
    partner: PartnerId,
    key: BuyerId,
}

impl Buyer {
    /// Returns the ID under which the person is counted, or `None` for an anonymous buyer.
    #[inline]
    pub fn person(self) -> Option<u128> {
        self.scope.person(self.partner, self.key)
    }

    /// Returns the same buyer as if partners did not share keys.
    pub(crate) fn partner_scoped(self) -> Buyer {
        Buyer { scope: KeyScope::Partner { seed: 1 }, ..self }
    }
}

impl KeyScope {
    /// See `Buyer::person`.
    #[inline]
    pub(super) fn person(self, partner: PartnerId, buyer: BuyerId) -> Option<u128> {
        match self {
            KeyScope::Legacy => Some(buyer.0),
            _ if buyer.0 == 0 => None,
            KeyScope::Shared => Some(buyer.0),
            // The seed is secret, so a partner cannot choose a key that collides with another partner's.
            KeyScope::Partner { seed } => {
                let partner = u64::from(partner.0);
                let (high, low) = (mix(seed, partner), mix(!seed, partner));
                Some(buyer.0 ^ (u128::from(high) << 64 | u128::from(low)))
            }
        }
    }
}

impl Seating {
    #[inline]
    pub fn buyer(&self, partner: PartnerId, key: BuyerId) -> Buyer {
        Buyer { scope: self.usage.scope(), partner, key }
    }

    pub(crate) fn buyer_of_hold(&self, id: HoldId) -> Option<Buyer> {
        let hold = self.hold(id)?;
        Some(self.buyer(hold.partner, hold.buyer))
    }

    pub(crate) fn buyer_of_sold(&self, number: SoldNumber) -> Option<Buyer> {
        let sold = self.sold(number)?;
        Some(self.buyer(sold.partner, sold.buyer))
    }
}
