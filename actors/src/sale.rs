//! The actor that owns one sale.
//!
//! Other code uses only the cloneable [`SaleHandle`]. `owner` holds the state and handles messages, and `actor` runs it
//! under ractor. A command passes through `collect` (batching), `in_flight` (replication), `apply` and `responder`.

mod active;
mod actor;
mod apply;
mod archive;
mod backlog;
mod change_log;
mod clock_offset;
mod collect;
mod feed_marks;
mod fence;
mod future_keys;
mod group_commit;
mod handle;
mod holders;
mod in_flight;
mod journal;
mod load_meter;
mod message;
mod owner;
mod prefetch;
mod probe;
mod reads;
mod references;
mod refuse;
mod residence;
mod resident;
mod responder;
pub(crate) mod sellers;
mod stats;
mod tail;
mod time;
mod view;
mod waiting_room;

pub(crate) use active::ActiveSales;
pub(crate) use actor::{Origin, SpawnArgs, spawn};
pub(crate) use apply::apply_part;
pub(crate) use archive::ArchivedSale;
pub use change_log::{ChangeFeed, WatchFailure, WatchedChange};
pub(crate) use feed_marks::FeedMarks;
pub use handle::{ReadFailure, SaleHandle};
pub(crate) use journal::{Frozen, JournalEntry, StateImage};
pub use load_meter::LoadSample;
pub(crate) use message::{Creation, Delivery, DeliveryBody, SalePart};
pub(crate) use owner::SaleContext;
pub(crate) use residence::InMemory;
pub use stats::StatsReading;
pub(crate) use tail::{TailChunk, TailStart};
pub use view::{Bookings, Exported, FreezeState, Remarks, SaleStats, SeatsView, SectionSeats, Summary};
pub(crate) use waiting_room::RoomSample;
pub use waiting_room::{Proof, PublishedEvidence, QueuePositions, RoomReport, RoomView};
