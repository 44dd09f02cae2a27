//! The deterministic state machine of one event's sale. `Sale::apply` decides one command at a time, and its only clock
//! is the timestamp in the replicated log (*log time*).
//!
//! The crate uses no async, I/O, randomness, floats, unordered maps, serde or tracing. The sale actor drives it.
//!
//! ```text
//!   request ──► sale ──► command (one file each) ──► outcome + changes
//!                 │          │ checks each part first, then changes them
//!       idempotency          ├─ seating:      seats, best available, holds, limits; knows no money
//!                            ├─ orders:       orders, payments and their prices
//!                            ├─ ticket:       which ticket codes are valid; ticket_numbers: their letters
//!                            ├─ after_sale:   policy, check_in, returns, ledger, outbox
//!                            ├─ vault:        encrypted personal data
//!                            ├─ season:       this event's parts of season tickets
//!                            └─ waiting_room: the queue, passes and admission rate, if the sale has one
//!   organiser:  the second state machine, which owns what spans an organiser's events
//!   protocol:   messages and transactions between actors
//!   import:     rows of a file that are staged, and then committed in all their events or in none
//!   reseating:  proposes new places for everybody when the event moves to another hall
//!   till:       which clerk took or paid out an order's money, and by which method
//!   audit_log:  which person asked for which command
//!   price:      evaluates a price list, for orders
//!   inventory:  passes, trips, tables and batches, which the policy defines and seating enforces
//!   plan:       revisions of the venue, and closed or cancelled sections
//!   image:      a point-in-time copy ──► state: restore, full hash
//!   features:   which behaviour begins at which log level
//!   replay:     decisions that only old log entries need
//!   old_records: logic for orders and price lists that were stored under earlier rules
//!   invariants: what must always be true
//! ```
//!
//! Only `sale`, `command` and `season` depend on each other, and `replay` and `old_records` on their callers.
//! Shared types belong below the modules that use them.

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

pub mod add_ons;
pub mod after_sale;
pub mod answers;
pub mod audit_log;
pub mod basket;
mod bits;
mod bounds;
#[cfg(feature = "bugs")]
pub mod bugs;
#[cfg(not(feature = "bugs"))]
mod bugs;
pub mod buyer_limits;
pub mod change;
pub mod check_in;
mod chunked_set;
mod chunked_vec;
pub mod clock_offsets;
pub mod command;
pub mod corrections;
mod digest;
mod digest_words;
pub mod directory;
pub mod exchange;
pub mod extensions;
mod features;
pub mod gift_cards;
pub mod hold;
mod hold_request;
mod id_table;
mod idempotency;
pub mod ids;
mod image;
pub mod import;
pub mod invariants;
pub mod inventory;
pub mod invoicing;
pub mod ledger;
pub mod memberships;
mod old_records;
pub mod options;
pub mod order;
mod orders;
pub mod organiser;
pub mod outcome;
pub mod payment_records;
mod payment_reference;
pub mod plan;
pub mod policy;
mod prefetch;
pub mod price;
pub mod product;
pub mod promo_codes;
pub mod protocol;
pub mod purchase;
pub mod questions;
mod recent;
pub mod references;
pub mod referrals;
pub mod rejection;
mod replay;
pub mod reseating;
pub mod rules;
pub mod sale;
pub mod schedule;
pub mod season;
mod seating;
pub mod sellers;
pub mod series_inbox;
pub mod shared_codes;
mod sizes;
mod sorted_table;
pub mod state;
mod tag_index;
mod ticket;
pub mod ticket_numbers;
pub mod till;
pub mod vault;
pub mod venue;
mod violation;
pub mod waiting_room;
pub mod waitlist;

pub use command::PaymentNote;
pub use features::Feature;
pub use image::{Earnings, EarningsLine, SaleImage};
pub use orders::{BankTransfer, Payee, PaymentDetails, Repayment, Span, WaitStage, mod_97};
pub use orders::{
    Charge, ChargeDisposition, ChargeHistory, ChargeName, Dispute, DisputeStage, ExpiredHold, FeedState, Forfeit,
    LostRefund, Money, OrderCursor, OrderUpdates, OutsideKind, OutsideRefund, OutsideRefunds, Payment, PriceList,
    PricesState, Refund, RefundStop, Stage, TicketMatch,
};
pub use sale::Sale;
pub use seating::{Availability, Purpose, SectionPlanes};
pub use ticket::{Reissued, Ticket, TicketCodes, TicketNumber};
