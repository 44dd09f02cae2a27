//! Released paths of the items that have moved. New code uses the paths that these point to.

pub use crate::check_in as gate;
