//! Policies as organisers write them, and what a sale does by them.

#![allow(clippy::disallowed_macros, clippy::disallowed_methods)]

mod baskets;
mod contacts;
mod counter;
mod counter_refunds;
mod delivery;
mod entry;
mod exchanges;
mod festival;
mod files;
mod groups;
mod house;
mod house_seats;
mod month;
mod museum;
mod on_sale;
mod postings;
mod pricing;
mod promo_codes;
mod queue;
mod railway;
mod returns;
mod reversals;
mod rush;
mod schedule;
mod shop;
mod slow_payments;
mod test_mode;
mod vault;
mod walk;
