//! The deterministic state machine of one event's sale. `Sale::apply` decides one command at a time, and its only clock
//! is the timestamp in the replicated log (*log time*).
//!
//! The crate uses no async, I/O, randomness, floats, unordered maps, serde or tracing. The sale actor drives it, and
//! `onsale-core` has its seats, prices, waiting room and encoding.
//!
//! Each *subject* is one directory with its state, its commands (one file each), its queries and its invariants. A
//! subject uses only those above it in this list, which `.ci/subjects.py` reads and enforces:
//!
//! ```text
//!    1 protocol        messages and transactions between actors
//!    2 event           policy, schedule, sections, products and prices; whether it is on sale
//!    3 orders          the records of an order: tickets, payment, funds, personal data, outbox
//!    4 money           ledger, debts, invoices, gift cards, referrals
//!    5 promotions      promo codes, shared codes, memberships
//!    6 holds           holds, blocked seats, the waiting room, limits per buyer
//!    7 payments        confirmation, providers, bank transfers
//!    8 returns         returns, cancellations, refunds
//!    9 packages        season tickets and baskets
//!   10 tickets         holders, gifts, check-in
//!   11 exchanges       exchanges, resale, the waiting list
//!   12 reconciliation  disputes, bank statements, lost refunds
//!   13 box_office      counters, tills, leases
//!   14 administration  changes of date, policy and plan; halls, series, imports
//!   15 customers       customers, consents, mailings, erasure
//! ```
//!
//! Four modules join the subjects:
//!
//! ```text
//!   sale         the whole state, `apply`, images and hashes; its `organiser` has what spans events
//!   command      the tables of commands, messages, transactions and queries, and their dispatch
//!   replay       decisions that only old log entries need
//!   old_records  logic for orders that were stored under earlier rules
//! ```
//!
//! To reach a later subject, code calls `sale::reactions` or `sale::inquiries`.
//!
//! Logic that needs one part of the state is a method of that part, or takes it as a parameter. Logic that reads only
//! what a view in `sale::parts` borrows is a method of that view. `Sale` has the commands and the steps that span
//! parts, the queries that fit no view, the `pub` methods that other crates call, and accessors of one line. The same
//! script enforces this, except in `customers`.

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

pub mod administration;
pub mod box_office;
pub mod command;
pub mod customers;
pub mod event;
pub mod exchanges;
pub mod holds;
pub mod money;
mod old_records;
pub mod orders;
pub mod packages;
pub mod payments;
pub mod promotions;
pub mod protocol;
pub mod reconciliation;
pub mod replay;
pub mod returns;
pub mod sale;
pub mod tickets;

pub use sale::Sale;
