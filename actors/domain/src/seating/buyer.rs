//! Which keys of buyers are one person's: limits and discounts go by persons. Counts nothing itself.

use crate::digest::mix;
use crate::ids::{BuyerId, HoldId, PartnerId};
use crate::seating::{Seating, SoldNumber};

/// The owner of a buyer's key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Whose {
    /// Before log level 2: everybody's, and no key is a key.
    First,
    All,
    Partner {
        seed: u64,
    },
}

/// A buyer as a partner calls them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Buyer {
    whose: Whose,
    partner: PartnerId,
    key: BuyerId,
}

impl Buyer {
    /// The id under which the person is counted; `None`: nobody in particular.
    #[inline]
    pub(crate) fn person(self) -> Option<u128> {
        self.whose.person(self.partner, self.key)
    }

    /// The same buyer while partners do not share their buyers' keys.
    pub(crate) fn of_partner(self) -> Buyer {
        Buyer {
            whose: Whose::Partner { seed: 1 },
            ..self
        }
    }
}

impl Whose {
    /// See `Buyer::person`.
    #[inline]
    pub(super) fn person(self, partner: PartnerId, buyer: BuyerId) -> Option<u128> {
        match self {
            Whose::First => Some(buyer.0),
            _ if buyer.0 == 0 => None,
            Whose::All => Some(buyer.0),
            // Nobody outside knows the seed, so no key can be chosen that meets another partner's.
            Whose::Partner { seed } => {
                let partner = u64::from(partner.0);
                let (high, low) = (mix(seed, partner), mix(!seed, partner));
                Some(buyer.0 ^ (u128::from(high) << 64 | u128::from(low)))
            }
        }
    }
}

impl Seating {
    #[inline]
    pub(crate) fn buyer(&self, partner: PartnerId, key: BuyerId) -> Buyer {
        Buyer {
            whose: self.usage.whose(),
            partner,
            key,
        }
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
