//! The column mappings that an organiser has saved for imports and bank statements. The domain does not interpret them.

use std::sync::Arc;

use onsale_core::stored_empty;

use crate::sale::organiser::{Organiser, Query};

pub const COUNT_MAX: usize = 64;
/// The limit for a layout and its mapping together.
pub const BYTES_MAX: usize = 9_000;

/// Each layout with its mapping, in the order in which they were saved.
pub type Mappings = Arc<Vec<(String, String)>>;

pub struct ListMappings;

stored_empty!(ListMappings);

impl Query for ListMappings {
    type Output = Mappings;

    fn run(&self, organiser: &Organiser) -> Mappings {
        Arc::clone(&organiser.mappings)
    }
}
