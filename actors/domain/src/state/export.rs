//! Exports and hashes a sale's state.

use crate::sale::Sale;
use crate::state::{ActorState, SaleState};

impl Sale {
    /// Returns the event's state without its messages, transactions and other links to actors. Equal sales export equal
    /// states, regardless of their history.
    pub fn export(&self) -> SaleState {
        self.image().state()
    }

    /// Returns the complete state.
    pub fn actor_state(&self) -> ActorState {
        self.image().actor_state()
    }

    /// Hashes the complete state. The hash is equal on all replicas at the same log index, and after a restore.
    pub fn full_hash(&self) -> u64 {
        self.actor_state().hash()
    }
}
