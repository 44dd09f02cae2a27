//! The calls of simulated buyers and visitors, for the demo, the benchmark and the tests.
//! `onsale-client` retries them and fails over.
//!
//! The benchmark also has bare drivers, which it compares with that library. [`packed`] encodes and decodes the layouts
//! of `session.proto` independently of the server, so that each side checks the other.
//!
//! ```text
//! Client, WaitingRoomClient, Payments, TicketClient ── adapter ── onsale_client::Client
//! bench ─┬─ session::Stream ── packed      no task and no allocation per call
//!        ├─ unary::send                    one gRPC call
//!        └─ payment_stream::PaymentStream  starts many payments per message
//! ```

pub(crate) mod adapter;
pub mod call;
pub mod client;
pub mod connect;
pub mod counter;
pub mod http;
pub mod keys;
pub mod latencies;
pub mod packed;
pub mod payment_stream;
pub mod payments;
pub(crate) mod rejection;
pub mod session;
pub mod slab;
pub mod unary;
pub mod venue;
pub mod visitors;

pub use call::{Answer, Call, Line, Rejected, Run};
pub use client::{Client, GaveUp};
pub use counter::TicketClient;
pub use payment_stream::PaymentStream;
pub use payments::Payments;
pub use visitors::{Pass, WaitingRoomClient};
