//! Tests sales under policies and price lists in the TOML format that organisers write.
//!
//! The fixtures are `shop`, with three standing sections, and `test_event`, which loads an example from `config/`.

// Unlike the domain, its tests may print, panic and measure time.
#![allow(clippy::disallowed_macros, clippy::disallowed_types)]

mod add_ons;
mod baskets;
mod buyer_limits;
mod caches;
mod clock_offsets;
mod contacts;
mod corrections;
mod counter;
mod counter_refunds;
mod customers;
mod defaults;
mod delivery;
mod entry;
mod exchanges;
mod festival;
mod gifts;
mod groups;
mod hall_move;
mod holders;
mod house_seats;
mod mailings;
mod memberships;
mod month;
mod museum;
mod on_sale;
mod online;
mod parsing;
mod plan;
mod postings;
mod pricing;
mod promo_codes;
mod questions;
mod queue;
mod railway;
mod referrals;
mod renewals;
mod returns;
mod reversals;
mod saved_passes;
mod schedule;
mod shared_codes;
mod shop;
mod slow_payments;
pub mod test_event;
mod test_mode;
mod vault;
mod waitlist;
mod walk;
