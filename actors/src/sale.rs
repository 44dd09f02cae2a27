//! A sale actor: the handle outside, the actor inside.
//!
//! The handle is cheap to clone and all anybody sees. Inside, `owner` is the state and what it
//! does with each message; `actor` is the ractor shell around it.

mod active;
mod actor;
mod ahead;
mod answering;
mod apply;
mod archive;
mod change_log;
mod collect;
mod fence;
mod handle;
mod in_flight;
mod journal;
mod message;
mod owner;
mod probe;
mod reads;
mod refuse;
mod stats;
mod tail;
mod time;
mod turnstile;
mod view;
mod waiting_room;
mod warm;

#[doc(hidden)]
pub use crate::compat::in_sale::*;
pub(crate) use active::ActiveSales;
pub(crate) use actor::{Origin, SpawnArgs, spawn};
pub(crate) use apply::apply_part;
pub(crate) use archive::ArchivedSale;
pub use change_log::{ChangeFeed, WatchFailure, WatchedChange};
pub use handle::{ReadFailure, SaleHandle};
pub(crate) use journal::{Body, Frozen, JournalEntry};
pub(crate) use message::{Creation, Delivery, DeliveryBody, SalePart};
pub(crate) use owner::SaleContext;
pub use stats::StatsReading;
pub(crate) use tail::{Head, Stretch};
pub use turnstile::Passed;
pub use view::{
    Bookings, Exported, FreezeState, Remarks, SaleStats, SeatsView, SectionSeats, Summary,
};
pub use waiting_room::{Places, Proof, Published, RoomLook, RoomReport, RoomView};
