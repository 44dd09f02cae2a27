//! Exports and hashes a sale's state.

use crate::sale::Sale;
use crate::sale::state::SaleState;

impl Sale {
    /// Returns the complete state.
    pub fn export(&self) -> SaleState {
        self.image().state()
    }

    /// Hashes the complete state. The hash is equal on all replicas at the same log index, and after a restore.
    pub fn full_hash(&self) -> u64 {
        self.export().hash()
    }
}
