//! A sale actor: the handle outside, the actor inside.
//!
//! The handle is cheap to clone and all anybody sees. Inside, `owner` is the state and what it
//! does with each message; `actor` is the ractor shell around it.

mod actor;
mod ahead;
mod answering;
mod apply;
mod change_log;
mod collect;
mod fence;
mod handle;
mod in_flight;
mod journal;
mod message;
mod owner;
mod reads;
mod refuse;
mod rest;
mod room;
mod tail;
mod time;
mod turnstile;
mod view;

pub(crate) use actor::{Birth, Origin, spawn};
pub(crate) use apply::apply_part;
pub use change_log::{ChangeFeed, WatchFailure, WatchedChange};
pub use handle::{ReadFailure, SaleHandle};
pub(crate) use journal::{Body, Frozen, JournalEntry};
pub(crate) use message::{Creation, Delivery, DeliveryBody, SalePart};
pub(crate) use owner::Surroundings;
pub(crate) use rest::Resting;
pub use room::{Places, Proof, Published, RoomLook, RoomReport, RoomView};
pub(crate) use tail::{Head, Stretch};
pub use turnstile::Passed;
pub use view::{Bookings, Exported, Figures, Frost, Remarks, SeatsView, SectionSeats, Summary};
