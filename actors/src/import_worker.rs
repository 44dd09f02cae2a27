//! The released path for driving imports as before log level 4. Nodes use the `relay`.

pub use crate::relay::legacy::take_import_step as take_step;
