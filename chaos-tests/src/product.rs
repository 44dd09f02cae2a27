//! The workload that covers the whole product: every command, on the dates of a series and on their organiser.
//! `memory` runs it without nodes, and `sim::product` in a simulated cluster.
//!
//! ```text
//! fixture      the events and their terms
//! generators   draw scripts of commands from the actors' state, with the help of `draw`
//! messages     checks that each message takes effect exactly once
//! oracle       checks that seats, money and shared limits add up across all actors
//! memory       runs the actors with unreliable relays, and restores them from different points
//! ```

pub(crate) mod bank;
mod customers;
mod donations;
pub(crate) mod draw;
pub(crate) mod fixture;
pub mod generators;
mod gift_cards;
mod goods;
mod inventory;
mod invoices;
mod members;
pub mod memory;
pub(crate) mod messages;
pub(crate) mod oracle;

use std::collections::BTreeMap;

use onsale_core::ids::SaleId;
use onsale_domain::Sale;

/// The state of the events and their organiser.
pub(crate) type Actors = BTreeMap<SaleId, Sale>;
