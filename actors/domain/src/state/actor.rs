//! The complete state of an actor, which is what snapshots, moves and backups must carry.

use core::ops::{Deref, DerefMut};

use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::SaleState;
use crate::extensions::Extensions;
use crate::stored::{Stored as _, is_default};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActorState {
    pub sale: SaleState,
    pub extensions: Extensions,
}

impl ActorState {
    /// Hashes the complete state. Without extensions, the hash is the one that earlier releases computed.
    pub fn hash(&self) -> u64 {
        if is_default(&self.extensions) {
            return self.sale.hash();
        }
        xxh3_64_with_seed(&self.extensions.to_bytes(), self.sale.hash())
    }
}

impl Deref for ActorState {
    type Target = SaleState;

    fn deref(&self) -> &SaleState {
        &self.sale
    }
}

impl DerefMut for ActorState {
    fn deref_mut(&mut self) -> &mut SaleState {
        &mut self.sale
    }
}
