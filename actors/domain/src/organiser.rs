//! The organiser: the state machine that owns what spans an organiser's events, or outlives them.
//!
//! It runs in the same host as an event, a `Sale` without seats. It thereby shares log time, idempotency keys, the audit
//! log and the vault, and everything that routes, copies or backs up a sale.

use std::sync::Arc;

use crate::after_sale::hash_key;
use crate::ids::SaleId;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::stored::Stored as _;

/// Events have IDs below this one, and organisers from here up to 2^53, which JSON still represents exactly.
const FIRST_ID: u64 = 1 << 52;
const HASH_BITS: u64 = FIRST_ID - 1;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Organiser {
    pub name: String,
}

stored!(Organiser:
    name
);

impl SaleId {
    /// Returns the ID of an organiser's actor. Only shard 0 is in use.
    #[doc(hidden)]
    pub fn of_organiser(name: &str, shard: u16) -> SaleId {
        let hash = hash_key((name.to_owned(), shard).to_bytes()) as u64;
        SaleId(FIRST_ID | (hash & HASH_BITS))
    }

    #[doc(hidden)]
    pub const fn is_organiser(self) -> bool {
        self.0 & !HASH_BITS == FIRST_ID
    }
}

impl Sale {
    #[doc(hidden)]
    pub fn organiser(&self) -> Option<&Organiser> {
        self.extensions.organiser.as_deref()
    }

    /// Starts to change the organiser. An event refuses.
    pub(crate) fn organiser_mut(&mut self) -> Result<&mut Organiser, Rejection> {
        let refusal = Rejection::PhaseForbids { phase: self.phase };
        let organiser = self.extensions.organiser.as_mut().ok_or(refusal)?;
        self.changing = true;
        Ok(Arc::make_mut(organiser))
    }
}
