//! The released path for driving imports as before log level 4. Nodes use the `courier`.

pub use crate::courier::legacy::take_import_step as take_step;
