//! Released paths for driving season tickets as before log level 4. Nodes use the `relay`.

pub use crate::relay::SaleClient;
pub use crate::relay::legacy::take_season_step as take_step;

#[doc(hidden)] // Former names, kept for compatibility.
pub use self::SaleClient as Events;
