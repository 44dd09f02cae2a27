//! The parts of a sale that know nothing of `Sale`: its encoding, its tables, and the state that every hold and payment
//! passes through. `onsale-domain` combines them into the state machine.
//!
//! Like the domain, the crate uses no async, I/O, randomness, floats, unordered maps, serde or tracing.
//!
//! ```text
//!   state     seating       seats, best available, holds and limits; knows no money
//!             orders        orders, their payments, and the versions of the price list
//!             waiting_room  the queue, passes and admission rate
//!             idempotency   the outcomes that retries get again
//!   rules     price         evaluates a price list; promo_codes: the codes that it accepts
//!             check_in      who may enter; ticket: which codes are valid
//!             venue, rules, inventory, product   what is on sale
//!   values    hold_request, hold, order, payment_reference, outcome, rejection, change, violation
//!   basics    ids, bounds, collections, digest, digest_words
//!             stored        the binary encoding of logs and snapshots
//!             features      which behaviour begins at which log level
//!             bugs          deliberate bugs that the tests must find
//! ```
//!
//! Release builds have no link-time optimisation, so a small function that the domain calls for every hold or payment
//! needs `#[inline]`.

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

pub mod bounds;
pub mod bugs;
pub mod change;
pub mod check_in;
pub mod collections;
pub mod digest;
pub mod digest_words;
pub mod features;
pub mod hold;
pub mod hold_request;
pub mod idempotency;
pub mod ids;
pub mod inventory;
pub mod order;
pub mod orders;
pub mod outcome;
pub mod payment_reference;
pub mod price;
pub mod product;
pub mod promo_codes;
pub mod rejection;
pub mod rules;
pub mod seating;
pub mod ticket;
pub mod venue;
pub mod violation;
pub mod waiting_room;
