//! The pure sale. `Sale::apply` decides one command at a time, by log time alone.
//!
//! No async, clock, I/O, randomness, floats, maps with random sequence, serde or tracing.
//! The sale actor calls it; it calls nobody.
//!
//! ```text
//!   request ──► sale ──► command (a file for each) ──► outcome + changes
//!                 │          │ asks each part first, then changes all
//!       idempotency          ├─ floor: seats, best available, holds, limits, what is sold; knows no money
//!                            ├─ till:  orders, payments and what tickets cost; knows no seats
//!                            ├─ gate:  which tickets are good; knows no prices
//!                            ├─ office: what follows a purchase: policy, scans, returns, books, news
//!                            ├─ vault: personal data, sealed; knows no text
//!                            ├─ season: this event's parts of season tickets
//!                            └─ room:  who waits, who was let in, how fast, if the sale has one
//!   trail: who asked for which command, where a person did
//!   price: what tickets cost, by the rules of a price list; the till asks it
//!   inventory: passes, trips, tables and batches, as the policy says them; the floor keeps to it
//!   image: as it is now ──► state: restore, full hash        invariants: what must always be true
//! ```

#![forbid(unsafe_code)]
#![deny(
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    clippy::integer_division,
    clippy::float_arithmetic,
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::disallowed_types,
    clippy::disallowed_methods,
    clippy::disallowed_macros
)]

#[macro_use]
pub mod stored;

mod bits;
pub mod books;
mod bounds;
#[cfg(feature = "bugs")]
pub mod bugs;
#[cfg(not(feature = "bugs"))]
mod bugs;
pub mod change;
pub mod command;
mod digest;
mod digest_words;
pub mod entry;
mod floor;
mod gate;
pub mod hold;
mod hold_request;
mod id_table;
mod idempotency;
pub mod ids;
mod image;
pub mod invariants;
pub mod inventory;
pub mod office;
pub mod order;
pub mod outcome;
mod payment_reference;
mod pieces;
pub mod policy;
pub mod price;
mod recent;
pub mod rejection;
pub mod room;
pub mod rules;
pub mod sale;
pub mod season;
mod sizes;
pub mod state;
mod tag_index;
mod till;
pub mod trail;
pub mod vault;
pub mod venue;
mod violation;
mod warm;

pub use floor::{Availability, Purpose, SectionPlanes};
pub use gate::{Gate, Reissued, Ticket, TicketNumber};
pub use image::{Earned, Earnings, SaleImage};
pub use sale::Sale;
pub use till::{
    Charge, ChargeName, Dispute, DisputeStage, FeedState, Forfeit, Lapsed, Later, Lot, Money,
    OrderMark, OrderNews, Payment, PriceList, PricesState, Refund, Stage,
};
