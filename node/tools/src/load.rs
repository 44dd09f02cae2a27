//! A partner's client for the public gRPC API. The demo, the benchmark and the tests use it to buy tickets.
//!
//! It shares no code with the server. [`packed`] encodes and decodes the packed layouts of
//! `session.proto` a second time on purpose, so that each side checks the other.
//!
//! ```text
//! Buyer ── Seller ─┬─ session::Sessions   many calls on one stream, resent after a reconnect
//!                  └─ unary::Unary        one gRPC call each
//! Visitor ─ visitors::Visitors            the waiting room, many visitors per call
//! Buyer ── payments::Payments             on a payment provider's page
//! bench ─┬─ session::Stream ── packed      no task and no allocation per call
//!        └─ payment_stream::PaymentStream  starts many payments per message
//! ```

pub mod call;
pub mod client;
pub mod connect;
pub mod counter;
pub mod http;
pub mod keys;
pub mod nodes;
pub mod packed;
pub mod payment_stream;
pub mod payments;
pub mod session;
pub mod slab;
pub mod trips;
pub mod unary;
pub mod venue;
pub mod visitors;

pub use call::{Answer, Call, Line, Rejected, Run};
pub use client::{Client, ClientTransport, GaveUp};
pub use counter::TicketClient;
pub use payment_stream::PaymentStream;
pub use payments::Payments;
pub use trips::TripClient;
pub use visitors::{Pass, WaitingRoomClient};

#[doc(hidden)] // Former names, kept for compatibility.
pub use self::{
    ClientTransport as Seller, TicketClient as Counter, TripClient as Trips,
    WaitingRoomClient as Visitors,
};
