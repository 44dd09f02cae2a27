//! What an event offers, and when: its policy, options, schedule, sections, products and prices, and whether it is on
//! sale.

mod availability;
pub mod clock_offsets;
mod close_sale;
pub mod directory;
pub mod donations;
pub mod goods;
pub(crate) mod on_sale;
pub mod online;
mod open_sale;
pub mod options;
mod pause_sale;
mod places;
pub mod policy;
mod prices;
mod products;
pub mod queries;
pub mod questions;
mod resume_sale;
pub mod schedule;
pub mod sections;
pub mod sellers;
mod set_clock_offset;
mod set_note;
mod set_online_access;
mod set_rules;
mod set_sellers;
mod slots;
mod supply;

pub use prices::{PriceWithList, QuoteQuery};
